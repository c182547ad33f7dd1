import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { installServices, nodeNetwork } from "../../bench/requests/install-services";
import { nodeAddress } from "../../bench/requests/services";
import { startClient } from "../../bench/requests/start-client";
import { fail } from "../../integration/engine/support/engine";
import {
  badVersion,
  containerRuntime,
  movedPods,
  nodesOnBadVersion,
  podNetwork,
} from "./bad-releases";
import { type Kubectl, openUpgrades, until, useRealNodes } from "./checked-upgrades";
import { resetDaemonSetBackoff } from "./daemon-set-backoff";
import type { ApplicationCluster } from "./install-database";
import { longestMs } from "./real-cluster";

const maxOutageMs = 180_000;

const cases = [
  { fault: podNetwork, rollsBack: true, code: "CHANGE_BREAKS_NODE" },
  { fault: movedPods, rollsBack: true, code: "CHANGE_BREAKS_PODS" },
  { fault: containerRuntime, rollsBack: true, code: "CHECKS_FAILED" },
  { fault: podNetwork, rollsBack: false, code: "CHANGE_BREAKS_NODE" },
  { fault: movedPods, rollsBack: false, code: "CHANGE_BREAKS_PODS" },
  { fault: containerRuntime, rollsBack: false, code: "CHECKS_FAILED" },
];

describe("a bad release on real Talos nodes, with default timeouts and no health checks", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "3+1", "--talos", `1.13.0,${badVersion}`, "--traffic");
  before(() => installServices(real()));
  afterEach(() => forgetUpgrade(real()));

  for (const { fault, rollsBack, code } of cases)
    it(`${fault.name}: ${rollsBack ? "is rolled back" : "stops"} with every service responding`, async () => {
      const { nodes } = real();
      // A new stack, because the state holds a rejected version back.
      const upgrades = await openUpgrades(nodes);
      const kubectl = await upgrades.inNamespace("kube-system");
      const repair = await fault({ nodes, upgrades });
      try {
        const settings = { rollbackOnFailure: rollsBack, drain: { surge: true } };
        upgrades.request({ talos: badVersion, kubernetes: "1.35.0" }, settings);
        const stopClient = await startClient(nodes);
        const { ended } = upgrades.up();
        const seen = await sampleUntil(ended, nodes.directory, kubectl);
        const endedAt = Date.now();
        await setTimeout(10_000);
        const routes = await stopClient();
        const failures = routes.flatMap((route) => route.failures);
        const sent = routes.reduce((sum, route) => sum + route.sent, 0);
        console.error(`${failures.length} of ${sent} requests failed;`, seen);

        const output = fail(await ended);
        assert.ok(output.includes(code));
        assert.equal(output.includes("ROLLED_BACK"), rollsBack);
        assert.deepEqual(seen.bootedAfterFault, []);
        if (fault !== movedPods) assert.equal(seen.changed.length, 1);
        assert.deepEqual(
          failures.filter((at) => at > endedAt),
          [],
        );
        assert.ok(seen.outageMs < maxOutageMs);
        // The client sends five requests a second on each route.
        assert.ok(routes.every((route) => route.failures.length * 200 < maxOutageMs));
        const replicas = "jsonpath={.items[*].status.unavailableReplicas}";
        assert.equal(await kubectl(`get deployments --all-namespaces --output ${replicas}`), "");
        if (!rollsBack) return;
        assert.deepEqual(await nodesOnBadVersion(nodes.directory), []);
        assert.doesNotMatch(await kubectl("get nodes"), /Disabled|NotReady/);
        assert.doesNotMatch(await kubectl(`get pods ${activePods}`), / 0\/\d/);
      } finally {
        await repair();
        upgrades.engine.remove();
      }
    });
});

const activePods = "--all-namespaces --field-selector status.phase!=Failed,status.phase!=Succeeded";

/** Which nodes boot the bad version, and for how long the application of `movedPods` lacks a ready pod after its first crash. */
async function sampleUntil(end: Promise<unknown>, directory: string, kubectl: Kubectl) {
  const changed: string[] = [];
  const bootedAfterFault: string[] = [];
  let crashedAt: number | undefined;
  let outageMs = 0;
  const startedAt = Date.now();
  while (await Promise.race([end.then(() => false), setTimeout(3_000, true)])) {
    const added = (await nodesOnBadVersion(directory)).filter((node) => !changed.includes(node));
    changed.push(...added);
    if (crashedAt !== undefined) bootedAfterFault.push(...added);
    const pods = await kubectl("get pods --selector app=files --request-timeout 3s").catch(
      () => "",
    );
    if (/ 0\/1 +\S+ +[1-9]/.test(pods)) crashedAt ??= Date.now();
    if (crashedAt !== undefined && pods.includes(" 0/1 ")) outageMs = Date.now() - crashedAt;
  }
  return { changed, bootedAfterFault, outageMs, runMs: Date.now() - startedAt };
}

/** Returns the cluster to how it was before any run, which is quicker than starting new nodes. */
async function forgetUpgrade({ nodes, upgrades }: ApplicationCluster): Promise<void> {
  const kubectl = await upgrades.inNamespace("kube-system");
  for (const node of await nodesOnBadVersion(nodes.directory)) {
    await upgrades.talosctl([nodeAddress(nodeNetwork(nodes), node)], "rollback");
    await until(`${node} to be back`, async () =>
      / Ready.*v1\.13\.0/.test(await kubectl(`get node ${node} --output wide`)),
    );
  }
  const prefix = "talos-upgrade.pulumi.com";
  const annotations = ["fallback", "upgrade-attempt", "belongings", "cordoned"];
  await kubectl("delete lease pulumi-talos-upgrade --ignore-not-found");
  await kubectl(`annotate nodes --all ${annotations.map((key) => `${prefix}/${key}-`).join(" ")}`);
  await kubectl("label nodes --all node.kubernetes.io/exclude-from-external-load-balancers-");
  await kubectl(`label nodes --all ${prefix}/excluded-`);
  await kubectl(`taint nodes --all --overwrite ${prefix}/waiting:PreferNoSchedule`);
  await kubectl(`taint nodes --all ${prefix}/waiting-`);
  await kubectl("uncordon --selector kubernetes.io/os");
  await resetDaemonSetBackoff(kubectl);
  await upgrades.talosctl(nodes.controlPlanes.slice(0, 1), "health");
  await until("all pods", async () => !/ 0\/\d/.test(await kubectl(`get pods ${activePods}`)));
}
