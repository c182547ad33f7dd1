import assert from "node:assert/strict";
import { surgeObstacles } from "../../../provider/model/surge";
import { isActive, type PodFacts } from "../../../provider/workloads/pod";
import { installObjects } from "../../../simulator/cluster/add-ons/install-objects";
import { inProcessPorts } from "../../../simulator/in-process";
import { adoption, type Experiment, rollout, spread } from "../../support/surge-experiments";
import { simulatedStack } from "../simulated-stack";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const request = { ...versions, talosVersion: "1.13.9", drain: { surge: true } };

function clusterWith({ namespace, objects }: Experiment) {
  const stack = simulatedStack({ ...versions, controlPlanes: 3, workers: 1, workloads: [] });
  installObjects(
    stack.sim,
    objects.map((each) => ({ ...each, metadata: { ...each.metadata, namespace } })),
  );
  const { kubernetes } = inProcessPorts(stack.sim, { talosctlVersion: "1.13.0" });
  /** Lets a minute of simulated time pass, in which the call is answered and the controllers act. */
  const settle = async <Result>(call: Promise<Result>): Promise<Result> =>
    (await Promise.all([call, stack.wait(60_000)]))[0];
  const podsOf = async (app: string): Promise<readonly PodFacts[]> =>
    (await settle(kubernetes.podsIn(namespace))).filter(
      (pod) => isActive(pod) && pod.labels["app"] === app,
    );
  const cordonAndDetach = async (app: string): Promise<PodFacts> => {
    const pod = (await podsOf(app))[0] ?? assert.fail();
    await settle(kubernetes.patchNode(pod.node, { unschedulable: true, annotations: {} }));
    await settle(kubernetes.setPodDetached(pod, true));
    return pod;
  };
  return { ...stack, kubernetes, settle, podsOf, cordonAndDetach };
}

// test/e2e/real/surge.test.ts expects the same of the real controllers.
describe("a detached pod in the simulator", () => {
  it("is deleted by a DaemonSet that selects it, which the preview predicts", async () => {
    const { job, cordonAndDetach, podsOf } = clusterWith(adoption);
    assert.match((await job(request)).text, new RegExp(surgeObstacles.adoption));
    const { uid } = await cordonAndDetach("web");
    assert.ok((await podsOf("web")).every((pod) => pod.uid !== uid));
  });

  it("outlasts a scale to zero, and cannot be evicted then", async () => {
    const { sim, kubernetes, settle, wait, cordonAndDetach, podsOf } = clusterWith(rollout);
    const pod = await cordonAndDetach("web");
    const web = sim.kubernetes.get("Deployment", rollout.namespace, "web") ?? assert.fail();
    sim.kubernetes.update({ ...web, spec: { ...(web.spec as object), replicas: 0 } });
    await wait(60_000);
    assert.equal((await settle(kubernetes.evict(pod))).kind, "refused");
    await settle(kubernetes.setPodDetached(pod, false));
    assert.deepEqual(await podsOf("web"), []);
  });

  for (const [app, isReplaced] of [
    ["plain", true],
    ["by-hash", false],
  ] as const)
    it(`gets ${isReplaced ? "a" : "no"} replacement under the spread constraint ${app}, as predicted`, async () => {
      const { job, kubernetes, settle, cordonAndDetach } = clusterWith(spread);
      assert.equal((await job(request)).text.includes(`/${app}`), !isReplaced);
      const pod = await cordonAndDetach(app);
      assert.equal((await settle(kubernetes.evict(pod))).kind, isReplaced ? "accepted" : "refused");
    });

  it("lets a whole upgrade pass a plain spread constraint", async () => {
    const objects = spread.objects.filter(({ metadata }) => metadata.name === "plain");
    assert.deepEqual(await clusterWith({ ...spread, objects }).job(request), {
      code: "done",
      text: "",
    });
  });
});
