import assert from "node:assert/strict";
import { succeed } from "../../integration/engine/support/engine";
import { until } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import { assertVersions, countReboots } from "./live-state";
import { readNodeAddresses } from "./node-addresses";
import { longestMs } from "./real-cluster";
import { underTraffic, useNodesWithServices } from "./under-traffic";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const wanted = { ...running, kubernetes: kubernetesReleases.nextPatch };
const marker = "a-value-that-is-staged";

describe("a staged configuration on real nodes, with the default settings", function () {
  this.timeout(longestMs);
  const real = useNodesWithServices("3+1", running, wanted);

  it("survives a Kubernetes patch, and changes no version when a reboot activates it", async () => {
    const { nodes, upgrades } = real();
    const kubectl = await upgrades.inNamespace("default");
    // Not the first node, which is the Kubernetes endpoint.
    const staged = [...readNodeAddresses(nodes.directory)].filter(([name]) =>
      ["controlplane-2", "worker-1"].includes(name),
    );
    const read = (address: string, id: "v1alpha1" | "persistent"): Promise<string> =>
      upgrades.talosctl([address], "get", "machineconfig", id, "--output=yaml");
    const patch = JSON.stringify({ machine: { env: { STAGED: marker } } });
    for (const [, address] of staged)
      await upgrades.talosctl(
        [address],
        "patch",
        "machineconfig",
        "--mode=staged",
        "--patch",
        patch,
      );

    upgrades.request(wanted);
    await underTraffic(nodes, async () => succeed(await upgrades.up().ended));
    await assertVersions(kubectl, wanted);
    assert.deepEqual(new Set(await countReboots(nodes)), new Set([0]));
    for (const [name, address] of staged) {
      assert.ok(!(await read(address, "v1alpha1")).includes(marker), `${name} has activated it`);
      assert.ok((await read(address, "persistent")).includes(marker), `${name} has lost it`);
    }

    for (const [name, address] of staged) {
      const readBootId = (): Promise<string> =>
        kubectl(`get node ${name} --output jsonpath={.status.nodeInfo.bootID}`);
      const bootId = await readBootId();
      await upgrades.talosctl([address], "reboot", "--wait=false");
      await until(`${name} to report a new boot`, async () => (await readBootId()) !== bootId);
      const active = await read(address, "v1alpha1");
      assert.ok(active.includes(marker), `${name} does not run what was staged`);
      const versions = active.match(/(?<=\/(?:kubelet|kube-[\w-]+):v)[\d.]+/g);
      assert.deepEqual(new Set(versions), new Set([wanted.kubernetes]));
    }
    await until("a healthy cluster", () =>
      upgrades.talosctl(nodes.controlPlanes.slice(0, 1), "health").then(() => true),
    );
    await assertVersions(kubectl, wanted);
  });
});
