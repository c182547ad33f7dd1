import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { installServices } from "../../bench/requests/install-services";
import { startClient } from "../../bench/requests/start-client";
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
  useRealNodes,
} from "./checked-upgrades";
import { longestMs } from "./real-cluster";
import { skipBecause } from "../../support/skip-because";

const talos = "1.13.0";
const minor = "1.35.0";

// Each test starts from the .0 release of the running minor. Nodes that are reused also need images of its .1 release.
describe("a Kubernetes upgrade on real Talos nodes, with default timeouts and no health checks", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    "--nodes",
    "3+1",
    "--traffic",
    "--kubernetes",
    `1.34.0,1.34.1,${minor}`,
  );
  let upgrades: CheckedUpgrades;
  let kubectl: Kubectl;
  let running: string;

  before(() => installServices(real()));

  beforeEach(async () => {
    upgrades = await openUpgrades(real().nodes);
    kubectl = await upgrades.inNamespace("kube-system");
    // It holds the version of an earlier test back.
    await kubectl("delete lease pulumi-talos-upgrade --ignore-not-found");
    const [kubelet = ""] = [...(await readKubelets(kubectl)).values()].toSorted();
    running = kubelet.replace(/\d+$/, "0");
    const images = await kubectl("get pods --output jsonpath={..image}");
    if (images.includes(`kube-apiserver:v${nextPatch()}`))
      await talosctl(["upgrade-k8s", "--to", running]);
  });

  afterEach(() => upgrades.engine.remove());

  function nextPatch(): string {
    return running.replace(/0$/, "1");
  }

  async function talosctl(command: readonly string[]): Promise<void> {
    const node = ["--nodes", real().nodes.controlPlanes[0] ?? ""];
    await requireSuccess(runTalosctl(upgrades.access, [...node, ...command], { seconds: 1_200 }));
  }

  function request(kubernetes: string, kubelets: string): void {
    upgrades.request(
      { talos, kubernetes },
      { rollbackOnFailure: true, drain: { surge: true, kubelets } },
    );
  }

  async function assertKubelets(version: string): Promise<void> {
    assert.deepEqual(new Set((await readKubelets(kubectl)).values()), new Set([version]));
    assert.doesNotMatch(await kubectl("get nodes"), /Disabled|NotReady/);
  }

  /** Prints the duration and the failed requests, and requires that every service responds afterwards. */
  async function underTraffic(work: () => Promise<unknown>): Promise<void> {
    const stopClient = await startClient(real().nodes);
    const startedAt = Date.now();
    const [result] = await Promise.allSettled([work()]);
    const endedAt = Date.now();
    await setTimeout(15_000);
    const routes = await stopClient();
    const failures = routes.flatMap((route) => route.failures);
    const sent = routes.reduce((sum, route) => sum + route.sent, 0);
    console.error(
      `${Math.round((endedAt - startedAt) / 1_000)} s; ${failures.length} of ${sent} requests failed`,
    );
    if (result.status === "rejected") throw result.reason;
    assert.deepEqual(
      failures.filter((at) => at > endedAt + 5_000),
      [],
    );
  }

  /** Returns how long each kubelet had the fault. */
  async function assertUndone(fault: KubeletFault, version: string): Promise<readonly number[]> {
    const { directory } = real().nodes;
    const repair = await breakKubelets(kubectl, { directory, talosVersion: talos, version, fault });
    let durations: ReadonlyMap<string, number>;
    try {
      await underTraffic(async () =>
        assert.match(fail(await upgrades.up().ended), /Code: ROLLED_BACK/),
      );
      await assertKubelets(running);
      assert.match(fail(await upgrades.up().ended), /NODE_FELL_BACK_BEFORE/);
      await assertKubelets(running);
    } finally {
      durations = await repair();
      console.error("milliseconds with the fault:", durations);
    }
    return [...durations.values()];
  }

  it("talosctl alone: installs a patch, for comparison", async () => {
    const version = nextPatch();
    const snapshot = `${upgrades.engine.directory}/etcd.snapshot`;
    const commands = [
      ["health"],
      ["etcd", "snapshot", snapshot],
      ["upgrade-k8s", "--to", version],
      ["health"],
    ];
    await underTraffic(async () => {
      for (const command of commands) await talosctl(command);
    });
    await assertKubelets(version);
  });

  it("healthy patch: finishes", async () => {
    request(nextPatch(), "minor");
    await underTraffic(async () => succeed(await upgrades.up().ended));
    await assertKubelets(nextPatch());
  });

  it("failing probes: reach one kubelet, and are undone within three minutes", async () => {
    request(nextPatch(), "minor");
    const [ms = NaN, ...others] = await assertUndone(failingProbes, nextPatch());
    assert.deepEqual(others, []);
    assert.ok(ms < 180_000);
  });

  it("failing new pods: are found by a drain, and undone", async () => {
    request(nextPatch(), "always");
    await assertUndone(failingNewPods, nextPatch());
  });

  it("killed run: finishes after a kill between two kubelets", async () => {
    request(nextPatch(), "minor");
    await underTraffic(async () => {
      await upgrades.killUpAt(new RegExp(`: runs kubelet ${nextPatch()}`));
      succeed(await upgrades.up().ended);
    });
    await assertKubelets(nextPatch());
  });

  it("reverted minor: returns one kubelet from 1.35 to 1.34", async function () {
    if (running === minor) skipBecause(this, `the nodes already run ${minor}`);
    request(minor, "never");
    assert.equal((await assertUndone(failingProbes, minor)).length, 1);
  });

  it("drained minor: finishes", async function () {
    if (running === minor) skipBecause(this, `the nodes already run ${minor}`);
    request(minor, "minor");
    await underTraffic(async () => succeed(await upgrades.up().ended));
    await assertKubelets(minor);
  });
});
