import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { backupStores } from "../../../../../provider/backup/stores/open-stores";
import { backupSubjectOf } from "../../../../../provider/backup/subject";
import {
  type BackupOptions,
  takeBackup,
} from "../../../../../provider/backup/snapshot/take-backup";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type { BackupState } from "../../../../../provider/model/state";
import { type CommandResult, PortError, type Talosctl } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import {
  buildEtcdDatabase,
  buildEtcdHistory,
  withChecksum,
} from "../../../../support/bbolt-builder";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { keyPair } from "../encryption/scenarios";
import { withFolder } from "../support";

/** What the etcd member at an address does when it is asked for a snapshot. */
type Member = (path: string) => Partial<CommandResult>;

const [leader, first, second] = ["10.5.0.2", "10.5.0.3", "10.5.0.4"] as const;
const memberIds = buildSnapshot().etcd.map(({ memberId }) => memberId);
const good = withChecksum(buildEtcdDatabase(77));

const saves =
  (snapshot: Uint8Array): Member =>
  (path) => {
    writeFileSync(path, snapshot, { mode: 0o600 });
    return {};
  };
const fails =
  (stderr: string): Member =>
  () => ({ exitCode: 1, stderr });
/** Its revision is one more than its writes. */
const withWrites = (count: number): Uint8Array => {
  const writes = Array.from({ length: count }, () => ({ put: "/registry/leases/a" }));
  return withChecksum(buildEtcdHistory({ writes, memberIds }));
};

interface Asked {
  readonly members: Readonly<Record<string, Member>>;
  readonly change?: Partial<BackupOptions>;
  readonly isEncrypted?: boolean;
  /** Address of a node that gives no machine configuration. */
  readonly silent?: string;
}

interface Outcome {
  readonly backup: BackupState | undefined;
  readonly error: UpgradeError | undefined;
  /** Addresses of the members that were asked. */
  readonly asked: readonly string[];
  readonly lines: readonly string[];
  /** Files in the backup folder. */
  readonly left: readonly string[];
}

async function take(
  directory: string,
  { members, change, isEncrypted = false, silent }: Asked,
): Promise<Outcome> {
  const asked: string[] = [];
  const lines: string[] = [];
  const say = (line: string): void => void lines.push(line);
  const talosctl: Pick<Talosctl, "etcdSnapshot"> = {
    etcdSnapshot: (node, path) => {
      asked.push(node);
      const member = members[node] ?? fails("connection refused");
      return Promise.resolve({ ...buildCommandResult({ durationMs: 1000 }), ...member(path) });
    },
  };
  const unasked = () => Promise.reject(new Error("nothing is restored or compared"));
  const encryption = isEncrypted
    ? { recipients: [(await keyPair()).recipient], passphrasePath: undefined }
    : undefined;
  const files: typeof systemFiles = {
    ...systemFiles,
    writeText: (path, text, mode) => {
      assert.ok(!isEncrypted || !text.includes("machine of"), `${path} in clear text`);
      return systemFiles.writeText(path, text, mode);
    },
  };
  const taking = takeBackup(
    {
      talosctl: talosctl as Talosctl,
      talos: {
        machineConfiguration: (node) =>
          node === silent
            ? Promise.reject(new Error("permission denied"))
            : Promise.resolve(`machine of ${node}\n`),
      },
      backupStores: backupStores({ files, clock: systemClock }),
      files,
      clock: { now: () => Date.UTC(2026, 10, 23, 1, 30), sleep: () => Promise.resolve() },
      reporter: { status: say, info: say, warn: say },
    },
    {
      subject: backupSubjectOf(buildSnapshot()),
      directory,
      clusterName: "demo",
      deadlineMs: 600_000,
      proof: "checksum",
      countObjects: unasked,
      keeping: { stores: [], required: 1, encryption },
      tool: "1.2.3",
      restorations: { assertReady: unasked, restore: unasked },
      ...change,
    },
  );
  const ended = await taking.then(
    (backup) => ({ backup, error: undefined }),
    (error: unknown) => {
      assert.ok(error instanceof UpgradeError, String(error));
      return { backup: undefined, error };
    },
  );
  const left = readdirSync(directory).filter((name) => name !== ".gitignore");
  return { ...ended, asked, lines, left: left.sort() };
}

/** A cluster that had this revision before the snapshot. */
const comparedAt = (revision: number): Partial<BackupOptions> => ({
  proof: "read",
  countObjects: () => Promise.resolve([{ resource: "pods", count: 0, revision }]),
});

const work = `demo.${buildSnapshot().clusterUid}-20261123T013000Z`;

describe("takeBackup", () => {
  it("leaves one proven file with its revision in its name", async () => {
    await withFolder(async (folder) => {
      const directory = join(folder, "talos-backups");
      const { backup, asked, left } = await take(directory, { members: { [first]: saves(good) } });
      const base = "demo-77-20261123T013000Z";
      const path = join(directory, `${base}.snapshot`);
      const sha256 = createHash("sha256").update(good).digest("hex");
      const known = { etcdRevision: 77, proof: "checksum" };
      assert.deepEqual(backup, { path, size: good.length, sha256, ...known });
      assert.deepEqual(left, [
        ...[1, 2, 3].map(
          (number) => `${base}.demo-control-plane-${String(number)}.machine-configuration.yaml`,
        ),
        `${base}.manifest.json`,
        `${base}.snapshot`,
      ]);
      assert.deepEqual(readFileSync(path), good);
      const configuration = join(directory, left[0] ?? "");
      assert.equal(readFileSync(configuration, "utf8"), `machine of ${leader}\n`);
      for (const file of left)
        assert.equal(statSync(join(directory, file)).mode & 0o777, 0o600, file);
      assert.deepEqual(asked, [first]);
    });
  });

  it("saves the machine configurations that it gets, and warns of control-plane nodes without", async () => {
    await withFolder(async (folder) => {
      const reason = "no route to host";
      const unread = [
        { name: "demo-control-plane-4", role: "controlplane", reason } as const,
        { name: "demo-worker-3", role: "worker", reason } as const,
      ];
      const { left, lines } = await take(folder, {
        members: { [first]: saves(good) },
        silent: first,
        change: { subject: { ...backupSubjectOf(buildSnapshot()), unread } },
      });
      assert.deepEqual(
        left.flatMap((name) => /Z\.(.*)\.machine-configuration\.yaml$/.exec(name)?.[1] ?? []),
        ["demo-control-plane-1", "demo-control-plane-3"],
      );
      assert.deepEqual(
        lines.filter((line) => line.startsWith("Cannot")),
        [
          "Cannot save the machine configuration of demo-control-plane-4 with the backup: no route to host",
          "Cannot save the machine configuration of demo-control-plane-2 with the backup: permission denied",
        ],
      );
    });
  });

  it("leaves nothing in clear text but the manifest where backups are encrypted", async () => {
    await withFolder(async (folder) => {
      const given = { members: { [first]: saves(good) }, isEncrypted: true };
      const { backup, left } = await take(folder, given);
      assert.equal(backup?.path, join(folder, "demo-77-20261123T013000Z.snapshot.age"));
      assert.equal(left.length, 5);
      for (const name of left) {
        const isSealed = readFileSync(join(folder, name)).toString("latin1").startsWith("age-enc");
        assert.equal(isSealed, !name.endsWith(".manifest.json"), name);
      }
    });
  });

  it("compares the snapshot with the cluster's objects before and after it", async () => {
    await withFolder(async (folder) => {
      const writes = ["default", "web"].map((name) => ({ put: `/registry/namespaces/${name}` }));
      const snapshot = withChecksum(buildEtcdHistory({ writes, memberIds }));
      const order: string[] = [];
      const save: Member = (path) => {
        order.push("saved");
        return saves(snapshot)(path);
      };
      const countObjects = (count: number) => () => {
        order.push("counted");
        return Promise.resolve([{ resource: "namespaces" as const, count, revision: 3 }]);
      };
      const takeWith = (count: number) =>
        take(folder, {
          members: { [first]: save },
          change: { proof: "read", countObjects: countObjects(count) },
        });
      const { backup } = await takeWith(2);
      assert.deepEqual(order, ["counted", "saved", "counted"]);
      assert.deepEqual([backup?.proof, backup?.keys, backup?.etcdRevision], ["read", 2, 3]);
      const { error } = await takeWith(40);
      assert.equal(error?.code, "BACKUP_UNPROVEN");
      assert.match(error.message, /it holds 2 namespaces, and the cluster has 40/);
    });
  });

  const stopping = new AbortController();
  const answers: Readonly<Record<string, Member>> = {
    good: saves(good),
    "revision 2": saves(withWrites(1)),
    "revision 4": saves(withWrites(3)),
    "revision 5": saves(withWrites(4)),
    cut: saves(good.subarray(0, 4096 + 32)),
    "no file": () => ({}),
    refused: fails("connection refused"),
    "timed out": fails("request timed out"),
    broken: (path) => ({ ...saves(good)(path), ...fails("integrity check failed")(path) }),
    killed: (path) => {
      writeFileSync(`${path}.part`, good.subarray(0, 100));
      return { exitCode: undefined, timedOut: true };
    },
    stopped: (path) => {
      stopping.abort();
      return fails("signal: interrupt")(path);
    },
    // How Go words these: os.PathError, "<operation> <path>: <errno text>".
    full: fails("error writing: write /srv/b c/x.part: no space left on device"),
    denied: fails("error creating: open /srv/b c/x.part: permission denied"),
    "read-only": fails("error creating: open /srv/x.part: read-only file system"),
  };
  const order = [first, second, leader];
  /** The members that are asked, the leader last, with what each answers. */
  const membersOf = (given: string): Readonly<Record<string, Member>> =>
    Object.fromEntries(
      given
        .split(", ")
        .filter((name) => name !== "")
        .map((name, index) => [order[index] ?? "", answers[name] ?? assert.fail(name)]),
    );

  // What the members answer, what is told once each, and what is left beside the backup.
  const successes: readonly [string, string, RegExp[], Partial<BackupOptions>?, string?][] = [
    [
      "asks the next member when one fails",
      "refused, refused, good",
      [/control-plane-2: connection refused/, /control-plane-3: connection refused/],
    ],
    [
      "asks the next member when a snapshot is too old",
      "revision 4, revision 4, revision 5",
      [
        /from demo-control-plane-2 is not good: its revision 4 is older than 5/,
        /from demo-control-plane-3 is not good: .* Taking another from demo-control-plane-1/,
      ],
      comparedAt(5),
    ],
    ["takes an exit code without a file for a failure", "no file, good", [/without a file/]],
    [
      "keeps a file that talosctl found broken, but not as a backup",
      "broken, good",
      [/integrity check failed/],
      {},
      `${work}.bad`,
    ],
    ["removes what a killed talosctl left", "killed, good", [/did not end within/]],
  ];
  for (const [title, given, told, change = {}, left] of successes) {
    it(title, async () => {
      await withFolder(async (folder) => {
        const members = membersOf(given);
        const outcome = await take(folder, { members, change });
        assert.ok(outcome.backup?.path.endsWith(".snapshot"), outcome.error?.message);
        assert.deepEqual(outcome.asked, Object.keys(members));
        for (const words of told)
          assert.equal(outcome.lines.filter((line) => words.test(line)).length, 1, words.source);
        const others = outcome.left.filter((file) => !/^demo-\d+-2026/.test(file));
        assert.deepEqual(others, left === undefined ? [] : [left]);
      });
    });
  }

  let counted = 0;
  const countOnce = () => {
    counted += 1;
    if (counted === 1) return Promise.resolve([]);
    return Promise.reject(new PortError({ kind: "unreachable", message: "refused" }));
  };
  const untried = () => Promise.resolve({ kind: "untried", reason: "the disk is full" } as const);
  const restorations = { assertReady: () => Promise.resolve(), restore: untried };
  const unhealthy = { ...backupSubjectOf(buildSnapshot()), etcd: [] };
  // What the members answer, the error, and the only file that stays, which the error names.
  const failures: readonly [string, string, RegExp, string?, Partial<Asked>?][] = [
    [
      "fails with every member's reason",
      "refused, refused, refused",
      /(demo-control-plane-\d: connection refused[^]*){3}Code: BACKUP_FAILED$/,
    ],
    [
      "keeps a snapshot that is too old where no member gives a newer one",
      "revision 4, revision 4, revision 4",
      /its revision 4 is older than 5/,
      "untried",
      { change: comparedAt(5) },
    ],
    [
      "keeps a snapshot that is too old where no other member gives any",
      "revision 4, timed out, refused",
      /older than 5.*; no other member could provide one: [^]*timed out[^]*BACKUP_UNPROVEN$/,
      "untried",
      { change: comparedAt(5) },
    ],
    [
      "leaves nothing of a snapshot that is too old where it is stopped at the next member",
      "revision 4, stopped",
      /Code: BACKUP_FAILED$/,
      undefined,
      { change: { ...comparedAt(5), signal: stopping.signal } },
    ],
    ["keeps a file that fails its proof, and stops", "cut", /Code: BACKUP_UNPROVEN$/, "bad"],
    [
      "encrypts such a file where backups are encrypted, and tells how to read it",
      "cut",
      /\.bad\.age: its content[^]* --output (\S+\.bad) \1\.age [^]*snapshot status \1\./,
      "bad.age",
      { isEncrypted: true },
    ],
    [
      "keeps a snapshot encrypted where Kubernetes fails after it",
      "good",
      /refused\. The etcd snapshot stays at [^]*Code: CLUSTER_CALL_FAILED$/,
      "untried.age",
      { isEncrypted: true, change: { proof: "read", countObjects: countOnce } },
    ],
    [
      "calls no file bad where the restore could not be tried",
      "revision 2",
      /\.untried: the disk is full[^]*Code: BACKUP_UNPROVEN$/,
      "untried",
      { change: { ...comparedAt(2), proof: "restore", restorations } },
    ],
    ["asks no other member when the disk is full", "full", /DISK_FULL$/],
    ["asks no other member without permission", "denied", /BACKUP_FOLDER_UNWRITABLE$/],
    ["asks no other member on a read-only disk", "read-only", /BACKUP_FOLDER_UNWRITABLE$/],
    [
      "asks no member that is not healthy",
      "",
      /Code: BACKUP_FAILED$/,
      undefined,
      { change: { subject: unhealthy } },
    ],
    [
      "asks no member once it is stopped",
      "",
      /Code: BACKUP_FAILED$/,
      undefined,
      { change: { signal: AbortSignal.abort() } },
    ],
  ];
  for (const [title, given, message, ending, more] of failures) {
    it(title, async () => {
      await withFolder(async (folder) => {
        const directory = join(folder, "backups");
        const members = membersOf(given);
        const outcome = await take(directory, { members, ...more });
        const left = ending === undefined ? [] : [`${work}.${ending}`];
        assert.match(outcome.error?.message ?? "", message);
        assert.deepEqual(outcome.asked, Object.keys(members));
        assert.deepEqual(outcome.left, left);
        for (const name of left) assert.ok(outcome.error?.message.includes(join(directory, name)));
      });
    });
  }

  it("fails before it asks any member when the folder cannot be created", async () => {
    await withFolder(async (folder) => {
      writeFileSync(join(folder, "file"), "");
      const directory = join(folder, "file", "backups");
      const members = { [first]: () => assert.fail("it was asked") };
      // The folder cannot be listed afterwards either.
      await assert.rejects(take(directory, { members }), /ENOTDIR/);
    });
  });
});
