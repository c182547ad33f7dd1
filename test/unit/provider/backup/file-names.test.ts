import assert from "node:assert/strict";
import fc from "fast-check";
import {
  assertStoredName,
  backupName,
  baseOfLocation,
  baseOfSnapshot,
  isBackupFile,
  isStoredName,
  manifestNameFor,
  withoutEncryptedSuffix,
  workName,
} from "../../../../provider/backup/file-names";
import { StoreError } from "../../../../provider/backup/ports";

const noon = Date.UTC(2026, 10, 23, 12, 0, 5);
const base = "demo-4711-20261123T013000Z";

/** One test for each text, so that a failure names it. */
function table<Value>(
  read: (text: string) => Value,
  cases: readonly (readonly [Value, readonly string[]])[],
): void {
  for (const [expected, texts] of cases)
    for (const text of texts)
      it(`returns ${String(expected)} for ${JSON.stringify(text).slice(0, 60)}`, () => {
        assert.equal(read(text), expected);
      });
}

describe("workName", () => {
  it("contains the cluster and time, and sorts by time", () => {
    const cluster = { clusterName: "admin@demo", clusterUid: "5f0c" };
    assert.equal(workName(cluster, noon), "admin@demo.5f0c-20261123T120005Z");
    assert.ok(workName(cluster, noon) < workName(cluster, noon + 1000));
  });

  it("is a safe file name for any cluster name", () => {
    const names = fc.oneof(
      fc.string(),
      fc.constantFrom("../../x", "..", "a/b", "-rf", "_a", "@a", ""),
    );
    fc.assert(
      fc.property(names, (name) => {
        assert.match(
          workName({ clusterName: name, clusterUid: name }, noon),
          /^[A-Za-z0-9][A-Za-z0-9._@-]*-20261123T120005Z$/,
        );
      }),
    );
  });
});

describe("backupName", () => {
  it("contains the cluster, revision and time", () => {
    const name = backupName({ clusterName: "admin@demo", revision: 4711, takenAt: noon });
    assert.equal(name, "admin@demo-4711-20261123T120005Z");
  });
});

describe("baseOfLocation", () => {
  const endings = ["snapshot", "snapshot.age", "bad", "bad.age", "untried", "unproven.age"];
  table(baseOfLocation, [
    ["demo-7-t", [...endings.map((each) => `/srv/demo-7-t.${each}`), "s3://b/p/demo-7-t.snapshot"]],
    [undefined, ["", "/srv/demo.badly", "/srv/.snapshot/x", "a".repeat(500_000)]],
  ]);
});

describe("baseOfSnapshot, manifestNameFor and withoutEncryptedSuffix", () => {
  table(
    (name) => [baseOfSnapshot(name), manifestNameFor(name), withoutEncryptedSuffix(name)].join(),
    [
      ["demo-1,demo-1.manifest.json,demo-1.snapshot", ["demo-1.snapshot", "demo-1.snapshot.age"]],
      [",,db", ["db", "db.age"]],
    ],
  );
});

describe("isStoredName", () => {
  table(isStoredName, [
    [true, ["demo-20261123T120000Z.snapshot", "a", "demo@1_2.snapshot.age", "a".repeat(255)]],
    [false, ["", ".", "..", "../a", "a/b", "a\\b", ".hidden", "a b", "ä", "a\n", "a".repeat(256)]],
  ]);
});

describe("assertStoredName", () => {
  it("reports the name and the location", () => {
    assert.throws(() => {
      assertStoredName("/srv/backups", "../etc");
    }, new StoreError('/srv/backups: invalid file name "../etc": only letters, digits and ._@- are allowed.'));
    assertStoredName("/srv/backups", "etc");
  });
});

describe("isBackupFile", () => {
  const endings = ["snapshot", "cp-1.example.org.machine-configuration.yaml"];
  table(isBackupFile, [
    [
      true,
      [
        ...endings.flatMap((ending) => [`${base}.${ending}`, `${base}.${ending}.age`]),
        `${base}.manifest.json`,
      ],
    ],
    [
      false,
      [
        ...["a.snapshot", "demo-20261123T013000Z.snapshot", "demo-4711-20261123.snapshot"],
        ...["snapshot.gz", "bad", "machine-configuration.yaml"].map((each) => `${base}.${each}`),
      ],
    ],
  ]);
});
