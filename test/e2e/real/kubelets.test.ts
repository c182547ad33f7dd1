import assert from "node:assert/strict";
import { installServices } from "../../bench/requests/install-services";
import { fail, succeed } from "../../integration/engine/support/engine";
import { runTalosctl } from "../accept/commands";
import {
  breakKubelets,
  failingNewPods,
  failingProbes,
  type KubeletFault,
  readKubelets,
} from "./bad-kubelets";
import {
  type CheckedUpgrades,
  type Kubectl,
  openUpgrades,
  requireSuccess,
  until,
  useRealNodes,
} from "./checked-upgrades";
import { longestMs } from "./real-cluster";
import { underTraffic } from "./under-traffic";
import { skipBecause } from "../../support/skip-because";
import { kubernetesReleases } from "./defaults";

const { running: previousMinor, nextPatch } = kubernetesReleases;
/** Its kubelet restarts the static pods. It is built from source. */
const minor = "1.35.0";

describe("a Kubernetes upgrade on real Talos nodes, with default timeouts and no health checks", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    "--nodes",
    "3+1",
    "--traffic",
    "--kubernetes",
    `${previousMinor},${nextPatch},${minor}`,
  );
  let upgrades: CheckedUpgrades;
  let kubectl: Kubectl;
  let running: string;
  let talos: string;

  before(() => installServices(real()));

  beforeEach(async () => {
    upgrades = await openUpgrades(real().nodes);
    kubectl = await upgrades.inNamespace("kube-system");
    // It holds the version of an earlier test back.
    await kubectl("delete lease pulumi-talos-upgrade --ignore-not-found");
    [running = ""] = [...(await readKubelets(kubectl)).values()].toSorted();
    [talos = ""] = /(?<=Talos \(v)[\d.]+/.exec(await kubectl("get nodes --output wide")) ?? [];
  });

  afterEach(() => upgrades.engine.remove());

  /** Returns the nodes to the .0 release of their minor, and returns the next patch. */
  async function prepareNextPatch(): Promise<string> {
    running = previousMinor;
    const images = await kubectl("get pods --output jsonpath={..image}");
    if (images.includes(`kube-apiserver:v${nextPatch}`))
      await talosctl(["upgrade-k8s", "--to", running]);
    return nextPatch;
  }

  async function setKubelets(version: string): Promise<void> {
    const { controlPlanes, workers } = real().nodes;
    const patch = { machine: { kubelet: { image: `ghcr.io/siderolabs/kubelet:v${version}` } } };
    const flags = ["--mode=no-reboot", `--patch=${JSON.stringify(patch)}`];
    await upgrades.talosctl([...controlPlanes, ...workers], "patch", "machineconfig", ...flags);
    await until(`the kubelets to run ${version}`, () => assertKubelets(version).then(() => true));
  }

  async function talosctl(command: readonly string[]): Promise<void> {
    const node = ["--nodes", real().nodes.controlPlanes[0] ?? ""];
    await requireSuccess(runTalosctl(upgrades.access, [...node, ...command], { seconds: 1_200 }));
  }

  function request(kubernetes: string, kubelets: string): void {
    upgrades.request({ talos, kubernetes }, { drain: { kubelets } });
  }

  async function assertKubelets(version: string): Promise<void> {
    assert.deepEqual(new Set((await readKubelets(kubectl)).values()), new Set([version]));
    assert.doesNotMatch(await kubectl("get nodes"), /Disabled|NotReady/);
  }

  /** Returns how long each kubelet had the fault. */
  async function assertUndone(fault: KubeletFault, version: string): Promise<readonly number[]> {
    const { directory } = real().nodes;
    const repair = await breakKubelets(kubectl, { directory, talosVersion: talos, version, fault });
    let durations: ReadonlyMap<string, number>;
    try {
      await underTraffic(real().nodes, async () =>
        assert.match(fail(await upgrades.up().ended), /Code: ROLLED_BACK/),
      );
      await assertKubelets(running);
      await upgrades.assertHeldAfterSecondTry();
      await assertKubelets(running);
    } finally {
      durations = await repair();
      console.error("milliseconds with the fault:", durations);
    }
    return [...durations.values()];
  }

  it("killed run: finishes after a kill between two kubelets", async () => {
    const version = await prepareNextPatch();
    request(version, "minor");
    await underTraffic(real().nodes, async () => {
      await upgrades.killUpAt(new RegExp(`: runs kubelet ${version}`));
      succeed(await upgrades.up().ended);
    });
    await assertKubelets(version);
  });

  it("healthy patch: finishes", async () => {
    const version = await prepareNextPatch();
    request(version, "minor");
    await underTraffic(real().nodes, async () => succeed(await upgrades.up().ended));
    await assertKubelets(version);
  });

  it("failing probes: reach one kubelet, and are undone within three minutes", async () => {
    const version = await prepareNextPatch();
    request(version, "minor");
    const [ms = NaN, ...others] = await assertUndone(failingProbes, version);
    assert.deepEqual(others, []);
    assert.ok(ms < 180_000);
  });

  it("failing new pods: are found by a drain, and undone", async () => {
    const version = await prepareNextPatch();
    request(version, "always");
    await assertUndone(failingNewPods, version);
  });

  it("drained minor: finishes", async function () {
    if (running.startsWith("1.35.")) skipBecause(this, `the nodes already run ${running}`);
    request(minor, "minor");
    await underTraffic(real().nodes, async () => succeed(await upgrades.up().ended));
    await assertKubelets(minor);
  });

  it("reverted minor: returns one kubelet from 1.35 to 1.34", async () => {
    running = previousMinor;
    await setKubelets(running);
    await until("a healthy cluster", () => talosctl(["health"]).then(() => true));
    request(minor, "never");
    assert.equal((await assertUndone(failingProbes, minor)).length, 1);
  });
});
