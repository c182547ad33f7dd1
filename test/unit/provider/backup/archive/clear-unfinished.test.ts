import assert from "node:assert/strict";
import {
  removeFailedSnapshots,
  removeLeftovers,
} from "../../../../../provider/backup/archive/clear-unfinished";
import { disk, backupDir } from "../stored-backups";

const dayMs = 86_400_000;
const at = (day: number, ending: string, cluster = "demo.5f0c") =>
  `${cluster}-202611${String(day)}T013000Z${ending}`;

interface Case {
  readonly name: string;
  readonly files: readonly string[];
  readonly kept: readonly string[];
  /** Age of all files. Defaults to one day. */
  readonly ageMs?: number;
  /** Base names that an unfinished run needs. */
  readonly needed?: readonly string[];
}

function itRemoves(
  clear: typeof removeFailedSnapshots,
  what: string,
  cases: readonly Case[],
): void {
  const run = async (
    files: readonly string[],
    { ageMs = dayMs, needed = () => Promise.resolve<readonly string[]>([]), list = true } = {},
  ) => {
    const ports = disk(ageMs);
    for (const name of files) ports.files.writeBytes(`${backupDir}/${name}`, Buffer.from(name));
    const broken = { list: () => Promise.reject(new Error("the disk is gone")) };
    await clear(
      { ...ports, files: { ...ports.files, ...(list ? {} : broken) } },
      { directory: backupDir, clusterName: "demo", clusterUid: "5f0c", needed },
    );
    const kept = [...ports.files.contents.keys()].map((path) => path.slice(backupDir.length + 1));
    return { kept, lines: ports.lines };
  };

  for (const { name, files, kept, ageMs, needed = [] } of cases) {
    it(name, async () => {
      const options = { needed: () => Promise.resolve(needed) };
      const cleared = await run(files, ageMs === undefined ? options : { ageMs, ...options });
      assert.deepEqual(cleared.kept, kept);
      const gone = files.filter((file) => !kept.includes(file));
      assert.equal(cleared.lines.length, gone.length);
      for (const file of gone)
        assert.ok(
          cleared.lines.some((line) => line.startsWith(`Removed ${file} from ${backupDir}: `)),
        );
    });
  }

  it("looks up needed backups only if there is something to remove, and removes nothing if that fails", async () => {
    const needed = () => Promise.reject(new Error("configmaps is forbidden"));
    assert.deepEqual((await run(["demo-7-20261121T013000Z.snapshot"], { needed })).lines, []);
    const files = [21, 22].map((day) => at(day, ".untried"));
    const { kept, lines } = await run(files, { needed });
    assert.deepEqual(kept, files);
    assert.deepEqual(lines, [`Cannot remove ${what} from ${backupDir}: configmaps is forbidden`]);
  });

  it("warns if the directory cannot be read", async () => {
    const { lines } = await run([], { list: false });
    assert.deepEqual(lines, [`Cannot remove ${what} from ${backupDir}: the disk is gone`]);
  });
}

describe("removeFailedSnapshots", () => {
  const untried = [21, 22, 23].map((day) => at(day, ".untried.age"));
  const bad = [21, 22, 23].map((day) => at(day, ".bad"));
  const ofOthers = [
    // Another name, the same name with another UID, and a name without a UID as 0.2.0 wrote it.
    ...["demo-2.5f0c", "demo.77aa", "demo"].flatMap((cluster) =>
      [21, 22].map((day) => at(day, ".bad", cluster)),
    ),
    "demo-7-20261121T013000Z.snapshot",
    at(21, ".unproven"),
    "demo-notes.bad",
    "0.bad",
    at(23, ".bad"),
  ];
  itRemoves(removeFailedSnapshots, "unfinished snapshots", [
    {
      name: "keeps the newest of each kind",
      files: [...untried, ...bad],
      kept: [untried, bad].flatMap((kind) => kind.slice(2)),
    },
    {
      name: "does not count a partial snapshot as the newest",
      files: [...bad.slice(0, 2), `${bad[2] ?? ""}.part`],
      kept: [bad[1] ?? "", `${bad[2] ?? ""}.part`],
    },
    {
      name: "keeps a snapshot that an unfinished run relies on",
      files: bad,
      kept: [bad[0] ?? "", bad[2] ?? ""],
      needed: [at(21, "")],
    },
    {
      name: "keeps an encrypted snapshot that an unfinished run relies on",
      files: untried,
      kept: [untried[0] ?? "", untried[2] ?? ""],
      needed: [at(21, "")],
    },
    { name: "keeps files of other clusters and other software", files: ofOthers, kept: ofOthers },
  ]);
});

describe("removeLeftovers", () => {
  const snapshots = [".unproven", ".unproven.age", ".untried"].map((ending) => at(23, ending));
  const remains = [
    ...snapshots,
    at(23, ".unproven.part"),
    `.${at(23, ".snapshot.age.0123456789ab.part", "demo-7")}`,
    `.${at(23, ".manifest.json.0123456789ab.part", "demo-7")}`,
  ];
  const others = [
    at(23, ".manifest.json", "demo-7"),
    at(23, ".snapshot", "demo-7"),
    at(23, ".snapshot.age", "demo-8"),
    at(23, ".cp-1.machine-configuration.yaml", "demo-7"),
    at(23, ".cp-1.machine-configuration.yaml.age", "demo-8"),
    at(23, ".bad"),
    at(23, ".unproven", "demo-2.5f0c"),
    at(23, ".untried", "demo.77aa"),
    at(23, ".untried", "demo"),
    at(23, ".snapshot", "demo-2-9"),
    `.${at(23, ".snapshot.0123456789ab.part", "demo-2-9")}`,
    at(23, ".unproven", "other"),
    "demo.snapshot",
    "demo-notes.txt",
    ".gitignore",
  ];
  itRemoves(removeLeftovers, "files left by killed runs", [
    { name: "removes files left by killed runs", files: remains, kept: [] },
    {
      name: "keeps files that may still be in use",
      files: remains,
      kept: remains,
      ageMs: dayMs - 1,
    },
    {
      name: "keeps the snapshot that an unfinished run relies on",
      files: remains,
      kept: snapshots,
      needed: [at(23, "")],
    },
    {
      name: "keeps complete files, failed snapshots and unrelated files",
      files: others,
      kept: others,
    },
  ]);
});
