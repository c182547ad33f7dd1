import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ListObjectsV2Command } from "@aws-sdk/client-s3";
import { openCipher } from "../../../provider/backup/encryption/age";
import { manifestSuffix } from "../../../provider/backup/file-names";
import { type BackupManifest, parseManifest } from "../../../provider/backup/manifest";
import type { LastUpgrade } from "../../../provider/model/state";
import { type S3Server, startS3Server } from "../../unit/provider/backup/stores/s3-server";
import { mutationsOf, openFixture, secretsOf, type Fixture } from "./support/fixture";

describe("engine: stored backups", function () {
  let fixture: Fixture;
  let s3: S3Server;
  let identity: string;
  let recipient: string;

  before(async () => {
    s3 = await startS3Server();
    const environment = {
      AWS_ACCESS_KEY_ID: s3.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: s3.credentials.secretAccessKey,
    };
    fixture = await openFixture({
      checker: { controlPlaneMayStop: true },
      engine: { environment },
    });
    await fixture.openStack("dev");
    const age = await import("age-encryption");
    identity = await age.generateX25519Identity();
    recipient = await age.identityToRecipient(identity);
  });

  after(async () => {
    fixture.close();
    await s3.close();
  });

  const directories = () => ["one", "two"].map((name) => join(fixture.engine.directory, name));
  const backupsTaken = () =>
    fixture.simulator.sim.log.filter(({ action }) => action === "etcd-snapshot").length;
  const request = (kubernetesVersion: string, change: object = {}) => {
    fixture.configure({
      upgradeType: "k8s",
      kubernetesVersion,
      backup: {
        ...(fixture.settings["backup"] as object),
        proof: "read",
        stores: directories().map((directory) => ({ kind: "folder", directory })),
        encryption: { recipients: [recipient] },
        ...change,
      },
    });
  };

  it("are encrypted in every store, with machine configurations, before anything changes", async () => {
    request("1.35.1");
    const { output } = await fixture.succeeds("up");
    const { backup } = (await fixture.engine.outputs("dev"))["lastUpgrade"] as LastUpgrade;
    assert.equal(backup?.places?.length, 2);
    for (const dir of directories()) {
      const manifest = manifestIn(dir);
      assert.equal(manifest.encryption, "age");
      assert.deepEqual(
        manifest.machineConfigurations.map(({ node }) => node),
        ["demo-control-plane-1"],
      );
      const { name, sha256, plain } = manifest.snapshot;
      const encrypted = readFileSync(join(dir, name));
      assert.equal(sha256Of(encrypted), sha256);
      assert.equal(sha256Of(await decrypt(encrypted, identity)), plain.sha256);
      assert.equal(plain.sha256, backup.sha256);
      for (const secret of secretsOf(fixture)) {
        for (const file of readdirSync(dir))
          assert.ok(!readFileSync(join(dir, file)).includes(secret), file);
      }
    }
    const working = readdirSync(join(fixture.engine.directory, "backups"));
    assert.deepEqual(
      working.filter(
        (name) => name !== ".gitignore" && !/^(?:durations|talosctl|upgrade-)/.test(name),
      ),
      [],
    );
    assert.ok(!output.includes("AGE-SECRET-KEY"));
    assert.deepEqual(fixture.simulator.sim.violations, []);
  });

  const changesSince = (before: number) =>
    mutationsOf(fixture)
      .slice(before)
      .filter(
        ({ action, detail }) =>
          !["etcd-snapshot", "pull-image"].includes(action) && !/^(Lease|ConfigMap) /.test(detail),
      );

  it("are not taken if too few stores are writable", async () => {
    const [before, taken] = [mutationsOf(fixture).length, backupsTaken()];
    const nowhere = {
      kind: "folder",
      directory: join(fixture.engine.directory, "one", ".gitignore", "x"),
    };
    request("1.35.2", { stores: [nowhere, { kind: "folder", directory: directories()[0] }] });
    const output = await fixture.fails("up");
    assert.match(output, /Cannot use a backup store/);
    assert.match(output, /BACKUP_STORE_UNUSABLE/);
    assert.equal(backupsTaken(), taken);
    assert.deepEqual(changesSince(before), []);
  });

  it("stop the run before any change if a custom store loses them", async () => {
    const before = mutationsOf(fixture).length;
    const module = join(fixture.engine.directory, "forgetful-store.js");
    writeFileSync(module, forgetfulStore);
    const own = { kind: "module", module, options: { url: "memory://nowhere" } };
    request("1.35.2", { stores: [own, { kind: "folder", directory: directories()[0] }] });
    const output = await fixture.fails("up");
    assert.match(output, /1 of 2 required stores have it/);
    assert.match(output, /memory:\/\/nowhere: there is no such file/);
    assert.match(output, /BACKUP_NOT_KEPT/);
    assert.deepEqual(changesSince(before), []);
    const kept = readdirSync(join(fixture.engine.directory, "backups"));
    assert.ok(kept.some((name) => name.endsWith(".snapshot.age")));
  });

  it("are reused while recent, as the preview announces", async () => {
    const before = backupsTaken();
    const stores = [{ kind: "folder", directory: directories()[0] }];
    request("1.35.2", { stores, maxAgeSeconds: 86_400 });
    const preview = await fixture.succeeds("preview");
    assert.match(preview.output, /would reuse the etcd backup .*\(backup-planned\)/);
    const { output } = await fixture.succeeds("up");
    assert.match(output, /Reusing the recent etcd backup/);
    assert.equal(backupsTaken(), before);
    const { backup } = (await fixture.engine.outputs("dev"))["lastUpgrade"] as LastUpgrade;
    assert.equal(backup?.reused, true);
    assert.deepEqual(fixture.simulator.sim.violations, []);
  });

  it("are encrypted in an S3 bucket, whose credentials appear in no state or output", async () => {
    const { bucket, endpoint = "" } = await s3.newBucket();
    request("1.35.3", { stores: [{ kind: "s3", bucket, prefix: "prod", endpoint }] });
    const { output } = await fixture.succeeds("up");
    const { backup } = (await fixture.engine.outputs("dev"))["lastUpgrade"] as LastUpgrade;
    assert.match(backup?.path ?? "", new RegExp(`^s3://${bucket}/prod/demo-.*\\.snapshot\\.age$`));
    const { Contents = [] } = await s3.client.send(new ListObjectsV2Command({ Bucket: bucket }));
    const names = Contents.map(({ Key = "" }) => Key.replace(/^prod\/demo-\d+-\w+\./, ""));
    assert.deepEqual(names.sort(), [
      "demo-control-plane-1.machine-configuration.yaml.age",
      "manifest.json",
      "snapshot.age",
    ]);
    const { accessKeyId, secretAccessKey } = s3.credentials;
    for (const text of [output, fixture.engine.state("dev")]) {
      assert.ok(!text.includes(secretAccessKey) && !text.includes(accessKeyId));
    }
    assert.deepEqual(fixture.simulator.sim.violations, []);
  });
});

/** Accepts everything and stores nothing. */
const forgetfulStore = `
  exports.openStore = ({ url }) => ({
    place: url,
    placeOf: (name) => url + "/" + name,
    assertWritable: async () => {},
    write: async (name, content) => {
      for await (const piece of content) void piece;
    },
    read: async function* () {
      throw new Error("there is no such file");
    },
    list: async () => [],
    remove: async () => ({ kind: "removed" }),
    close: async () => {},
  });
`;

function manifestIn(dir: string): BackupManifest {
  const names = readdirSync(dir).filter((name) => name.endsWith(manifestSuffix));
  assert.equal(names.length, 1);
  const manifest = parseManifest(readFileSync(join(dir, names[0] ?? ""), "utf8"));
  assert.ok(manifest !== undefined);
  return manifest;
}

async function decrypt(bytes: Uint8Array, identities: string): Promise<Uint8Array> {
  const cipher = await openCipher();
  const content = (async function* () {
    yield await Promise.resolve(bytes);
  })();
  const chunks: Uint8Array[] = [];
  for await (const chunk of cipher.decrypt(content, { identities, passphrase: undefined }))
    chunks.push(chunk);
  return Buffer.concat(chunks);
}

function sha256Of(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}
