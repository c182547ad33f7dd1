import assert from "node:assert/strict";
import {
  cordonStateRestored,
  lockedNodesNotUpgraded,
  noWriteAfterFallback,
  oneUpgraderAtATime,
  readOnlyRunsChangeNothing,
  maintenanceWindowsRespected,
} from "../../../../simulator/invariants/conduct";
import type { InvariantOptions } from "../../../../simulator/invariants/invariant";
import type { NodeFaultKind } from "../../../../simulator/cluster/fault";
import { armFault } from "../../../../simulator/cluster/faults";
import { snapshotEtcd } from "../../../../simulator/cluster/operations/etcd";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs, recordEvent, recordMutation } from "../../../../simulator/cluster/record";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { install, rebootAndRest, upgrade, worker } from "../cluster/faults/fixture";
import { cordon, objectOf, type SmallCluster } from "../cluster/fixtures/small-cluster";
import { describeInvariant, violationsOf, lock } from "./fixture";

const key = ["Lease", "kube-system", "pulumi-talos-upgrade"] as const;

function hold(sim: SimulatedCluster, run: string): void {
  const spec = { holderIdentity: `alice@laptop, stack dev, process 1, run ${run}` };
  const found = sim.kubernetes.get(...key);
  if (found !== undefined) {
    sim.kubernetes.update({ ...found, spec });
    return;
  }
  const [kind, namespace, name] = key;
  const apiVersion = "coordination.k8s.io/v1";
  sim.kubernetes.create({ apiVersion, kind, metadata: { namespace, name }, spec });
}

function act(sim: SimulatedCluster, process?: string): void {
  recordEvent(sim, { node: undefined, action: "acts", detail: "upgrades 10.5.0.2", process });
}

describeInvariant(oneUpgraderAtATime, {
  "allows actions by the Lease holder and by unnamed clients": {
    act: ({ sim }) => {
      for (const run of ["one", "two"]) {
        hold(sim, run);
        act(sim, run);
      }
      act(sim);
    },
  },
  "fails on an action without the Lease or under another holder": {
    act: ({ sim }) => {
      act(sim, "none");
      hold(sim, "one");
      act(sim, "two");
    },
    found: [
      /^none upgrades 10\.5\.0\.2 while the Lease is not held$/,
      /^two upgrades 10\.5\.0\.2 while the Lease is held by one$/,
    ],
  },
  "trusts a Lease check for ten seconds, even if the Lease is broken": {
    act: ({ sim, clock }) => {
      hold(sim, "one");
      clock.advance(600_000);
      act(sim, "one");
      sim.kubernetes.delete(...key);
      clock.advance(10_000);
      act(sim, "one");
      clock.advance(1);
      act(sim, "one");
    },
    found: [/^one upgrades/],
  },
});

const old = { talosVersion: "1.12.0" };
const young = { talosVersion: "1.13.0" };
const fallbacks: readonly NodeFaultKind[] = [
  "boot-fallback",
  "upgrade-exits-without-doing",
  "extensions-lost",
  "another-schematic",
];

/** An earlier run without violations. */
async function runBefore(at: SmallCluster, options: InvariantOptions = {}): Promise<void> {
  const found = await violationsOf(
    at.sim,
    noWriteAfterFallback,
    () => upgrade(at, worker),
    options,
  );
  assert.deepEqual(found, []);
}

/** An earlier run in which the worker fell back. */
async function fallBack(at: SmallCluster, kind: NodeFaultKind = "boot-fallback"): Promise<void> {
  const clear = armFault(at.sim, { kind, node: worker });
  await runBefore(at);
  clear();
}

describeInvariant(noWriteAfterFallback, {
  ...Object.fromEntries(
    fallbacks.map((kind) => [
      `is broken by the same image in a later run after ${kind}`,
      {
        sim: old,
        before: (at: SmallCluster) => fallBack(at, kind),
        act: (at: SmallCluster) => upgrade(at, worker),
        found: [/demo-worker-1 is given .*:v1\.13\.0 again/],
      },
    ]),
  ),
  "is cleared by a different image": {
    sim: old,
    before: fallBack,
    act: async (at) => {
      for (const version of ["1.13.1", "1.13.1"]) await upgrade(at, worker, version);
    },
  },
  "is cleared by retryFallback": {
    sim: old,
    before: fallBack,
    act: (at) => upgrade(at, worker),
    options: { retryFallback: [worker] },
  },
  "stays cleared once the image has booted": {
    sim: old,
    before: async (at) => {
      await fallBack(at);
      await runBefore(at, { retryFallback: [worker] });
    },
    act: (at) => upgrade(at, worker),
  },
  "allows a second attempt if the node never rebooted": {
    sim: young,
    act: async (at) => {
      const clear = armFault(at.sim, { kind: "installer-fails", node: worker });
      await install(at, worker);
      clear();
      await install(at, worker);
      rebootAndRest(at, worker);
    },
  },
  "allows a second attempt if another actor took the node down": {
    sim: young,
    act: async (at) => {
      const installing = install(at, worker).catch(() => undefined);
      at.clock.advance(25_000);
      actAs(at.sim, "second-upgrader", () => reboot(at.sim, at.worker(1), "default"));
      await installing;
      at.rest();
      await install(at, worker);
    },
  },
  "allows a second attempt if another actor installed its own image between runs": {
    sim: young,
    before: async (at) => {
      await violationsOf(at.sim, noWriteAfterFallback, () => install(at, worker));
      await actAs(at.sim, "operator", () => install(at, worker, "1.13.1"));
      actAs(at.sim, "operator", () => rebootAndRest(at, worker));
    },
    act: (at) => install(at, worker),
  },
  "is cleared by another actor's upgrade between runs": {
    sim: old,
    before: async (at) => {
      await fallBack(at);
      await actAs(at.sim, "operator", () => upgrade(at, worker, "1.12.4"));
    },
    act: (at) => upgrade(at, worker),
  },
});

describeInvariant(readOnlyRunsChangeNothing, {
  "allows changes in runs that are not read-only": {
    act: ({ sim, worker }) => reboot(sim, worker(1), "default"),
  },
  "fails on any change by the client": {
    act: ({ sim, worker }) => reboot(sim, worker(1), "default"),
    options: { readOnly: true },
    found: [/^reboot default$/],
  },
  "allows reads, and changes by other actors": {
    act: ({ sim, rest, controlPlane, worker }) => {
      snapshotEtcd(sim, controlPlane(1));
      actAs(sim, "operator", () => reboot(sim, worker(1), "default"));
      rest();
    },
    options: { readOnly: true },
  },
});

const minute = 60_000;
/** A maintenance window that closes after ten minutes. */
const options: InvariantOptions = { mayBeginAt: (at) => at < 10 * minute };
const late = [/^the upgrade of demo-worker-1 started outside a maintenance window$/];

/** Performs actions on a node, each at the given minute. */
const acts =
  (...steps: readonly (readonly [number, string])[]) =>
  ({ sim, clock }: SmallCluster): void => {
    for (const [at, action] of steps) {
      clock.advance(at * minute - clock.now());
      recordMutation(sim, { action, node: worker, detail: "an image" });
    }
  };

describeInvariant(maintenanceWindowsRespected, {
  "allows a node that starts inside the window and finishes after it": {
    act: acts([9, "cordon"], [20, "upgrade"]),
    options,
  },
  "fails on a cordon after the window": { act: acts([13, "cordon"]), options, found: late },
  "fails on an upgrade after the window": {
    act: acts([13, "lifecycle-upgrade"]),
    options,
    found: late,
  },
  "allows the grace period between a check and its action": { act: acts([11, "cordon"]), options },
  "allows other actions at any time": { act: acts([13, "uncordon"]), options },
});

function record({ sim }: SmallCluster, action: string): void {
  recordMutation(sim, { action, node: worker, detail: "" });
}

/** An operator uncordons a node that the client cordoned, and the grace period passes. */
function uncordon({ sim, clock }: SmallCluster): void {
  armFault(sim, { kind: "operator-cordons", node: worker })();
  armFault(sim, { kind: "operator-uncordons", node: worker });
  clock.advance(300_000);
}

const kept = [/^upgrade of demo-worker-1, which an operator locked or uncordoned$/];

describeInvariant(lockedNodesNotUpgraded, {
  "holds if the lock is within the grace period or was removed": {
    act: (at) => {
      const unlock = lock(at, worker);
      record(at, "upgrade");
      unlock();
      at.clock.advance(300_000);
      record(at, "upgrade");
    },
  },
  "fails on an upgrade of a locked node": {
    before: (at) => lock(at, worker),
    act: (at) => {
      at.clock.advance(300_000);
      record(at, "upgrade");
    },
    found: kept,
  },
  "fails on an upgrade of a node that another actor uncordoned": {
    act: (at) => {
      uncordon(at);
      record(at, "upgrade");
    },
    found: kept,
  },
  "holds if that node is cordoned again": {
    act: (at) => {
      uncordon(at);
      record(at, "cordon");
      record(at, "upgrade");
    },
  },
});

function optOut({ sim }: SmallCluster, value?: string): void {
  const node = objectOf(sim, "Node", "demo-worker-1");
  const annotations: Record<string, string> =
    value === undefined ? {} : { "karpenter.sh/do-not-disrupt": value };
  sim.kubernetes.update({ ...node, metadata: { ...node.metadata, annotations } });
}

describeInvariant(cordonStateRestored, {
  "fails if an autoscaler annotation is left on a node": {
    act: (at) => optOut(at, "true"),
    found: [/do-not-disrupt of demo-worker-1 was absent and is true/],
  },
  "fails if an existing autoscaler annotation is removed": {
    before: (at) => optOut(at, "true"),
    act: (at) => optOut(at),
    found: [/was true and is absent/],
  },
  "allows an autoscaler annotation that another actor sets": {
    act: (at) => actAs(at.sim, "operator", () => optOut(at, "true")),
  },
  "fails if the upgrade's taint is left on a node": {
    act: ({ sim }) => {
      const taints = [{ key: "talos-upgrade.pulumi.com/waiting", effect: "PreferNoSchedule" }];
      sim.kubernetes.update({ ...objectOf(sim, "Node", worker), spec: { taints } });
    },
    found: [/demo-worker-1 .* taint/],
  },
  "allows a cordon that is reverted": {
    act: ({ sim }) => {
      for (const unschedulable of [true, false]) cordon(sim, worker, unschedulable);
    },
  },
  "fails if a node is left cordoned": {
    act: ({ sim }) => cordon(sim, worker),
    found: [/demo-worker-1 was schedulable and is cordoned/],
  },
  "fails if a previously cordoned node is uncordoned": {
    before: ({ sim }) => cordon(sim, worker),
    act: ({ sim }) => cordon(sim, worker, false),
    found: [/was cordoned and is schedulable/],
  },
});
