import assert from "node:assert/strict";
import * as semver from "semver";
import { mutations, nodeAt, titleOf, useWireCluster, type WirePair } from "../wire-cluster";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { waitUntil } from "../wait-until";

/** Upgrades and rollbacks of single nodes, with the API that client and node agree on. */
export function upgradeSuite(pair: WirePair & { readonly target: string }): void {
  const isLifecycle = semver.gte(pair.client, "1.13.0") && semver.gte(pair.talos, "1.13.0");
  const api = isLifecycle ? "the lifecycle API" : "the legacy API";

  describe(`${titleOf(pair)} upgrades to ${pair.target} by ${api}`, () => {
    const cluster = useWireCluster(pair);
    const image = (node: SimulatedNode): string =>
      node.running.image.replace(/:[^:]*$/, `:v${pair.target}`);
    const isSettled = (): boolean =>
      [...cluster().simulator.sim.nodes.values()].every(({ isUp, ready }) => isUp && ready);

    afterEach(() => waitUntil("every node is ready", isSettled));

    const upgrade = async (node: SimulatedNode, ...further: readonly string[]): Promise<void> => {
      const { bootId } = node;
      const command = `upgrade -n ${node.address} -i ${image(node)} --timeout 200s`;
      await cluster().succeeds(command, ...further);
      assert.equal(node.running.talosVersion, pair.target);
      assert.notEqual(node.bootId, bootId);
      const action = isLifecycle ? "lifecycle-upgrade" : "upgrade";
      assert.ok(
        cluster().simulator.sim.log.some(
          (entry) => entry.action === action && entry.node === node.name,
        ),
        mutations(cluster().simulator.sim).join(" "),
      );
    };
    const withoutDrain = semver.gte(pair.client, "1.13.0") ? ["--drain=false"] : [];

    it("a worker", async function () {
      await upgrade(nodeAt(cluster().workers, 0), ...withoutDrain);
    });

    it("a control-plane node", async function () {
      await upgrade(nodeAt(cluster().controlPlanes, 0), ...withoutDrain);
    });

    if (isLifecycle) {
      it("a worker that talosctl drains and uncordons itself", async function () {
        const node = nodeAt(cluster().workers, 1);
        const before = cluster().simulator.sim.log.length;
        await upgrade(node, "--drain");
        const { sim } = cluster().simulator;
        const own = sim.log.slice(before).filter((entry) => entry.node === node.name);
        const actions = own.map(({ action }) => action);
        assert.ok(actions.indexOf("cordon") < actions.indexOf("reboot"), actions.join(" "));
        assert.ok(actions.indexOf("reboot") < actions.lastIndexOf("uncordon"), actions.join(" "));
        assert.ok(actions.includes("evict"), actions.join(" "));
      });
    }

    it("and rolls a worker back", async function () {
      const node = nodeAt(cluster().workers, 0);
      const { bootId } = node;
      await cluster().succeeds(`rollback -n ${node.address}`);
      await waitUntil(
        "the worker is back on the version before",
        () => node.isUp && node.bootId !== bootId,
      );
      assert.equal(node.running.talosVersion, pair.talos);
    });

    it("not to an image that does not exist", async function () {
      const node = nodeAt(cluster().workers, 1);
      const { bootId } = node;
      const wrong = "ghcr.io/siderolabs/no-such-installer:v1.0.0";
      const command = `upgrade -n ${node.address} -i ${wrong} --timeout 20s`;
      await cluster().fails(command, ...withoutDrain);
      assert.equal(node.bootId, bootId);
    });
  });
}
