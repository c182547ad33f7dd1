import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { installServices } from "../../bench/requests/install-services";
import { startClient } from "../../bench/requests/start-client";
import { fail } from "../../integration/engine/support/engine";
import {
  badVersion,
  containerRuntime,
  movedPods,
  nodesOnBadVersion,
  podNetwork,
} from "./bad-releases";
import { type Kubectl, openUpgrades, useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";
import { kubernetesReleases } from "./defaults";
import { forgetUpgrade } from "./forget-upgrade";
import { onlyActivePods } from "./live-state";

const maxOutageMs = 180_000;

const cases = [
  { fault: podNetwork, rollsBack: true, code: "ROLLED_BACK", cause: /cut the pod network/ },
  { fault: movedPods, rollsBack: true, code: "ROLLED_BACK", cause: /broke .*\/files/ },
  { fault: containerRuntime, rollsBack: true, code: "ROLLED_BACK" },
  { fault: podNetwork, rollsBack: false, code: "CHANGE_BREAKS_NODE" },
  { fault: movedPods, rollsBack: false, code: "CHANGE_BREAKS_PODS" },
  { fault: containerRuntime, rollsBack: false, code: "CHECKS_FAILED" },
];

describe("a bad release on real Talos nodes, with default timeouts and no health checks", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    "--nodes",
    "3+1",
    "--talos",
    `1.13.0,${badVersion}`,
    "--kubernetes",
    kubernetesReleases.running,
    "--traffic",
  );
  before(() => installServices(real()));
  afterEach(() => forgetUpgrade(real()));

  for (const { fault, rollsBack, code, cause } of cases)
    it(`${fault.name}: ${rollsBack ? "is rolled back" : "stops"} with every service responding`, async () => {
      const { nodes } = real();
      // A new stack, because the state holds a rejected version back.
      const upgrades = await openUpgrades(nodes);
      const kubectl = await upgrades.inNamespace("kube-system");
      const repair = await fault({ nodes, upgrades });
      try {
        const settings = { rollbackOnFailure: rollsBack };
        upgrades.request({ talos: badVersion, kubernetes: kubernetesReleases.running }, settings);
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
        assert.match(output, new RegExp(`Code: ${code}$`, "m"));
        if (cause !== undefined) assert.match(output, cause);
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
        assert.doesNotMatch(await kubectl(`get pods --all-namespaces ${onlyActivePods}`), / 0\/\d/);
      } finally {
        await repair();
        upgrades.engine.remove();
      }
    });
});

/** Which nodes boot the bad version, and for how long the application of `movedPods` lacks a ready pod after its first crash. */
async function sampleUntil(end: Promise<unknown>, directory: string, kubectl: Kubectl) {
  const changed: string[] = [];
  const bootedAfterFault: string[] = [];
  let crashedAt: number | undefined;
  let outageMs = 0;
  const startedAt = Date.now();
  let sampledAt = startedAt;
  while (await Promise.race([end.then(() => false), setTimeout(3_000, true)])) {
    const added = (await nodesOnBadVersion(directory)).filter((node) => !changed.includes(node));
    changed.push(...added);
    if (crashedAt !== undefined) bootedAfterFault.push(...added);
    const pods = await kubectl("get pods --selector app=files --request-timeout 3s").catch(
      () => "",
    );
    if (/ 0\/1 +\S+ +[1-9]/.test(pods)) crashedAt ??= Date.now();
    // A sum, because the test of the rollback starts another pod long after the application has recovered.
    if (crashedAt !== undefined && pods.includes(" 0/1 ")) outageMs += Date.now() - sampledAt;
    sampledAt = Date.now();
  }
  return { changed, bootedAfterFault, outageMs, runMs: Date.now() - startedAt };
}
