import assert from "node:assert/strict";
import { truncateSync } from "node:fs";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import {
  describeVerification,
  verificationAsJson,
  verifyBackupCommand,
  verifyFailureAsJson,
} from "../../../../cli/backup/verify-backup";
import { readGivenKeys } from "../../../../cli/backup/identities";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import type { Verification } from "../../../../cli/backup/restore/verify-snapshot";
import { type StoredSnapshot, storeSnapshot } from "./restore/stored-snapshot";

describe("verify-backup", () => {
  let stored: StoredSnapshot;

  before(async () => {
    stored = await storeSnapshot();
  });

  after(() => {
    stored.remove();
  });

  const run = (...words: readonly string[]) =>
    executeCommandLine(
      ["verify-backup", ...words],
      { commands: [verifyBackupCommand], version: "1.2.3" },
      plainTerminal(stored.directory),
    );

  it("reports all invalid values at once", async () => {
    const { exitCode, stderr } = await run("--level", "deep");
    assert.equal(exitCode, 1);
    assert.match(stderr, /the snapshot is missing/);
    assert.match(stderr, /--level "deep" .* checksum, read, restore/);
  });

  it("exits with 0 for a valid snapshot and 1 for a corrupt one", async () => {
    const good = await run("demo-1.snapshot");
    assert.deepEqual([good.exitCode, good.stderr], [0, ""]);
    assert.match(
      good.stdout,
      /is valid \(verification level read\): .*\n.*\nIt matches its manifest/,
    );
    const json = await run("demo-1.snapshot", "--level", "checksum", "--json");
    const output = JSON.parse(json.stdout) as Record<string, unknown>;
    assert.deepEqual(
      [output["verdict"], output["level"], output["keys"]],
      ["proven", "checksum", null],
    );

    truncateSync(stored.path, 4_096);
    const bad = await run("demo-1.snapshot");
    assert.deepEqual([bad.exitCode, bad.stdout], [1, ""]);
    assert.match(bad.stderr, /Code: BACKUP_BAD/);
    const badJson = await run("demo-1.snapshot", "--json");
    assert.equal(badJson.exitCode, 1);
    assert.match(badJson.stdout, /"verdict":"bad"/);
  });

  it("prints a failure in the same JSON shape", async () => {
    const { exitCode, stdout } = await run("nowhere.snapshot", "--json");
    assert.equal(exitCode, 1);
    assert.match(stdout, /"verdict":"failed".*it does not exist/);
  });
});

const verified: Verification = {
  place: "/backups/a.snapshot",
  level: "restore",
  manifest: "same",
  problems: [],
  found: { size: 8_224, sha256: "b".repeat(64), revision: 4193, keys: 1287, restoreMs: 1_234 },
};

describe("verification output", () => {
  it("describes a valid snapshot", () => {
    assert.equal(
      describeVerification(verified),
      `/backups/a.snapshot is valid (verification level restore): 8224 bytes, revision 4193, 1287 keys, restored in 1.2 s.
SHA-256 ${"b".repeat(64)}.
It matches its manifest.
`,
    );
    assert.match(describeVerification({ ...verified, manifest: "absent" }), /no readable manifest/);
  });

  it("has the same JSON shape for every verdict", () => {
    const bad = { ...verified, problems: ["it is short"], found: undefined };
    const shapes = [
      verificationAsJson(verified),
      verificationAsJson(bad),
      verifyFailureAsJson({ code: "BACKUP_UNREADABLE", message: "It is not there." }),
    ];
    assert.deepEqual(
      shapes.map(({ verdict, problems }) => [verdict, problems.length]),
      [
        ["proven", 0],
        ["bad", 1],
        ["failed", 1],
      ],
    );
    for (const shape of shapes) assert.deepEqual(Object.keys(shape), Object.keys(shapes[0] ?? {}));
  });
});

const texts: Readonly<Record<string, string>> = {
  "/srv/key.txt": "AGE-SECRET-KEY-1ABC\n",
  "/srv/phrase": "one two\nthree\n",
};
const environment = {
  directory: "/srv",
  files: { readText: (path: string) => Promise.resolve(texts[path]) },
};
const given = (flags: Readonly<Record<string, string>>) => ({
  texts: new Map(Object.entries(flags)),
  lists: new Map<string, readonly string[]>(),
  switches: new Set<string>(),
  positional: undefined,
});

describe("readGivenKeys", () => {
  it("reads the files given by the flags", async () => {
    assert.deepEqual(await readGivenKeys(given({}), environment), {
      identity: undefined,
      passphrase: undefined,
    });
    assert.deepEqual(
      await readGivenKeys(given({ identity: "key.txt", "passphrase-file": "phrase" }), environment),
      { identity: "AGE-SECRET-KEY-1ABC\n", passphrase: "one two" },
    );
    assert.deepEqual(
      await readGivenKeys(given({ "passphrase-file": "/srv/phrase" }), environment),
      {
        identity: undefined,
        passphrase: "one two",
      },
    );
  });

  it("reports an unreadable file by its flag, because the path may be the passphrase itself", async () => {
    const files = { readText: (path: string) => Promise.reject(new Error(`cannot read ${path}`)) };
    const flags = given({ "passphrase-file": "correct horse" });
    for (const [unread, reason] of [
      [readGivenKeys(flags, environment), "it does not exist"],
      [readGivenKeys(flags, { ...environment, files }), "cannot read it"],
    ] as const)
      await assert.rejects(unread, {
        code: "BACKUP_UNREADABLE",
        values: { place: "the file of --passphrase-file", reason },
      });
  });
});
