import assert from "node:assert/strict";
import {
  patchStateOn,
  previousImages,
} from "../../../../../provider/model/changes/kubernetes-images";
import { deferredParts, kubeletPatches } from "../../../../../provider/model/changes/node-patches";
import type { Node } from "../../../../../provider/model/node";
import { buildNode } from "../../../../support/snapshot-builder";

const [from, to] = ["1.34.1", "1.34.3"];
const [official, mirror] = ["ghcr.io/siderolabs/kubelet", "registry.example/talos/kubelet"];
const digest = `sha256:${"a".repeat(64)}`;

/** Its kubelet reports `from`. */
function nodeWith(kubelet: string | undefined, kubernetesReady = true): Node {
  const images = kubelet === undefined ? {} : { kubelet };
  const configuration = {
    images,
    documentKinds: [],
    settings: [],
    installsExtensions: false,
    shape: "",
  };
  return buildNode(
    { role: "worker", number: 1, kubernetesVersion: from },
    { configuration, kubernetesReady },
  );
}

function patchFor(node: Node) {
  const cluster = { snapshot: { nodes: [node] }, request: { kubeletDrains: "never" } } as const;
  return kubeletPatches(to, cluster)[0] ?? assert.fail();
}

describe("the image to which a kubelet is rolled back", () => {
  // prettier-ignore
  for (const [title, configured, isReady, expected = configured] of [
    ["the usual image", `${official}:v${from}`, true],
    ["the usual image, on a node that is not Ready", `${official}:v${from}@${digest}`, false],
    ["another repository", `${mirror}:v${from}`, true],
    ["a suffix", `${official}:v${from}-slim`, true],
    ["a suffix and a digest", `${mirror}:v${from}-fat@${digest}`, true],
    ["a tag without a version", `${mirror}:stable`, true],
    ["a tag without a version, on a node that is not Ready", `${mirror}:stable`, false],
    ["a tag of another version", `${mirror}:v1.34.0-fat`, true],
    ["only a digest", `${mirror}@${digest}`, true, `${mirror}:v${from}@${digest}`],
    ["only a repository", mirror, true, `${mirror}:latest`],
    ["no image", undefined, true, `${official}:v${from}`],
    ["the new version already", `${mirror}:v${to}-fat`, true, `${mirror}:v${from}-fat`],
    ["a version that has not started", `${mirror}:v1.34.2-fat`, false, `${mirror}:v${from}-fat`],
  ] as const)
    it(`is ${expected === configured ? "the same" : "equivalent to what has run"} if the configuration has ${title}`, () => {
      const node = nodeWith(configured, isReady);
      const patch = patchFor(node);
      assert.deepEqual(previousImages(patch.part, nodeWith(patch.image)), { kubelet: expected });
      assert.deepEqual(deferredParts({ ...patch, kubelet: { from, to } }, node), [patch.part]);
    });
});

describe("patchStateOn", () => {
  for (const [previous, now, expected] of [
    [`v${from}`, `v${to}`, "applied"],
    [`v${from}`, `v${from}-fat`, "reverted"],
    [`v${from}`, "v1.34.2", "replaced"],
    [`v${from}`, "stable", "replaced"],
    ["stable", "stable", "reverted"],
    ["stable", `v${from}`, "reverted"],
    ["v1.34.0", "v1.34.0", "reverted"],
    ["v1.34.0", "v1.34.2", "replaced"],
  ] as const)
    it(`is ${expected} for a kubelet that had ${previous}, and has ${now}`, () => {
      const { part } = patchFor(nodeWith(`${mirror}:${previous}`));
      assert.equal(patchStateOn(part, nodeWith(`${mirror}:${now}`)), expected);
    });
});
