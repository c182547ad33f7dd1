import assert from "node:assert/strict";
import {
  canaryFirst,
  clusterHealthyBeforeNextNode,
  imageBeforeDrain,
  imagesBeforeFirstNode,
  noChangeBeforeBackup,
  noUpgradeWhileAnotherIsUnhealthy,
} from "../../../../simulator/invariants/order";
import { armFault } from "../../../../simulator/cluster/faults";
import { upgradeManually } from "../../../../simulator/cluster/faults/operator-faults";
import { pullImage } from "../../../../simulator/cluster/node/install";
import { snapshotEtcd } from "../../../../simulator/cluster/operations/etcd";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { upgradeLegacy } from "../../../../simulator/cluster/operations/upgrade";
import { actAs, recordEvent, recordMutation } from "../../../../simulator/cluster/record";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { upgrade } from "../cluster/faults/fixture";
import { imageOf, type SmallCluster } from "../cluster/fixtures/small-cluster";
import { describeInvariant, lock } from "./fixture";

const workers = { talosVersion: "1.12.0", workers: 3 };

/** Upgrades these workers concurrently and waits for the result. */
function upgradeTogether(at: SmallCluster, numbers: readonly number[], version = "1.13.0"): void {
  for (const number of numbers) upgradeManually(at.sim, at.worker(number), version);
  at.rest();
}

describeInvariant(canaryFirst, {
  "holds for one worker followed by many": {
    sim: workers,
    act: async (at) => {
      await upgrade(at, at.worker(1).name);
      upgradeTogether(at, [2, 3]);
    },
  },
  "fails for two workers at once": {
    sim: workers,
    act: (at) => upgradeTogether(at, [1, 2]),
    found: [/demo-worker-2 is started before demo-worker-1/],
  },
  "fails for a second worker after the first fell back": {
    sim: workers,
    before: ({ sim }) => armFault(sim, { kind: "boot-fallback", node: "demo-worker-1" }),
    act: async (at) => {
      for (const number of [1, 2]) await upgrade(at, at.worker(number).name);
    },
    found: [/demo-worker-2 is started before demo-worker-1/],
  },
  "holds if the first worker left after it came back": {
    sim: workers,
    act: async (at) => {
      await upgrade(at, at.worker(1).name);
      armFault(at.sim, { kind: "operator-removes-worker", node: at.worker(1).name });
      upgradeTogether(at, [2, 3]);
    },
  },
  "requires no canary if a worker runs the target, or of other actors": {
    sim: workers,
    before: (at) => upgrade(at, at.worker(1).name),
    act: (at) => {
      upgradeTogether(at, [2, 3]);
      actAs(at.sim, "operator", () => upgradeTogether(at, [1, 2, 3], "1.13.5"));
    },
  },
});

function begin({ sim }: SmallCluster, node: string): void {
  recordMutation(sim, { action: "cordon", node, detail: "by a caller" });
}

function report({ sim }: SmallCluster): void {
  sim.nodes.get("demo-control-plane-2")?.diagnostics.push({ message: "no clock", details: [] });
}

describeInvariant(clusterHealthyBeforeNextNode, {
  "holds while no machine reports a problem": {
    act: (at) => begin(at, "demo-worker-1"),
  },
  "fails if a node is started while a machine reports a problem": {
    before: report,
    act: (at) => begin(at, "demo-worker-1"),
    found: [/demo-worker-1 while degraded: demo-control-plane-2 reports/],
  },
  "ignores new problems, other actors, and starts while another node is being upgraded": {
    act: (at) => {
      at.clock.advance(1_000);
      report(at);
      begin(at, "demo-worker-1");
      at.clock.advance(300_000);
      actAs(at.sim, "operator", () => begin(at, "demo-worker-1"));
      reboot(at.sim, at.worker(1), "default");
      at.clock.advance(20_000);
      begin(at, "demo-worker-2");
    },
  },
});

/** Requests the upgrade without waiting for the result. */
async function requestUpgrade(at: SmallCluster, node: SimulatedNode): Promise<void> {
  const image = imageOf(at.sim, "1.13.0");
  const options = { preserve: false, stage: false, force: true, powercycle: false };
  await at.play(upgradeLegacy(at.sim, node, { image, ...options }));
}

describeInvariant(noUpgradeWhileAnotherIsUnhealthy, {
  "holds for sequential upgrades": {
    act: async (at) => {
      for (const node of [at.controlPlane(1), at.worker(1)]) {
        await requestUpgrade(at, node);
        at.rest();
      }
    },
  },
  "fails while another node is unhealthy for an unrelated reason": {
    before: (at) => {
      armFault(at.sim, { kind: "kubelet-not-ready", node: at.worker(2).name });
      at.rest();
    },
    act: (at) => requestUpgrade(at, at.worker(1)),
    found: [/upgrade of demo-worker-1 while demo-worker-2 is unhealthy/],
  },
  "leaves concurrent worker upgrades to workers-down-limit": {
    act: async (at) => {
      await requestUpgrade(at, at.worker(1));
      at.clock.advance(80_000);
      assert.equal(at.worker(1).isUp, false);
      await requestUpgrade(at, at.worker(2));
    },
  },
});

/** Pulls a node's image, or logs a client action. */
function acts(...steps: readonly ("fetch" | "cordon" | "uncordon" | "upgrade")[]) {
  return ({ sim, worker }: SmallCluster): void => {
    const detail = imageOf(sim, "1.13.0");
    for (const action of steps)
      if (action === "fetch") worker(1).images.system.add(detail);
      else recordMutation(sim, { action, node: worker(1).name, detail });
  };
}

describeInvariant(imageBeforeDrain, {
  "holds if a node pulled its image before the cordon": {
    act: acts("fetch", "cordon", "upgrade"),
  },
  "fails if a node pulls its image only after the cordon": {
    act: acts("cordon", "fetch", "upgrade"),
    found: [/^demo-worker-1 was drained for /],
  },
  "ignores a cordon that was reverted": {
    act: acts("cordon", "uncordon", "fetch", "cordon", "upgrade"),
  },
});

function give({ sim }: SmallCluster, node: string): void {
  recordMutation(sim, { action: "upgrade", node, detail: imageOf(sim, "1.13.0") });
}

function pull({ sim }: SmallCluster, node: string): void {
  const detail = `system ${imageOf(sim, "1.13.0")}`;
  recordMutation(sim, { action: "pull-image", node, detail });
}

function pullAndGive(at: SmallCluster, nodes: readonly string[]): void {
  for (const node of nodes) {
    pull(at, node);
    give(at, node);
  }
}

describeInvariant(imagesBeforeFirstNode, {
  "holds if every node pulled its image before the first upgrade": {
    act: (at) => {
      for (const node of at.sim.nodes.keys()) pull(at, node);
      for (const node of at.sim.nodes.keys()) give(at, node);
    },
  },
  "fails if a node pulls its image after the first upgrade": {
    act: (at) => pullAndGive(at, ["demo-worker-1", "demo-worker-2"]),
    found: [/^demo-worker-2 is given /],
  },
  "exempts a machine that joined during the run": {
    act: (at) => {
      armFault(at.sim, { kind: "operator-adds-worker", name: "demo-worker-9" });
      at.rest();
      pullAndGive(at, ["demo-worker-1", "demo-worker-9"]);
    },
  },
  "exempts a node that was locked during the run": {
    act: (at) => {
      const unlock = lock(at, "demo-worker-2");
      for (const each of ["demo-control-plane-1", "demo-worker-1"]) pull(at, each);
      unlock();
      give(at, "demo-worker-1");
      pullAndGive(at, ["demo-worker-2"]);
    },
  },
});

/** Takes a corrupted snapshot and reboots a worker. */
function rebootAfterDamage({ sim, rest, controlPlane, worker }: SmallCluster): void {
  snapshotEtcd(sim, controlPlane(1));
  recordEvent(sim, { node: undefined, action: "etcd-snapshot-damaged", detail: "/srv/a" });
  reboot(sim, worker(1), "default");
  rest();
}

describeInvariant(noChangeBeforeBackup, {
  "fails on a reboot before the snapshot": {
    act: ({ sim, worker }) => reboot(sim, worker(1), "default"),
    found: [/^reboot default$/],
  },
  "allows a reboot after the snapshot": {
    act: ({ sim, rest, controlPlane, worker }) => {
      snapshotEtcd(sim, controlPlane(1));
      reboot(sim, worker(1), "default");
      rest();
    },
  },
  "does not count a corrupted snapshot": {
    act: rebootAfterDamage,
    found: [/^reboot default$/],
  },
  "counts a corrupted snapshot with backupMayBeDamaged": {
    act: rebootAfterDamage,
    options: { backupMayBeDamaged: true },
  },
  "allows a write, but no reboot, if an earlier snapshot covers the preparation": {
    act: ({ sim, worker }) => {
      sim.kubernetes.create({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: "other", namespace: "default" },
      });
      reboot(sim, worker(1), "default");
    },
    options: { earlierBackupCovers: "preparation" },
    found: [/^reboot default$/],
  },
  "allows a reboot if an earlier snapshot covers everything": {
    act: ({ sim, worker }) => reboot(sim, worker(1), "default"),
    options: { earlierBackupCovers: "everything" },
  },
  "allows only the Lease, the journal and image pulls before the snapshot": {
    act: async ({ sim, play, worker }) => {
      for (const [kind, name] of [
        ["Lease", "guard"],
        ["ConfigMap", "upgrade-journal"],
        ["ConfigMap", "other"],
      ] as const)
        sim.kubernetes.create({
          apiVersion: "v1",
          kind,
          metadata: { name, namespace: "kube-system" },
        });
      const request = { namespace: "system", image: imageOf(sim, "1.13.0") } as const;
      await play(pullImage(sim, worker(1), request, () => undefined));
    },
    found: [/^kubernetes-create ConfigMap kube-system\/other$/],
  },
});
