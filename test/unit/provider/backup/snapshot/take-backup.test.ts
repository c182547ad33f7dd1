import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Message } from "../../../../../provider/errors/message";
import { render } from "../../../../../provider/errors/render";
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
import { assertLike } from "../../../../support/assert-like";
import {
  buildEtcdDatabase,
  buildEtcdHistory,
  withChecksum,
} from "../../../../support/bbolt-builder";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";
import { withTempDirectory } from "../../../../support/temp-directory";
import { keyPair } from "../encryption/scenarios";
import { eventLines } from "../../../../../provider/model/progress-event";
import { openCipher } from "../../../../../provider/backup/encryption/age";
import { clusterKeyIn } from "../../../../../provider/backup/encryption/cluster-key";
import { configurationWithKey } from "../stored-backups";
import { collect } from "../support";

/** How an etcd member responds to a snapshot request. */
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

const configurationOf = (node: string): string => `# machine of ${node}\n${configurationWithKey()}`;

async function decrypt(path: string): Promise<Buffer> {
  const cipher = await openCipher();
  const identities = cipher.identityFrom(clusterKeyIn(configurationWithKey()) ?? assert.fail());
  return collect(cipher.decrypt(systemFiles.stream(path), { identities, passphrase: undefined }));
}

interface Scenario {
  readonly members: Readonly<Record<string, Member>>;
  readonly change?: Partial<BackupOptions>;
  readonly hasRecipient?: boolean;
  /** As with the role os:etcd:backup, no node returns its machine configuration. */
  readonly isForbidden?: boolean;
  /** Address of a node that does not return its machine configuration. */
  readonly silent?: string;
}

interface Outcome {
  readonly backup: BackupState | undefined;
  readonly error: UpgradeError | undefined;
  /** Addresses of the members that received a request. */
  readonly requested: readonly string[];
  readonly lines: readonly string[];
  /** Files in the backup directory. */
  readonly left: readonly string[];
}

async function take(
  directory: string,
  { members, change, hasRecipient = false, isForbidden = false, silent }: Scenario,
): Promise<Outcome> {
  const requested: string[] = [];
  const lines: string[] = [];
  const log = (line: Message): void => void lines.push(render(line));
  const talosctl: Pick<Talosctl, "etcdSnapshot"> = {
    etcdSnapshot: (node, path) => {
      requested.push(node);
      const member = members[node] ?? fails("connection refused");
      return Promise.resolve({ ...buildCommandResult({ durationMs: 1000 }), ...member(path) });
    },
  };
  const unexpected = () => Promise.reject(new Error("nothing is restored or compared"));
  const encryption = hasRecipient
    ? { recipients: [(await keyPair()).recipient], passphrasePath: undefined }
    : undefined;
  const files: typeof systemFiles = {
    ...systemFiles,
    writeText: (path, text, mode) => {
      assert.ok(!text.includes("machine of"), `${path} in clear text`);
      return systemFiles.writeText(path, text, mode);
    },
  };
  const taking = takeBackup(
    {
      talosctl: talosctl as Talosctl,
      talos: {
        persistentConfiguration: () => Promise.resolve(undefined),
        machineConfiguration: (node) =>
          node === silent || isForbidden
            ? Promise.reject(new Error("permission denied"))
            : Promise.resolve(configurationOf(node)),
      },
      backupStores: backupStores({ files, clock: systemClock }),
      files,
      clock: { now: () => Date.UTC(2026, 10, 23, 1, 30), sleep: () => Promise.resolve() },
      reporter: { emit: eventLines(log), info: log, warn: log },
    },
    {
      subject: backupSubjectOf(buildSnapshot()),
      directory,
      clusterName: "demo",
      deadlineMs: 600_000,
      proof: "checksum",
      countObjects: unexpected,
      storage: { stores: [], required: 1, encryption },
      tool: "1.2.3",
      restorations: { assertReady: unexpected, restore: unexpected },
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
  return { ...ended, requested, lines, left: left.sort() };
}

/** A cluster that had this revision before the snapshot. */
const comparedAt = (revision: number): Partial<BackupOptions> => ({
  proof: "read",
  countObjects: () => Promise.resolve([{ resource: "pods", count: 0, revision }]),
});

const work = `demo.${buildSnapshot().clusterUid}-20261123T013000Z`;

describe("takeBackup", () => {
  it("writes one verified snapshot, named after its revision and encrypted to the cluster's key", async () => {
    await withTempDirectory(async (dir) => {
      const directory = join(dir, "talos-backups");
      const { backup, requested, left } = await take(directory, {
        members: { [first]: saves(good) },
      });
      const base = "demo-77-20261123T013000Z";
      const path = join(directory, `${base}.snapshot.age`);
      const sha256 = createHash("sha256").update(good).digest("hex");
      const known = { etcdRevision: 77, proof: "checksum" };
      assert.deepEqual(backup, { path, size: good.length, sha256, ...known });
      assert.deepEqual(left, [
        ...[1, 2, 3].map(
          (number) => `${base}.demo-control-plane-${String(number)}.machine-configuration.yaml.age`,
        ),
        `${base}.manifest.json`,
        `${base}.snapshot.age`,
      ]);
      assert.deepEqual(await decrypt(path), good);
      const configuration = join(directory, left[0] ?? "");
      assert.equal(String(await decrypt(configuration)), configurationOf(leader));
      for (const file of left)
        assert.equal(statSync(join(directory, file)).mode & 0o777, 0o600, file);
      assert.deepEqual(requested, [first]);
    });
  });

  it("encrypts the configuration of a worker that has a staged one, and of no other", async () => {
    await withTempDirectory(async (dir) => {
      const staged = { fields: ["machine.env"], images: {}, settings: [], digest: "" };
      const subject = backupSubjectOf(withNode(buildSnapshot(), "demo-worker-1", { staged }));
      const scenario = { members: { [first]: saves(good) } };
      const { left } = await take(dir, { ...scenario, change: { subject } });
      assert.deepEqual(
        left.filter((name) => name.includes("worker")),
        ["demo-77-20261123T013000Z.demo-worker-1.machine-configuration.yaml.age"],
      );
    });
  });

  it("saves the available machine configurations, and warns about missing control-plane ones", async () => {
    await withTempDirectory(async (dir) => {
      const reason = "no route to host";
      const unread = [
        { name: "demo-control-plane-4", role: "controlplane", reason } as const,
        { name: "demo-worker-3", role: "worker", reason } as const,
      ];
      const { left, lines } = await take(dir, {
        members: { [first]: saves(good) },
        silent: first,
        change: { subject: { ...backupSubjectOf(buildSnapshot()), unread } },
      });
      assert.deepEqual(
        left.flatMap((name) => /Z\.(.*)\.machine-configuration\.yaml\.age$/.exec(name)?.[1] ?? []),
        ["demo-control-plane-1", "demo-control-plane-3"],
      );
      assertLike(
        lines.filter((line) => line.startsWith("Cannot")),
        [
          "Cannot … machine configuration of demo-control-plane-4 …: no route to host",
          "Cannot … machine configuration of demo-control-plane-2 …: permission denied",
        ],
      );
    });
  });

  it("leaves only the manifest in plaintext with a recipient", async () => {
    await withTempDirectory(async (dir) => {
      const given = { members: { [first]: saves(good) }, hasRecipient: true };
      const { backup, left } = await take(dir, given);
      assert.equal(backup?.path, join(dir, "demo-77-20261123T013000Z.snapshot.age"));
      assert.equal(left.length, 5);
      await assert.rejects(decrypt(backup.path), { name: "EncryptionError" });
      for (const name of left) {
        const isAgeFile = readFileSync(join(dir, name)).toString("latin1").startsWith("age-enc");
        assert.equal(isAgeFile, !name.endsWith(".manifest.json"), name);
      }
    });
  });

  it("compares the snapshot with the cluster's objects before and after it", async () => {
    await withTempDirectory(async (dir) => {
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
        take(dir, {
          members: { [first]: save },
          change: { proof: "read", countObjects: countObjects(count) },
        });
      const { backup } = await takeWith(2);
      assert.deepEqual(order, ["counted", "saved", "counted"]);
      assert.deepEqual([backup?.proof, backup?.keys, backup?.etcdRevision], ["read", 2, 3]);
      const { error } = await takeWith(40);
      assert.equal(error?.code, "BACKUP_UNPROVEN");
      assert.match(error.message, /it contains 2 namespaces, but the cluster has 40/);
    });
  });

  const stopping = new AbortController();
  const responses: Readonly<Record<string, Member>> = {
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
    // Go's format for os.PathError: "<operation> <path>: <errno text>".
    full: fails("error writing: write /srv/b c/x.part: no space left on device"),
    denied: fails("error creating: open /srv/b c/x.part: permission denied"),
    "read-only": fails("error creating: open /srv/x.part: read-only file system"),
  };
  const order = [first, second, leader];
  /** Assigns the responses to the members in request order, the leader last. */
  const membersOf = (given: string): Readonly<Record<string, Member>> =>
    Object.fromEntries(
      given
        .split(", ")
        .filter((name) => name !== "")
        .map((name, index) => [order[index] ?? "", responses[name] ?? assert.fail(name)]),
    );

  // Title, the members' responses, lines logged exactly once, options, and any extra file that remains.
  const successes: readonly [string, string, RegExp[], Partial<BackupOptions>?, string?][] = [
    [
      "tries the next member if one fails",
      "refused, refused, good",
      [/control-plane-2: connection refused/, /control-plane-3: connection refused/],
    ],
    [
      "tries the next member if a snapshot is stale",
      "revision 4, revision 4, revision 5",
      [
        /from demo-control-plane-2 is stale: its revision 4 is older than 5/,
        /from demo-control-plane-3 is stale: .* Taking another from demo-control-plane-1/,
      ],
      comparedAt(5),
    ],
    ["treats exit code 0 without a file as a failure", "no file, good", [/wrote no file/]],
    [
      "quarantines a file that talosctl rejected",
      "broken, good",
      [/integrity check failed/],
      {},
      `${work}.bad.age`,
    ],
    ["removes what a killed talosctl left", "killed, good", [/timed out after/]],
  ];
  for (const [title, given, logged, change = {}, left] of successes) {
    it(title, async () => {
      await withTempDirectory(async (dir) => {
        const members = membersOf(given);
        const outcome = await take(dir, { members, change });
        assert.ok(outcome.backup?.path.endsWith(".snapshot.age"), outcome.error?.message);
        assert.deepEqual(outcome.requested, Object.keys(members));
        for (const pattern of logged)
          assert.equal(
            outcome.lines.filter((line) => pattern.test(line)).length,
            1,
            pattern.source,
          );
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
  // Title, the members' responses, the error, and the only remaining file, whose path the error includes.
  const failures: readonly [string, string, RegExp, string?, Partial<Scenario>?][] = [
    [
      "fails with every member's reason",
      "refused, refused, refused",
      /(demo-control-plane-\d: connection refused[^]*){3}Code: BACKUP_FAILED$/,
    ],
    [
      "keeps a stale snapshot if no member has a newer one",
      "revision 4, revision 4, revision 4",
      /its revision 4 is older than 5/,
      "untried.age",
      { change: comparedAt(5) },
    ],
    [
      "keeps a stale snapshot if all other members fail",
      "revision 4, timed out, refused",
      /older than 5.*no other member[^]*timed out[^]*BACKUP_UNPROVEN$/,
      "untried.age",
      { change: comparedAt(5) },
    ],
    [
      "removes a stale snapshot if aborted at the next member",
      "revision 4, stopped",
      /Code: BACKUP_FAILED$/,
      undefined,
      { change: { ...comparedAt(5), signal: stopping.signal } },
    ],
    [
      "quarantines a file that fails verification, stops, and explains how to read it",
      "cut",
      /\.bad\.age: its content[^]* verify-backup \S+\.bad\.age[^]*BACKUP_UNPROVEN$/,
      "bad.age",
    ],
    [
      "keeps the snapshot encrypted if Kubernetes fails afterwards",
      "good",
      /refused\. .*kept at [^]*Code: CLUSTER_CALL_FAILED$/,
      "untried.age",
      { change: { proof: "read", countObjects: countOnce } },
    ],
    [
      "keeps the snapshot as untried if the restore could not run",
      "revision 2",
      /\.untried\.age: the disk is full[^]*Code: BACKUP_UNPROVEN$/,
      "untried.age",
      { change: { ...comparedAt(2), proof: "restore", restorations } },
    ],
    [
      "takes no snapshot without any key",
      "",
      /Code: BACKUP_NOT_SEALED$/,
      undefined,
      { isForbidden: true },
    ],
    ["tries no other member if the disk is full", "full", /DISK_FULL$/],
    ["tries no other member if permission is denied", "denied", /BACKUP_FOLDER_UNWRITABLE$/],
    ["tries no other member on a read-only disk", "read-only", /BACKUP_FOLDER_UNWRITABLE$/],
    [
      "skips unhealthy members",
      "",
      /Code: BACKUP_FAILED$/,
      undefined,
      { change: { subject: unhealthy } },
    ],
    [
      "sends no request once aborted",
      "",
      /Code: BACKUP_FAILED$/,
      undefined,
      { change: { signal: AbortSignal.abort() } },
    ],
  ];
  for (const [title, given, message, ending, more] of failures) {
    it(title, async () => {
      await withTempDirectory(async (dir) => {
        const directory = join(dir, "backups");
        const members = membersOf(given);
        const outcome = await take(directory, { members, ...more });
        const left = ending === undefined ? [] : [`${work}.${ending}`];
        assert.match(outcome.error?.message ?? "", message);
        assert.deepEqual(outcome.requested, Object.keys(members));
        assert.deepEqual(outcome.left, left);
        for (const name of left) assert.ok(outcome.error?.message.includes(join(directory, name)));
      });
    });
  }

  it("fails before any request if the directory cannot be created", async () => {
    await withTempDirectory(async (dir) => {
      writeFileSync(join(dir, "file"), "");
      const directory = join(dir, "file", "backups");
      const members = { [first]: () => assert.fail("unexpected request") };
      // Listing the directory fails too.
      await assert.rejects(take(directory, { members }), /ENOTDIR/);
    });
  });
});
