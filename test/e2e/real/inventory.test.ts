import assert from "node:assert/strict";
import { mkdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { systemClock } from "../../../provider/adapters/system/clock";
import { lazyTalosClient } from "../../../provider/adapters/talos/lazy-client";
import { requestInventory } from "../../../provider/adapters/talos/talos-api";
import { parseTalosconfig } from "../../../provider/adapters/talos/talosconfig";
import {
  assertShowsCrashLoop,
  type InventorySample,
  isReportedRunning,
  serviceName,
  writeRecording,
} from "../../integration/contract/inventory-recording";
import { fail } from "../../integration/engine/support/engine";
import { until, useRealNodes } from "./checked-upgrades";
import { longestMs, type RealCluster } from "./real-cluster";

const [goodVersion, badVersion] = ["1.13.0", "1.13.4"];
const worker = "worker-1";
const specPath = `usr/local/etc/containers/${serviceName}.yaml`;

/** Adds an extension service to a version's root file system. It borrows the node's shell. */
async function installService(
  { directory }: RealCluster,
  version: string,
  script: string,
): Promise<void> {
  const root = join(directory, `root-${version}`);
  const container = join(root, "usr/local/lib/containers", serviceName);
  await rm(container, { recursive: true, force: true });
  await mkdir(join(container, "usr"), { recursive: true });
  for (const name of ["bin", "lib", "lib64"]) await symlink(`usr/${name}`, join(container, name));
  const mounts = [{ source: "/usr", destination: "/usr", type: "bind", options: ["bind", "ro"] }];
  const spec = {
    name: serviceName,
    container: { entrypoint: "/bin/sh", args: ["-c", script], mounts },
    restart: "always",
  };
  await mkdir(dirname(join(root, specPath)), { recursive: true });
  await writeFile(join(root, specPath), JSON.stringify(spec));
}

async function sampleWhileRunning({
  directory,
  workers: [address = ""],
}: RealCluster): Promise<InventorySample> {
  const text = await readFile(join(directory, "talosconfig"), "utf8");
  const parsed = parseTalosconfig(text, { context: undefined, now: Date.now() });
  assert.ok("access" in parsed);
  const { client, close } = lazyTalosClient(parsed.access, { clock: systemClock });
  try {
    for (let attempt = 0; attempt < 90; attempt += 1) {
      const { configuration: _secret, ...responses } = await requestInventory(client, address);
      const sample = { at: Date.now(), responses };
      if (isReportedRunning(sample)) return sample;
      await systemClock.sleep(1_000);
    }
    const log = await readFile(join(directory, "log", worker), "utf8");
    const lines = log.split("\n").filter((line) => line.includes(serviceName));
    return assert.fail(`The service does not run:\n${lines.slice(-10).join("\n")}`);
  } finally {
    close();
  }
}

describe("an extension service that crashes on the new Talos, on real nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "1+1", "--talos", `${goodVersion},${badVersion}`);

  afterEach(async () => {
    for (const version of [goodVersion, badVersion])
      await rm(join(real().nodes.directory, `root-${version}`, specPath), { force: true });
  });

  it("stops the upgrade, and keeps the node cordoned", async () => {
    const { nodes, upgrades } = real();
    const kubectl = await upgrades.inNamespace("kube-system");
    const readNode = (path: string): Promise<string> =>
      kubectl(`get node ${worker} --output jsonpath={${path}}`);
    await installService(nodes, goodVersion, "trap exit TERM; /bin/sleep infinity & wait");
    await installService(nodes, badVersion, "/bin/sleep 2; exit 1");
    // Talos loads extension services only at boot.
    const bootId = await readNode(".status.nodeInfo.bootID");
    await upgrades.talosctl(nodes.workers.slice(0, 1), "reboot", "--wait=false");
    await until("the reboot", async () => (await readNode(".status.nodeInfo.bootID")) !== bootId);
    const before = await sampleWhileRunning(nodes);
    await upgrades.talosctl(nodes.controlPlanes.slice(0, 1), "health");

    const settings = { upgradeType: "os", nodes: [worker], timeouts: { recoverySeconds: 60 } };
    upgrades.request({ talos: badVersion, kubernetes: "1.35.0" }, settings);
    const outcome = await upgrades.up().ended;
    const recording = { before, after: await sampleWhileRunning(nodes) };
    if (process.env["RECORD"] === "1") writeRecording(recording);

    assert.match(fail(outcome), /CHANGE_BREAKS_NODE/);
    assert.match(await readNode(".spec.unschedulable"), /true/);
    assertShowsCrashLoop(recording);
  });
});
