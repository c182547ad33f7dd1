import assert from "node:assert/strict";
import * as semver from "semver";
import { armFault } from "../../../../simulator/cluster/faults";
import { mutations, nodeAt, titleOf, useWireCluster, type WirePair } from "../wire-cluster";
import { waitUntil } from "../wait-until";

/** Reboots, services, events, and nodes that are down. */
export function restartSuite(pair: WirePair): void {
  describe(`${titleOf(pair)} restarts`, () => {
    const cluster = useWireCluster(pair);
    const isSettled = (): boolean =>
      [...cluster().simulator.sim.nodes.values()].every(({ isUp, ready }) => isUp && ready);

    afterEach(() => waitUntil("every node is ready", isSettled));

    it("a worker and waits until it is back", async function () {
      const node = nodeAt(cluster().workers, 0);
      const { bootId } = node;
      await cluster().succeeds(`reboot -n ${node.address} --timeout 200s`);
      assert.notEqual(node.bootId, bootId);
      assert.ok(node.isUp);
    });

    it("kubelet", async () => {
      const node = nodeAt(cluster().workers, 1);
      const { stdout } = await cluster().succeeds(`service kubelet restart -n ${node.address}`);
      assert.match(stdout, /kubelet/);
      assert.ok(mutations(cluster().simulator.sim).includes("service-restart"));
    });

    it("and reports it in the events", async () => {
      const node = nodeAt(cluster().workers, 1);
      const events = ["events", "--tail", "-1", "-n", node.address];
      let output = "";
      // The command never ends by itself, and may need time to start.
      for (let ms = 1_500; ms < 60_000 && !output.includes("kubelet"); ms *= 2) {
        output = (await cluster().talosctlFor(ms, ...events)).stdout;
      }
      assert.match(output, /kubelet/);
    });

    it("an endpoint, which refuses connections meanwhile and comes back on its port", async function () {
      const node = nodeAt(cluster().controlPlanes, 1);
      const endpoint = cluster().simulator.endpoints.get(node.name) ?? "";
      const direct = `version -n ${node.address} -e ${endpoint}`;
      const { sim } = cluster().simulator;
      const letBoot = armFault(sim, { kind: "node-stays-down", node: node.name });
      await cluster().succeeds(`reboot --wait=false -n ${node.address}`);
      await waitUntil("the endpoint's node is down", () => !node.isUp);
      assert.match(await cluster().fails(direct), /code = Unavailable .*refused/s);
      const other =
        cluster().simulator.endpoints.get(nodeAt(cluster().controlPlanes, 0).name) ?? "";
      const behind = await cluster().fails(`version -n ${node.address} -e ${other}`);
      assert.match(behind, /code = Unavailable/);
      letBoot();
      await waitUntil("the endpoint's node is back", () => node.isUp);
      await cluster().succeeds(direct);
    });

    if (semver.gte(pair.client, "1.13.0") && semver.gte(pair.talos, "1.13.0")) {
      it("after it has pulled an image", async () => {
        const node = nodeAt(cluster().workers, 0);
        const image = `ghcr.io/siderolabs/kubelet:v${pair.kubernetes.to}`;
        await cluster().succeeds(`image pull ${image} --namespace cri -n ${node.address}`);
        assert.ok(node.images.cri.has(image));
      });
    }
  });
}
