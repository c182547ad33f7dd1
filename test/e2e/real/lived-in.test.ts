import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { fail, succeed } from "../../integration/engine/support/engine";
import type { Versions } from "../accept/evaluate";
import { kubernetesReleases } from "./defaults";
import { badVersion, nodesOnBadVersion, podNetwork, movedPods } from "./bad-releases";
import { longestMs } from "./real-cluster";
import {
  useRealNodes,
  type CheckedUpgrades,
  type Kubectl,
  openUpgrades,
  requireSuccess,
  until,
} from "./checked-upgrades";
import { installServices } from "../../bench/requests/install-services";
import { forgetUpgrade } from "./forget-upgrade";
import { underTraffic } from "./under-traffic";
import { runTalosctl } from "../accept/commands";
import { readKubelets, breakKubelets, failingProbes } from "./bad-kubelets";
import { onlyActivePods, assertVersions } from "./live-state";
import { breakNextProxy, crashesLate, workingCoreDns, shipCoreDns } from "./add-on-releases";
import { staleSettings, untidyWorkloads } from "./untidy-workloads";

const running: Versions = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const raised: Versions = { talos: badVersion, kubernetes: kubernetesReleases.nextPatch };

// Each test restores what it needs, so that it also runs alone. In this order, the
// tests reuse the Kubernetes hop of the one before, and only the last has to downgrade.
describe("real Talos nodes that are in use, under traffic, with the default settings", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "3+1", "--traffic", "--talos", `${running.talos},${raised.talos}`],
    ...["--kubernetes", `${running.kubernetes},${raised.kubernetes}`],
  );
  let upgrades: CheckedUpgrades;
  let kubectl: Kubectl;
  let repairs: (() => Promise<unknown>)[];

  before(() => installServices(real()));

  beforeEach(async () => {
    repairs = [];
    await forgetUpgrade(real());
    // A new stack, because the state holds a rejected version back.
    upgrades = await openUpgrades(real().nodes);
    kubectl = await upgrades.inNamespace("kube-system");
  });

  afterEach(async () => {
    for (const repair of repairs) await repair();
    upgrades.engine.remove();
  });

  async function up(wanted = raised) {
    upgrades.request(wanted);
    const { result, ...requests } = await underTraffic(real().nodes, () => upgrades.up().ended);
    return { ...result, ...requests };
  }

  async function restoreKubernetes(): Promise<void> {
    const images = await kubectl("get pods --output jsonpath={..image}");
    if (!images.includes(`kube-apiserver:v${raised.kubernetes}`)) return;
    const [node = ""] = real().nodes.controlPlanes;
    const command = [
      "--nodes",
      node,
      "upgrade-k8s",
      "--to",
      running.kubernetes,
      "--pre-pull-images=false",
    ];
    await requireSuccess(runTalosctl(upgrades.access, command, { seconds: 1_200 }));
    await until("a healthy cluster", () => upgrades.talosctl([node], "health").then(() => true));
  }

  async function restoreKubelets(): Promise<void> {
    const { controlPlanes, workers } = real().nodes;
    const image = `ghcr.io/siderolabs/kubelet:v${running.kubernetes}`;
    const flags = [
      "--mode=no-reboot",
      `--patch=${JSON.stringify({ machine: { kubelet: { image } } })}`,
    ];
    await upgrades.talosctl([...controlPlanes, ...workers], "patch", "machineconfig", ...flags);
    await until("the previous kubelets", async () =>
      [...(await readKubelets(kubectl)).values()].every(
        (version) => version === running.kubernetes,
      ),
    );
    await until(
      "all pods",
      async () => !/ 0\/\d/.test(await kubectl(`get pods --all-namespaces ${onlyActivePods}`)),
    );
  }

  /** Every value that `read` returns until the work has ended. The API servers restart meanwhile. */
  async function collect(
    work: Promise<unknown>,
    read: () => Promise<readonly string[]>,
  ): Promise<ReadonlySet<string>> {
    const seen = new Set<string>();
    while (await Promise.race([work.then(() => false), setTimeout(3_000, true)]))
      for (const value of await read().catch(() => [])) seen.add(value);
    return seen;
  }

  async function nodesWithNewProxy(): Promise<readonly string[]> {
    const columns = "custom-columns=:.spec.nodeName,:.spec.containers[0].image";
    const rows = await kubectl(
      `get pods --selector k8s-app=kube-proxy --request-timeout 3s --output ${columns}`,
    );
    return rows
      .split("\n")
      .filter((row) => row.includes(`:v${raised.kubernetes}`))
      .flatMap((row) => /^\w\S*/.exec(row)?.[0] ?? []);
  }

  const changedNodes = () => nodesOnBadVersion(real().nodes.directory);

  /** Most kubelets change with their node's Talos, so they wait while that is held. */
  function assertTalosIsBack(): Promise<void> {
    const kubelets = [running.kubernetes, raised.kubernetes];
    return assertVersions(kubectl, { ...raised, talos: running.talos }, kubelets);
  }

  it("proxy-crashes-late: reaches one node, and is rolled back", async () => {
    await restoreKubernetes();
    repairs.push(await breakNextProxy(real(), crashesLate));
    const job = up();
    const reached = await collect(job, nodesWithNewProxy);
    assert.match(fail(await job), /kube-proxy[^]*Code: ROLLED_BACK/);
    assert.equal(reached.size, 1);
    await assertVersions(kubectl, running);
    assert.doesNotMatch(
      await kubectl("get daemonset kube-proxy --output yaml"),
      /OnDelete|paused-rollout/,
    );
    assert.match(fail(await upgrades.up().ended), /NODE_FELL_BACK_BEFORE/);
  });

  it("cannot-apply: fails, and the job after the repair applies the manifests", async () => {
    await restoreKubernetes();
    const setInventory = (name: string) =>
      kubectl(
        `annotate --overwrite serviceaccount kube-proxy config.k8s.io/owning-inventory=${name}`,
      );
    const repair = () => setInventory("talos-bootstrap-manifests-inventory");
    const hasNewCoreDns = async () =>
      (await kubectl("get deployment coredns --output jsonpath={..image}")).endsWith(
        workingCoreDns.name,
      );
    repairs.push(repair);
    await shipCoreDns(real(), workingCoreDns);
    await setInventory("other");
    assert.match(fail(await up()), /Code: KUBERNETES_NOT_UPGRADED/);
    assert.ok(!(await hasNewCoreDns()));

    await repair();
    // Without Talos, which the next test would have to roll back.
    const wanted = { ...raised, talos: running.talos };
    succeed(await up(wanted));
    assert.ok(await hasNewCoreDns());
    await assertVersions(kubectl, wanted);
  });

  it("kubelet-probes: reaches one kubelet, and is rolled back", async () => {
    await restoreKubelets();
    const repair = await breakKubelets(kubectl, {
      directory: real().nodes.directory,
      talosVersion: running.talos,
      version: raised.kubernetes,
      fault: failingProbes,
    });
    repairs.push(repair);
    assert.match(fail(await up()), /Code: ROLLED_BACK/);
    assert.equal((await repair()).size, 1);
    assert.deepEqual(
      new Set((await readKubelets(kubectl)).values()),
      new Set([running.kubernetes]),
    );
    assert.deepEqual(await changedNodes(), []);
  });

  it("pod-network: reaches one node, and is rolled back", async () => {
    repairs.push(await podNetwork(real()));
    const job = up();
    const reached = await collect(job, changedNodes);
    assert.match(fail(await job), /Code: ROLLED_BACK/);
    assert.equal(reached.size, 1);
    await assertTalosIsBack();
  });

  it("moved-pods: is rolled back", async () => {
    repairs.push(await movedPods(real()));
    assert.match(fail(await up()), /Code: ROLLED_BACK/);
    await assertTalosIsBack();
    await kubectl("rollout status deployment/files --timeout 1m");
  });

  it("stale-settings: keeps its old pod, rolls nothing back, and the job after its repair finishes", async () => {
    const apps = await upgrades.inNamespace("default");
    const repair = () => apps("delete configmap settings --ignore-not-found");
    repairs.push(repair, () => apps("delete -f -", [staleSettings]));
    await apps("apply -f -", [staleSettings]);
    await apps("rollout status deployment/stale-settings --timeout 3m");
    const pod = (await apps("get pods --selector app=stale-settings --output name")).trim();
    await apps("create configmap settings --from-literal BROKEN=1");

    const job = up();
    const reached = await collect(job, changedNodes);
    const output = fail(await job);
    assert.match(output, /Why:[^]*stale-settings/);
    assert.doesNotMatch(output, /Code: ROLL/);
    assert.deepEqual(new Set(await changedNodes()), reached);
    const kubelets = await readKubelets(kubectl);
    for (const node of reached) assert.equal(kubelets.get(node), raised.kubernetes);
    assert.match(await apps(`get ${pod}`), / 1\/1 +Running +0 /);

    await repair();
    succeed(await up());
    await assertVersions(kubectl, raised);
  });

  it("untidy-workloads: one job finishes", async () => {
    const apps = await upgrades.inNamespace("default");
    repairs.push(() => apps("delete -f -", untidyWorkloads));
    await apps("apply -f -", untidyWorkloads);
    // The first exit of `leaks` takes five minutes, which the downgrade fills.
    await restoreKubernetes();
    await until("leaks to have restarted", async () =>
      / 1\/1 +Running +[1-9]/.test(await apps("get pods --selector app=leaks")),
    );
    succeed(await up());
    await assertVersions(kubectl, raised);
  });
});
