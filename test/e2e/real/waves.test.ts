import assert from "node:assert/strict";
import { connect } from "node:net";
import { setTimeout } from "node:timers/promises";
import { succeed } from "../../integration/engine/support/engine";
import { useRealNodes, versionFlags } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import { assertVersions, countReboots } from "./live-state";
import { longestMs } from "./real-cluster";
import { deployment, preferApart } from "./workloads";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const wanted = { ...running, talos: "1.13.4" };
const talosApiPort = 50_000;

describe("waves of real workers", function () {
  this.timeout(longestMs);

  for (const [title, shape, settings] of [
    ["by default", "1+8", {}],
    ["with workers.parallel", "1+4", { workers: { parallel: 2 } }],
  ] as const)
    describe(title, () => {
      // With --traffic, a node that reboots is silent for 30 s.
      const real = useRealNodes("--nodes", shape, "--traffic", ...versionFlags(running, wanted));

      it(`have two of ${shape} nodes down at once, and never more`, async () => {
        const { nodes, upgrades } = real();
        const kubectl = await upgrades.inNamespace("default");
        await kubectl("apply -f -", [spreadDeployment(nodes.workers.length)]);
        await kubectl("rollout status deployment/spread --timeout 5m");
        const hosts = await kubectl("get pods --output jsonpath={.items[*].spec.nodeName}");
        assert.equal(new Set(hosts.split(" ")).size, nodes.workers.length);

        upgrades.request(wanted, { allow: ["control-plane-downtime"], ...settings });
        const { ended } = upgrades.up();
        const mostDown = await countMostDown(nodes.workers, ended);

        succeed(await ended);
        assert.equal(mostDown, 2);
        await assertVersions(kubectl, wanted);
        assert.deepEqual(new Set(await countReboots(nodes)), new Set([1]));
        await kubectl("rollout status deployment/spread --timeout 10s");
      });
    });
});

function spreadDeployment(replicas: number): object {
  const name = "spread";
  const containers = [{ name, image: "registry.k8s.io/pause:3.10" }];
  return deployment(name, { replicas }, { affinity: preferApart(name), containers });
}

/** Probes the Talos API of each address every second until `end`. Returns the most that were down at once. */
async function countMostDown(addresses: readonly string[], end: Promise<unknown>): Promise<number> {
  let most = 0;
  let previous = "";
  while (await Promise.race([end.then(() => false), setTimeout(1_000, true)])) {
    const results = await Promise.all(addresses.map(isListening));
    const down = addresses.filter((_, index) => !results[index]);
    if (down.join() !== previous)
      console.error(new Date().toISOString().slice(11, 19), "workers down:", down);
    previous = down.join();
    most = Math.max(most, down.length);
  }
  return most;
}

function isListening(host: string): Promise<boolean> {
  const socket = connect({ host, port: talosApiPort, timeout: 2_000 });
  return new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true));
    socket.once("timeout", () => resolve(false));
    socket.once("error", () => resolve(false));
  }).finally(() => socket.destroy());
}
