import assert from "node:assert/strict";
import { kubernetesVersionsOf } from "../../../scripts/demo/outcome";
import { isKubernetesUp } from "../../../simulator/kubernetes-api/kubernetes-api";
import { farHops } from "../../support/multi-hop-plan";
import { waitUntil } from "../wire/wait-until";
import { nodeAt, useWireCluster, type WireCluster } from "../wire/wire-cluster";

/**
 * One talosctl serves the whole run: it falls back to the legacy API with older nodes (v1.13.0
 * cmd/talosctl/cmd/talos/upgrade.go), and its Kubernetes upgrades start at 1.19 (go-kubernetes v0.2.36
 * kubernetes/upgrade/path.go).
 */
describe("talosctl 1.13.0 performs every hop from Talos 1.9.5 with Kubernetes 1.30.4", () => {
  const pair = {
    client: "1.13.0",
    talos: "1.9.5",
    kubernetes: { from: "1.30.4", to: "1.36.1" },
  };
  const cluster = useWireCluster(pair, { sim: { controlPlanes: 1, workers: 0 }, factor: 0.02 });

  // talosctl upgrade can return before the only API server has started again.
  beforeEach(() => waitUntil("the API server runs", () => isKubernetesUp(cluster().simulator.sim)));

  for (const hop of farHops) {
    it(hop, async function () {
      const [component, , , to = ""] = hop.split(" ");
      const node = nodeAt(cluster().controlPlanes, 0);
      const move = component === "Talos" ? upgradeTalos : upgradeKubernetes;
      const { exitCode, stdout, stderr } = await move(cluster(), to);
      assert.equal(exitCode, 0, `${stdout}\n${stderr}`);
      const runs =
        component === "Talos"
          ? [node.running.talosVersion]
          : kubernetesVersionsOf(node).map(({ version }) => version);
      assert.deepEqual([...new Set(runs)], [to]);
    });
  }
});

function upgradeTalos(cluster: WireCluster, to: string) {
  const { address, running } = nodeAt(cluster.controlPlanes, 0);
  const image = running.image.replace(/:[^:]*$/, `:v${to}`);
  const flags = ["--wait=true", "--timeout", "60s", "--drain=false", "--progress", "plain"];
  return cluster.talosctl("upgrade", "-n", address, "--image", image, ...flags);
}

function upgradeKubernetes(cluster: WireCluster, to: string) {
  const { address } = nodeAt(cluster.controlPlanes, 0);
  const flags = ["--with-docs=false", "--with-examples=false", "--manifests-no-prune"];
  return cluster.talosctl("upgrade-k8s", "-n", address, "--to", to, ...flags);
}
