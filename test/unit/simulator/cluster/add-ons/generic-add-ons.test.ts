import assert from "node:assert/strict";
import { readableObjects } from "../../../../../simulator/kubernetes-api/readable-objects";
import {
  installClusterAutoscaler,
  installKarpenter,
} from "../../../../../simulator/cluster/add-ons/autoscalers";
import { installCiRunners } from "../../../../../simulator/cluster/add-ons/ci-runners";
import { installCronJobs } from "../../../../../simulator/cluster/add-ons/cron-jobs";
import { installCsiDriver } from "../../../../../simulator/cluster/add-ons/csi-driver";
import { installKubePrometheusStack } from "../../../../../simulator/cluster/add-ons/kube-prometheus-stack";
import { installLocalPath } from "../../../../../simulator/cluster/add-ons/local-path";
import { installPostgresOperator } from "../../../../../simulator/cluster/add-ons/postgres-operator";
import { installRollout } from "../../../../../simulator/cluster/add-ons/rollout";
import { simulationEpoch } from "../../../../../simulator/cluster/clocks";
import {
  type Condition,
  isPodReady,
  nodeNameOf,
  phaseOf,
} from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { cordon, objectOf, smallCluster } from "../fixtures/small-cluster";
import { drain, pass, restart } from "./operator-fixture";

function readyIn(sim: SimulatedCluster, namespace: string): number {
  return sim.kubernetes.list("Pod", namespace).filter(isPodReady).length;
}

describe("simulated add-ons", () => {
  it("keep a pod Pending, under one uid, while the node of its local volume is cordoned", () => {
    const small = smallCluster();
    installLocalPath(small.sim);
    drain(small, small.worker(1));
    const pending = objectOf(small.sim, "Pod", "notes-0", "notes");
    assert.match(JSON.stringify(pending.status), /Unschedulable.*volume node affinity conflict/);
    restart(small, small.worker(1));
    const running = objectOf(small.sim, "Pod", "notes-0", "notes");
    assert.deepEqual([running.metadata.uid, isPodReady(running)], [pending.metadata.uid, true]);
  });

  it("come back after a single node reboots without a drain, and leave failed pods behind", () => {
    const small = smallCluster({ controlPlanes: 1, workers: 0 });
    installKubePrometheusStack(small.sim);
    assert.equal(readyIn(small.sim, "monitoring"), 6);
    restart(small, small.controlPlane(1));
    assert.equal(readyIn(small.sim, "monitoring"), 6);
    const phases = small.sim.kubernetes.list("Pod", "monitoring").map(phaseOf);
    assert.equal(phases.filter((phase) => phase === "Failed").length, 3);
  });

  it("start a moved pod only after its CSI volume was detached", () => {
    const small = smallCluster();
    installCsiDriver(small.sim, { replicas: 1, detachSeconds: 100 });
    const attachedTo = () => small.sim.kubernetes.list("VolumeAttachment").map(nodeNameOf);
    drain(small, small.worker(1));
    pass(small, 60);
    assert.deepEqual([attachedTo(), readyIn(small.sim, "queue")], [["demo-worker-1"], 0]);
    small.rest();
    assert.deepEqual([attachedTo(), readyIn(small.sim, "queue")], [["demo-worker-2"], 1]);
  });

  for (const [isStuck, replicas] of [
    [false, [0, 3]],
    [true, [3, 1]],
  ] as const)
    it(`end a ${isStuck ? "stuck" : "slow"} rollout with ReplicaSets of ${replicas.join(" and ")}`, () => {
      const { sim, rest } = smallCluster();
      installRollout(sim, { isStuck });
      rest();
      const sets = sim.kubernetes.list("ReplicaSet", "shop");
      assert.deepEqual(
        sets.map(({ spec }) => (spec as { replicas: number }).replicas),
        replicas,
      );
    });

  it("start the Job of a CronJob with the first change after it is due", () => {
    const small = smallCluster();
    const phases = () => small.sim.kubernetes.list("Pod", "batch").map(phaseOf);
    installCronJobs(small.sim, { count: 1 });
    pass(small, 400);
    assert.deepEqual(phases(), ["Succeeded"]);
    cordon(small.sim, "demo-worker-1");
    pass(small, 10);
    assert.deepEqual(phases(), ["Succeeded", "Running"]);
  });

  for (const kind of ["gitlab", "arc"] as const)
    for (const hasPdb of [false, true])
      it(`${hasPdb ? "protect" : "lose"} a running ${kind} job in a drain`, () => {
        const small = smallCluster();
        const { interrupted } = installCiRunners(small.sim, { kind, hasPdb });
        assert.deepEqual(drain(small, small.worker(1), 300), []);
        assert.equal(interrupted.length, hasPdb ? 0 : 1);
      });

  for (const movesLeader of [true, false])
    it(`${movesLeader ? "move" : "keep"} the Postgres leader of a cordoned node`, () => {
      const small = smallCluster();
      installPostgresOperator(small.sim, { movesLeader });
      assert.deepEqual(
        drain(small, small.worker(1)),
        movesLeader ? [] : ["acid-minimal-cluster-0"],
      );
    });

  const autoscalers = [
    [installKarpenter, "karpenter", "karpenter.sh/do-not-disrupt"],
    [
      installClusterAutoscaler,
      "cluster-autoscaler",
      "cluster-autoscaler.kubernetes.io/scale-down-disabled",
    ],
  ] as const;
  for (const [install, actor, annotation] of autoscalers)
    it(`let ${actor} remove a drained worker that has not opted out, and add one for unschedulable pods`, () => {
      const small = smallCluster({ workers: 4 });
      const { sim } = small;
      install(sim);
      const kept = objectOf(sim, "Node", "demo-worker-1");
      sim.kubernetes.update({
        ...kept,
        metadata: { ...kept.metadata, annotations: { [annotation]: "true" } },
      });
      for (const number of [1, 2, 3]) {
        drain(small, small.worker(number));
        small.rest();
      }
      const changes = sim.log.filter(({ by }) => by === actor);
      assert.deepEqual(
        changes.slice(0, 2).map(({ action, node }) => [action, node]),
        [
          ["left", "demo-worker-2"],
          ["joined", "demo-scaled-1"],
        ],
      );
      assert.equal(readyIn(sim, "api"), 4);
    });
});

describe("the conditions of a simulated Node", () => {
  it("begin with a stale NetworkUnavailable, while Ready follows the clock", () => {
    const small = smallCluster();
    pass(small, 3_700);
    const calendar = (at: number) => new Date(simulationEpoch + at);
    const node = readableObjects({ sim: small.sim, calendar }).get(
      "Node",
      undefined,
      "demo-worker-1",
    );
    const { conditions } = node?.status as { conditions: readonly Condition[] };
    assert.deepEqual(
      conditions.map(({ type, lastHeartbeatTime }) => [type, lastHeartbeatTime]),
      [
        ["NetworkUnavailable", "2025-12-02T00:00:00Z"],
        ["Ready", "2026-01-01T01:00:00Z"],
      ],
    );
  });
});
