import assert from "node:assert/strict";
import { catalogue } from "../../../provider/errors/catalogue";
import { installLonghorn } from "../../../simulator/cluster/add-ons/longhorn";
import { volumesOf } from "../../../simulator/cluster/add-ons/longhorn-volumes";
import {
  createCluster,
  type CreateClusterOptions,
} from "../../../simulator/cluster/create-cluster";
import { armFault } from "../../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { virtualClock } from "../../../simulator/cluster/clocks";
import type { Reason } from "../runner/pulumi";
import { generateScenario } from "../scenario/generate-scenario";
import { neverInSimulation } from "./causes";
import { truths, truthsOfFindings } from "./true-reasons";
import { recordHistory, type GroundTruth } from "./history";
import { isHealthFailureReal, isMissingTrue } from "./named-causes";

describe("reasons for which a simulated run may end", () => {
  it("every error code has a predicate, or a reason why no simulated run ends with it", () => {
    const known = [...Object.keys(truths), ...Object.keys(neverInSimulation)];
    assert.deepEqual(known.toSorted(), Object.keys(catalogue).toSorted());
  });
});

function observe(
  change: (sim: SimulatedCluster) => void = () => undefined,
  options: CreateClusterOptions = {},
): GroundTruth {
  const clock = virtualClock();
  const sim = createCluster({ kubernetesVersion: "1.34.1", ...options }, clock);
  const history = recordHistory(sim);
  clock.advance(600_000);
  change(sim);
  clock.advance(60_000);
  const scenario = generateScenario(1);
  const actions = new Set<string>();
  const fired = new Set(sim.fired.keys());
  return {
    sim,
    scenario,
    request: {},
    history,
    startedAt: 0,
    wasKilledBefore: false,
    fired,
    actions,
  };
}

const reason = (values: Reason["values"]): Reason => ({ code: "", values, text: "" });
const missing = (text: string): Reason => reason({ missing: text });
const healthFailure = (text: string): Reason => reason({ reason: text });

describe("isMissingTrue", () => {
  it("holds if the component runs the reported version", () => {
    const seen = observe();
    const node = "demo-control-plane-1";
    for (const component of ["kube-apiserver", "kube-proxy"]) {
      const reported = (runs: string): Reason =>
        missing(`control-plane-components: ${component} on ${node} runs ${runs}, not 1.35.1`);
      assert.equal(isMissingTrue(seen, reported("1.34.1")), true);
      assert.equal(isMissingTrue(seen, reported("1.34.0")), false);
    }
    assert.equal(isMissingTrue(seen, missing(`${node} runs kubelet 1.34.1, not 1.35.1`)), true);
    assert.equal(isMissingTrue(seen, missing("nobody runs kubelet 1.34.1, not 1.35.1")), false);
    assert.equal(
      isMissingTrue(seen, missing("kube-apiserver on " + node + " is not ready")),
      false,
    );
    const held = { ...seen, actions: new Set(["unready-pods"]) };
    assert.equal(isMissingTrue(held, missing(`kube-proxy on ${node} is not ready`)), true);
    assert.equal(isMissingTrue(seen, missing("The Kubernetes API does not answer")), undefined);
  });
});

describe("isHealthFailureReal", () => {
  const unready = healthFailure(
    "all k8s nodes to report ready: some nodes are not ready: [demo-worker-1]",
  );

  it("holds only for the node that is named", () => {
    assert.equal(isHealthFailureReal(observe(), unready), false);
    const notReady = (node: string) => (sim: SimulatedCluster) =>
      void armFault(sim, { kind: "kubelet-not-ready", node });
    assert.equal(isHealthFailureReal(observe(notReady("demo-worker-2")), unready), false);
    assert.equal(isHealthFailureReal(observe(notReady("demo-worker-1")), unready), true);
  });

  it("holds for diagnostics, cordons and etcd members only if they exist", () => {
    const diagnostics = healthFailure("no diagnostics: not so on demo-worker-1");
    const cordoned = healthFailure("schedulable: some nodes are not schedulable: [demo-worker-1]");
    const members = healthFailure("etcd members to be consistent: 1 etcd members are not started");
    for (const failure of [diagnostics, cordoned, members])
      assert.equal(isHealthFailureReal(observe(), failure), false);
    const withDiagnostic = observe(({ nodes }) =>
      nodes.get("demo-worker-1")?.diagnostics.push({ message: "a problem", details: [] }),
    );
    assert.equal(isHealthFailureReal(withDiagnostic, diagnostics), true);
    const byHuman = observe((sim) => {
      armFault(sim, { kind: "operator-cordons", node: "demo-worker-1" });
    });
    assert.equal(isHealthFailureReal(byHuman, cordoned), true);
    const learner = observe((sim) => {
      armFault(sim, { kind: "etcd-learner", node: "demo-control-plane-2" });
    });
    assert.equal(isHealthFailureReal(learner, members), true);
    assert.equal(isHealthFailureReal(observe(), healthFailure("coredns: exit code 1")), undefined);
  });
});

describe("a refusal by a drain setting", () => {
  const withPods = (): GroundTruth =>
    observe(({ kubernetes }) => {
      const ownerReferences = [
        { apiVersion: "example.org/v1", kind: "Store", name: "a", uid: "a" },
      ];
      for (const [metadata, volumes] of [
        [{ name: "bare" }, []],
        [{ name: "cache", ownerReferences }, [{ name: "data", emptyDir: {} }]],
        [{ name: "deleted" }, []],
      ] as const)
        kubernetes.create({
          apiVersion: "v1",
          kind: "Pod",
          metadata: { namespace: "shop", ...metadata },
          spec: { containers: [], volumes },
        });
      kubernetes.delete("Pod", "shop", "deleted");
    });

  for (const [setting, value, pods, expected] of [
    ["barePods", "refuse", "shop/bare, shop/deleted", true],
    ["barePods", "refuse", "shop/deleted", true],
    ["barePods", "refuse", "shop/bare, shop/cache", false],
    ["barePods", "refuse", "shop/never-existed", false],
    ["barePods", "evict", "shop/bare", false],
    ["localData", "refuse", "shop/cache", true],
    ["localData", "refuse", "shop/bare", false],
    ["localData", "evict", "shop/cache", false],
    ["localData", undefined, "shop/cache", false],
  ] as const)
    it(`is ${expected} of ${pods} with ${setting}: ${value ?? "unset"}`, () => {
      const seen = { ...withPods(), request: { drain: { [setting]: value } } };
      const text = `It refuses ${pods}. Set drain.${setting}, or allow "lose-data:${pods}".`;
      const code = setting === "barePods" ? "bare-pod" : "local-data";
      assert.equal(truthsOfFindings[code]?.(seen, { ...reason({}), text }), expected);
    });
});

describe("a refusal for a volume with one replica", () => {
  for (const [kind, node, expected] of [
    ["operator-removes-worker", "demo-worker-1", true],
    ["operator-cordons", "demo-worker-1", true],
    ["kubelet-not-ready", "demo-worker-1", true],
    ["operator-removes-worker", "demo-worker-2", false],
    ["operator-cordons", "demo-control-plane-1", false],
  ] as const)
    it(`is ${expected} of demo-worker-2 after ${kind} on ${node}`, () => {
      const change = (sim: SimulatedCluster): void => {
        installLonghorn(sim);
        armFault(sim, { kind, node });
      };
      const seen = observe(change, { workers: 2 });
      const isTrueOf = (volume = "") =>
        truthsOfFindings["volume-with-one-copy"]?.(seen, {
          ...reason({}),
          text: `[demo-worker-2] Longhorn volume ${volume} has its only replica on the node`,
        });
      assert.equal(isTrueOf(volumesOf(seen.sim)[0]?.metadata.name), expected);
      assert.equal(isTrueOf("pvc-unknown"), false);
    });
});
