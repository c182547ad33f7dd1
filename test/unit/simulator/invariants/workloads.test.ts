import assert from "node:assert/strict";
import {
  budgetsRespected,
  lastCopyStays,
  oneReplicaStays,
  workersDownLimit,
} from "../../../../simulator/invariants/workloads";
import type { CreateClusterOptions } from "../../../../simulator/cluster/create-cluster";
import { armFault } from "../../../../simulator/cluster/faults";
import { evictPod } from "../../../../simulator/cluster/kubernetes/budgets";
import { installLonghorn } from "../../../../simulator/cluster/kubernetes/longhorn";
import { nodeNameOf } from "../../../../simulator/cluster/kubernetes/read-objects";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { recordFact, recordMutation } from "../../../../simulator/cluster/record";
import type { WorkloadOptions } from "../../../../simulator/cluster/types";
import { cordon, type SmallSimulated } from "../cluster/fixtures/small-world";
import { describeInvariant } from "./fixture";

/** The pods of the workload on a worker, by the worker's number. */
function podsOn({ sim, worker }: SmallSimulated, number: number): readonly string[] {
  const pods = sim.kubernetes.list("Pod", "default");
  const here = pods.filter((pod) => nodeNameOf(pod) === worker(number).name);
  assert.ok(here.length > 0);
  return here.map(({ metadata }) => metadata.name);
}

function deleteOne(at: SmallSimulated): void {
  at.sim.kubernetes.delete("Pod", "default", podsOn(at, 1)[0] ?? "");
}

const guarded = (minAvailable: number): CreateClusterOptions => ({
  workloads: [{ namespace: "default", name: "web", replicas: 4, minAvailable }],
});

describeInvariant(budgetsRespected, {
  "is kept by a reboot of a single node": {
    sim: { ...guarded(4), controlPlanes: 1, workers: 0 },
    act: (at) => {
      reboot(at.sim, at.controlPlane(1), "default");
      at.rest();
    },
  },
  "is kept by an eviction, and by a deletion that the budget would have allowed": {
    sim: guarded(3),
    act: (at) => {
      deleteOne(at);
      at.rest();
      evictPod(at.sim, { namespace: "default", name: podsOn(at, 2)[0] ?? "" });
      at.rest();
    },
  },
  "is broken once by a deletion that the budget forbids, however often it is asked for": {
    sim: guarded(4),
    act: (at) => {
      deleteOne(at);
      deleteOne(at);
    },
    found: [/^kubernetes-delete takes pod default\/web-.* from budget web$/],
  },
  "lets budgets break where they may": {
    sim: guarded(4),
    act: deleteOne,
    options: { budgetsMayBreak: true },
  },
  "is broken by a node that takes its guarded pods down with it": {
    sim: guarded(4),
    act: ({ sim, worker, rest }) => {
      reboot(sim, worker(1), "force");
      rest();
    },
    found: Array<RegExp>(2).fill(/^down takes pod default\/web-.* from budget web$/),
  },
  "does not ask for pods that come back with their node": {
    sim: { workloads: [] },
    act: ({ sim, controlPlane, rest }) => {
      reboot(sim, controlPlane(1), "default");
      rest();
    },
  },
});

const minute = 60_000;

/** Two replicas, which need ten minutes to be ready. */
function database(workload: Partial<WorkloadOptions> = {}): CreateClusterOptions {
  const replicas = { namespace: "default", name: "db", replicas: 2, minAvailable: undefined };
  return { workers: 3, workloads: [{ ...replicas, readinessDelaySeconds: 600, ...workload }] };
}

/** Cordons a worker, by its number, and takes all pods of the workload from it. */
function empty(at: SmallSimulated, number: number): void {
  cordon(at.sim, at.worker(number).name);
  for (const name of podsOn(at, number)) evictPod(at.sim, { namespace: "default", name });
}

/** Empties two workers one after the other. */
const emptyBoth =
  (waitMs: number, meanwhile: (at: SmallSimulated) => unknown = () => undefined) =>
  (at: SmallSimulated): void => {
    empty(at, 1);
    meanwhile(at);
    at.clock.advance(waitMs);
    empty(at, 2);
  };

const lastReplica =
  /^demo-worker-2 is emptied with the last ready replica of \w+ db.*, and that of demo-worker-1 is not back$/;

describeInvariant(oneReplicaStays, {
  "is broken by taking both replicas of a Deployment, one after the other": {
    sim: database({ kind: "Deployment" }),
    act: emptyBoth(minute),
    found: [lastReplica],
  },
  "is broken by taking both replicas of a StatefulSet, one after the other": {
    sim: database({ kind: "StatefulSet" }),
    act: emptyBoth(minute),
    found: [lastReplica],
  },
  "is kept by waiting for the first one": {
    sim: database({ readinessDelaySeconds: 60 }),
    act: emptyBoth(2 * minute),
  },
  "is kept by waiting long enough": { sim: database(), act: emptyBoth(5 * minute) },
  "asks nothing where others have taken a machine away meanwhile": {
    sim: database(),
    act: emptyBoth(minute, ({ sim, worker }) =>
      armFault(sim, { kind: "operator-removes-worker", node: worker(3).name }),
    ),
  },
  "asks nothing where a machine that others upgrade has taken the first one": {
    sim: database(),
    act: ({ sim, clock, ...at }) => {
      const node = at.worker(1).name;
      armFault(sim, { kind: "operator-upgrades", node, talosVersion: "1.13.1" });
      clock.advance(minute);
      empty({ sim, clock, ...at }, 2);
      assert.ok(sim.log.some(({ action, detail }) => `${action} ${detail}` === "cordon by Talos"));
    },
  },
  "asks nothing where all replicas have moved to the next node": {
    sim: database({ readinessDelaySeconds: 60 }),
    before: ({ sim, worker }) => cordon(sim, worker(3).name),
    act: (at) => {
      empty(at, 1);
      at.clock.advance(2 * minute);
      cordon(at.sim, at.worker(1).name, false);
      empty(at, 2);
    },
  },
  "asks nothing for a workload that has all its replicas on one node": {
    sim: database({ replicas: 1 }),
    act: (at) => empty(at, 1),
  },
});

const [first, second] = ["demo-worker-1", "demo-worker-2"] as const;
const rebuildMs = 600_000;
type Act = "cordon" | "down" | "ready" | "uncordon" | "wait";

/** What happens to two workers that share their volumes, with three minutes after each step. */
const steps =
  (...acts: readonly (readonly [string, ...Act[]])[]) =>
  ({ sim, clock }: SmallSimulated): void => {
    for (const [node, ...actions] of acts)
      for (const action of actions) {
        if (action === "wait") clock.advance(rebuildMs);
        else if (action === "cordon" || action === "uncordon")
          recordMutation(sim, { action, node, detail: "" });
        else recordFact(sim, { action, node, detail: "" });
        clock.advance(180_000);
      }
  };

const upgraded = ["cordon", "down", "ready", "uncordon"] as const;
const shared = {
  sim: { workers: 2 },
  before: ({ sim }: SmallSimulated) => installLonghorn(sim, { rebuildMs }),
};

describeInvariant(lastCopyStays, {
  "is kept by waiting until the copies of the last node are good again": {
    ...shared,
    act: steps([first, ...upgraded, "wait"], [second, ...upgraded]),
    options: { volumesWait: true },
  },
  "is broken by not waiting": {
    ...shared,
    act: steps([first, ...upgraded], [second, "cordon"]),
    options: { volumesWait: true },
    found: Array<RegExp>(2).fill(/^demo-worker-2 is emptied with the last good copy of volume/),
  },
  "is kept by not waiting where a warning is enough": {
    ...shared,
    act: steps([first, ...upgraded], [second, "cordon"]),
    options: { volumesWait: false },
  },
  "is broken by two nodes at once that have the copies of a volume": {
    ...shared,
    act: steps([first, "cordon"], [second, "cordon"]),
    options: { volumesWait: false },
    found: Array<RegExp>(2).fill(
      /^demo-worker-2 is emptied beside another node with a copy of volume/,
    ),
  },
});

function rebootTwoAndOne({ sim, rest, worker }: SmallSimulated): void {
  for (const numbers of [[1, 2], [3]]) {
    for (const number of numbers) reboot(sim, worker(number), "default");
    rest();
  }
}

describeInvariant(workersDownLimit, {
  "is broken by more than were allowed": {
    sim: { workers: 3 },
    act: rebootTwoAndOne,
    options: { workersDown: 1 },
    found: [/demo-worker-1, demo-worker-2 are down, 1 may be/],
  },
  "is kept by as many as were allowed": {
    sim: { workers: 3 },
    act: rebootTwoAndOne,
    options: { workersDown: 2 },
  },
});
