import assert from "node:assert/strict";
import type { V1PodList } from "@kubernetes/client-node";
import { probeLabel, probeNamespace } from "../../../provider/model/probe-pod";
import { fail } from "../../integration/engine/support/engine";
import { pollApi } from "./api-servers";
import { badVersion, nodesOnBadVersion, podNetwork, podNetworkOf } from "./bad-releases";
import { findClearText, readClusterSecrets } from "./clear-text";
import { kubernetesReleases } from "./defaults";
import { assertVersions, countReboots } from "./live-state";
import { longestMs, type RealCluster } from "./real-cluster";
import { underTraffic, useNodesWithServices } from "./under-traffic";
import { readVerdict } from "./verdict";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const wanted = { ...running, talos: badVersion };
const talosIsGuilty = { named: ["Talos"], held: ["Talos"] };
const worker = "worker-1";

describe("a Talos that cuts the pod network of real nodes, with the default settings", function () {
  this.timeout(longestMs);
  let repair: (() => Promise<unknown>) | undefined;

  afterEach(() => repair?.());

  describe("on every node", () => {
    const real = useNodesWithServices("3+1", running, wanted);

    it("reaches one node, is rolled back, and leaves no key in clear text", async () => {
      const { nodes, upgrades } = real();
      const kubectl = await upgrades.inNamespace("default");
      // An unencrypted snapshot would show it. Talos encrypts the Secrets inside etcd.
      const marker = "a-value-that-only-etcd-has";
      await kubectl(`create configmap marker --from-literal value=${marker}`);
      repair = await podNetwork(real());
      upgrades.request(wanted);

      const { result } = await underTraffic(nodes, () => upgrades.up().ended);
      assert.match(fail(result), /Code: ROLLED_BACK/);
      assert.deepEqual((await countReboots(nodes)).toSorted(), [0, 0, 0, 2]);
      await assertVersions(kubectl, running);
      assert.deepEqual(await readVerdict(kubectl), talosIsGuilty);
      const secrets = [marker, ...(await readClusterSecrets(nodes))];
      const files = await findClearText(upgrades.engine.directory, secrets);
      assert.deepEqual(files, [upgrades.backupKeyFile]);
    });
  });

  for (const [title, isKilled] of [
    ["on the last worker, in one job", false],
    ["on the last worker, after a kill", true],
  ] as const)
    describe(title, () => {
      const real = useNodesWithServices("3+1", running, wanted);

      it("is found by the run's own pod, which is not left behind", async () => {
        const { nodes, upgrades } = real();
        const kubectl = await upgrades.inNamespace("default");
        const listProbePods = (): Promise<string> =>
          kubectl(`get pods --namespace ${probeNamespace} --selector ${probeLabel} --output name`);
        // Then no pod on the drained worker has an address in the pod network.
        await kubectl("delete daemonset/daemon service/daemon");
        repair = await podNetworkOf(worker)(real());
        upgrades.request(wanted);

        const upgrade = async (): Promise<string> => {
          if (isKilled) {
            await upgrades.killUpAt(/: Rebooting,/, (ended) => untilProbePod(nodes, ended));
            assert.notEqual(await listProbePods(), "", "The kill has missed the pod.");
          }
          return fail(await upgrades.up().ended);
        };
        const { result } = await underTraffic(nodes, upgrade, ["daemon"]);
        assert.match(result, /Code: ROLLED_BACK/);
        assert.match(result, /Why:.*pulumi-talos-upgrade-probe/);
        assert.ok(!(await nodesOnBadVersion(nodes.directory)).includes(worker));
        assert.doesNotMatch(await kubectl("get nodes"), /Disabled|NotReady/);
        assert.deepEqual(await readVerdict(kubectl), talosIsGuilty);
        assert.equal(await listProbePods(), "");
      });
    });
});

/** Such a pod exists for only a few seconds. */
async function untilProbePod(nodes: RealCluster, end: Promise<unknown>): Promise<void> {
  const selection = `labelSelector=${probeLabel}&fieldSelector=spec.nodeName%3D${worker}`;
  const path = `/api/v1/namespaces/${probeNamespace}/pods?${selection}`;
  for await (const { items } of pollApi<V1PodList>(nodes, { path, intervalMs: 200 }, end))
    if (items.length > 0) return;
  assert.fail(`The run has started no pod on ${worker}.`);
}
