import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { PortError } from "../../../../../provider/ports";
import { FileError } from "../../../../../provider/ports/file-error";
import {
  describeChanges,
  meanDurations,
  toUpgradeError,
} from "../../../../../provider/run/job/run-result";
import { assertLike } from "../../../../support/assert-like";
import { buildComponents, buildSnapshot, withNode } from "../../../../support/snapshot-builder";

const before = buildSnapshot({ controlPlaneNodes: 1, workers: 1 });

describe("describeChanges", () => {
  it("is empty for an unchanged cluster", () => {
    assert.deepEqual(describeChanges(before, before), []);
  });

  it("groups nodes with the same change", () => {
    const many = buildSnapshot({ controlPlaneNodes: 3, workers: 20 });
    const now = {
      ...many,
      nodes: many.nodes.map((node) => ({
        ...node,
        kubeletVersion: "1.35.1",
        components: node.components.map((component) => ({ ...component, version: "1.35.1" })),
        talosVersion: node.role === "worker" ? "1.13.0" : node.talosVersion,
      })),
    };
    assert.deepEqual(describeChanges(many, now), [
      "control plane 1.34.1 → 1.35.1 on 3 nodes",
      "kubelet 1.34.1 → 1.35.1 on all 23 nodes",
      "Talos 1.12.0 → 1.13.0 on 20 nodes",
    ]);
  });

  it("lists every difference", () => {
    const now = withNode(
      withNode(before, "demo-control-plane-1", {
        components: buildComponents("1.35.1").map((component) =>
          component.name === "kube-apiserver" ? component : { ...component, version: "1.34.1" },
        ),
      }),
      "demo-worker-1",
      { talosVersion: "1.13.0", kubeletVersion: "1.35.1", unschedulable: true },
    );
    assert.deepEqual(describeChanges(before, now), [
      "kube-apiserver 1.34.1 → 1.35.1 on demo-control-plane-1",
      "kubelet 1.34.1 → 1.35.1 on demo-worker-1",
      "Talos 1.12.0 → 1.13.0 on demo-worker-1",
      "demo-worker-1 is cordoned",
    ]);
  });

  const upgraded = buildSnapshot({ controlPlaneNodes: 1, workers: 1, kubernetesVersion: "1.35.1" });
  for (const [situation, now, expected] of [
    [
      "lists kube-proxy if it has changed before the kubelets",
      { ...before, kubeProxy: upgraded.kubeProxy },
      ["kube-proxy 1.34.1 → 1.35.1 on all 2 nodes"],
    ],
    [
      "omits a kube-proxy pod that is being replaced",
      { ...before, kubeProxy: upgraded.kubeProxy.slice(1) },
      ["kube-proxy 1.34.1 → 1.35.1 on demo-worker-1"],
    ],
    [
      "joins only the components that have changed on the same nodes",
      upgraded,
      [
        "control plane 1.34.1 → 1.35.1 on demo-control-plane-1",
        "kube-proxy, kubelet 1.34.1 → 1.35.1 on all 2 nodes",
      ],
    ],
  ] as const) {
    it(situation, () => {
      assert.deepEqual(describeChanges(before, now), expected);
    });
  }

  it("reports new and uncordoned nodes", () => {
    const cordoned = withNode(before, "demo-worker-1", { unschedulable: true });
    assert.deepEqual(describeChanges(cordoned, before), ["demo-worker-1 is schedulable again"]);
    const smaller = { ...before, nodes: before.nodes.slice(0, 1) };
    assert.deepEqual(describeChanges(smaller, before), ["demo-worker-1 is new"]);
  });

  it("does not report a node as new that could not be read before", () => {
    const [first, second] = before.nodes;
    assert.ok(first && second);
    const unreadable = [{ ...second, reason: "it does not respond" }];
    assert.deepEqual(describeChanges({ ...before, nodes: [first], unreadable }, before), []);
  });

  it("reports removed, renamed and replaced nodes", () => {
    const smaller = { ...before, nodes: before.nodes.slice(0, 1) };
    assert.deepEqual(describeChanges(before, smaller), ["demo-worker-1 has left the cluster"]);
    const renamed = withNode(before, "demo-worker-1", { name: "demo-worker-7" });
    assert.deepEqual(describeChanges(before, renamed), ["demo-worker-1 is now demo-worker-7"]);
    const replaced = withNode(before, "demo-worker-1", {
      systemUuid: "another",
      talosVersion: "1.9.5",
    });
    assertLike(describeChanges(before, replaced), ["demo-worker-1 … replaced …"]);
  });

  it("does not report an unreachable node as removed", () => {
    const [worker] = before.nodes.slice(1);
    assert.ok(worker !== undefined);
    const unreachable = {
      ...before,
      nodes: before.nodes.slice(0, 1),
      unreadable: [{ name: worker.name, address: worker.address, role: undefined, reason: "" }],
    };
    assert.deepEqual(describeChanges(before, unreachable), []);
  });
});

describe("meanDurations", () => {
  it("is empty without timings", () => {
    assert.deepEqual(meanDurations([]), {});
  });

  it("returns the mean of each kind, rounded to milliseconds", () => {
    const timings = [
      { kind: "workerMs", ms: 100 },
      { kind: "kubernetesMs", ms: 7 },
      { kind: "workerMs", ms: 201 },
    ] as const;
    assert.deepEqual(meanDurations(timings), { workerMs: 151, kubernetesMs: 7 });
  });
});

describe("toUpgradeError", () => {
  it("returns an UpgradeError unchanged", () => {
    const error = new UpgradeError("BACKUP_MISSING");
    assert.equal(toUpgradeError(error), error);
  });

  it("distinguishes a failed call from an internal error, and keeps the cause", () => {
    const port = new PortError({ kind: "unreachable", message: "no route" });
    assert.equal(toUpgradeError(port).code, "CLUSTER_CALL_FAILED");
    const broken = new TypeError("x is undefined");
    assert.equal(toUpgradeError(broken).code, "RUN_BROKE");
    assert.equal(toUpgradeError(broken).cause, broken);
    assert.match(toUpgradeError("odd").message, /odd/);
  });

  it("names the file that cannot be written, and why", () => {
    const full = Object.assign(new Error("ENOSPC"), { code: "ENOSPC" });
    const { code, message } = toUpgradeError(new FileError("write", "/srv/cluster.yaml", full));
    assert.equal(code, "FILE_UNUSABLE");
    assert.match(message, /cannot write \/srv\/cluster\.yaml: the disk is full\./);
  });
});
