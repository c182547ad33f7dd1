import assert from "node:assert/strict";
import {
  cordonStateRestored,
  keptNodesLeftAlone,
  noWriteAfterFallback,
  oneUpgraderAtATime,
  readOnlyRunsChangeNothing,
  windowsHeeded,
} from "../../../../simulator/invariants/conduct";
import type { RefereeOptions } from "../../../../simulator/invariants/invariant";
import type { NodeFaultKind } from "../../../../simulator/cluster/fault";
import { armFault } from "../../../../simulator/cluster/faults";
import { snapshotEtcd } from "../../../../simulator/cluster/operations/etcd";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs, recordFact, recordMutation } from "../../../../simulator/cluster/record";
import type { World } from "../../../../simulator/cluster/types";
import { install, rebootAndRest, upgrade, worker } from "../cluster/faults/fixture";
import { cordon, objectOf, type SmallWorld } from "../cluster/fixtures/small-world";
import { describeInvariant, judge, lock } from "./fixture";

const key = ["Lease", "kube-system", "pulumi-talos-upgrade"] as const;

function hold(world: World, run: string): void {
  const spec = { holderIdentity: `alice@laptop, stack dev, process 1, run ${run}` };
  const found = world.kubernetes.get(...key);
  if (found !== undefined) {
    world.kubernetes.update({ ...found, spec });
    return;
  }
  const [kind, namespace, name] = key;
  const apiVersion = "coordination.k8s.io/v1";
  world.kubernetes.create({ apiVersion, kind, metadata: { namespace, name }, spec });
}

function act(world: World, process?: string): void {
  recordFact(world, { node: undefined, action: "acts", detail: "upgrades 10.5.0.2", process });
}

describeInvariant(oneUpgraderAtATime, {
  "lets the holder act, and callers without a name": {
    act: ({ world }) => {
      for (const run of ["one", "two"]) {
        hold(world, run);
        act(world, run);
      }
      act(world);
    },
  },
  "is broken by an act without a lease, or on the lease of another": {
    act: ({ world }) => {
      act(world, "none");
      hold(world, "one");
      act(world, "two");
    },
    found: [
      /^none upgrades 10\.5\.0\.2 while the lease is nobody's$/,
      /^two upgrades 10\.5\.0\.2 while the lease is of one$/,
    ],
  },
  "relies on a proof for ten seconds, also when the lease is broken": {
    act: ({ world, clock }) => {
      hold(world, "one");
      clock.advance(600_000);
      act(world, "one");
      world.kubernetes.delete(...key);
      clock.advance(10_000);
      act(world, "one");
      clock.advance(1);
      act(world, "one");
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
async function runBefore(at: SmallWorld, options: RefereeOptions = {}): Promise<void> {
  const found = await judge(at.world, noWriteAfterFallback, () => upgrade(at, worker), options);
  assert.deepEqual(found, []);
}

/** An earlier run whose image the worker did not come back with. */
async function fallBack(at: SmallWorld, kind: NodeFaultKind = "boot-fallback"): Promise<void> {
  const lift = armFault(at.world, { kind, node: worker });
  await runBefore(at);
  lift();
}

describeInvariant(noWriteAfterFallback, {
  ...Object.fromEntries(
    fallbacks.map((kind) => [
      `is broken by the same image in a later run after ${kind}`,
      {
        world: old,
        before: (at: SmallWorld) => fallBack(at, kind),
        act: (at: SmallWorld) => upgrade(at, worker),
        found: [/demo-worker-1 is given .*:v1\.13\.0 again/],
      },
    ]),
  ),
  "is lifted by another image": {
    world: old,
    before: fallBack,
    act: async (at) => {
      for (const version of ["1.13.1", "1.13.1"]) await upgrade(at, worker, version);
    },
  },
  "is lifted by name": {
    world: old,
    before: fallBack,
    act: (at) => upgrade(at, worker),
    options: { retryFallback: [worker] },
  },
  "stays lifted once the image has booted": {
    world: old,
    before: async (at) => {
      await fallBack(at);
      await runBefore(at, { retryFallback: [worker] });
    },
    act: (at) => upgrade(at, worker),
  },
  "is kept by a second attempt where the node never left its boot": {
    world: young,
    act: async (at) => {
      const lift = armFault(at.world, { kind: "installer-fails", node: worker });
      await install(at, worker);
      lift();
      await install(at, worker);
      rebootAndRest(at, worker);
    },
  },
  "is kept by a second attempt where others took the node down": {
    world: young,
    act: async (at) => {
      const installing = install(at, worker).catch(() => undefined);
      at.clock.advance(25_000);
      actAs(at.world, "second-upgrader", () => reboot(at.world, at.worker(1), "default"));
      await installing;
      at.rest();
      await install(at, worker);
    },
  },
  "is kept by a second attempt where others gave the node their image between two runs": {
    world: young,
    before: async (at) => {
      await judge(at.world, noWriteAfterFallback, () => install(at, worker));
      await actAs(at.world, "operator", () => install(at, worker, "1.13.1"));
      actAs(at.world, "operator", () => rebootAndRest(at, worker));
    },
    act: (at) => install(at, worker),
  },
  "is lifted by an upgrade of others between two runs": {
    world: old,
    before: async (at) => {
      await fallBack(at);
      await actAs(at.world, "operator", () => upgrade(at, worker, "1.12.4"));
    },
    act: (at) => upgrade(at, worker),
  },
});

describeInvariant(readOnlyRunsChangeNothing, {
  "lets other runs change the cluster": {
    act: ({ world, worker }) => reboot(world, worker(1), "default"),
  },
  "is broken by any change of ours": {
    act: ({ world, worker }) => reboot(world, worker(1), "default"),
    options: { readOnly: true },
    found: [/^reboot default$/],
  },
  "is kept by reads, and by what others do": {
    act: ({ world, rest, controlPlane, worker }) => {
      snapshotEtcd(world, controlPlane(1));
      actAs(world, "operator", () => reboot(world, worker(1), "default"));
      rest();
    },
    options: { readOnly: true },
  },
});

const minute = 60_000;
/** A maintenance window that closes after ten minutes. */
const options: RefereeOptions = { mayBeginAt: (at) => at < 10 * minute };
const late = [/^demo-worker-1 was begun while no maintenance window was open$/];

/** Acts on a node, each at its minute. */
const acts =
  (...steps: readonly (readonly [number, string])[]) =>
  ({ world, clock }: SmallWorld): void => {
    for (const [at, action] of steps) {
      clock.advance(at * minute - clock.now());
      recordMutation(world, { action, node: worker, detail: "an image" });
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

function tell({ world }: SmallWorld, action: string): void {
  recordMutation(world, { action, node: worker, detail: "" });
}

/** An operator takes back our cordon, and we could have seen it. */
function uncordon({ world, clock }: SmallWorld): void {
  armFault(world, { kind: "operator-cordons", node: worker })();
  armFault(world, { kind: "operator-uncordons", node: worker });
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

function optOut({ world }: SmallWorld, value?: string): void {
  const node = objectOf(world, "Node", "demo-worker-1");
  const annotations: Record<string, string> =
    value === undefined ? {} : { "karpenter.sh/do-not-disrupt": value };
  world.kubernetes.update({ ...node, metadata: { ...node.metadata, annotations } });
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
    act: (at) => actAs(at.world, "operator", () => optOut(at, "true")),
  },
  "is kept by a cordon that is taken back": {
    act: ({ world }) => {
      for (const unschedulable of [true, false]) cordon(world, worker, unschedulable);
    },
  },
  "is broken by a cordon that is left behind": {
    act: ({ world }) => cordon(world, worker),
    found: [/demo-worker-1 was schedulable and is cordoned/],
  },
  "is broken by taking back a cordon that was there before": {
    before: ({ world }) => cordon(world, worker),
    act: ({ world }) => cordon(world, worker, false),
    found: [/was cordoned and is schedulable/],
  },
});
