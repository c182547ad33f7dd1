import assert from "node:assert/strict";
import { fail, succeed } from "../../integration/engine/support/engine";
import type { Suspect } from "../../simulation/bad-changes/promises/blame";
import { countApiServersDown } from "./api-servers";
import { breakKubelets, failingProbes, readKubelets } from "./bad-kubelets";
import { badVersion, movedPodsOnDemand, nodesOnBadVersion } from "./bad-releases";
import { kubernetesReleases } from "./defaults";
import type { ApplicationCluster } from "./install-database";
import { assertVersions, countReboots, listCordons, pollNodes } from "./live-state";
import { readNodeNames } from "./node-addresses";
import { longestMs, type RealCluster } from "./real-cluster";
import { underTraffic, useNodesWithServices } from "./under-traffic";
import { readVerdict } from "./verdict";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const patched = { talos: badVersion, kubernetes: kubernetesReleases.nextPatch };

describe("an upgrade of both versions on real nodes, with the default settings", function () {
  this.timeout(longestMs);

  describe("with a healthy Kubernetes minor", () => {
    const wanted = { ...running, talos: patched.talos };
    const earlier = { ...running, kubernetes: kubernetesReleases.previousMinor };
    const real = useNodesWithServices("3+3", earlier, wanted);

    it("drains six nodes at most seven times", async () => {
      const { nodes, upgrades } = real();
      upgrades.request(wanted);
      const { result } = await underTraffic(nodes, () => {
        const { ended } = upgrades.up();
        return Promise.all([ended, listCordons(nodes, ended), countApiServersDown(nodes, ended)]);
      });
      const [outcome, cordons, apiServersDown] = result;
      console.error("drained:", cordons.join(", "));

      succeed(outcome);
      await assertVersions(await upgrades.inNamespace("default"), wanted);
      const names = readNodeNames(nodes.directory);
      assert.deepEqual(new Set(cordons), new Set(names));
      assert.ok(cordons.length <= names.length + 1, cordons.join());
      assert.deepEqual(new Set(await countReboots(nodes)), new Set([1]));
      assert.equal(apiServersDown, 1);
    });
  });

  describe("with a bad kubelet", () => {
    const real = useNodesWithServices("3+1", running, patched);
    let repair: (() => Promise<unknown>) | undefined;

    afterEach(() => repair?.());

    it("names, reverts and holds Kubernetes, and keeps the node's new Talos", async () => {
      const { nodes, upgrades } = real();
      const { directory } = nodes;
      const kubectl = await upgrades.inNamespace("default");
      const bad = { directory, talosVersion: running.talos, version: patched.kubernetes };
      const node = await assertBlames(real(), "Kubernetes", async (only) => {
        repair = await breakKubelets(kubectl, { ...bad, fault: failingProbes, only });
      });
      assert.equal((await readKubelets(kubectl)).get(node), running.kubernetes);
      assert.ok((await nodesOnBadVersion(directory)).includes(node));
    });
  });

  describe("with a bad Talos", () => {
    const real = useNodesWithServices("3+1", running, patched);

    it("names, rolls back and holds Talos", async () => {
      const { nodes, upgrades } = real();
      const node = await assertBlames(real(), "Talos", await movedPodsOnDemand(real()));
      assert.ok(!(await nodesOnBadVersion(nodes.directory)).includes(node));
      const kubectl = await upgrades.inNamespace("kube-system");
      await kubectl("rollout status deployment/files --timeout 10s");
    });
  });
});

/** Upgrades both versions, and starts the fault once a node has both changes. Returns that node. */
async function assertBlames(
  { nodes, upgrades }: ApplicationCluster,
  culprit: Suspect,
  startFault: (node: string) => Promise<void>,
): Promise<string> {
  const kubectl = await upgrades.inNamespace("default");
  upgrades.request(patched);
  const { result } = await underTraffic(nodes, async () => {
    const { ended } = upgrades.up();
    const node = await untilBothChanges(nodes, ended);
    console.error("The fault starts on", node);
    await startFault(node);
    return { node, output: fail(await ended) };
  });
  assert.match(result.output, /Code: ROLLED_BACK/);
  assert.deepEqual((await readVerdict(kubectl)).named, [culprit]);

  await upgrades.assertHeldAfterSecondTry();
  assert.deepEqual((await readVerdict(kubectl)).held, [culprit]);
  assert.doesNotMatch(await kubectl("get nodes"), /Disabled|NotReady/);
  return result.node;
}

/** The first node that has booted the new Talos, and reports the new kubelet. */
async function untilBothChanges(nodes: RealCluster, end: Promise<unknown>): Promise<string> {
  for await (const { items } of pollNodes(nodes, end)) {
    const rebooted = await nodesOnBadVersion(nodes.directory);
    for (const { metadata: { name = "" } = {}, status } of items) {
      const hasKubelet = status?.nodeInfo?.kubeletVersion === `v${patched.kubernetes}`;
      if (hasKubelet && rebooted.includes(name)) return name;
    }
  }
  assert.fail("No node got both changes.");
}
