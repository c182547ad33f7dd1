import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import {
  scheduleObjects,
  type ScheduleObjects,
} from "../../../../components/backup-schedule/schedule-objects";
import { manifestSuffix } from "../../../../provider/backup/file-names";
import { manifestText } from "../../../../provider/backup/manifest";
import { readBackups } from "../../../../provider/backup/archive/read-backups";
import { once } from "../../../../provider/backup/content";
import { useRealS3 } from "../../../unit/provider/backup/stores/real-bucket";
import { layOutPod, nightlyInto, runPod } from "../scheduled-pod";
import { titleOf, useWireCluster, type WirePair } from "../wire-cluster";

/** Runs the job of an EtcdBackupSchedule as its pod does, in a directory instead of the container. */
export function scheduledBackupSuite(pair: WirePair): void {
  describe(`A backup on a schedule, with ${titleOf(pair)}`, function () {
    const cluster = useWireCluster(pair);
    const s3 = useRealS3();

    for (const proof of ["checksum", "read"] as const) {
      it(`is verified at level ${proof}, stored in a bucket and pruned, with only its declared role`, async () => {
        const setting = await s3.server().newBucket();
        const objects = scheduleObjects("nightly", nightlyInto(setting, proof));
        const dir = join(cluster().scratch, proof);
        const config = await layOut(dir, objects);
        for (let night = 1; night <= 2; night += 1) {
          const { exitCode, stderr } = await run(config);
          assert.equal(exitCode, 0, stderr);
          assert.match(
            stderr,
            /Cannot save the machine configuration of \S+ with the backup.*not authorized/,
          );
          if (night === 1) await ageBackup(setting);
        }
        const store = await s3.open(setting);
        const [backup, ...others] = await readBackups(store, undefined);
        assert.deepEqual(others, []);
        assert.equal(backup?.isComplete, true);
        const { manifest } = backup;
        assert.equal(manifest.cluster.name, "production");
        assert.equal(manifest.proof, proof);
        assert.equal(manifest.encryption, "age");
        assert.equal(manifest.versions.talos, pair.talos);
        assert.equal(manifest.members.length, 3);
        assert.deepEqual(readdirSync(join(dir, "work", "backups")), [".gitignore"]);
        await store.close();
      });
    }

    it("reports missing permissions and removes nothing", async () => {
      const setting = await s3.server().newBucket();
      const objects = scheduleObjects("nightly", nightlyInto(setting, "checksum"));
      const dir = join(cluster().scratch, "refused");
      const config = await layOut(dir, objects, ["os:reader"]);
      const { exitCode, stderr } = await run(config);
      assert.equal(exitCode, 1);
      assert.match(stderr, /not authorized[^]*Changed so far: nothing[^]*Code: BACKUP_FAILED/);
      assert.deepEqual(await s3.keysIn(setting), []);
    });

    /** Makes the only backup in a bucket a day older, because retention keeps recent ones. */
    async function ageBackup(setting: Parameters<typeof s3.open>[0]): Promise<void> {
      const store = await s3.open(setting);
      const [backup] = await readBackups(store, undefined);
      assert.ok(backup);
      const { base, manifest } = backup;
      const text = manifestText({ ...manifest, takenAt: manifest.takenAt - 86_400_000 });
      await store.remove(`${base}${manifestSuffix}`);
      await store.write(`${base}${manifestSuffix}`, once(Buffer.from(text)), {});
      await store.close();
    }

    /** Writes the files that Talos gives to the pod, with the roles that the schedule declares. */
    async function layOut(
      dir: string,
      objects: ScheduleObjects,
      roles: readonly string[] = objects.talosServiceAccount.spec.roles,
    ): Promise<string> {
      const { simulator } = cluster();
      const talosconfig = await simulator.signServiceAccount(roles);
      return layOutPod(dir, objects, { talosconfig, kubeconfig: simulator.kubeconfig });
    }

    const run = (config: string) =>
      runPod(config, { client: pair.client, credentials: s3.server().credentials });
  });
}
