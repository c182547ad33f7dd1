import assert from "node:assert/strict";
import fc from "fast-check";
import { stopMember } from "../../../../../simulator/cluster/etcd/membership";
import {
  budgetNumbers,
  budgetThatForbids,
  evictPod,
  reconcileBudgets,
} from "../../../../../simulator/cluster/kubernetes/budgets";
import { isTerminating } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { terminatePod } from "../../../../../simulator/cluster/kubernetes/pods";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import {
  objectOf,
  type SmallSimulated,
  smallSimulated,
  simulatedError,
} from "../fixtures/small-world";

function budget(spec: object): KubernetesObject {
  return {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { name: "web", namespace: "default" },
    spec: { selector: { matchLabels: { app: "web" } }, ...spec },
  };
}

function webPod({ sim }: SmallSimulated): KubernetesObject {
  const pod = sim.kubernetes
    .list("Pod", "default")
    .find(({ metadata }) => metadata.labels?.app === "web");
  assert.ok(pod);
  return pod;
}

describe("budgetNumbers", () => {
  const cases: [object, number][] = [
    [{ minAvailable: 2 }, 1],
    [{ minAvailable: 3 }, 0],
    [{ minAvailable: "50%" }, 1],
    [{ maxUnavailable: 1 }, 1],
    [{ maxUnavailable: "50%" }, 2],
    [{ maxUnavailable: 0 }, 0],
    [{ minAvailable: 2, selector: { matchLabels: { app: "other" } } }, 0],
  ];
  for (const [spec, allowed] of cases)
    it(`${JSON.stringify(spec)} of 3 healthy pods allows ${String(allowed)}`, () => {
      const { sim } = smallSimulated();
      assert.equal(budgetNumbers(sim, budget(spec)).disruptionsAllowed, allowed);
    });

  it("counts the pods that are wanted, so a terminating one is missed", () => {
    const at = smallSimulated();
    terminatePod(at.sim, webPod(at));
    const numbers = budgetNumbers(at.sim, budget({ minAvailable: "100%" }));
    assert.deepEqual(
      [numbers.expectedPods, numbers.currentHealthy, numbers.disruptionsAllowed],
      [3, 2, 0],
    );
  });

  it("never allows more than it has to spare", () => {
    fc.assert(
      fc.property(fc.nat(6), fc.nat(6), (replicas, minAvailable) => {
        const workloads = [
          { namespace: "default", name: "web", replicas, minAvailable: undefined },
        ];
        const { sim } = smallSimulated({ controlPlanes: 1, workers: 1, workloads });
        const { disruptionsAllowed } = budgetNumbers(sim, budget({ minAvailable }));
        assert.equal(disruptionsAllowed, Math.max(0, replicas - minAvailable));
      }),
      { numRuns: 30 },
    );
  });
});

describe("budgetThatForbids", () => {
  it("names the budget that has nothing to spare, for a ready pod", () => {
    const at = smallSimulated();
    assert.equal(budgetThatForbids(at.sim, webPod(at)), undefined);
    terminatePod(at.sim, webPod(at));
    const other = at.sim.kubernetes.list("Pod", "default").find((pod) => !isTerminating(pod));
    assert.ok(other);
    assert.equal(budgetThatForbids(at.sim, other)?.metadata.name, "web");
    const pending = { ...other, status: { phase: "Pending" } };
    assert.equal(budgetThatForbids(at.sim, pending), undefined);
  });

  it("lets go of a pod that runs unready only where enough others are, or where the budget says so", () => {
    const sick = (at: SmallSimulated) => ({ ...webPod(at), status: { phase: "Running" } });
    const forbids = (spec: object): boolean => {
      const at = smallSimulated();
      at.sim.kubernetes.delete("PodDisruptionBudget", "default", "web");
      at.sim.kubernetes.create(budget(spec));
      return budgetThatForbids(at.sim, sick(at)) !== undefined;
    };
    assert.equal(forbids({ minAvailable: 3 }), false);
    assert.equal(forbids({ minAvailable: 4 }), true);
    const unhealthyPodEvictionPolicy = "AlwaysAllow";
    assert.equal(forbids({ minAvailable: 4, unhealthyPodEvictionPolicy }), false);
  });
});

describe("reconcileBudgets", () => {
  it("keeps status.disruptionsAllowed current", () => {
    const at = smallSimulated();
    const allowed = () => {
      const { status } = objectOf(at.sim, "PodDisruptionBudget", "web", "default");
      return (status as { disruptionsAllowed: number }).disruptionsAllowed;
    };
    assert.equal(allowed(), 1);
    terminatePod(at.sim, webPod(at));
    reconcileBudgets(at.sim);
    assert.equal(allowed(), 0);
    at.rest();
    assert.equal(allowed(), 1);
  });
});

describe("evictPod", () => {
  const setUp = () => {
    const at = smallSimulated();
    const names = at.sim.kubernetes.list("Pod", "default").map(({ metadata }) => metadata.name);
    const evict = (name = "gone") => evictPod(at.sim, { namespace: "default", name });
    return { ...at, names, evict };
  };

  it("lets a pod go where its budget has one to spare, then refuses naming the budget", () => {
    const { sim, rest, names, evict } = setUp();
    evict(names[0]);
    const refusal = /disruption budget web needs 2 healthy pods and has 2 currently/;
    assert.throws(() => evict(names[1]), simulatedError("too-many-requests", refusal));
    rest();
    evict(names[1]);
    const actions = sim.log.map(({ action }) => action);
    assert.deepEqual(actions, ["evict", "evict"]);
  });

  // Kubernetes: pkg/registry/core/pod/storage/eviction.go.
  it("answers with an internal error where more than one budget guards the pod", () => {
    const { sim, names, evict } = setUp();
    const web = objectOf(sim, "PodDisruptionBudget", "web", "default");
    sim.kubernetes.create({ ...web, metadata: { name: "second", namespace: "default" } });
    const refusal = simulatedError("internal", /more than one PodDisruptionBudget/);
    assert.throws(() => evict(names[0]), refusal);
  });

  it("does not know pods that are gone, and does not answer without quorum", () => {
    const { sim, controlPlane, evict } = setUp();
    assert.throws(() => evict(), simulatedError("not-found"));
    for (const number of [1, 2]) stopMember(sim, controlPlane(number));
    assert.throws(() => evict(), simulatedError("unavailable"));
  });
});
