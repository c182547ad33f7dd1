import assert from "node:assert/strict";
import { earlierBackups, withBackup } from "../../../../provider/report/upgrade-backups";

const path = (base: string): string => `/backups/${base}.snapshot`;
const backup = (base: string) => ({ path: path(base), size: 1, sha256: "ab", etcdRevision: 1 });
const reportOf = (...bases: readonly string[]) => ({
  backup: null,
  backups: bases.map(backup).reduce(withBackup, []),
});
/** The Lease has the path of the last run's backup, and the names of earlier ones, newest first. */
const leaseOf = (last: string, ...neededBackups: readonly string[]) => [
  { backup: path(last), neededBackups },
];

describe("earlierBackups", () => {
  for (const [title, report, lease, paths] of [
    ["a new upgrade", undefined, [], []],
    ["runs on this machine", reportOf("a", "b"), leaseOf("b", "a"), [path("a"), path("b")]],
    ["runs on other machines", undefined, leaseOf("c", "b", "a"), ["a", "b", path("c")]],
    ["a later run elsewhere", reportOf("a"), leaseOf("b", "a"), [path("a"), path("b")]],
    ["a report of 0.2.0", { backup: backup("b") }, leaseOf("b", "a"), ["a", path("b")]],
    [
      "a Lease that dropped the oldest",
      reportOf("a"),
      leaseOf("c", "b"),
      [path("a"), "b", path("c")],
    ],
  ] as const)
    it(`lists each once, the one from before the upgrade first: ${title}`, () => {
      assert.deepEqual(
        earlierBackups(report, lease).map((each) => [each.path, each.beforeUpgrade]),
        paths.map((each, index) => [each, index === 0]),
      );
    });
});

describe("withBackup", () => {
  it("does not list a reused backup again", () => {
    const { backups } = reportOf("a");
    assert.deepEqual(withBackup(backups, { ...backup("a"), reused: true }), backups);
  });
});
