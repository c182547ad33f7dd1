import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { fail, succeed } from "../../integration/engine/support/engine";
import { useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";
import { generateRecoveryScript, loseEtcd } from "./recovery-script";

const [older, newer] = ["3.6.11", "3.7.4"];
const wanted = { talos: "1.13.4", kubernetes: "1.35.0" };

interface ListedBackup {
  readonly place: string;
  readonly upgrade: string | null;
}

// The nodes run Talos 1.13, so a staged pin installs the etcd of Talos 1.14.
describe("a new minor of etcd on real Talos nodes", function () {
  this.timeout(longestMs);
  const versions = ["--talos", "1.13.0,1.13.4", "--etcd", `${older},${newer}`];
  const real = useRealNodes("--nodes", "3+0", ...versions);

  const store = () => real().upgrades.backupDirectory;

  function onEachMember(...command: readonly string[]): Promise<string[]> {
    const { nodes, upgrades } = real();
    return Promise.all(
      nodes.controlPlanes.map((node) => upgrades.talosctl([node], "-e", node, ...command)),
    );
  }

  async function stageEtcd(version: string): Promise<void> {
    const patch = { cluster: { etcd: { image: `registry.k8s.io/etcd:v${version}` } } };
    await onEachMember("patch", "machineconfig", "--mode=staged", "--patch", JSON.stringify(patch));
  }

  /** Each member's server and storage version, such as `3.6.11 3.6.0`. */
  async function memberVersions(): Promise<readonly string[]> {
    const statuses = await onEachMember("etcd", "status");
    return statuses.map((text) => text.match(/(?<=\s)3\.\d+\.\d+(?=\s|$)/g)?.join(" ") ?? text);
  }

  async function listBackups(): Promise<readonly ListedBackup[]> {
    const listed = await real().upgrades.runCli("list-backups", store(), "--json");
    return (JSON.parse(listed) as { backups: ListedBackup[] }).backups;
  }

  it("takes three members from 3.6 to 3.7 under writes, despite kill -9 while they are mixed", async () => {
    const { upgrades } = real();
    const kubectl = await upgrades.inNamespace("crossing");
    await kubectl("create configmap on-older-etcd");
    assert.deepEqual(await memberVersions(), Array(3).fill(`${older} 3.6.0`));
    await stageEtcd(newer);
    // The released Talos 1.13 cannot start etcd 3.7, so the preview refuses it. These nodes can: see nodes/modules/etcd.
    upgrades.request(wanted);
    assert.match(fail(await upgrades.engine.run("dev", "preview")), /etcd-image-too-far/);
    const supportMatrix = join(upgrades.engine.directory, "releases.yaml");
    await writeFile(supportMatrix, 'talos: [{ minor: "1.13", latest: 1.13.4, etcd: "3.7" }]');
    upgrades.request(wanted, { supportMatrix });
    const { output } = succeed(await upgrades.engine.run("dev", "preview"));
    assert.match(output, /etcd from 3\.6\S* to 3\.7/);

    await upgrades.checked(wanted, async () => {
      // The second node, whichever it is.
      await upgrades.killUpAt(/(controlplane-\d): Rebooting,[^]*(?!\1)controlplane-\d: Rebooting,/);
      assert.match(succeed(await upgrades.up().ended).output, /run 2 of this upgrade/);
    });
    assert.deepEqual(await memberVersions(), Array(3).fill(`${newer} 3.7.0`));
    await kubectl("create configmap on-newer-etcd");
  });

  it("verifies a backup of each version", async () => {
    const { upgrades } = real();
    const { talosconfig } = upgrades.access;
    await upgrades.runCli("backup", "--talosconfig", talosconfig, "--directory", store());
    const backups = await listBackups();
    // The newest is of 3.7, and the oldest of 3.6.
    assert.deepEqual([backups[0]?.upgrade, backups.at(-1)?.upgrade], [null, "before"]);
    for (const { place } of backups) {
      const result = await upgrades.runCli("verify-backup", place, "--json");
      assert.equal((JSON.parse(result) as { verdict: string }).verdict, "proven");
    }
  });

  it("returns to 3.6 with the backup from before the upgrade", async () => {
    const { upgrades } = real();
    const { place } =
      (await listBackups()).find(({ upgrade }) => upgrade === "before") ?? assert.fail();
    await stageEtcd(older);
    await loseEtcd(real());
    const recover = await generateRecoveryScript(upgrades, {
      store: store(),
      file: basename(place),
    });
    await recover();

    assert.deepEqual(await memberVersions(), Array(3).fill(`${older} 3.6.0`));
    const kubectl = await upgrades.inNamespace("crossing");
    const configMaps = await kubectl("get configmaps --output=name");
    assert.match(configMaps, /on-older-etcd/);
    assert.doesNotMatch(configMaps, /on-newer-etcd/);
  });
});
