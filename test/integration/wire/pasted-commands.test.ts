import assert from "node:assert/strict";
import { dirname, delimiter, resolve } from "node:path";
import { execa } from "execa";
import { findTalosctl } from "../../../scripts/find-tools";
import { disableComponent } from "../../../simulator/cluster/add-ons/disabled-components";
import { commandLines } from "../../support/paste";
import { skipBecause } from "../../support/skip-because";
import { tempDirectory } from "../../support/temp-directory";
import { useWireCluster, type WireCluster, wirePairs } from "./wire-cluster";

const program = resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js");
const worker = "demo-worker-1";

describe("printed commands, pasted into a shell that selects another cluster with the same names and addresses", () => {
  const pair = wirePairs["1.13"];
  const sim = { controlPlanes: 1, workers: 1, workloads: [] };
  const [meant, selected] = [useWireCluster(pair, { sim }), useWireCluster(pair, { sim })];
  let screen: string;
  let paste: (pattern: RegExp) => Promise<unknown>;

  const clusters = () => [meant(), selected()];
  const nodeObject = ({ simulator }: WireCluster) =>
    simulator.sim.kubernetes.get("Node", undefined, worker) ?? assert.fail(worker);

  before(async () => {
    for (const cluster of clusters()) {
      const { simulator } = cluster;
      disableComponent(simulator.sim, "kube-scheduler");
      simulator.sim.kubernetes.update({ ...nodeObject(cluster), spec: { unschedulable: true } });
    }
    const [home, talosctl] = [tempDirectory(), await findTalosctl(pair.client)];
    const env = {
      HOME: home,
      PATH: [dirname(talosctl), process.env["PATH"]].join(delimiter),
      TALOSCONFIG: selected().simulator.talosconfigPath,
      KUBECONFIG: selected().simulator.kubeconfigPath,
      PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl,
    };
    const versions = ["--talos", pair.talos, "--kubernetes", pair.kubernetes.to];
    const args = [
      "plan",
      "--details",
      "--talosconfig",
      meant().simulator.talosconfigPath,
      ...versions,
    ];
    const options = { cwd: home, env };
    ({ all: screen } = await execa(process.execPath, [program, ...args], {
      ...options,
      all: true,
      reject: false,
    }));
    paste = (pattern) => {
      const lines = commandLines(screen).filter((line) => pattern.test(line));
      assert.notEqual(lines.length, 0, screen);
      return execa("sh", ["-ec", lines.join("\n")], options);
    };
  });

  it("patches the machine configuration in the cluster that was planned", async () => {
    const configurations = () =>
      Promise.all(clusters().map((each) => each.get("machineconfig v1alpha1", "10.5.0.2")));
    const [ofMeant, ofSelected] = await configurations();
    await paste(/talosctl patch/);
    const after = await configurations();
    assert.notDeepEqual(after[0], ofMeant);
    assert.deepEqual(after[1], ofSelected);
  });

  it("gets that cluster's kubeconfig, and uncordons its node", async function () {
    const { failed } = await execa("kubectl", ["version", "--client"], { reject: false });
    if (failed) skipBecause(this, "kubectl is not on PATH");
    await paste(/talosctl kubeconfig|kubectl uncordon/);
    const cordons = clusters().map((each) =>
      JSON.stringify(nodeObject(each).spec).includes('"unschedulable":true'),
    );
    assert.deepEqual(cordons, [false, true]);
  });
});
