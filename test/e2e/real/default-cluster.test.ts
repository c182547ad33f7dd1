import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { installServices } from "../../bench/requests/install-services";
import { fail, succeed } from "../../integration/engine/support/engine";
import type { Versions } from "../accept/evaluate";
import { breakNextProxy, crashingCoreDns, shipCoreDns, workingCoreDns } from "./add-on-releases";
import { countApiServersDown } from "./api-servers";
import { badVersion, losesDns, nodesOnBadVersion, podNetwork } from "./bad-releases";
import { type CheckedUpgrades, type Kubectl, openUpgrades, useRealNodes } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import { forgetUpgrade } from "./forget-upgrade";
import { assertVersions, countKubeletStarts, readPodUids } from "./live-state";
import { longestMs } from "./real-cluster";
import { underTraffic } from "./under-traffic";
import { pinnedOnStorage } from "./workloads";

const running: Versions = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const raised: Versions = { talos: badVersion, kubernetes: kubernetesReleases.nextPatch };

// The first test brings the nodes to `running`, where all others start.
describe("real Talos nodes with CoreDNS and Flannel, under traffic, with the default settings", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "3+1", "--traffic", "--talos", `${running.talos},${raised.talos}`],
    ...["--kubernetes", Object.values(kubernetesReleases).join()],
  );
  let upgrades: CheckedUpgrades;
  let kubectl: Kubectl;
  let repairs: (() => Promise<unknown>)[];

  before(() => installServices(real()));

  beforeEach(async () => {
    await forgetUpgrade(real());
    // A new stack, because the state holds a rejected version back.
    upgrades = await openUpgrades(real().nodes);
    kubectl = await upgrades.inNamespace("kube-system");
    repairs = [];
  });

  afterEach(async () => {
    for (const repair of repairs) await repair();
    upgrades.engine.remove();
  });

  async function up(wanted: Versions, settings = {}) {
    upgrades.request(wanted, settings);
    const { result, ...requests } = await underTraffic(real().nodes, () => {
      const { ended } = upgrades.up();
      return Promise.all([ended, countApiServersDown(real().nodes, ended)]);
    });
    const [outcome, apiServersDown] = result;
    return { ...outcome, ...requests, apiServersDown };
  }

  /** A drain, a reboot or a new kubelet would change it. */
  const readNodeState = async () => ({
    pods: await readPodUids(kubectl, "default"),
    kubeletStarts: await countKubeletStarts(real().nodes),
  });

  const readCoreDnsImage = () => kubectl("get deployment coredns --output jsonpath={..image}");

  it("drained minor: leaves pinned and per-node pods, has one API server down at a time, and loses requests only in MetalLB's handovers and at CoreDNS' exits", async () => {
    const { objects, addOn } = pinnedOnStorage("worker-1");
    const storage = await upgrades.inNamespace("storage");
    repairs.push(() => storage("delete -f -", objects));
    await storage("apply -f -", objects);
    await storage("rollout status deployment --timeout 3m");
    const staying = await readPodUids(kubectl, "storage");
    const pods = await readPodUids(kubectl, "default");
    const run = await up(running, { addOns: [addOn] });
    succeed(run);
    await assertVersions(kubectl, running);
    assert.deepEqual(await readPodUids(kubectl, "storage"), staying);
    assert.notDeepEqual(await readPodUids(kubectl, "default"), pods);
    assert.equal(run.apiServersDown, 1);
    assert.equal(run.failedRequests, run.lostInHandovers + run.lostInDnsExits);
  });

  it("kube-proxy cannot sync: is undone before any drain, and not installed again", async () => {
    repairs.push(await breakNextProxy(real()));
    const untouched = await readNodeState();
    const run = await up(raised);
    assert.match(fail(run), /Why:.*kube-proxy[^]*Code: ROLLED_BACK/);
    await assertVersions(kubectl, running);

    const restored = await readPodUids(kubectl, "kube-system");
    assert.match(fail(await upgrades.up().ended), /NODE_FELL_BACK_BEFORE/);
    assert.deepEqual(await readPodUids(kubectl, "kube-system"), restored);
    assert.deepEqual(await readNodeState(), untouched);
    assert.equal(run.failedRequests, 0);
  });

  it("CoreDNS crashes: is undone before any kubelet changes", async () => {
    const image = await readCoreDnsImage();
    repairs.push(await shipCoreDns(real(), crashingCoreDns));
    const untouched = await readNodeState();
    const run = await up(raised);
    assert.match(fail(run), /Why:.*coredns[^]*Code: ROLLED_BACK/);
    assert.equal(await readCoreDnsImage(), image);
    await kubectl("rollout status deployment/coredns --timeout 10s");
    assert.deepEqual(await readNodeState(), untouched);
    await assertVersions(kubectl, running);
    assert.equal(run.failedRequests, 0);
  });

  it("reverted commit: one update restores both versions after Talos has failed", async () => {
    repairs.push(await podNetwork(real()));
    const settings = { rollbackOnFailure: false };
    assert.match(fail(await up(raised, settings)), /Code: CHANGE_BREAKS_NODE/);
    assert.equal((await nodesOnBadVersion(real().nodes.directory)).length, 1);
    succeed(await up(running, settings));
    await assertVersions(kubectl, running);
  });

  it("Talos loses DNS: a temporary pod rolls it back at the first node", async () => {
    repairs.push(await losesDns(real()));
    const starts = await countKubeletStarts(real().nodes);
    const run = await up({ ...running, talos: badVersion });
    assert.match(fail(run), /Why:.*cannot resolve[^]*Code: ROLLED_BACK/);
    await assertVersions(kubectl, running);
    const startsNow = await countKubeletStarts(real().nodes);
    assert.equal(startsNow.filter((count, index) => count !== starts[index]).length, 1);
    assert.equal(run.failedRequests, 0);
  });

  it("Talos loses DNS: stacks/network-probe.yaml rolls it back at the first node", async () => {
    const recipe = join(projectRoot(), "stacks/network-probe.yaml");
    await kubectl(`apply -f ${recipe}`);
    repairs.push(() => kubectl(`delete -f ${recipe}`), await losesDns(real()));
    await kubectl("rollout status daemonset/network-probe --timeout 3m");
    const starts = await countKubeletStarts(real().nodes);
    const run = await up({ ...running, talos: badVersion });
    assert.match(fail(run), /Why:.*network-probe[^]*Code: ROLLED_BACK/);
    await assertVersions(kubectl, running);
    const startsNow = await countKubeletStarts(real().nodes);
    assert.equal(startsNow.filter((count, index) => count !== starts[index]).length, 1);
    assert.equal(run.failedRequests, 0);
  });

  it("healthy releases: raises both versions, CoreDNS and kube-proxy, and loses requests only in handovers and kubelet restarts", async () => {
    await shipCoreDns(real(), workingCoreDns);
    const run = await up(raised);
    succeed(run);
    await assertVersions(kubectl, raised);
    assert.equal(await readCoreDnsImage(), `registry.k8s.io/${workingCoreDns.name}`);
    assert.equal(run.apiServersDown, 1);
    assert.equal(
      run.failedRequests,
      run.lostInHandovers + run.lostInKubeletRestarts + run.lostInDnsExits,
    );
  });
});
