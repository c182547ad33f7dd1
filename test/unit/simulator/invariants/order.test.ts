import assert from "node:assert/strict";
import {
  canaryFirst,
  clusterWholeBeforeNextNode,
  imageBeforeDrain,
  imagesBeforeFirstNode,
  noChangeBeforeBackup,
  noUpgradeWhileAnotherIsUnhealthy,
} from "../../../../simulator/invariants/order";
import { armFault } from "../../../../simulator/cluster/faults";
import { upgradeByHand } from "../../../../simulator/cluster/faults/operator-faults";
import { pullImage } from "../../../../simulator/cluster/node/install";
import { snapshotEtcd } from "../../../../simulator/cluster/operations/etcd";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { upgradeLegacy } from "../../../../simulator/cluster/operations/upgrade";
import { actAs, recordFact, recordMutation } from "../../../../simulator/cluster/record";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { upgrade } from "../cluster/faults/fixture";
import { imageOf, type SmallSimulated } from "../cluster/fixtures/small-world";
import { describeInvariant, lock } from "./fixture";

const workers = { talosVersion: "1.12.0", workers: 3 };

/** Upgrades these workers at once, and lets everything come of it. */
function upgradeTogether(at: SmallSimulated, numbers: readonly number[], version = "1.13.0"): void {
  for (const number of numbers) upgradeByHand(at.sim, at.worker(number), version);
  at.rest();
}

describeInvariant(canaryFirst, {
  "is kept by one, and then many": {
    sim: workers,
    act: async (at) => {
      await upgrade(at, at.worker(1).name);
      upgradeTogether(at, [2, 3]);
    },
  },
  "is broken by two at once": {
    sim: workers,
    act: (at) => upgradeTogether(at, [1, 2]),
    found: [/demo-worker-2 is started before demo-worker-1/],
  },
  "is broken by a second one after the first came back on its old slot": {
    sim: workers,
    before: ({ sim }) => armFault(sim, { kind: "boot-fallback", node: "demo-worker-1" }),
    act: async (at) => {
      for (const number of [1, 2]) await upgrade(at, at.worker(number).name);
    },
    found: [/demo-worker-2 is started before demo-worker-1/],
  },
  "is kept where the first one has left since it came back": {
    sim: workers,
    act: async (at) => {
      await upgrade(at, at.worker(1).name);
      armFault(at.sim, { kind: "operator-removes-worker", node: at.worker(1).name });
      upgradeTogether(at, [2, 3]);
    },
  },
  "does not ask for one where a worker runs the target, or where others act": {
    sim: workers,
    before: (at) => upgrade(at, at.worker(1).name),
    act: (at) => {
      upgradeTogether(at, [2, 3]);
      actAs(at.sim, "operator", () => upgradeTogether(at, [1, 2, 3], "1.13.5"));
    },
  },
});

function begin({ sim }: SmallSimulated, node: string): void {
  recordMutation(sim, { action: "cordon", node, detail: "by a caller" });
}

function report({ sim }: SmallSimulated): void {
  sim.nodes.get("demo-control-plane-2")?.diagnostics.push({ message: "no clock", details: [] });
}

describeInvariant(clusterWholeBeforeNextNode, {
  "is kept while no machine reports a problem": {
    act: (at) => begin(at, "demo-worker-1"),
  },
  "is broken by a node that is begun while one does": {
    before: report,
    act: (at) => begin(at, "demo-worker-1"),
    found: [/demo-worker-1 while ill: demo-control-plane-2 reports/],
  },
  "does not blame us for what has just begun, for others, or beside a node of ours that is away": {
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

/** Asks for the upgrade and does not wait for what comes of it. */
async function ask(at: SmallSimulated, node: SimulatedNode): Promise<void> {
  const image = imageOf(at.sim, "1.13.0");
  const options = { preserve: false, stage: false, force: true, powercycle: false };
  await at.play(upgradeLegacy(at.sim, node, { image, ...options }));
}

describeInvariant(noUpgradeWhileAnotherIsUnhealthy, {
  "is kept one after the other": {
    act: async (at) => {
      for (const node of [at.controlPlane(1), at.worker(1)]) {
        await ask(at, node);
        at.rest();
      }
    },
  },
  "is broken while another node is sick for a reason of its own": {
    before: (at) => {
      armFault(at.sim, { kind: "kubelet-not-ready", node: at.worker(2).name });
      at.rest();
    },
    act: (at) => ask(at, at.worker(1)),
    found: [/upgrade of demo-worker-1 while demo-worker-2 is unhealthy/],
  },
  "leaves workers that go down together because of us to the limit of workers": {
    act: async (at) => {
      await ask(at, at.worker(1));
      at.clock.advance(80_000);
      assert.equal(at.worker(1).isUp, false);
      await ask(at, at.worker(2));
    },
  },
});

/** What is done with the image of a node: it fetches it, or a caller's act is on record. */
function acts(...steps: readonly ("fetch" | "cordon" | "uncordon" | "upgrade")[]) {
  return ({ sim, worker }: SmallSimulated): void => {
    const detail = imageOf(sim, "1.13.0");
    for (const action of steps)
      if (action === "fetch") worker(1).images.system.add(detail);
      else recordMutation(sim, { action, node: worker(1).name, detail });
  };
}

describeInvariant(imageBeforeDrain, {
  "is kept by a node that has fetched its image before we cordon it": {
    act: acts("fetch", "cordon", "upgrade"),
  },
  "is broken by one that fetches it only when it is drained": {
    act: acts("cordon", "fetch", "upgrade"),
    found: [/^demo-worker-1 was drained for /],
  },
  "forgets a cordon that is over": {
    act: acts("cordon", "uncordon", "fetch", "cordon", "upgrade"),
  },
});

function give({ sim }: SmallSimulated, node: string): void {
  recordMutation(sim, { action: "upgrade", node, detail: imageOf(sim, "1.13.0") });
}

function pull({ sim }: SmallSimulated, node: string): void {
  const detail = `system ${imageOf(sim, "1.13.0")}`;
  recordMutation(sim, { action: "pull-image", node, detail });
}

function pullAndGive(at: SmallSimulated, nodes: readonly string[]): void {
  for (const node of nodes) {
    pull(at, node);
    give(at, node);
  }
}

describeInvariant(imagesBeforeFirstNode, {
  "is kept where every node has fetched its image before the first is given it": {
    act: (at) => {
      for (const node of at.sim.nodes.keys()) pull(at, node);
      for (const node of at.sim.nodes.keys()) give(at, node);
    },
  },
  "is broken by one that fetches it only when others have been given it": {
    act: (at) => pullAndGive(at, ["demo-worker-1", "demo-worker-2"]),
    found: [/^demo-worker-2 is given /],
  },
  "does not ask it of a machine that joined meanwhile": {
    act: (at) => {
      armFault(at.sim, { kind: "operator-adds-worker", name: "demo-worker-9" });
      at.rest();
      pullAndGive(at, ["demo-worker-1", "demo-worker-9"]);
    },
  },
  "does not ask it of a node that was locked meanwhile": {
    act: (at) => {
      const unlock = lock(at, "demo-worker-2");
      for (const each of ["demo-control-plane-1", "demo-worker-1"]) pull(at, each);
      unlock();
      give(at, "demo-worker-1");
      pullAndGive(at, ["demo-worker-2"]);
    },
  },
});

/** Takes a snapshot that is damaged on its way, and reboots a worker. */
function rebootAfterDamage({ sim, rest, controlPlane, worker }: SmallSimulated): void {
  snapshotEtcd(sim, controlPlane(1));
  recordFact(sim, { node: undefined, action: "etcd-snapshot-damaged", detail: "/srv/a" });
  reboot(sim, worker(1), "default");
  rest();
}

describeInvariant(noChangeBeforeBackup, {
  "is broken by a reboot before the snapshot": {
    act: ({ sim, worker }) => reboot(sim, worker(1), "default"),
    found: [/^reboot default$/],
  },
  "is kept by one after it": {
    act: ({ sim, rest, controlPlane, worker }) => {
      snapshotEtcd(sim, controlPlane(1));
      reboot(sim, worker(1), "default");
      rest();
    },
  },
  "does not count a snapshot that was damaged on its way": {
    act: rebootAfterDamage,
    found: [/^reboot default$/],
  },
  "counts it where that was allowed": {
    act: rebootAfterDamage,
    options: { backupMayBeDamaged: true },
  },
  "lets the lease, the journal and image pulls come first, but no other object": {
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
