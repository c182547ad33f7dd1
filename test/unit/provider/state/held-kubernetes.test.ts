import assert from "node:assert/strict";
import { newImages, previousImages } from "../../../../provider/model/changes/kubernetes-images";
import { kubeletPatches } from "../../../../provider/model/changes/node-patches";
import type { KubernetesImages, Node } from "../../../../provider/model/node";
import { hopSchema } from "../../../../provider/model/record/hop-schema";
import type { BegunHop, ChangedNode } from "../../../../provider/model/unresolved";
import { kubeletForNewNodes } from "../../../../provider/plan/running-versions";
import { fitHop } from "../../../../provider/state/fit-hop";
import { findOperatorRejection } from "../../../../provider/state/held-kubernetes";
import { findRejections } from "../../../../provider/state/rejections";
import { rowsOf } from "../../../support/rows-of";
import { buildNode, snapshotOf } from "../../../support/snapshot-builder";

const repository = "registry.example.org:5000/kubelet";
const patched = { kind: "kubelet", previousTags: { kubelet: "v1.34.1" } } as const;

function nodeWith(role: Node["role"], images: KubernetesImages): Node {
  const configuration = {
    images,
    documentKinds: [],
    settings: [],
    installsExtensions: false,
    shape: "",
  };
  return buildNode({ role, number: 1 }, { configuration });
}

/** Without a kubelet version, the worker has been removed. */
function nodesWith(apiServer: string, kubelet: string): readonly Node[] {
  const controlPlane = nodeWith("controlplane", {
    "kube-apiserver": `registry.k8s.io/kube-apiserver:v${apiServer}`,
    kubelet: `${repository}:v${apiServer}`,
  });
  if (kubelet === "") return [controlPlane];
  return [controlPlane, nodeWith("worker", { kubelet: `${repository}:v${kubelet}` })];
}

function hopWith(facts: Partial<ChangedNode>): BegunHop {
  const image = `${repository}:v1.34.2`;
  return {
    kind: "kubernetes",
    to: "1.34.2",
    goal: { kubernetes: "1.34.2" },
    isUpgrade: true,
    isRepair: false,
    tolerated: [],
    nodes: [{ node: "demo-worker-1", isControlPlane: false, from: "1.34.1", image, ...facts }],
  };
}

describe("a kubelet that a hop has changed from 1.34.1 to 1.34.2", () => {
  // What was recorded, the versions of the API server and the kubelet now, and the hold.
  const rows = rowsOf(`
    applied, failed | 1.34.2 | 1.34.2 |
    applied, failed | 1.34.2 | 1.34.1 | rolled-back
    applied, failed | 1.34.1 | 1.34.1 | rolled-back
    applied, failed | 1.34.2 | 1.34.3 |
    applied, failed | 1.34.2 |        | removed
    applied         | 1.34.2 | 1.34.1 | rolled-back
    applied         | 1.34.1 | 1.34.1 |
    applied         | 1.34.2 |        |
    failed          | 1.34.2 | 1.34.1 |
  `);
  for (const [recorded = "", apiServer = "", kubelet = "", hold = ""] of rows)
    it(`${hold ? "holds" : "does not hold"} the version: ${recorded}, API server ${apiServer}, kubelet ${kubelet || "removed"}`, () => {
      const hop = hopWith({
        patched: { ...patched, ...(recorded.includes("applied") && { isApplied: true }) },
        ...(recorded.includes("failed") && { hasFailed: true }),
      });
      const found = findOperatorRejection(hop, nodesWith(apiServer, kubelet), () => kubelet !== "");
      assert.equal(found?.kind ?? "", hold);
    });

  it("is stored with its previous tags", () => {
    const stored = fitHop(hopWith({ patched }));
    const read = hopSchema.parse(JSON.parse(JSON.stringify(stored)));
    assert.deepEqual(read.nodes[0]?.patched?.previousTags, patched.previousTags);
  });

  it("returns to its exact image, with the repository, suffix and digest", () => {
    const kubelet = `${repository}:v1.34.1-fat@sha256:${"a".repeat(64)}`;
    const node = nodeWith("worker", { kubelet });
    const [patch] = kubeletPatches("1.34.2", {
      snapshot: { nodes: [node] },
      request: { kubeletDrains: "never" },
    });
    assert.ok(patch);
    const images = newImages(patch.part, node);
    assert.deepEqual(images, { kubelet: `${repository}:v1.34.2-fat` });
    assert.deepEqual(previousImages(patch.part, nodeWith("worker", images)), { kubelet });
  });

  it("is given to new nodes only once all nodes have it", () => {
    assert.equal(kubeletForNewNodes(nodesWith("1.34.2", "1.34.1")), "1.34.1");
    assert.equal(kubeletForNewNodes(nodesWith("1.34.2", "1.34.2")), "1.34.2");
  });
});

describe("a worker that still shows the old kubelet after its patch", () => {
  it("holds the version back only if it was read again", () => {
    const hop = hopWith({ patched: { ...patched, isApplied: true } });
    const sources = { hop, recorded: [], fallbacks: [], annotated: [] };
    const read = snapshotOf(nodesWith("1.34.2", "1.34.1"));
    const reused = { ...read, settledWorkers: new Set(["demo-worker-1"]) };
    assert.equal(findRejections(read, sources).length, 1);
    assert.deepEqual(findRejections(reused, sources), []);
  });
});
