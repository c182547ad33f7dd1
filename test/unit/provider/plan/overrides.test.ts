import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import type { NodeOverride, Request } from "../../../../provider/model/request";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { makePlan } from "../../../../provider/plan/make-plan";
import { overrideFindings } from "../../../../provider/plan/overrides";
import { fixedMatrix as matrix } from "../../../support/releases";
import { buildOverride, buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

const [cp1, w1, w2] = ["demo-control-plane-1", "demo-worker-1", "demo-worker-2"];
const schematicId = "ef".repeat(32);

/** 3+2 nodes, of which the first worker has the label `gpu`. */
function cluster(talosVersion = "1.12.0", kubernetesVersion = "1.34.1"): ClusterSnapshot {
  return withNode(buildSnapshot({ talosVersion, kubernetesVersion }), w1, { labels: { gpu: "" } });
}

function requestWith(overrides: readonly Partial<NodeOverride>[], request: Partial<Request> = {}) {
  const all = overrides.map(buildOverride);
  return buildRequest({ kubernetesVersion: "1.34.1", overrides: all, ...request });
}

/** Each hop as its version and its nodes, or the codes of the refusals. */
function outcome(snapshot: ClusterSnapshot, request: Request): string {
  const planned = makePlan(snapshot, request, { matrix });
  if (planned.kind === "refused") return planned.refusals.map(({ code }) => code).join();
  const short = (name: string) => name.replace(/demo-(.).*-/, "$1");
  const hops = planned.plan.hops.map(({ to, changes }) => {
    const nodes = changes.map((change) => ("node" in change ? short(change.node) : "k8s"));
    return `${to} ${nodes.join()}`;
  });
  return hops.join("; ");
}

const at = (talosVersion: string, node = w1) => ({ nodes: [node], talosVersion });
const gpu = { nodeSelector: { matchExpressions: [{ key: "gpu", operator: "Exists" }] } };
const downgrade = { allow: allowing("downgrade") } as const;

describe("a plan with overrides", () => {
  const rows: readonly (readonly [string, ClusterSnapshot, Request, string])[] = [
    ["skips a pinned node", cluster(), requestWith([at("1.12.0")]), "1.13.0 c1,c2,c3,w2"],
    ["moves only the canary", cluster("1.13.0"), requestWith([at("1.13.4")]), "1.13.4 w1"],
    [
      "changes only a schematic",
      cluster("1.13.0"),
      requestWith([{ ...gpu, schematicId }]),
      "1.13.0 w1",
    ],
    [
      "takes each node through the newest patch of the minors that it passes",
      cluster("1.11.6"),
      requestWith([at("1.12.4"), at("1.14.1", w2)]),
      "1.12.4 w1; 1.12.11 c1,c2,c3,w2; 1.13.0 c1,c2,c3; 1.13.10 w2; 1.14.1 w2",
    ],
    [
      "rolls one node back before it upgrades anything else",
      withNode(cluster(), w1, { talosVersion: "1.13.0" }),
      requestWith([at("1.12.0")], { ...downgrade, kubernetesVersion: "1.35.1" }),
      "1.12.0 w1; 1.35.1 k8s; 1.13.0 c1,c2,c3,w2",
    ],
    [
      "rolls a worker back across an etcd minor",
      cluster("1.14.1"),
      requestWith([at("1.13.10")], { ...downgrade, talosVersion: "1.14.1" }),
      "1.13.10 w1",
    ],
    [
      "refuses that for a control-plane node",
      cluster("1.14.1"),
      requestWith([at("1.13.10", cp1)], { ...downgrade, talosVersion: "1.14.1" }),
      "TALOS_DOWNGRADE",
    ],
    [
      "refuses a rollback without the hazard",
      cluster("1.13.0"),
      requestWith([at("1.12.0")]),
      "TALOS_DOWNGRADE",
    ],
    [
      "refuses a Kubernetes version that a pinned node does not support",
      cluster(),
      requestWith([at("1.12.0")], { kubernetesVersion: "1.36.1" }),
      "TALOS_REFUSES_KUBERNETES",
    ],
    ["refuses an unknown minor", cluster(), requestWith([at("1.99.0")]), "TALOS_UNKNOWN"],
    [
      "refuses to leave an etcd member two minors behind",
      cluster("1.10.9", "1.33.1"),
      requestWith([at("1.10.9", cp1)], { talosVersion: "1.14.1", kubernetesVersion: "1.33.1" }),
      "OVERRIDE_UNREACHABLE",
    ],
    [
      "refuses a conflict",
      cluster(),
      requestWith([at("1.12.0"), { ...gpu, talosVersion: "1.13.4" }]),
      "OVERRIDES_CONFLICT",
    ],
    [
      "refuses to upgrade a node whose pin is misspelt",
      cluster(),
      requestWith([at("1.12.0", "demo-worker2")]),
      "OVERRIDE_NODE_UNKNOWN",
    ],
    [
      "refuses that for an image too",
      cluster(),
      requestWith([{ nodes: ["demo-worker2"], schematicId }]),
      "OVERRIDE_NODE_UNKNOWN",
    ],
    [
      "ignores a pin for a node that is gone",
      cluster(),
      requestWith([at("1.12.0", "demo-worker-3")]),
      "1.13.0 c1,c2,c3,w1,w2",
    ],
    [
      "ignores a misspelt override that holds nothing back",
      cluster(),
      requestWith([
        at("1.13.4", "demo-worker2"),
        { nodes: ["worker-1"], rebootMode: "powercycle" },
      ]),
      "1.13.0 c1,c2,c3,w1,w2",
    ],
    [
      "ignores a misspelt pin of a node that is not upgraded",
      cluster(),
      requestWith([at("1.12.0", "demo-worker2")], gpu),
      "1.13.0 w1",
    ],
    ["upgrades only the nodes of nodeSelector", cluster(), requestWith([], gpu), "1.13.0 w1"],
    [
      "ignores the override of a node that nodeSelector excludes",
      cluster(),
      requestWith([at("1.13.4", w2)], gpu),
      "1.13.0 w1",
    ],
  ];
  for (const [title, snapshot, request, expected] of rows)
    it(title, () => assert.equal(outcome(snapshot, request), expected));

  it("names the override on each node's line, and reports no drift for it", () => {
    const snapshot = withNode(cluster(), w1, { talosVersion: "1.12.4" });
    const request = requestWith([{ nodes: [w2], rebootMode: "powercycle" }, at("1.13.4")]);
    const { lines, changes } = makePlan(snapshot, request, { matrix }).plan;
    assert.match(lines[0] ?? "", /Talos 1\.13\.0 on 4 nodes and 1\.13\.4 on 1 node/);
    const ofNodes = lines.filter((line) => line.startsWith("[demo-worker"));
    assert.deepEqual(
      ofNodes.map((line) => /worker-(\d).*(overrides\[\d\])/.exec(line)?.slice(1)),
      [
        ["2", "overrides[0]"],
        ["1", "overrides[1]"],
      ],
    );
    const modes = changes.flatMap((each) =>
      "rebootMode" in each ? [each.node, each.rebootMode] : [],
    );
    assert.deepEqual(modes, [w2, "powercycle"]);
  });

  it("retags a shared image for a node with another version", () => {
    const installerImage = `example.org/installer:v1.13.0@sha256:${"0".repeat(64)}`;
    const request = requestWith([at("1.13.4")], { installerImage });
    const { changes } = makePlan(cluster(), request, { matrix }).plan;
    const images = new Set(changes.flatMap((each) => ("image" in each ? each.image : [])));
    assert.deepEqual([...images], [installerImage, "example.org/installer:v1.13.4"]);
  });

  it("points advice at the override that has the wrong value", () => {
    const request = requestWith([at("1.13.0", w2), { ...gpu, installerImage: "a.org/b:v1.12.0" }]);
    const planned = makePlan(cluster(), request, { matrix });
    assert.ok(planned.kind === "refused");
    const command = "pulumi config set --path 'overrides[1].installerImage' a.org/b:v1.13.0";
    assert.ok(render(planned.refusals[0]?.message ?? "").includes(command));
  });

  it("updates the profile's Talos version with a canary, but not with a node that stays behind", () => {
    const profile = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
    const isUpdated = (version: string) =>
      makePlan(cluster(), requestWith([at(version)], { profile: "p.yaml" }), {
        matrix,
        profile,
      }).plan.changes.some(({ kind }) => kind === "update-profile");
    assert.deepEqual(["1.13.4", "1.12.0"].map(isUpdated), [true, false]);
  });
});

describe("overrideFindings", () => {
  const rows: readonly (readonly [string, Request, readonly string[]])[] = [
    ["a match", requestWith([{ ...gpu, schematicId }]), ["override-applies"]],
    ["an unknown name", requestWith([at("1.12.0", "gone")]), ["override-unmatched"]],
    [
      "one unknown name of two",
      requestWith([{ nodes: [w1, "gone"], schematicId }]),
      ["override-unmatched", "override-applies"],
    ],
    ["an excluded node", requestWith([at("1.12.0")], { nodes: [w2] }), ["override-unmatched"]],
    [
      "selectors without a match",
      requestWith([{ nodeSelector: { matchLabels: { a: "b" } }, schematicId }], {
        nodeSelector: { matchLabels: { a: "b" } },
      }),
      ["node-selector-unmatched", "override-unmatched"],
    ],
    [
      "a canary with another etcd",
      requestWith([at("1.14.1", cp1)]),
      ["override-applies", "override-mixes-etcd"],
    ],
    ["upgrade type k8s", requestWith([at("1.12.0", "gone")], { talosVersion: undefined }), []],
  ];
  it("does not warn about selectors while a node cannot be read", () => {
    const unreadable = [{ name: "gpu-1", address: "", role: undefined, reason: "it is rebooting" }];
    const request = requestWith([{ ...gpu, schematicId }], gpu);
    assert.deepEqual(overrideFindings({ ...buildSnapshot(), unreadable }, request, matrix), []);
  });

  for (const [title, request, codes] of rows) {
    it(`reports [${codes.join()}] for ${title}`, () => {
      const findings = overrideFindings(cluster(), request, matrix);
      assert.deepEqual(
        findings.map(({ code }) => code),
        codes,
      );
    });
  }
});
