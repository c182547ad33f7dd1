import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { tempDirectory } from "../../../support/temp-directory";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import {
  describeFailures,
  describeListings,
  listBackupsCommand,
  listFailureAsJson,
  listingsAsJson,
} from "../../../../cli/backup/list-backups";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import type { Listing } from "../../../../provider/backup/archive/read-backups";
import { assertLike } from "../../../support/assert-like";
import { type StoredSnapshot, storeSnapshot } from "./restore/stored-snapshot";
import { exampleManifest } from "./restore/example-recovery";

describe("list-backups", () => {
  let stored: StoredSnapshot;

  before(async () => {
    stored = await storeSnapshot();
  });

  after(() => {
    stored.remove();
  });

  const run = (...words: readonly string[]) =>
    executeCommandLine(
      ["list-backups", ...words],
      { commands: [listBackupsCommand], version: "1.2.3" },
      plainTerminal(stored.directory),
    );

  it("lists the default directory if there is no stack", async () => {
    const XDG_STATE_HOME = tempDirectory();
    cpSync(stored.directory, join(XDG_STATE_HOME, "pulumi-talos-upgrade/backups"), {
      recursive: true,
    });
    for (const flags of [[], ["--talosconfig", "talosconfig"]]) {
      const { exitCode, stdout } = await executeCommandLine(
        ["list-backups", ...flags],
        { commands: [listBackupsCommand], version: "1.2.3" },
        { ...plainTerminal(tempDirectory()), variables: { XDG_STATE_HOME } },
      );
      assert.equal(exitCode, 0);
      assert.match(stdout, /pulumi-talos-upgrade\/backups: 1 backup\n/);
    }
  });

  it("rejects an invalid store or stack", async () => {
    assert.match((await run("https://host/a")).stderr, /store .*not a backup location/);
    assert.match((await run("--stack-file", "nowhere.yaml")).stderr, /Code: STACK_FILE_UNUSABLE/);
  });

  it("lists a directory", async () => {
    const { exitCode, stdout, stderr } = await run(".");
    assert.deepEqual([exitCode, stderr], [0, ""]);
    assert.match(stdout, /: 1 backup\n {2}2026-01-02T03:04:05Z demo, .*demo-1\.snapshot\n$/);
    const json = JSON.parse((await run(".", "--json")).stdout) as { backups: unknown[] };
    assert.equal(json.backups.length, 1);
  });

  it("shows mixed versions and the upgrade phase of a backup", () => {
    const highestVersions = { ...exampleManifest.versions, talos: "1.99.0" };
    const manifest = { ...exampleManifest, highestVersions, upgrade: "resumed" } as const;
    const backups = [{ base: "b", manifest, size: 1, isComplete: true, snapshotLocation: "/b" }];
    const listed = [{ kind: "listed", place: "/", backups }] as const;
    assert.match(describeListings(listed), /to 1\.99\.0 \(mixed\), Kubernetes [\d.]+, .*resumed/);
    const [json] = listingsAsJson(listed).backups;
    assert.deepEqual([json?.highestVersions, json?.upgrade], [highestVersions, "resumed"]);
  });

  it("lists no backups for a missing directory", async () => {
    const { exitCode, stdout } = await run("nowhere");
    assert.equal(exitCode, 0);
    assert.match(stdout, /nowhere: 0 backups/);
  });
});

const listings: readonly Listing[] = [
  {
    kind: "listed",
    place: "/backups",
    backups: [
      {
        base: "demo-4193",
        manifest: exampleManifest,
        size: 9_100,
        isComplete: true,
        snapshotLocation: "/backups/demo-4193.snapshot.age",
      },
      {
        base: "demo-4100",
        manifest: { ...exampleManifest, takenAt: exampleManifest.takenAt - 1_000 },
        size: 100,
        isComplete: false,
        snapshotLocation: "/backups/demo-4100.snapshot.age",
      },
    ],
  },
  { kind: "failed", place: "s3://b", reason: "s3://b: access denied. Ask for it." },
];

describe("listing output", () => {
  it("groups backups by store", () => {
    assertLike(
      describeListings(listings),
      `/backups: 2 backups
  2026-01-02T03:04:05Z demo, Talos 1.12.0, Kubernetes 1.34.1, revision 4193, verification level read, encrypted, 9100 bytes: /backups/demo-4193.snapshot.age
  2026-01-02T03:04:04Z demo, Talos 1.12.0, Kubernetes 1.34.1, revision 4193, verification level read, encrypted, 100 bytes, INCOMPLETE: …: /backups/demo-4100.snapshot.age
`,
    );
    const nothing: Listing = { kind: "listed", place: "/empty", backups: [] };
    assert.equal(describeListings([nothing]), "/empty: 0 backups\n");
    assert.equal(describeFailures(listings), "s3://b cannot be read: access denied. Ask for it.\n");
  });

  it("shows the UID of clusters with the same name", () => {
    const { cluster } = exampleManifest;
    const others = listings.map((listing) =>
      listing.kind === "failed"
        ? listing
        : {
            ...listing,
            backups: listing.backups.map((backup) => ({
              ...backup,
              manifest: { ...exampleManifest, cluster: { ...cluster, uid: "2222" } },
            })),
          },
    );
    const lines = describeListings([...listings, ...others]);
    assert.match(lines, /Z demo \(11111111-1111-4111-8111-111111111111\), Talos/);
    assert.match(lines, /Z demo \(2222\), Talos/);
  });

  it("has the same JSON shape for results and failures", () => {
    const { backups, failures } = listingsAsJson(listings);
    assert.deepEqual(
      backups.map(({ takenAt, revision, keys, size, whole }) => [
        takenAt,
        revision,
        keys,
        size,
        whole,
      ]),
      [
        ["2026-01-02T03:04:05Z", 4193, 1287, 9_100, true],
        ["2026-01-02T03:04:04Z", 4193, 1287, 100, false],
      ],
    );
    assert.deepEqual(failures, [{ place: "s3://b", reason: "s3://b: access denied. Ask for it." }]);
    assert.deepEqual(listFailureAsJson({ code: "COMMAND_LINE_WRONG", message: "It is wrong." }), {
      backups: [],
      failures: [{ place: null, reason: "It is wrong." }],
    });
  });
});
