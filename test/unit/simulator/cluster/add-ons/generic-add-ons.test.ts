import assert from "node:assert/strict";
import { readableObjects } from "../../../../../simulator/kubernetes-api/kubelet-leases";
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
import { beginning } from "../../../../../simulator/cluster/clocks";
import {
  type Condition,
  isPodReady,
  nodeNameOf,
  phaseOf,
} from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { World } from "../../../../../simulator/cluster/types";
import { cordon, objectOf, smallWorld } from "../fixtures/small-world";
import { drain, pass, restart } from "./operator-fixture";

function readyIn(world: World, namespace: string): number {
  return world.kubernetes.list("Pod", namespace).filter(isPodReady).length;
}

describe("simulated add-ons", () => {
  it("keep a pod Pending, under one uid, while the node of its local volume is cordoned", () => {
    const small = smallWorld();
    installLocalPath(small.world);
    drain(small, small.worker(1));
    const pending = objectOf(small.world, "Pod", "notes-0", "notes");
    assert.match(JSON.stringify(pending.status), /Unschedulable.*volume node affinity conflict/);
    restart(small, small.worker(1));
    const running = objectOf(small.world, "Pod", "notes-0", "notes");
    assert.deepEqual([running.metadata.uid, isPodReady(running)], [pending.metadata.uid, true]);
  });

  it("come back after a single node reboots without a drain, and leave failed pods behind", () => {
    const small = smallWorld({ controlPlanes: 1, workers: 0 });
    installKubePrometheusStack(small.world);
    assert.equal(readyIn(small.world, "monitoring"), 6);
    restart(small, small.controlPlane(1));
    assert.equal(readyIn(small.world, "monitoring"), 6);
    const phases = small.world.kubernetes.list("Pod", "monitoring").map(phaseOf);
    assert.equal(phases.filter((phase) => phase === "Failed").length, 3);
  });

  it("start a moved pod only after its CSI volume was detached", () => {
    const small = smallWorld();
    installCsiDriver(small.world, { replicas: 1, detachSeconds: 100 });
    const attachedTo = () => small.world.kubernetes.list("VolumeAttachment").map(nodeNameOf);
    drain(small, small.worker(1));
    pass(small, 60);
    assert.deepEqual([attachedTo(), readyIn(small.world, "queue")], [["demo-worker-1"], 0]);
    small.rest();
    assert.deepEqual([attachedTo(), readyIn(small.world, "queue")], [["demo-worker-2"], 1]);
  });

  for (const [isStuck, replicas] of [
    [false, [0, 3]],
    [true, [3, 1]],
  ] as const)
    it(`end a ${isStuck ? "stuck" : "slow"} rollout with ReplicaSets of ${replicas.join(" and ")}`, () => {
      const { world, rest } = smallWorld();
      installRollout(world, { isStuck });
      rest();
      const sets = world.kubernetes.list("ReplicaSet", "shop");
      assert.deepEqual(
        sets.map(({ spec }) => (spec as { replicas: number }).replicas),
        replicas,
      );
    });

  it("start the Job of a CronJob with the first change after it is due", () => {
    const small = smallWorld();
    const phases = () => small.world.kubernetes.list("Pod", "batch").map(phaseOf);
    installCronJobs(small.world, { count: 1 });
    pass(small, 400);
    assert.deepEqual(phases(), ["Succeeded"]);
    cordon(small.world, "demo-worker-1");
    pass(small, 10);
    assert.deepEqual(phases(), ["Succeeded", "Running"]);
  });

  for (const kind of ["gitlab", "arc"] as const)
    for (const hasPdb of [false, true])
      it(`${hasPdb ? "protect" : "lose"} a running ${kind} job in a drain`, () => {
        const small = smallWorld();
        const { interrupted } = installCiRunners(small.world, { kind, hasPdb });
        assert.deepEqual(drain(small, small.worker(1), 300), []);
        assert.equal(interrupted.length, hasPdb ? 0 : 1);
      });

  for (const movesLeader of [true, false])
    it(`${movesLeader ? "move" : "keep"} the Postgres leader of a cordoned node`, () => {
      const small = smallWorld();
      installPostgresOperator(small.world, { movesLeader });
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
    it(`let ${actor} remove a drained worker that has not opted out, and add one when pods lack room`, () => {
      const small = smallWorld({ workers: 4 });
      const { world } = small;
      install(world);
      const kept = objectOf(world, "Node", "demo-worker-1");
      world.kubernetes.update({
        ...kept,
        metadata: { ...kept.metadata, annotations: { [annotation]: "true" } },
      });
      for (const number of [1, 2, 3]) {
        drain(small, small.worker(number));
        small.rest();
      }
      const changes = world.log.filter(({ by }) => by === actor);
      assert.deepEqual(
        changes.slice(0, 2).map(({ action, node }) => [action, node]),
        [
          ["left", "demo-worker-2"],
          ["joined", "demo-scaled-1"],
        ],
      );
      assert.equal(readyIn(world, "api"), 4);
    });
});

describe("the conditions of a simulated Node", () => {
  it("begin with a stale NetworkUnavailable, while Ready follows the clock", () => {
    const small = smallWorld();
    pass(small, 3_700);
    const calendar = (at: number) => new Date(beginning + at);
    const node = readableObjects({ world: small.world, calendar }).get(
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
