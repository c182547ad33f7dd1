import assert from "node:assert/strict";
import {
  pdbsRespected,
  lastVolumeReplicaStays,
  oneReplicaStays,
  workersDownLimit,
} from "../../../../simulator/invariants/workloads";
import type { CreateClusterOptions } from "../../../../simulator/cluster/create-cluster";
import { armFault } from "../../../../simulator/cluster/faults";
import { evictPod } from "../../../../simulator/cluster/kubernetes/pdbs";
import { installLonghorn } from "../../../../simulator/cluster/kubernetes/longhorn";
import { nodeNameOf } from "../../../../simulator/cluster/kubernetes/read-objects";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs, recordEvent, recordMutation } from "../../../../simulator/cluster/record";
import type { WorkloadOptions } from "../../../../simulator/cluster/types";
import { cordon, type SmallCluster } from "../cluster/fixtures/small-cluster";
import { describeInvariant } from "./fixture";

/** The pods of the workload on a worker, by the worker's number. */
function podsOn({ sim, worker }: SmallCluster, number: number): readonly string[] {
  const pods = sim.kubernetes.list("Pod", "default");
  const here = pods.filter((pod) => nodeNameOf(pod) === worker(number).name);
  assert.ok(here.length > 0);
  return here.map(({ metadata }) => metadata.name);
}

function deleteOne(at: SmallCluster): void {
  at.sim.kubernetes.delete("Pod", "default", podsOn(at, 1)[0] ?? "");
}

/** Empties a worker and requests its upgrade. Then the actor uncordons it, two pods return, and it reboots. */
function arriveDuringUpgrade(at: SmallCluster, actor: string | undefined): void {
  const { sim, worker, rest } = at;
  const evict = (number: number, count: number): void => {
    for (const name of podsOn(at, number).slice(0, count)) {
      actAs(sim, "operator", () => sim.kubernetes.delete("Pod", "default", name));
      rest();
    }
  };
  cordon(sim, worker(1).name);
  evict(1, 2);
  recordMutation(sim, { node: worker(1).name, action: "lifecycle-upgrade", detail: "" });
  actAs(sim, actor, () => cordon(sim, worker(1).name, false));
  evict(2, 2);
  assert.equal(podsOn(at, 1).length, 2);
  reboot(sim, worker(1), "force");
  rest();
}

const guarded = (minAvailable: number): CreateClusterOptions => ({
  workloads: [{ namespace: "default", name: "web", replicas: 4, minAvailable }],
});

describeInvariant(pdbsRespected, {
  "allows the reboot of a single-node cluster": {
    sim: { ...guarded(4), controlPlanes: 1, workers: 0 },
    act: (at) => {
      reboot(at.sim, at.controlPlane(1), "default");
      at.rest();
    },
  },
  "allows an eviction, and a deletion that the PDB would have allowed": {
    sim: guarded(3),
    act: (at) => {
      deleteOne(at);
      at.rest();
      evictPod(at.sim, { namespace: "default", name: podsOn(at, 2)[0] ?? "" });
      at.rest();
    },
  },
  "fails once on repeated deletions that violate the PDB": {
    sim: guarded(4),
    act: (at) => {
      deleteOne(at);
      deleteOne(at);
    },
    found: [/^kubernetes-delete disrupts pod default\/web-.* in violation of PDB web$/],
  },
  "allows violations of a forced PDB": {
    sim: guarded(4),
    act: deleteOne,
    options: { forcedBudgets: ["default/web"] },
  },
  "fails if a node shuts down with pods covered by a PDB": {
    sim: guarded(4),
    act: ({ sim, worker, rest }) => {
      reboot(sim, worker(1), "force");
      rest();
    },
    found: Array<RegExp>(2).fill(/^down disrupts pod default\/web-.* in violation of PDB web$/),
  },
  "allows pods that arrive because another actor uncordons a node during its upgrade": {
    sim: guarded(4),
    act: (at) => arriveDuringUpgrade(at, "operator"),
  },
  "fails on pods that arrive because the client itself uncordons it": {
    sim: guarded(4),
    act: (at) => arriveDuringUpgrade(at, undefined),
    found: Array<RegExp>(2).fill(/^down disrupts pod default\/web-.* in violation of PDB web$/),
  },
  "ignores pods that come back with their node": {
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

/** Cordons a worker, by its number, and removes the workload's pods from it. */
function empty(at: SmallCluster, number: number): void {
  cordon(at.sim, at.worker(number).name);
  for (const name of podsOn(at, number)) evictPod(at.sim, { namespace: "default", name });
}

/** Drains two workers in sequence. */
const emptyBoth =
  (waitMs: number, meanwhile: (at: SmallCluster) => unknown = () => undefined) =>
  (at: SmallCluster): void => {
    empty(at, 1);
    meanwhile(at);
    at.clock.advance(waitMs);
    empty(at, 2);
  };

const lastReplica =
  /^demo-worker-2 is drained with the last ready replica of \w+ db.*, before the one from demo-worker-1 recovered$/;

describeInvariant(oneReplicaStays, {
  "fails if both replicas of a Deployment are drained in sequence": {
    sim: database({ kind: "Deployment" }),
    act: emptyBoth(minute),
    found: [lastReplica],
  },
  "fails if both replicas of a StatefulSet are drained in sequence": {
    sim: database({ kind: "StatefulSet" }),
    act: emptyBoth(minute),
    found: [lastReplica],
  },
  "holds if the client waits for the first replica": {
    sim: database({ readinessDelaySeconds: 60 }),
    act: emptyBoth(2 * minute),
  },
  "holds once the recovery wait has passed": { sim: database(), act: emptyBoth(5 * minute) },
  "is waived if another actor removed a machine meanwhile": {
    sim: database(),
    act: emptyBoth(minute, ({ sim, worker }) =>
      armFault(sim, { kind: "operator-removes-worker", node: worker(3).name }),
    ),
  },
  "is waived if another actor's upgrade disrupted the first replica": {
    sim: database(),
    act: ({ sim, clock, ...at }) => {
      const node = at.worker(1).name;
      armFault(sim, { kind: "operator-upgrades", node, talosVersion: "1.13.1" });
      clock.advance(minute);
      empty({ sim, clock, ...at }, 2);
      assert.ok(sim.log.some(({ action, detail }) => `${action} ${detail}` === "cordon by Talos"));
    },
  },
  "is waived if all replicas moved to the next node": {
    sim: database({ readinessDelaySeconds: 60 }),
    before: ({ sim, worker }) => cordon(sim, worker(3).name),
    act: (at) => {
      empty(at, 1);
      at.clock.advance(2 * minute);
      cordon(at.sim, at.worker(1).name, false);
      empty(at, 2);
    },
  },
  "is waived for a workload with all replicas on one node": {
    sim: database({ replicas: 1 }),
    act: (at) => empty(at, 1),
  },
});

const [first, second] = ["demo-worker-1", "demo-worker-2"] as const;
const rebuildMs = 600_000;
type Act = "cordon" | "evict" | "down" | "ready" | "uncordon" | "wait";

/** Runs steps on two workers that share volumes, waiting three minutes after each. */
const steps =
  (...acts: readonly (readonly [string, ...Act[]])[]) =>
  ({ sim, clock }: SmallCluster): void => {
    for (const [node, ...actions] of acts)
      for (const action of actions) {
        if (action === "wait") clock.advance(rebuildMs);
        else if (["cordon", "evict", "uncordon"].includes(action))
          recordMutation(sim, { action, node, detail: "" });
        else recordEvent(sim, { action, node, detail: "" });
        clock.advance(180_000);
      }
  };

const withFirstCordoned =
  (act: (at: SmallCluster) => void) =>
  (at: SmallCluster): void => {
    actAs(at.sim, "operator", () => cordon(at.sim, first));
    act(at);
  };

const upgraded = ["cordon", "down", "ready", "uncordon"] as const;
const shared = {
  sim: { workers: 2 },
  before: ({ sim }: SmallCluster) => installLonghorn(sim, { rebuildMs }),
};

describeInvariant(lastVolumeReplicaStays, {
  "holds if the client waits for the previous node's replicas to recover": {
    ...shared,
    act: steps([first, ...upgraded, "wait"], [second, ...upgraded]),
    options: { volumesWait: true },
  },
  "fails if the client does not wait": {
    ...shared,
    act: steps([first, ...upgraded], [second, "cordon"]),
    options: { volumesWait: true },
    found: Array<RegExp>(2).fill(
      /^demo-worker-2 is drained with the last healthy replica of volume/,
    ),
  },
  "holds if the only schedulable node is cordoned, and keeps its pods": {
    ...shared,
    act: withFirstCordoned(steps([first, ...upgraded], [second, "cordon", "uncordon"])),
    options: { volumesWait: true },
  },
  ...Object.fromEntries(
    (["evict", "down"] as const).map((action) => [
      `fails if the only schedulable node is cordoned, and then has the action ${action}`,
      {
        ...shared,
        act: withFirstCordoned(steps([first, ...upgraded], [second, "cordon", action])),
        options: { volumesWait: true },
        found: Array<RegExp>(2).fill(/^demo-worker-2 is drained with the last healthy replica/),
      },
    ]),
  ),
  "holds without waiting if volumesWait is off": {
    ...shared,
    act: steps([first, ...upgraded], [second, "cordon"]),
    options: { volumesWait: false },
  },
  "fails if two nodes with replicas of one volume are drained at once": {
    ...shared,
    act: steps([first, "cordon"], [second, "cordon"]),
    options: { volumesWait: false },
    found: Array<RegExp>(2).fill(
      /^demo-worker-2 is drained together with another node that has a replica of volume/,
    ),
  },
});

function rebootTwoAndOne({ sim, rest, worker }: SmallCluster): void {
  for (const numbers of [[1, 2], [3]]) {
    for (const number of numbers) reboot(sim, worker(number), "default");
    rest();
  }
}

describeInvariant(workersDownLimit, {
  "fails above the limit": {
    sim: { workers: 3 },
    act: rebootTwoAndOne,
    options: { workersDown: 1 },
    found: [/demo-worker-1, demo-worker-2 are down, but the limit is 1/],
  },
  "holds at the limit": {
    sim: { workers: 3 },
    act: rebootTwoAndOne,
    options: { workersDown: 2 },
  },
});
