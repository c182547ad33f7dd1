import assert from "node:assert/strict";
import fc from "fast-check";
import {
  chooseExpired,
  orphansAmong,
  retainBackups,
} from "../../../../../provider/backup/archive/retain-backups";
import { type BackupStore, StoreError } from "../../../../../provider/backup/ports";
import type { BackupStorage, Retention } from "../../../../../provider/model/backup-settings";
import { buildManifest } from "../../../../support/manifest-builder";
import { disk, backupDir, put, stored } from "../stored-backups";

const { uid } = buildManifest().cluster;
const held = (reason: string) => Promise.resolve({ kind: "held", reason } as const);

interface Given {
  /** Default: keep the newest only. */
  readonly newest?: number | undefined;
  readonly stores?: BackupStorage["stores"];
  readonly needed?: () => Promise<readonly string[]>;
  readonly accepted?: string;
  /** Adds files to the backups `a`, `b` and `c`, of which `c` is the newest. */
  readonly others?: (files: ReturnType<typeof disk>["files"]) => Promise<void>;
  readonly store?: (store: BackupStore) => Partial<BackupStore>;
}

/** Applies retention, and returns the log and the remaining snapshots. */
async function retain({ stores = [], others, store = () => ({}), ...given }: Given) {
  const ports = disk(43_200_000);
  for (const [index, base] of ["a", "b", "c"].entries())
    await put(ports.files, base, { takenAt: index * 1_000 });
  await others?.(ports.files);
  const open: typeof ports.backupStores.open = async (setting) => {
    const opened = await ports.backupStores.open(setting);
    return { ...opened, ...store(opened) };
  };
  const newest = "newest" in given ? given.newest : 1;
  const retention =
    newest === undefined ? undefined : { newest, youngerThanMs: undefined, perVersionPair: false };
  await retainBackups(
    { ...ports, backupStores: { ...ports.backupStores, open } },
    {
      clusterUid: uid,
      talosAuthority: "a".repeat(64),
      clusterName: "demo",
      directory: backupDir,
      storage: { stores, retention },
      needed: given.needed ?? (() => Promise.resolve([])),
      accepted: given.accepted ?? `${backupDir}/c.snapshot`,
    },
  );
  const paths = [...ports.files.contents.keys()].map((path) => path.replace(`${backupDir}/`, ""));
  const bases = paths.flatMap((path) => /^(.*)\.snapshot$/.exec(path)?.[1] ?? []).sort();
  for (const base of bases) assert.ok(paths.includes(`${base}.manifest.json`), base);
  return { paths, bases, lines: ports.lines };
}

const left = (count: number) =>
  `${String(count)} backup${count === 1 ? "" : "s"} of this cluster in ${backupDir}: 0.0 MB.`;
const removed = (count: number) =>
  `${String(count)} backup${count === 1 ? "" : "s"} removed from ${backupDir}: 0.0 MB.`;

describe("retainBackups", () => {
  const cases: readonly (Given & {
    readonly name: string;
    readonly kept: readonly string[];
    /** Not checked if undefined. */
    readonly logged?: readonly (string | RegExp)[];
  })[] = [
    {
      name: "keeps everything without a policy, and logs the total",
      newest: undefined,
      kept: ["a", "b", "c"],
      logged: [left(3)],
    },
    {
      name: "removes expired backups of this cluster only",
      others: (files) => put(files, "foreign", { cluster: { name: "demo", uid: "another" } }),
      kept: ["c", "foreign"],
      logged: [removed(2), left(1)],
    },
    {
      name: "keeps the newest with machine configurations",
      others: async (files) => {
        await put(files, "configured", { configured: ["cp-1"], takenAt: 10 });
        await put(files, "configured-before", { configured: ["cp-1"], takenAt: 0 });
      },
      kept: ["c", "configured"],
    },
    {
      name: "keeps the backups of a cluster restored from this one's snapshot",
      others: (files) =>
        put(files, "restored", { cluster: { name: "b", uid, talosAuthority: "b".repeat(64) } }),
      kept: ["c", "restored"],
    },
    {
      name: "keeps a locked backup and its manifest, and logs why",
      store: ({ remove }) => ({
        remove: (name) => (name.startsWith("a.") ? held("it is locked") : remove(name)),
      }),
      kept: ["a", "c"],
      logged: [`${backupDir} did not delete a.snapshot: it is locked`, removed(1), left(2)],
    },
    {
      name: "keeps what an unfinished run needs",
      needed: () => Promise.resolve(["a"]),
      kept: ["a", "c"],
    },
    {
      name: "removes nothing if the needed backups cannot be determined",
      needed: () => Promise.reject(new Error("forbidden")),
      kept: ["a", "b", "c"],
      logged: [`Cannot remove older backups from ${backupDir}: forbidden`],
    },
    {
      name: "keeps the backup of this run, even if others look newer",
      accepted: "s3://bucket/a.snapshot.age",
      kept: ["a", "c"],
    },
    {
      name: "also prunes the backup directory if it is not a store",
      stores: [{ kind: "folder", directory: "/mnt/backups" }],
      others: (files) => put(files, "kept", { at: "/mnt/backups" }),
      kept: ["/mnt/backups/kept", "c"],
    },
    {
      name: "warns about a manifest that disappeared, and continues",
      store: ({ list, read }) => ({
        list: async () => [
          ...(await list()),
          { name: "other.manifest.json", size: 5, modified: 43_200_000 },
        ],
        read: (name) => {
          if (name.startsWith("other")) throw new StoreError("the file is not there");
          return read(name);
        },
      }),
      kept: ["c"],
      logged: [/other\.manifest\.json cannot be read/, removed(2), left(1)],
    },
    {
      name: "warns about an unreachable store, and continues with the next",
      stores: [
        { kind: "module", module: "gone", options: {} },
        { kind: "folder", directory: backupDir },
      ],
      kept: ["c"],
      logged: [/^Cannot remove older backups from gone: /, removed(2), left(1)],
    },
  ];
  for (const { name, kept, logged, ...given } of cases) {
    it(name, async () => {
      const { bases, lines } = await retain(given);
      assert.deepEqual(bases, kept);
      if (logged === undefined) return;
      assert.equal(lines.length, logged.length, lines.join("\n"));
      for (const [index, expected] of logged.entries()) {
        if (typeof expected === "string") assert.equal(lines[index], expected);
        else assert.match(lines[index] ?? "", expected);
      }
    });
  }

  it("touches no other files", async () => {
    const others = (files: ReturnType<typeof disk>["files"]) =>
      files.writeText(`${backupDir}/notes.txt`, "mine", 0o600);
    const { paths } = await retain({ others });
    assert.deepEqual(paths.sort(), ["c.manifest.json", "c.snapshot", "notes.txt"]);
  });

  it("reports day-old files without a manifest, but keeps them", async () => {
    const ports = disk(86_400_000);
    for (const revision of [1, 2, 3, 4, 5, 6]) {
      const name = `demo-${String(revision)}-20261123T013000Z.snapshot`;
      ports.files.writeBytes(`${backupDir}/${name}`, Buffer.from("e"));
    }
    await retainBackups(ports, {
      ...{ clusterUid: uid, clusterName: "demo", directory: backupDir, accepted: "" },
      storage: { stores: [], retention: undefined },
      needed: () => Promise.resolve([]),
    });
    assert.equal(ports.files.contents.size, 6);
    assert.equal(ports.lines.length, 1);
    assert.match(
      ports.lines[0] ?? "",
      /^\/srv\/backups contains demo-1-20261123T013000Z\.snapshot, .* and 1 more, which no manifest lists/,
    );
  });
});

const day = 86_400_000;
const now = 1_000 * day;
const none: Retention = { newest: undefined, youngerThanMs: undefined, perVersionPair: false };

const taken = (daysAgo: number, talos = "1.12.0") =>
  stored(`d${String(daysAgo)}`, {
    takenAt: now - daysAgo * day,
    versions: { talos, kubernetes: "1.35.1" },
  });

function expired(
  backups: readonly ReturnType<typeof taken>[],
  rule: Partial<Retention>,
  needed: readonly string[] = [],
): string[] {
  return chooseExpired(backups, { ...none, ...rule }, { now, needed }).map(({ base }) => base);
}

describe("chooseExpired", () => {
  const five = [3, 1, 5, 2, 4].map((days) => taken(days));
  const hours = [0, 1, 5.9, 6, 7].map((each) => taken(each / 24));
  const ofPairs = ["1.13.0", "1.12.0", "1.13.0", "1.12.0"].map((talos, index) =>
    taken(index + 1, talos),
  );
  const broken = (days: number, talos?: string) => ({ ...taken(days, talos), isComplete: false });
  const highestVersions = { talos: "1.13.0", kubernetes: "1.35.1" };
  const mixed = stored("d1", { ...taken(1).manifest, highestVersions });
  const newest = { newest: 1 };
  const pairs = { newest: 1, perVersionPair: true };
  const cases: readonly [string, typeof five, Partial<Retention>, string, string[]?][] = [
    ["the newest N", five, { newest: 2 }, "d3 d4 d5"],
    ["all if there are fewer than N", five, { newest: 9 }, ""],
    ["those of the last days", five, { youngerThanMs: 3 * day }, "d3 d4 d5"],
    ["the newest, however old", five, { youngerThanMs: day / 2 }, "d2 d3 d4 d5"],
    ["recent ones, which a new run may depend on", hours, newest, `d${6 / 24} d${7 / 24}`],
    ["the newest of each version pair", ofPairs, pairs, "d3 d4"],
    [
      "the one from before an upgrade next to one with mixed versions",
      [mixed, taken(2), taken(3)],
      pairs,
      "d3",
    ],
    ["what an unfinished run needs", five, newest, "d2 d3 d4", ["d5", "d9"]],
    ["the last complete one", [broken(1), broken(2), taken(3), taken(4)], newest, "d2 d4"],
    [
      "the last complete one of a version pair",
      [broken(1, "1.13.0"), taken(2, "1.13.0"), taken(3, "1.13.0")],
      pairs,
      "d3",
    ],
  ];
  for (const [title, backups, rule, gone, needed] of cases) {
    it(`keeps ${title}`, () => {
      assert.equal(expired(backups, rule, needed).join(" "), gone);
    });
  }

  it("always keeps the newest, the needed, and anything that a rule keeps", () => {
    const backups = fc.uniqueArray(fc.integer({ min: 0, max: 400 }), { maxLength: 30 });
    const rules = fc.record({
      newest: fc.option(fc.integer({ min: 1, max: 40 }), { nil: undefined }),
      youngerThanMs: fc.option(fc.integer({ min: 1, max: 400 * day }), { nil: undefined }),
      perVersionPair: fc.boolean(),
    });
    fc.assert(
      fc.property(backups, rules, fc.nat(400), (days, rule, need) => {
        const all = days.map((each) => taken(each, each % 3 === 0 ? "1.12.0" : "1.13.0"));
        const gone = new Set(expired(all, rule, [`d${String(need)}`]));
        assert.ok(!gone.has(`d${String(Math.min(...days))}`));
        assert.ok(!gone.has(`d${String(need)}`));
        const alone = expired(all, { ...none, newest: rule.newest ?? 1 });
        for (const base of gone) assert.ok(alone.includes(base));
        if (rule.youngerThanMs !== undefined) {
          for (const each of days) {
            if (each * day < rule.youngerThanMs) assert.ok(!gone.has(`d${String(each)}`));
          }
        }
      }),
    );
  });
});

describe("orphansAmong", () => {
  const base = "demo-7-20261123T013000Z";
  const configuration = `${base}.cp-1.example.machine-configuration.yaml`;
  const half = [`${base}.snapshot`, `${base}.snapshot.age`, configuration, `${configuration}.age`];
  const complete = [...half, `${base}.manifest.json`];
  const other = "demo-8-20261123T013000Z.snapshot";
  const foreign = ["demo-2-7-20261123T013000Z.snapshot", "other-7-20261123T013000Z.snapshot"];
  const odd = [`${base}.bad`, `${base}.tar`, "demo-7.snapshot", "snapshot"];
  const cases: readonly [string, string[], string[], number?][] = [
    ["the files of a backup without a manifest", half, half],
    ["none within a day after they were written", half, [], day - 1],
    ["none of a backup that has its manifest", complete, []],
    ["only those of the backup without a manifest", [...complete, other], [other]],
    ["no unrelated files", [...foreign, ...odd], []],
  ];
  for (const [title, names, orphans, now = day] of cases) {
    it(`finds ${title}`, () => {
      const files = names.map((name) => ({ name, modified: 0 }));
      const found = orphansAmong(files, { clusterName: "demo", now });
      assert.deepEqual(
        found.map(({ name }) => name),
        orphans,
      );
    });
  }
});
