import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { getSnapshot } from "../../../../../cli/backup/recover/get-snapshot";
import type { PlannedSnapshot } from "../../../../../cli/backup/recover/plan";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { systemFiles as files } from "../../../../../provider/adapters/system/files";
import type { BackupStore } from "../../../../../provider/backup/ports";
import { backupStores } from "../../../../../provider/backup/stores/open-stores";
import { tempDirectory } from "../../../../support/temp-directory";

const sha256 = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest();
const database = Buffer.alloc(4096, "etcd");
const snapshot = Buffer.concat([database, sha256(database)]);
const clusterKey = Buffer.alloc(32, 7);

/** Logs its arguments and its input, and writes the snapshot to the one that is in the private directory. */
const fakeTool = `#!/bin/sh
echo "\${0##*/} $*" > "$FAKE/call"
case "$*" in *--config*) cat > "$FAKE/input";; esac
[ -z "\${FAIL:-}" ] || exit 22
for word; do case "$word" in "$PRIVATE"/*) [ -e "$word" ] || cp "$FAKE/plain" "$word";; esac; done`;

async function setUp(variables: Readonly<Record<string, string>> = {}) {
  const [fake, directory] = [tempDirectory(), tempDirectory()];
  for (const name of ["curl", "aws", "age"])
    writeFileSync(join(fake, name), fakeTool, { mode: 0o700 });
  const stores = backupStores({ files, clock: systemClock });
  const cipher = await stores.openCipher();
  const identity = cipher.identityFrom(clusterKey);
  const to = { recipients: await cipher.recipientsOf(identity), passphrase: undefined };
  const clear = { size: snapshot.length, chunks: Readable.from([snapshot]) };
  const encrypted = await buffer((await cipher.encrypt(clear, to)).chunks);
  const contents = { plain: snapshot, encrypted, identity, database, empty: "" };
  for (const [name, content] of Object.entries(contents)) writeFileSync(join(fake, name), content);
  const bucket = { read: () => Readable.from([encrypted]), close: () => Promise.resolve() };
  const PATH = `${fake}${delimiter}${process.env["PATH"] ?? ""}`;
  const ports = {
    files,
    backupStores: { ...stores, open: () => Promise.resolve(bucket as unknown as BackupStore) },
    defaultKeys: {
      readKeyFile: () => Promise.resolve(undefined),
      readClusterKey: () => Promise.resolve(clusterKey),
    },
    directory,
    variables: { PATH, FAKE: fake, PRIVATE: directory, ...variables },
  };
  const read = (name: string) =>
    existsSync(join(fake, name)) ? readFileSync(join(fake, name), "utf8").trim() : "";
  const get = (plan: (fake: string) => Partial<PlannedSnapshot>) =>
    getSnapshot(ports, {
      location: { kind: "file", path: join(fake, "plain") },
      bucket: { endpoint: "https://s3.example", region: "eu", pathStyle: true },
      encryption: { kind: "none" },
      isDatabaseCopy: false,
      ...plan(fake),
    });
  return { get, read, fake, directory };
}

const file = (fake: string, name: string) =>
  ({ location: { kind: "file", path: join(fake, name) } }) as const;
const web = (isSigned: boolean) =>
  ({ location: { kind: "web", url: "https://a.example/db", isSigned } }) as const;
const defaultKeys = { encryption: { kind: "default-keys" } } as const;

type Row = readonly [string, (fake: string) => Partial<PlannedSnapshot>, RegExp];

describe("getSnapshot", () => {
  const sources: readonly Row[] = [
    ["a local file", () => ({ sha256: sha256(snapshot).toString("hex") }), /^$/],
    [
      "a file with the default keys",
      (fake) => ({ ...file(fake, "encrypted"), ...defaultKeys }),
      /^$/,
    ],
    [
      "a file with an identity",
      (fake) => ({
        ...file(fake, "encrypted"),
        encryption: { kind: "identity", path: join(fake, "identity") },
      }),
      /^$/,
    ],
    [
      "a bucket",
      () => ({ location: { kind: "s3", bucket: "b", key: "a.snapshot.age" }, ...defaultKeys }),
      /^$/,
    ],
    [
      "another tool's object in a bucket",
      () => ({ location: { kind: "s3", bucket: "b", key: "03:00.db" } }),
      /^aws s3 cp --endpoint-url https:\/\/s3.example --region eu s3:\/\/b\/03:00.db /,
    ],
    ["a URL", () => web(false), /^curl --fail --location /],
    [
      "a file with a passphrase",
      () => ({ encryption: { kind: "passphrase" } }),
      /^age --decrypt --output /,
    ],
    [
      "a file for a plugin's key",
      () => ({ encryption: { kind: "external-identity", path: "/key" } }),
      /^age --decrypt --identity \/key --output /,
    ],
  ];
  for (const [title, plan, call] of sources) {
    it(`gets the snapshot from ${title}, and writes only to its private directory`, async () => {
      const { get, read, fake } = await setUp();
      const before = readdirSync(fake);
      const { path, bytes, hasChecksum } = await get(plan);
      assert.deepEqual([readFileSync(path), bytes, hasChecksum], [snapshot, snapshot.length, true]);
      assert.match(read("call"), call);
      assert.deepEqual(
        readdirSync(fake).filter((name) => !/^(call|input)$/.test(name)),
        before,
      );
    });
  }

  it("passes a signed URL to curl on its standard input", async () => {
    const SNAPSHOT_URL = 'https://a.example/db?sig=MARKER"';
    const { get, read } = await setUp({ SNAPSHOT_URL });
    await get(() => web(true));
    assert.doesNotMatch(read("call"), /MARKER/);
    assert.equal(read("input"), 'url = "https://a.example/db?sig=MARKER\\""');
  });

  it("accepts a copy of the database file, which has no checksum", async () => {
    const { get } = await setUp();
    const { hasChecksum } = await get((fake) => ({
      ...file(fake, "database"),
      isDatabaseCopy: true,
    }));
    assert.equal(hasChecksum, false);
  });

  const failures: readonly (readonly [...Row, Record<string, string>?])[] = [
    ["is missing", (fake) => file(fake, "nothing"), /does not exist/],
    ["is empty", (fake) => ({ ...file(fake, "empty"), isDatabaseCopy: true }), /is empty/],
    ["differs from its manifest", () => ({ sha256: "0".repeat(64) }), /manifest/],
    ["does not end with its checksum", (fake) => file(fake, "database"), /damaged or incomplete/],
    ["needs SNAPSHOT_URL", () => web(true), /SNAPSHOT_URL/],
    ["cannot be downloaded", () => web(false), /curl failed/, { FAIL: "yes" }],
    ["needs a missing curl", () => web(false), /needs curl/, { PATH: "/nowhere" }],
    [
      "cannot be decrypted",
      () => ({ encryption: { kind: "passphrase" } }),
      /age failed/,
      { FAIL: "yes" },
    ],
    [
      "needs a missing age",
      () => ({ encryption: { kind: "passphrase" } }),
      /needs age/,
      { PATH: "/nowhere" },
    ],
    [
      "needs a missing identity file",
      (fake) => ({
        ...file(fake, "encrypted"),
        encryption: { kind: "identity", path: "/nowhere" },
      }),
      /\/nowhere does not exist/,
    ],
  ];
  for (const [title, plan, message, variables] of failures) {
    it(`fails if the snapshot ${title}`, async () => {
      const { get } = await setUp(variables);
      await assert.rejects(get(plan), { code: "BACKUP_UNREADABLE", message });
    });
  }
});
