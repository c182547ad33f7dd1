import assert from "node:assert/strict";
import fc from "fast-check";
import type { Hop } from "../../../../../provider/model/plan";
import type { Request } from "../../../../../provider/model/request";
import type { ClusterSnapshot } from "../../../../../provider/model/snapshot";
import { describePlan, describeSummary } from "../../../../../provider/plan/lines/describe";
import { makePlan, type PlanContext } from "../../../../../provider/plan/make-plan";
import { assertLike } from "../../../../support/assert-like";
import { farRequest, farStart, hopsFor } from "../../../../support/multi-hop-plan";
import { buildRequest } from "../../../../support/request-builder";
import {
  requestedKubernetes,
  requestedTalos,
  snapshots,
} from "../../../../support/snapshot-arbitrary";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";
import { fixedMatrix } from "../../../../support/releases";

const profile = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
const durations = { kubernetesMs: 300_000, controlPlaneNodeMs: 120_000, workerMs: 120_000 };
const done = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

function linesFor(
  snapshot: ClusterSnapshot,
  request: Partial<Request> = {},
  context: PlanContext = {},
): readonly string[] {
  return makePlan(snapshot, buildRequest(request), { matrix: fixedMatrix, durations, ...context })
    .plan.lines;
}

describe("describePlan", () => {
  it("matches the golden output: all steps in order", () => {
    const request = { profile: "cluster.yaml", nodes: ["demo-control-plane-1", "demo-worker-2"] };
    assert.deepEqual(linesFor(buildSnapshot(), request, { profile }), [
      "2 hops, 2 reboots, ~13 min: Kubernetes 1.34.1 → 1.35.1, Talos 1.12.0 → 1.13.0",
      "back up etcd before the first change",
      "hop 1 of 2: Kubernetes 1.34.1 → 1.35.1 with 3 kubelets (the requested version), ~8 min",
      "hop 2 of 2: Talos 1.12.0 → 1.13.0 with kubelet 1.35.1 (the requested version), ~5 min",
      "[demo-control-plane-1 10.5.0.2] Talos 1.12.0 → 1.13.0, reboot, ~2 min",
      "[demo-worker-2 10.5.1.3] Talos 1.12.0 → 1.13.0, reboot, ~2 min",
      "update the profile cluster.yaml (Kubernetes 1.34.1 → 1.35.1)",
    ]);
  });

  it("says that a recent backup may be reused, but not which one", () => {
    const { backupStorage } = buildRequest();
    const lines = linesFor(buildSnapshot(), {
      backupStorage: { ...backupStorage, maxAgeMs: 3.6e6 },
    });
    assertLike(lines[1], "back up etcd … unless … 3600 s");
  });

  it("describes a multi-hop upgrade", () => {
    const lines = linesFor(buildSnapshot(farStart), farRequest);
    assertLike(
      lines.filter((line) => !line.startsWith("[")),
      [
        "10 hops, 20 reboots of 5 nodes, ~1 h 24 min: Kubernetes 1.30.4 → 1.36.1, Talos 1.9.5 → 1.13.0",
        "back up etcd …",
        "… control-plane … leader last",
        "hop 1 of 10: Kubernetes 1.30.4 → 1.31.14 without kubelets (one minor …), ~5 min",
        "hop 2 of 10: Kubernetes 1.31.14 → 1.32.13 with 1 kubelet (one minor …), ~6 min",
        "hop 3 of 10: Talos 1.9.5 → 1.10.9 with kubelet 1.32.… (Talos 1.9 … 1.32), ~11 min",
        "hop 4 of 10: Kubernetes 1.32.13 → 1.33.13 with 1 kubelet (one minor …), ~6 min",
        "hop 5 of 10: Talos 1.10.9 → 1.11.6 with kubelet 1.33.… (Talos 1.10 … 1.33), ~11 min",
        "note: etcd … 3.5 to 3.6 … no rollback …",
        "hop 6 of 10: Kubernetes 1.33.13 → 1.34.11 with 1 kubelet (one minor …), ~6 min",
        "hop 7 of 10: Talos 1.11.6 → 1.12.11 with kubelet 1.34.… (Talos 1.11 … 1.34), ~11 min",
        "hop 8 of 10: Kubernetes 1.34.11 → 1.35.9 with 1 kubelet (one minor …), ~6 min",
        "hop 9 of 10: Talos 1.12.11 → 1.13.0 with kubelet 1.35.… (Talos 1.12 … 1.35), ~11 min",
        "hop 10 of 10: Kubernetes 1.35.9 → 1.36.1 (the requested version), ~10 min",
      ],
    );
    assert.equal(lines.length, 14 + 4 * 5);
  });

  it("does not number a single hop, and shows a new image at the same version", () => {
    const snapshot = withNode(buildSnapshot(done), "demo-worker-1", {
      bootedWithUki: false,
      install: { image: undefined, extraKernelArgs: ["a=b"], grubUseUkiCmdline: false },
    });
    const request = { schematicId: "ab".repeat(32), nodes: ["demo-worker-1"] };
    const lines = linesFor(snapshot, request);
    assertLike(lines.slice(0, 3), [
      "1 reboot, ~2 min: new image of Talos 1.13.0",
      "back up etcd …",
      "Talos 1.13.0 (… schematic …), ~2 min",
    ]);
    assert.deepEqual(lines.slice(-2), [
      "schematic 376567988ad3… → abababababab… on demo-worker-1",
      "[demo-worker-1 10.5.1.2] Talos 1.13.0 stays, new image, legacy path, reboot, ~2 min",
    ]);
  });

  it("lists the cordons of an earlier run, including a node that was already cordoned", () => {
    const facts = { unschedulable: true } as const;
    const snapshot = withNode(
      withNode(buildSnapshot(done), "demo-worker-1", { ...facts, cordonState: "false" }),
      "demo-worker-2",
      { ...facts, cordonState: "true" },
    );
    assertLike(linesFor(snapshot), [
      "back up etcd …",
      "uncordon node demo-worker-1 …",
      "remove … annotation … demo-worker-2 … stays cordoned",
    ]);
  });

  it("lists no backup for a profile update alone, and nothing for an empty plan", () => {
    const request = { profile: "cluster.yaml" };
    assert.deepEqual(linesFor(buildSnapshot(done), request, { profile }), [
      "update the profile cluster.yaml (Talos 1.12.0 → 1.13.0; Kubernetes 1.34.1 → 1.35.1)",
    ]);
    const drifted = withNode(buildSnapshot(done), "demo-worker-1", { schematic: undefined });
    assert.deepEqual(linesFor(drifted), []);
  });

  it("compares a manually edited profile with the request", () => {
    const handWritten = { ...done, talosVersion: "1.14.0" };
    assert.deepEqual(
      linesFor(buildSnapshot(done), { profile: "cluster.yaml" }, { profile: handWritten }),
      ["update the profile cluster.yaml (Talos 1.14.0 → 1.13.0)"],
    );
  });

  it("lists drift along with the pending changes", () => {
    const half = withNode(buildSnapshot(), "demo-control-plane-1", { talosVersion: "1.13.0" });
    assert.equal(
      linesFor(half)[1],
      "[demo-control-plane-1 10.5.0.2] ahead: Talos 1.13.0, most nodes run 1.12.0",
    );
  });

  it("lists the hazards of each hop", () => {
    const lines = linesFor(buildSnapshot({ controlPlaneNodes: 1, workers: 0 }));
    assertLike(lines[4], "hazard control-plane-downtime: etcd … down …");
  });

  it("estimates each kind of step from the last run's measurements", () => {
    const measured = { ...durations, kubernetesMs: 20 * 60_000, workerMs: 60_000 };
    assert.deepEqual(
      linesFor(buildSnapshot({ workers: 1 }), {}, { durations: measured }).map(
        (line) => /~[^:]*$/.exec(line)?.[0] ?? "",
      ),
      ["", "", "", "~21 min", "~10 min", "~2 min", "~2 min", "~2 min", "~1 min"],
    );
  });
});

describe("the lines of a large cluster", () => {
  const large = { ...farStart, controlPlaneNodes: 5, workers: 495 };

  it("summarize identical upgrades as counts", () => {
    const percent = { kind: "percent", percent: 10 } as const;
    const lines = linesFor(buildSnapshot(large), { ...farRequest, workersParallel: percent });
    assertLike(lines[3], "… waves of 1, 2, 4, 8, 16, 32 … 49");
    assertLike(lines.slice(6, 9), [
      "hop 3 of 10: Talos 1.9.5 → 1.10.9 … (…), ~45 min",
      "5 control-plane nodes: Talos 1.9.5 → 1.10.9, reboot, one at a time, ~11 min",
      "495 workers: Talos 1.9.5 → 1.10.9, reboot, in waves, ~34 min",
    ]);
    assert.ok(lines.length <= 40);
  });

  it("fall back to hops only if all upgrades differ, and never exceed 40", () => {
    const base = buildSnapshot(large);
    const nodes = base.nodes.map((node, index) => ({
      ...node,
      schematic: { id: index.toString(16).padStart(3, "0").padEnd(64, "0"), factory: undefined },
      cordonState: "false",
    }));
    const lines = linesFor({ ...base, nodes }, { ...farRequest, schematicId: "ab".repeat(32) });
    assert.ok(lines.length <= 40, String(lines.length));
    assertLike(
      lines.find((line) => line.includes("cordons")),
      "undo 500 cordons …",
    );
    assertLike(
      lines.find((line) => line.startsWith("hop 3 ")),
      "hop 3 of 10: Talos 1.9.5 → 1.10.9 on 500 nodes … (Talos 1.9 … 1.32), ~34 min",
    );
  });

  it("are truncated at 40 with a count of the rest", () => {
    const change = {
      kind: "upgrade-kubernetes",
      from: "1.30.0",
      to: "1.31.0",
      prune: true,
    } as const;
    const hop: Hop = {
      ...change,
      kind: "kubernetes",
      reason: "",
      hazards: ["prune-manifests"],
      changes: [change],
    };
    const hops = Array.from({ length: 30 }, () => hop);
    const pending = { hops, changes: hops.flatMap(({ changes }) => changes) };
    const setting = { snapshot: buildSnapshot(), request: buildRequest() };
    const lines = describePlan(pending, setting);
    assert.equal(lines.length, 40);
    assert.equal(lines.at(-1), "and 23 more lines");
  });
});

describe("the lines of any plan", () => {
  const requests = fc
    .record({ talosVersion: requestedTalos, kubernetesVersion: requestedKubernetes })
    .map((request) => buildRequest(request));

  it("are at most 40 of at most 150 bytes, have no full schematic ID, and exist only if something is pending", () => {
    fc.assert(
      fc.property(snapshots, requests, (snapshot, request) => {
        const { lines, changes } = makePlan(snapshot, request).plan;
        assert.ok(lines.length <= 40);
        assert.equal(lines.length === 0, changes.length === 0);
        for (const line of lines) {
          assert.ok(Buffer.byteLength(line) <= 150, line);
          assert.doesNotMatch(line, /[0-9a-f]{64}|undefined|NaN|\n/);
        }
      }),
    );
  });
});

const pace = { durations, workerConcurrency: 1 };

describe("describeSummary", () => {
  const done = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const table = [
    [
      hopsFor(buildSnapshot(farStart), farRequest),
      "10 hops, 20 reboots of 5 nodes, ~1 h 15 min: Kubernetes 1.30.4 → 1.36.1, Talos 1.9.5 → 1.13.0",
    ],
    [
      hopsFor(buildSnapshot()),
      "2 hops, 5 reboots, ~16 min: Kubernetes 1.34.1 → 1.35.1, Talos 1.12.0 → 1.13.0",
    ],
    [
      hopsFor(buildSnapshot(), { talosVersion: undefined, upgradeType: "k8s" }),
      "~5 min: Kubernetes 1.34.1 → 1.35.1",
    ],
    [
      hopsFor(buildSnapshot(done), { schematicId: "ab".repeat(32) }),
      "5 reboots, ~10 min: new image of Talos 1.13.0",
    ],
  ] as const;
  for (const [hops, line] of table) {
    it(`counts and sums: ${line}`, () => {
      assert.equal(describeSummary(hops, pace), line);
    });
  }
});
