import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  ensureBackup,
  findReusableBackup,
  type EnsureBackupOptions,
} from "../../../../provider/backup/ensure-backup";
import { type BackupStore, StoreError } from "../../../../provider/backup/ports";
import type { BackupEncryption } from "../../../../provider/model/backup-settings";
import {
  backupSubjectOf,
  type BackupSubject,
  factsOfCluster,
} from "../../../../provider/backup/subject";
import type { Talosctl } from "../../../../provider/ports";
import { buildEtcdDatabase, withChecksum } from "../../../support/bbolt-builder";
import { buildCommandResult } from "../../../support/command-result-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { configurationWithKey, controlPlaneIn, disk, backupDir, put } from "./stored-backups";

const now = Date.UTC(2026, 10, 23, 1, 30);
const hour = 3_600_000;
const snapshot = buildSnapshot();
const subject = backupSubjectOf(snapshot);
const cluster = { name: "demo", uid: snapshot.clusterUid };
/** The format of `sealedTo` in stored manifests. */
const sealedTo = (key: string): string => createHash("sha256").update(key).digest("hex");
const ofThis: Parameters<typeof put>[2] = {
  encryption: "age",
  sealedTo: sealedTo("the cluster's key"),
  configured: controlPlaneIn(subject),
  ...factsOfCluster(subject),
  cluster,
  takenAt: now - 1_000,
};

/** In-memory ports whose stores have some methods overridden. */
function diskWith(change: (store: BackupStore) => Partial<BackupStore>, at = now) {
  const ports = disk(at);
  const open: typeof ports.backupStores.open = async (setting) => {
    const store = await ports.backupStores.open(setting);
    return { ...store, ...change(store) };
  };
  return { ...ports, backupStores: { ...ports.backupStores, open } };
}

interface Given {
  readonly maxAgeMs?: number;
  readonly at?: number;
  readonly needed?: EnsureBackupOptions["needed"];
  /** What happened to the recent backup after it was listed. */
  readonly damage?: "altered" | "gone";
  /** The key of etcd's CA with which another backup is taken first. */
  readonly earlierKey?: string;
}

/** Starts with an old backup, a recent one, and two snapshots that failed verification. */
async function ensure({
  maxAgeMs,
  at,
  needed = () => Promise.resolve([]),
  damage,
  earlierKey,
}: Given) {
  const { signal } = new AbortController();
  const ports = diskWith(
    ({ read }) => ({
      read: (name, options) => {
        if (name.endsWith(".snapshot")) assert.equal(options?.signal, signal);
        if (damage === "gone" && name.endsWith(".snapshot")) throw new StoreError("it is gone");
        return read(name, options);
      },
    }),
    at,
  );
  const { files } = ports;
  await put(files, "demo-5-old", { ...ofThis, proof: "checksum", takenAt: now - 12 * hour });
  await put(files, "demo-6-young", { ...ofThis, proof: "checksum" });
  if (damage === "altered")
    await files.writeText(`${backupDir}/demo-6-young.snapshot`, "etcd of demo-6-yuong", 0o600);
  for (const day of ["20", "21"])
    files.writeBytes(
      `${backupDir}/demo.${cluster.uid}-202611${day}T013000Z.bad`,
      Buffer.from("bad"),
    );
  const talosctl: Pick<Talosctl, "etcdSnapshot"> = {
    etcdSnapshot: (_node, path) => {
      files.writeBytes(path, withChecksum(buildEtcdDatabase(77)));
      return Promise.resolve(buildCommandResult());
    },
  };
  const unexpected = () => Promise.reject(new Error("nothing is restored"));
  const run = (key: string, maxAgeMs: number | undefined) =>
    ensureBackup(
      {
        ...ports,
        talosctl: talosctl as Talosctl,
        talos: {
          persistentConfiguration: () => Promise.resolve(undefined),
          machineConfiguration: () => Promise.resolve(configurationWithKey(key)),
        },
      },
      {
        subject,
        directory: backupDir,
        clusterName: "demo",
        deadlineMs: 1_000,
        proof: "checksum",
        storage: {
          stores: [],
          required: 1,
          encryption: undefined,
          maxAgeMs,
          retention: { newest: 2, youngerThanMs: undefined, perVersionPair: false },
        },
        tool: "1.2.3",
        needed,
        restorations: { assertReady: unexpected, restore: unexpected },
        countObjects: unexpected,
        signal,
      },
    );
  if (earlierKey !== undefined) await run(earlierKey, undefined);
  const backup = await run("current", maxAgeMs);
  const left = [...files.contents.keys()]
    .filter((path) => /\.(snapshot(\.age)?|bad)$/.test(path))
    .map((path) => path.replace(`.${cluster.uid}`, "").slice(`${backupDir}/demo-`.length))
    .sort();
  return { backup, left: left.join(" "), lines: ports.lines.join("\n") };
}

describe("ensureBackup", () => {
  const taken = "77-20261123T013000Z.snapshot.age";
  const [bad, lastBad] = ["20261120T013000Z.bad", "20261121T013000Z.bad"];
  const [old, recent] = ["5-old.snapshot", "6-young.snapshot"];
  const maxAgeMs = 60_000;
  const needed = () => Promise.reject(new Error("forbidden"));
  // Title, settings, the resulting backup, the expected log, and the remaining snapshots.
  const cases: readonly [string, Given, string, RegExp, readonly string[]][] = [
    ["takes a new backup and removes expired ones", {}, taken, /./, [lastBad, recent, taken]],
    [
      "keeps the new backup if other machines' clocks are ahead",
      { at: now - 10_000 },
      "77-20261123T012950Z.snapshot.age",
      /./,
      [lastBad, recent, "77-20261123T012950Z.snapshot.age"],
    ],
    [
      "removes nothing if the needed backups cannot be determined",
      { needed },
      taken,
      /forbidden/,
      [bad, lastBad, old, recent, taken],
    ],
    [
      "reuses a recent backup if maxAgeMs is set",
      { maxAgeMs },
      recent,
      /Reusing .*: revision 4711/,
      [lastBad, old, recent],
    ],
    [
      "takes a new backup if the recent one was modified",
      { maxAgeMs, damage: "altered" },
      taken,
      /6-young\.snapshot .*match its manifest/,
      [lastBad, recent, taken],
    ],
    [
      "takes a new backup if the recent one is unreadable",
      { maxAgeMs, damage: "gone" },
      taken,
      /6-young\.snapshot .*cannot be read: it is gone/,
      [lastBad, recent, taken],
    ],
  ];
  for (const [title, given, name, logged, left] of cases) {
    it(title, async () => {
      const { backup, ...found } = await ensure(given);
      const isReused = name === recent;
      assert.equal(backup.path, `${backupDir}/demo-${name}`);
      assert.equal(backup.reused, isReused ? true : undefined);
      assert.equal(backup.etcdRevision, isReused ? 4_711 : 77);
      assert.match(found.lines, logged);
      assert.equal(found.left, left.join(" "));
    });
  }

  for (const [earlierKey, reused] of [
    ["current", true],
    ["rotated", undefined],
  ] as const) {
    it(`${reused ? "reuses" : "does not reuse"} a backup for the ${earlierKey} key of etcd's CA`, async () => {
      assert.equal((await ensure({ maxAgeMs, earlierKey })).backup.reused, reused);
    });
  }
});

interface Settings {
  readonly maxAgeMs?: number | undefined;
  readonly encryption?: BackupEncryption;
  readonly stores?: readonly string[];
  readonly unread?: BackupSubject["unread"];
}

function request({ encryption, stores = [], unread = [], ...given }: Settings = {}) {
  return {
    subject: { ...subject, unread },
    talosAuthority: "a".repeat(64),
    directory: backupDir,
    proof: "read",
    storage: {
      stores: stores.map((directory) => ({ kind: "folder", directory }) as const),
      required: Math.max(1, stores.length),
      encryption,
      maxAgeMs: "maxAgeMs" in given ? given.maxAgeMs : hour,
    },
  } as const;
}

describe("findReusableBackup", () => {
  const encryption = { recipients: ["age1new"], passphrasePath: undefined };
  const encrypted = { encryption: "age", sealedTo: sealedTo("age1new") } as const;
  const unreadable = (role: "controlplane" | "worker") => ({
    unread: [{ name: "silent", role, reason: "connection refused" }],
  });
  type Case = readonly [string, typeof ofThis, Settings?];
  const fit: readonly Case[] = [
    ["taken just now", { takenAt: now }],
    ["just within the maximum age", { takenAt: now - hour + 1 }],
    ["encrypted to the same recipients", encrypted, { encryption }],
    ["if only a worker is unreadable now", {}, unreadable("worker")],
  ];
  const unfit: readonly Case[] = [
    ["unless maxAgeMs is set", {}, { maxAgeMs: undefined }],
    ["too old", { takenAt: now - hour }],
    ["from the future", { takenAt: now + 1 }],
    ["of other versions", { versions: { talos: "1.11.0", kubernetes: "1.34.0" } }],
    ["of another cluster", { cluster: { name: "demo", uid: "another" } }],
    [
      "of a cluster restored from a snapshot of this one",
      { cluster: { ...cluster, talosAuthority: "b".repeat(64) } },
    ],
    ["with a lower verification level", { proof: "checksum" }],
    ["unencrypted", { encryption: "none", sealedTo: undefined }],
    ["with unexpected recipients", { sealedTo: "ab".repeat(32) }],
    ["encrypted to the default keys if recipients are set", {}, { encryption }],
    [
      "encrypted to earlier recipients",
      { ...encrypted, sealedTo: sealedTo("age1old") },
      { encryption },
    ],
    ["without machine configurations", { configured: [] }],
    ["without the configuration of a node that is unreadable now", {}, unreadable("controlplane")],
  ];
  for (const [cases, expected] of [
    [fit, "young"],
    [unfit, undefined],
  ] as const) {
    for (const [title, change, settings] of cases) {
      it(`finds ${expected === undefined ? "none" : "one"} ${title}`, async () => {
        const ports = disk(now);
        await put(ports.files, "young", { ...ofThis, ...change });
        assert.equal((await findReusableBackup(ports, request(settings)))?.base, expected);
      });
    }
  }

  it("finds the newest complete backup", async () => {
    const ports = disk(now);
    await put(ports.files, "older", { ...ofThis, takenAt: now - 2_000 });
    await put(ports.files, "newer", ofThis);
    assert.equal((await findReusableBackup(ports, request()))?.base, "newer");
    const [node = ""] = controlPlaneIn(subject);
    await ports.files.remove(`${backupDir}/newer.${node}.machine-configuration.yaml`);
    assert.equal((await findReusableBackup(ports, request()))?.base, "older");
  });

  it("requires it in enough stores", async () => {
    const ports = disk(now);
    const settings = request({ stores: ["/one", "/two"] });
    await put(ports.files, "half", { ...ofThis, at: "/one" });
    assert.equal(await findReusableBackup(ports, settings), undefined);
    await put(ports.files, "half", { ...ofThis, at: "/two" });
    assert.equal((await findReusableBackup(ports, settings))?.stores.length, 2);
  });
});
