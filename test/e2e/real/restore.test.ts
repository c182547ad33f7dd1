import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fail, succeed } from "../../integration/engine/support/engine";
import { startS3Server } from "../../unit/provider/backup/stores/s3-server";
import { useRealNodes } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import { longestMs } from "./real-cluster";
import { type BackupSource, generateRecoveryScript, loseEtcd } from "./recovery-script";

const wanted = { talos: "1.13.4", kubernetes: kubernetesReleases.running };

interface Drill extends BackupSource {
  readonly name: string;
  readonly backup?: object;
}

describe("the recovery script on real Talos nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "3+1", "--talos", `1.13.0,${wanted.talos}`, "--kubernetes", wanted.kubernetes],
  );

  const runCli = (...args: readonly string[]) =>
    real().upgrades.runCli(...args, "--talosconfig", real().upgrades.access.talosconfig);

  /** Stops an upgrade after one node, loses etcd, and restores it from the backup of that run. */
  async function drill({ name, backup, ...source }: Drill): Promise<void> {
    const { upgrades } = real();
    const kubectl = await upgrades.inNamespace(name);
    await kubectl("create configmap before-backup");
    upgrades.request(wanted, backup && { backup });
    assert.match(await upgrades.interruptUpAt(/: Rebooting,/), /Code: RUN_STOPPED/);
    await kubectl("create configmap after-backup");
    await loseEtcd(real());

    assert.match(await runCli("status"), /ETCD_WITHOUT_LEADER/);
    const output = fail(await upgrades.engine.run("dev", "preview"));
    assert.match(output, /etcd has lost its data[^]*restore-help/);
    const recover = await generateRecoveryScript(upgrades, source);
    await recover();

    const configMaps = await kubectl("get configmaps --output=name");
    assert.match(configMaps, /before-backup/);
    assert.doesNotMatch(configMaps, /after-backup/);
    const status = await runCli("status");
    assert.match(status, /restored from a backup/);
    assert.doesNotMatch(status, /in progress|\(0 kubelets\)/);
    const paused = succeed(await upgrades.up().ended).output;
    assert.match(paused, /paused/);
    assert.doesNotMatch(paused, /Draining/);
    await runCli("resume");
  }

  it("restores etcd from a backup in the default directory, with the default keys", async () => {
    await drill({ name: "directory", store: real().upgrades.backupDirectory });
  });

  it("restores etcd from a backup in S3, with the user's own key", async () => {
    const { engine, environment } = real().upgrades;
    const s3 = await startS3Server();
    try {
      const { bucket, prefix } = await s3.newBucket();
      const variables = {
        AWS_ACCESS_KEY_ID: s3.credentials.accessKeyId,
        AWS_SECRET_ACCESS_KEY: s3.credentials.secretAccessKey,
        AWS_EC2_METADATA_DISABLED: "true",
      };
      for (const each of [environment, engine.environment]) Object.assign(each, variables);
      const age = await import("age-encryption");
      const key = await age.generateX25519Identity();
      const identity = join(engine.directory, "identity.txt");
      await writeFile(identity, key);
      const location = { endpoint: s3.endpoint, region: "us-east-1" };
      await drill({
        name: "bucket",
        backup: {
          stores: [{ kind: "s3", bucket, prefix, ...location, pathStyle: true }],
          encryption: { recipients: [await age.identityToRecipient(key)] },
        },
        store: `s3://${bucket}/${prefix}`,
        flags: ["--endpoint", location.endpoint, "--region", location.region, "--path-style"],
        identity,
      });
    } finally {
      await s3.close();
    }
  });

  it("leaves a cluster on which the upgrade finishes", async () => {
    const { upgrades } = real();
    upgrades.request(wanted);
    await upgrades.checked(wanted, async () => succeed(await upgrades.up().ended));
  });
});
