import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { startClient } from "../../bench/requests/start-client";
import { succeed } from "../../integration/engine/support/engine";
import { kubernetesReleases } from "./defaults";
import { longestMs } from "./real-cluster";
import { generatePrintedScript, loseEtcd } from "./recovery-script";
import { useNodesWithServices } from "./under-traffic";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const wanted = { ...running, talos: "1.13.4" };

describe("real nodes that lose etcd, their stack and the generated backup key", function () {
  this.timeout(longestMs);
  const real = useNodesWithServices("3+1", running, wanted);

  it("are restored from the newest backup by the printed commands", async () => {
    const { nodes, upgrades } = real();
    const { engine, access } = upgrades;
    const kubectl = await upgrades.inNamespace("restored");
    await upgrades.runCli("backup", "--talosconfig", access.talosconfig);
    await kubectl("create configmap between-backups");
    upgrades.request(wanted);
    assert.match(await upgrades.interruptUpAt(/: Rebooting,/), /Code: RUN_STOPPED/);
    await kubectl("create configmap after-backups");
    const listed = await upgrades.runCli("list-backups", upgrades.backupDirectory);
    assert.equal(new Set(listed.match(/[\w.-]+\.snapshot\.age/g)).size, 2);

    await loseEtcd(real());
    succeed(await engine.run("dev", "destroy", "--yes"));
    succeed(await engine.runPlain("dev", "stack", "rm", "--yes", "--preserve-config"));
    await rm(upgrades.backupKeyFile);
    const recover = await generatePrintedScript(upgrades);
    await recover();

    const configMaps = await kubectl("get configmaps --output=name");
    assert.match(configMaps, /between-backups/);
    assert.doesNotMatch(configMaps, /after-backups/);
    // It starts only once every service responds.
    const stopClient = await startClient(nodes);
    await stopClient();
    // The drain has moved pods to the worker that the snapshot does not know.
    const containers = await upgrades.talosctl(nodes.workers, "containers", "--kubernetes");
    const pods = await kubectl("get pods --all-namespaces --output=name");
    const sandboxes = containers.match(/(?<=k8s\.io +[\w-]+\/)\S+(?= .*SANDBOX_READY)/g);
    assert.deepEqual(
      (sandboxes ?? assert.fail(containers)).filter((name) => !pods.includes(name)),
      [],
    );
  });
});
