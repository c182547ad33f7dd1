import assert from "node:assert/strict";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { useRealNodes } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import type { ApplicationCluster } from "./install-database";
import { countReboots } from "./live-state";
import { longestMs, type RealCluster } from "./real-cluster";
import { generatePrintedScript, generateRecoveryScript, loseEtcd } from "./recovery-script";

const survivor = "controlplane-3";
const contents = "data that no etcd backup has";

const useMembers = (talos: string) =>
  useRealNodes("--nodes", "3+0", "--talos", talos, "--kubernetes", kubernetesReleases.running);

describe("a restore on real nodes that still have data", function () {
  this.timeout(longestMs);

  describe("with Talos 1.13", () => {
    const real = useMembers("1.13.0");

    before(() => writeVolume(real().nodes));

    it("keeps the survivor's volume after two members have lost their data", async () => {
      const { nodes, upgrades } = real();
      const assertRestored = await backUp(real(), "two-lost");
      await loseEtcd(real(), 2);

      const recover = await generatePrintedScript(upgrades);
      await recover();

      await assertRestored();
      assert.equal(await readFile(volumeFile(nodes), "utf8"), contents);
      assert.deepEqual(await listEtcdDirectories(nodes), ["etcd", "etcd.before-restore"]);
    });

    it("keeps it with ROLL_BACK=yes on a healthy etcd, and also the data of the first restore", async () => {
      const { nodes, upgrades } = real();
      const earlier = await listEtcdDirectories(nodes);
      const assertRestored = await backUp(real(), "healthy");
      const recover = await generateRecoveryScript(upgrades, { store: upgrades.backupDirectory });

      await assert.rejects(recover(), /Code: ETCD_NOT_LOST/);
      await recover({ ROLL_BACK: "yes" });

      await assertRestored();
      assert.equal(await readFile(volumeFile(nodes), "utf8"), contents);
      assert.equal((await listEtcdDirectories(nodes)).length, earlier.length + 1);
    });
  });

  describe("with Talos 1.12", () => {
    const real = useMembers("1.12.0");

    it("stops before any change, and names the variable", async () => {
      const { nodes, upgrades } = real();
      await backUp(real(), "two-lost");
      await loseEtcd(real(), 2);
      const reboots = await countReboots(nodes);

      const recover = await generatePrintedScript(upgrades);
      await assert.rejects(
        recover(),
        new RegExp(`WIPE_EPHEMERAL=${survivor}[^]*Code: RESTORE_NEEDS_WIPE`),
      );

      assert.deepEqual(await countReboots(nodes), reboots);
      assert.deepEqual(await listEtcdDirectories(nodes), ["etcd"]);
      assert.deepEqual(await readdir(join(varLib(nodes), "etcd")), ["member"]);
    });
  });
});

/** Takes a backup between two writes. The result asserts that etcd has only the first, and that all nodes return. */
async function backUp(
  { upgrades }: ApplicationCluster,
  namespace: string,
): Promise<() => Promise<void>> {
  const kubectl = await upgrades.inNamespace(namespace);
  await kubectl("create configmap before-backup");
  await upgrades.runCli("backup", "--talosconfig", upgrades.access.talosconfig);
  await kubectl("create configmap after-backup");
  return async () => {
    const configMaps = await kubectl("get configmaps --output=name");
    assert.match(configMaps, /before-backup/);
    assert.doesNotMatch(configMaps, /after-backup/);
    await kubectl("wait nodes --all --for condition=Ready --timeout 5m");
  };
}

/** The survivor's /var/lib, as the host sees it. */
function varLib({ directory }: RealCluster): string {
  return join(directory, "nodes", survivor, "disk/var/lib");
}

function volumeFile(nodes: RealCluster): string {
  return join(varLib(nodes), "longhorn/replica");
}

async function writeVolume(nodes: RealCluster): Promise<void> {
  await mkdir(dirname(volumeFile(nodes)), { recursive: true });
  await writeFile(volumeFile(nodes), contents);
}

async function listEtcdDirectories(nodes: RealCluster): Promise<readonly string[]> {
  return (await readdir(varLib(nodes))).filter((name) => name.startsWith("etcd")).toSorted();
}
