import assert from "node:assert/strict";
import {
  cordonStateRestored,
  keptNodesLeftAlone,
  noWriteAfterFallback,
  oneUpgraderAtATime,
  readOnlyRunsChangeNothing,
  windowsHeeded,
} from "../../../../simulator/invariants/conduct";
import type { InvariantOptions } from "../../../../simulator/invariants/invariant";
import type { NodeFaultKind } from "../../../../simulator/cluster/fault";
import { armFault } from "../../../../simulator/cluster/faults";
import { snapshotEtcd } from "../../../../simulator/cluster/operations/etcd";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs, recordFact, recordMutation } from "../../../../simulator/cluster/record";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { install, rebootAndRest, upgrade, worker } from "../cluster/faults/fixture";
import { cordon, objectOf, type SmallSimulated } from "../cluster/fixtures/small-world";
import { describeInvariant, judge, lock } from "./fixture";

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
  recordFact(sim, { node: undefined, action: "acts", detail: "upgrades 10.5.0.2", process });
}

describeInvariant(oneUpgraderAtATime, {
  "lets the holder act, and callers without a name": {
    act: ({ sim }) => {
      for (const run of ["one", "two"]) {
        hold(sim, run);
        act(sim, run);
      }
      act(sim);
    },
  },
  "is broken by an act without a lease, or on the lease of another": {
    act: ({ sim }) => {
      act(sim, "none");
      hold(sim, "one");
      act(sim, "two");
    },
    found: [
      /^none upgrades 10\.5\.0\.2 while the lease is nobody's$/,
      /^two upgrades 10\.5\.0\.2 while the lease is of one$/,
    ],
  },
  "relies on a proof for ten seconds, also when the lease is broken": {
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

/** An earlier run, in which nothing is found. */
async function runBefore(at: SmallSimulated, options: InvariantOptions = {}): Promise<void> {
  const found = await judge(at.sim, noWriteAfterFallback, () => upgrade(at, worker), options);
  assert.deepEqual(found, []);
}

/** An earlier run whose image the worker did not come back with. */
async function fallBack(at: SmallSimulated, kind: NodeFaultKind = "boot-fallback"): Promise<void> {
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
        before: (at: SmallSimulated) => fallBack(at, kind),
        act: (at: SmallSimulated) => upgrade(at, worker),
        found: [/demo-worker-1 is given .*:v1\.13\.0 again/],
      },
    ]),
  ),
  "is lifted by another image": {
    sim: old,
    before: fallBack,
    act: async (at) => {
      for (const version of ["1.13.1", "1.13.1"]) await upgrade(at, worker, version);
    },
  },
  "is lifted by name": {
    sim: old,
    before: fallBack,
    act: (at) => upgrade(at, worker),
    options: { retryFallback: [worker] },
  },
  "stays lifted once the image has booted": {
    sim: old,
    before: async (at) => {
      await fallBack(at);
      await runBefore(at, { retryFallback: [worker] });
    },
    act: (at) => upgrade(at, worker),
  },
  "is kept by a second attempt where the node never left its boot": {
    sim: young,
    act: async (at) => {
      const clear = armFault(at.sim, { kind: "installer-fails", node: worker });
      await install(at, worker);
      clear();
      await install(at, worker);
      rebootAndRest(at, worker);
    },
  },
  "is kept by a second attempt where others took the node down": {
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
  "is kept by a second attempt where others gave the node their image between two runs": {
    sim: young,
    before: async (at) => {
      await judge(at.sim, noWriteAfterFallback, () => install(at, worker));
      await actAs(at.sim, "operator", () => install(at, worker, "1.13.1"));
      actAs(at.sim, "operator", () => rebootAndRest(at, worker));
    },
    act: (at) => install(at, worker),
  },
  "is lifted by an upgrade of others between two runs": {
    sim: old,
    before: async (at) => {
      await fallBack(at);
      await actAs(at.sim, "operator", () => upgrade(at, worker, "1.12.4"));
    },
    act: (at) => upgrade(at, worker),
  },
});

describeInvariant(readOnlyRunsChangeNothing, {
  "lets other runs change the cluster": {
    act: ({ sim, worker }) => reboot(sim, worker(1), "default"),
  },
  "is broken by any change of ours": {
    act: ({ sim, worker }) => reboot(sim, worker(1), "default"),
    options: { readOnly: true },
    found: [/^reboot default$/],
  },
  "is kept by reads, and by what others do": {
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
const late = [/^demo-worker-1 was begun while no maintenance window was open$/];

/** Acts on a node, each at its minute. */
const acts =
  (...steps: readonly (readonly [number, string])[]) =>
  ({ sim, clock }: SmallSimulated): void => {
    for (const [at, action] of steps) {
      clock.advance(at * minute - clock.now());
      recordMutation(sim, { action, node: worker, detail: "an image" });
    }
  };

describeInvariant(windowsHeeded, {
  "is kept by a node that is begun in time and done later": {
    act: acts([9, "cordon"], [20, "upgrade"]),
    options,
  },
  "is broken by a later cordon": { act: acts([13, "cordon"]), options, found: late },
  "is broken by a later upgrade": { act: acts([13, "lifecycle-upgrade"]), options, found: late },
  "allows for the time from a look to its act": { act: acts([11, "cordon"]), options },
  "lets everything else be done at any time": { act: acts([13, "uncordon"]), options },
});

function tell({ sim }: SmallSimulated, action: string): void {
  recordMutation(sim, { action, node: worker, detail: "" });
}

/** An operator takes back our cordon, and we could have seen it. */
function uncordon({ sim, clock }: SmallSimulated): void {
  armFault(sim, { kind: "operator-cordons", node: worker })();
  armFault(sim, { kind: "operator-uncordons", node: worker });
  clock.advance(300_000);
}

const kept = [/^upgrade of demo-worker-1, which somebody keeps$/];

describeInvariant(keptNodesLeftAlone, {
  "is kept where the lock is too new to be seen, or gone": {
    act: (at) => {
      const unlock = lock(at, worker);
      tell(at, "upgrade");
      unlock();
      at.clock.advance(300_000);
      tell(at, "upgrade");
    },
  },
  "is broken by an upgrade of a locked node": {
    before: (at) => lock(at, worker),
    act: (at) => {
      at.clock.advance(300_000);
      tell(at, "upgrade");
    },
    found: kept,
  },
  "is broken by an upgrade of a node that others have uncordoned": {
    act: (at) => {
      uncordon(at);
      tell(at, "upgrade");
    },
    found: kept,
  },
  "is kept where that node is cordoned anew": {
    act: (at) => {
      uncordon(at);
      tell(at, "cordon");
      tell(at, "upgrade");
    },
  },
});

function optOut({ sim }: SmallSimulated, value?: string): void {
  const node = objectOf(sim, "Node", "demo-worker-1");
  const annotations: Record<string, string> =
    value === undefined ? {} : { "karpenter.sh/do-not-disrupt": value };
  sim.kubernetes.update({ ...node, metadata: { ...node.metadata, annotations } });
}

describeInvariant(cordonStateRestored, {
  "is broken by an autoscaler annotation that is left on a node": {
    act: (at) => optOut(at, "true"),
    found: [/do-not-disrupt of demo-worker-1 was absent and is true/],
  },
  "is broken by removing an autoscaler annotation that was there before": {
    before: (at) => optOut(at, "true"),
    act: (at) => optOut(at),
    found: [/was true and is absent/],
  },
  "is kept by an autoscaler annotation that somebody else sets": {
    act: (at) => actAs(at.sim, "operator", () => optOut(at, "true")),
  },
  "is kept by a cordon that is taken back": {
    act: ({ sim }) => {
      for (const unschedulable of [true, false]) cordon(sim, worker, unschedulable);
    },
  },
  "is broken by a cordon that is left behind": {
    act: ({ sim }) => cordon(sim, worker),
    found: [/demo-worker-1 was schedulable and is cordoned/],
  },
  "is broken by taking back a cordon that was there before": {
    before: ({ sim }) => cordon(sim, worker),
    act: ({ sim }) => cordon(sim, worker, false),
    found: [/was cordoned and is schedulable/],
  },
});
