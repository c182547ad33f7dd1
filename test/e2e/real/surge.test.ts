import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { render } from "../../../provider/errors/render";
import { kubernetesApi } from "../../../provider/adapters/kubernetes/kubernetes-api";
import { systemClock as clock } from "../../../provider/adapters/system/clock";
import { reattachCommand } from "../../../provider/run/recovery/advice/leftovers";
import type { Finding } from "../../../provider/model/plan";
import { surgeObstacles } from "../../../provider/model/surge";
import type { KubernetesApi, PdbFacts } from "../../../provider/ports";
import { isActive, type PodFacts } from "../../../provider/workloads/pod";
import { fail } from "../../integration/engine/support/engine";
import {
  adoption,
  type Experiment,
  policyMessage,
  privileged,
  refusedPatch,
  rollout,
  spread,
} from "../../support/surge-experiments";
import { type Kubectl, useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";
import { kubernetesReleases } from "./defaults";

const enforce = "pod-security.kubernetes.io/enforce";
const versions = ["--talos", "1.13.0,1.13.4", "--kubernetes", kubernetesReleases.running];

/** Repeats the assertions until they hold. After a minute, throws their last error. */
async function eventually(check: () => Promise<void>): Promise<void> {
  const deadline = clock.now() + 60_000;
  for (;;) {
    try {
      await check();
      return;
    } catch (error) {
      if (clock.now() > deadline) throw error;
      await setTimeout(1_000);
    }
  }
}

describe("drain.surge and admission with the real controllers", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "3+1", "--traffic", ...versions);
  let kubernetes: KubernetesApi;
  /** Of the current experiment. */
  let namespace: string;
  let kubectl: Kubectl;
  const cordoned: string[] = [];

  before(async () => {
    const { access, request } = real().upgrades;
    kubernetes = kubernetesApi(await readFile(access.kubeconfig, "utf8"), { clock });
    request(
      { talos: "1.13.4", kubernetes: kubernetesReleases.running },
      { drain: { surge: true } },
    );
  });

  async function printState(): Promise<void> {
    for (const command of ["get nodes,pods,pdb -o wide --show-labels", "get events"])
      console.error(await kubectl(command).catch(String));
  }

  function useExperiment(experiment: Experiment): void {
    before(async () => {
      ({ namespace } = experiment);
      kubectl = await real().upgrades.inNamespace(namespace);
      try {
        await kubectl(`label --overwrite namespace ${namespace} ${enforce}=privileged`);
        await kubectl("apply -f -", experiment.objects);
        await kubectl("rollout status deployment,daemonset,statefulset --timeout 2m");
        await eventually(async () => {
          for (const pdb of await kubernetes.pdbs([namespace]))
            assert.equal(pdb.currentHealthy, pdb.pods.length, JSON.stringify(pdb));
        });
      } catch (error) {
        console.error(error);
        await printState();
        throw error;
      }
    });
    afterEach(async function () {
      if (this.currentTest?.state === "failed") await printState();
      for (const node of cordoned.splice(0)) await kubectl(`uncordon ${node}`);
    });
    after(async () => {
      await kubectl("delete --ignore-not-found --wait=false -f -", experiment.objects);
      await kubectl(`delete namespace ${namespace} --wait=false`);
    });
  }

  async function podsOf(app: string): Promise<readonly PodFacts[]> {
    const pods = await kubernetes.podsIn(namespace);
    return pods.filter((pod) => isActive(pod) && pod.labels["app"] === app);
  }

  async function firstPod(app: string): Promise<PodFacts> {
    return (await podsOf(app))[0] ?? assert.fail(`${app} has no pod`);
  }

  async function readPdb(name: string): Promise<PdbFacts> {
    return (await kubernetes.pdbs([namespace])).find((pdb) => pdb.name === name) ?? assert.fail();
  }

  async function cordonAndDetach(app: string): Promise<PodFacts> {
    const pod = await firstPod(app);
    cordoned.push(pod.node);
    await kubectl(`cordon ${pod.node}`);
    // The taint shows that the controllers have seen the cordon.
    await eventually(async () => {
      assert.match(
        await kubectl(`get node ${pod.node} -o jsonpath={.spec.taints}`),
        /unschedulable/,
      );
    });
    await kubernetes.setPodDetached(pod, true);
    return pod;
  }

  /** Returns a function that gives the messages of a code or a severity about the experiment's namespace. */
  async function preview(): Promise<(kind: string) => string> {
    const { upgrades } = real();
    const stack = join(upgrades.engine.directory, "config", "Pulumi.dev.yaml");
    const access = ["--stack-file", stack, "--talosconfig", upgrades.access.talosconfig];
    const output = await upgrades.runCli("plan", "--json", ...access);
    const [json] = /^\{.*/m.exec(output) ?? assert.fail(output);
    const { hops, findings } = JSON.parse(json) as { hops: unknown[]; findings: Finding[] };
    assert.ok(hops.length > 0, "no upgrade is planned: the nodes must be healthy and run 1.13.0");
    return (kind) =>
      findings
        .filter(({ code, severity }) => code === kind || severity === kind)
        .map(({ message }) => message)
        .filter((message) => message.includes(`${namespace}/`))
        .join("\n");
  }

  describe("a namespace with privileged pods", () => {
    useExperiment(privileged);

    it("passes the preview, whose dry runs create no pod", async () => {
      const names = await kubectl("get pods -o name");
      assert.equal((await preview())("blocker"), "");
      assert.equal(await kubectl("get pods -o name"), names);
    });

    it("is refused once it has lost its Pod Security label", async () => {
      await kubectl(`label namespace ${namespace} ${enforce}-`);
      const refusals = (await preview())("pod-cannot-restart");
      for (const name of ["home", "store", "agent"])
        assert.match(refusals, new RegExp(`/${name} .*violates PodSecurity.*hostNetwork`));
      assert.doesNotMatch(refusals, /\/plain/);
      assert.match(fail(await real().upgrades.engine.run("dev", "preview")), /PodSecurity/);
    });
  });

  describe("a DaemonSet that selects the pod too", () => {
    useExperiment(adoption);

    it("is an obstacle in the preview", async () => {
      const messages = await preview();
      assert.match(messages("drain-blocked-by-budget"), new RegExp(surgeObstacles.adoption));
      assert.equal(messages("runs-twice"), "");
    });

    it("deletes the detached pod despite its PDB", async () => {
      const { name } = await cordonAndDetach("web");
      const selector = "reason=SuccessfulDelete,involvedObject.kind=DaemonSet";
      await eventually(async () => {
        assert.match(await kubectl(`get events --field-selector ${selector}`), new RegExp(name));
      });
    });
  });

  describe("a pod that stays detached", () => {
    useExperiment(rollout);

    it("outlasts a rollout and a scale to zero, until the printed command returns it", async () => {
      const pod = await cordonAndDetach("web");
      await assert.rejects(
        kubectl(`drain ${pod.node} --ignore-daemonsets --pod-selector app=web --dry-run=server`),
        /no controller/,
      );
      await kubectl("rollout restart deployment/web");
      await kubectl("rollout status deployment/web --timeout 1m");
      await kubectl("scale deployment/web --replicas 0");
      await eventually(async () => {
        const path = "{.items[*].endpoints[*].targetRef.name}";
        assert.equal(await kubectl(`get endpointslices -o jsonpath=${path}`), pod.name);
        const counts = "{.status.expectedPods},{.status.disruptionsAllowed}";
        assert.equal(await kubectl(`get pdb web -o jsonpath=${counts}`), "0,0");
      });
      assert.equal((await kubernetes.evict(pod)).kind, "refused");
      await kubectl(render(reattachCommand(await firstPod("web"))).replace(/^kubectl |'/g, ""));
      await eventually(async () => {
        assert.deepEqual(await podsOf("web"), []);
      });
    });
  });

  describe("a policy that rejects the patch", () => {
    useExperiment(refusedPatch);

    it("shows in the dry run, but not in the permissions", async () => {
      const pod = await firstPod("web");
      assert.equal(await kubernetes.mayPatchPods(namespace), true);
      await eventually(async () => {
        assert.match((await kubernetes.dryRunDetachment(pod)) ?? "", new RegExp(policyMessage));
      });
      await assert.rejects(kubernetes.setPodDetached(pod, true), new RegExp(policyMessage));
    });

    it("is quoted in the preview, which leaves the other pod as it is", async () => {
      const messages = await preview();
      assert.match(messages("last-replica"), new RegExp(`${namespace}/web.*${policyMessage}`));
      assert.match(messages("runs-twice"), new RegExp(`${namespace}/other`));
      assert.equal(messages("blocker"), "");
      assert.deepEqual(
        (await podsOf("other")).map(({ isDetached }) => isDetached),
        [undefined],
      );
    });
  });

  describe("topology spread under a PDB that requires every replica", () => {
    useExperiment(spread);

    it("is refused in the preview only with matchLabelKeys", async () => {
      const messages = await preview();
      assert.match(messages("blocker"), new RegExp(`/by-hash.*${surgeObstacles.placement}`));
      assert.doesNotMatch(messages("blocker"), /\/plain/);
      assert.match(messages("runs-twice"), new RegExp(`${namespace}/plain`));
    });

    it("lets the replacement start, after which the PDB allows the eviction", async () => {
      const pod = await cordonAndDetach("plain");
      await eventually(async () => {
        const { currentHealthy, disruptionsAllowed } = await readPdb("plain");
        assert.deepEqual([currentHealthy, disruptionsAllowed], [5, 1]);
      });
      assert.deepEqual(await kubernetes.evict(pod), { kind: "accepted" });
    });

    it("keeps the replacement Pending with matchLabelKeys, and deletes it when the pod returns", async () => {
      const names = async (): Promise<readonly string[]> =>
        (await podsOf("by-hash")).map(({ name }) => name);
      const original = await names();
      const pod = await cordonAndDetach("by-hash");
      await eventually(async () => {
        const reasons = (await podsOf("by-hash")).map(({ unscheduled }) => unscheduled?.message);
        assert.match(reasons.join(), /topology spread/);
      });
      await kubernetes.setPodDetached(pod, false);
      await eventually(async () => {
        assert.deepEqual(await names(), original);
      });
    });
  });
});
