import assert from "node:assert/strict";
import { clearFailed, clearRemains } from "../../../../../provider/backup/archive/clear-unfinished";
import { disk, folder } from "../stored-backups";

const dayMs = 86_400_000;
const at = (day: number, ending: string, cluster = "demo.5f0c") =>
  `${cluster}-202611${String(day)}T013000Z${ending}`;

interface Case {
  readonly name: string;
  readonly files: readonly string[];
  readonly stays: readonly string[];
  /** Of all files. Default: a day. */
  readonly ageMs?: number;
  /** Bases that an unfinished run needs. */
  readonly needed?: readonly string[];
}

function itClears(clear: typeof clearFailed, what: string, cases: readonly Case[]): void {
  const run = async (
    files: readonly string[],
    { ageMs = dayMs, needed = () => Promise.resolve<readonly string[]>([]), list = true } = {},
  ) => {
    const ports = disk(ageMs);
    for (const name of files) ports.files.writeBytes(`${folder}/${name}`, Buffer.from(name));
    const broken = { list: () => Promise.reject(new Error("the disk is gone")) };
    await clear(
      { ...ports, files: { ...ports.files, ...(list ? {} : broken) } },
      { directory: folder, clusterName: "demo", clusterUid: "5f0c", needed },
    );
    const stays = [...ports.files.contents.keys()].map((path) => path.slice(folder.length + 1));
    return { stays, lines: ports.lines };
  };

  for (const { name, files, stays, ageMs, needed = [] } of cases) {
    it(name, async () => {
      const asking = { needed: () => Promise.resolve(needed) };
      const cleared = await run(files, ageMs === undefined ? asking : { ageMs, ...asking });
      assert.deepEqual(cleared.stays, stays);
      const gone = files.filter((file) => !stays.includes(file));
      assert.equal(cleared.lines.length, gone.length);
      for (const file of gone)
        assert.ok(
          cleared.lines.some((line) => line.startsWith(`Removed ${file} from ${folder}: `)),
        );
    });
  }

  it("asks what is needed only if something would go, and removes nothing without an answer", async () => {
    const needed = () => Promise.reject(new Error("configmaps is forbidden"));
    assert.deepEqual((await run(["demo-7-20261121T013000Z.snapshot"], { needed })).lines, []);
    const files = [21, 22].map((day) => at(day, ".untried"));
    const { stays, lines } = await run(files, { needed });
    assert.deepEqual(stays, files);
    assert.deepEqual(lines, [`Cannot remove ${what} from ${folder}: configmaps is forbidden`]);
  });

  it("warns if the folder cannot be read", async () => {
    const { lines } = await run([], { list: false });
    assert.deepEqual(lines, [`Cannot remove ${what} from ${folder}: the disk is gone`]);
  });
}

describe("clearFailed", () => {
  const untried = [21, 22, 23].map((day) => at(day, ".untried.age"));
  const killed = [21, 22, 23].map((day) => at(day, ".unproven"));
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
  itClears(clearFailed, "unfinished snapshots", [
    {
      name: "leaves the newest of each kind",
      files: [...untried, ...killed, ...bad],
      stays: [untried, killed, bad].flatMap((kind) => kind.slice(2)),
    },
    {
      name: "leaves a snapshot that may still be written",
      files: [...untried, ...killed],
      stays: [...untried.slice(2), ...killed],
      ageMs: dayMs - 1,
    },
    {
      name: "does not count half of a snapshot as the newest",
      files: [...killed.slice(0, 2), `${killed[2] ?? ""}.part`],
      stays: [killed[1] ?? "", `${killed[2] ?? ""}.part`],
    },
    {
      name: "leaves one that an unfinished run went on with",
      files: bad,
      stays: [bad[0] ?? "", bad[2] ?? ""],
      needed: [at(21, "")],
    },
    {
      name: "leaves an encrypted one that an unfinished run went on with",
      files: untried,
      stays: [untried[0] ?? "", untried[2] ?? ""],
      needed: [at(21, "")],
    },
    { name: "leaves files of other clusters and programs", files: ofOthers, stays: ofOthers },
  ]);
});

describe("clearRemains", () => {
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
  itClears(clearRemains, "the leftovers of killed runs", [
    { name: "removes what killed runs left", files: remains, stays: [] },
    {
      name: "leaves what may still be written",
      files: remains,
      stays: remains,
      ageMs: dayMs - 1,
    },
    {
      name: "leaves the snapshot that an unfinished run went on with",
      files: remains,
      stays: snapshots,
      needed: [at(23, "")],
    },
    {
      name: "leaves whole files, failed snapshots, and files of other clusters and programs",
      files: others,
      stays: others,
    },
  ]);
});
