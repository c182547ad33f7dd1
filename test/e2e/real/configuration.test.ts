import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { runKubectl } from "../accept/commands";
import { fail, succeed } from "../../integration/engine/support/engine";
import { until, useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";

const wanted = { talos: "1.13.0", kubernetes: "1.35.0" };
const settings = { allow: ["control-plane-downtime"] };

describe("Kubernetes images in the machine configuration of real Talos nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "1+1", "--kubernetes", "1.34.0,1.35.0");

  const untilApiServerRuns = (version: string) =>
    until(`kube-apiserver ${version}`, async () => {
      const { text } = await runKubectl(real().upgrades.access, ["get", "--raw=/version"]);
      return text.includes(`"v${version}"`);
    });

  it("are upgraded again after the original configuration was applied", async () => {
    const { nodes, upgrades } = real();
    upgrades.request(wanted, settings);
    succeed(await upgrades.up().ended);
    for (const [name, addresses] of [
      ["worker-1", nodes.workers],
      ["controlplane-1", nodes.controlPlanes],
    ] as const) {
      const file = join(nodes.directory, "config", `${name}.yaml`);
      await upgrades.talosctl(addresses, "apply-config", "--file", file);
    }
    await untilApiServerRuns("1.34.0");
    await upgrades.checked(wanted, async () => {
      const { output } = succeed(await upgrades.up().ended);
      assert.match(output, /Kubernetes went back from 1\.35\.0 to 1\.34\.0/);
    });
  });

  it("are restored by the printed command while the Kubernetes API is down", async () => {
    const { upgrades } = real();
    const { access } = upgrades;
    const { stdout } = await execa(access.kubectl, ["get", "--raw=/version"], {
      env: { KUBECONFIG: access.kubeconfig },
    });
    const running = (JSON.parse(stdout) as { gitVersion: string }).gitVersion.slice(1);
    // The kube-apiserver of this version exits at once: see nodes/build.sh.
    upgrades.request({ ...wanted, kubernetes: "1.35.2" }, settings);
    const output = fail(await upgrades.up().ended);
    assert.match(output, /logged: Error: unknown flag: --removed-flag/);
    assert.equal((await runKubectl(access, ["get", "--raw=/version"])).isGood, false);

    const [command = ""] =
      /(?:talosctl .*patch .*' &&\s+)*talosctl .*patch .*'$/m.exec(output) ?? [];
    await execa("sh", ["-c", command], {
      env: { PATH: `${dirname(access.talosctl)}:/usr/bin:/bin`, TALOSCONFIG: access.talosconfig },
    });
    await untilApiServerRuns(running);
    const before = { ...wanted, kubernetes: running };
    upgrades.request(before, settings);
    await upgrades.checked(before, async () => succeed(await upgrades.up().ended));
  });
});
