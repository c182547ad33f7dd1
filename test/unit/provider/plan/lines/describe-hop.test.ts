import assert from "node:assert/strict";
import { type Hop, type UpgradeNode, joinClauses } from "../../../../../provider/model/plan";
import {
  type Detail,
  describeHop,
  type HopPosition,
} from "../../../../../provider/plan/lines/describe-hop";
import { assertLike } from "../../../../support/assert-like";
import { buildRequest } from "../../../../support/request-builder";
import { buildComponents, buildSnapshot, withNode } from "../../../../support/snapshot-builder";

function node(number: number, facts: Partial<UpgradeNode> = {}): UpgradeNode {
  return {
    kind: "upgrade-worker",
    node: `w-${String(number)}`,
    address: `10.0.1.${String(number)}`,
    from: "1.12.0",
    to: "1.13.0",
    image: "",
    legacy: false,
    ...facts,
  };
}

const setting = {
  snapshot: buildSnapshot(),
  request: buildRequest(),
  pace: {
    durations: { kubernetesMs: 300_000, controlPlaneNodeMs: 120_000, workerMs: 120_000 },
    workerConcurrency: 2,
  },
};

describe("describeHop", () => {
  const leader = { kind: "upgrade-control-plane-node" } as const;
  const hop: Hop = {
    kind: "talos",
    from: "1.12.0",
    to: "1.13.0",
    ...joinClauses([
      "the requested version",
      { problem: "it hurts ".repeat(9), workaround: "care" },
    ]),
    hazards: ["skip-talos-minor"],
    changes: [
      node(1, leader),
      node(2, leader),
      node(3),
      node(4),
      node(5),
      node(6, { from: "1.13.0", legacy: true }),
    ],
  };
  const position: HopPosition = {
    hop,
    number: 2,
    of: 3,
    isFirstOfKind: true,
    images: [{ nodes: ["w-3", "w-4"], text: "schematic a → b" }],
  };
  const move = "Talos 1.12.0 → 1.13.0";
  const notes = [
    "hazard skip-talos-minor: … two minors …",
    `note: ${"it hurts ".repeat(9)}; workaround: care`,
  ];
  const heading = `hop 2 of 3: ${move} (the requested version), ~10 min`;
  const last = "[w-6 10.0.1.6] Talos 1.13.0 stays, new image, legacy path, reboot, ~2 min";
  const cases: readonly [Detail, readonly string[]][] = [
    [
      "nodes",
      [
        heading,
        ...notes,
        "schematic a → b on w-3, w-4",
        ...[1, 2, 3, 4, 5].map((at) => `[w-${at} 10.0.1.${at}] ${move}, reboot, ~2 min`),
        last,
      ],
    ],
    [
      "counts",
      [
        heading,
        ...notes,
        "schematic a → b on w-3, w-4",
        `2 control-plane nodes: ${move}, reboot, one at a time, ~4 min`,
        `3 workers: ${move}, reboot, in waves, ~4 min`,
        last,
      ],
    ],
    ["hops", [`hop 2 of 3: ${move} on 6 nodes (the requested version), ~10 min`, ...notes]],
  ];
  for (const [detail, lines] of cases) {
    it(`prints the detail level ${detail}`, () => {
      assertLike(describeHop(position, setting, detail), lines);
    });
  }
});

describe("a Kubernetes hop", () => {
  const change = {
    kind: "upgrade-kubernetes",
    from: "1.35.0",
    to: "1.35.1",
    prune: false,
  } as const;
  const hop: Hop = {
    ...change,
    kind: "kubernetes",
    reason: "the requested version",
    hazards: [],
    changes: [change],
  };
  const done = buildSnapshot({ kubernetesVersion: "1.35.1" });
  const kubelet = withNode(done, "demo-worker-1", { kubeletVersion: "1.35.0" });
  const component = { components: buildComponents("1.35.0") };
  const kubeProxy = done.kubeProxy.map((pod) => ({ ...pod, version: "1.35.0" }));
  const cases = [
    ["", buildSnapshot({ kubernetesVersion: "1.35.0" }), true],
    [" on 1 kubelet", kubelet, true],
    [
      " on 1 control-plane node and 1 kubelet",
      withNode(kubelet, "demo-control-plane-1", component),
      true,
    ],
    [" on 5 kube-proxy pods", { ...done, kubeProxy }, true],
    ["", kubelet, false],
  ] as const;
  for (const [parts, snapshot, isFirstOfKind] of cases) {
    it(`counts what is left${parts}, ${isFirstOfKind ? "first" : "later"}`, () => {
      const position = { hop, number: 1, of: 1, isFirstOfKind, images: [] };
      assert.deepEqual(describeHop(position, { ...setting, snapshot }, "nodes"), [
        `Kubernetes 1.35.0 → 1.35.1${parts} (the requested version), ~5 min`,
      ]);
    });
  }
});
