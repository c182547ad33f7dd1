import { join } from "node:path";
import { readdirSync, writeFileSync } from "node:fs";
import assert from "node:assert/strict";
import fc from "fast-check";
import type { CommandResult, Talosctl } from "../../../../../provider/ports";
import {
  chooseMembers,
  describeFailure,
  memberProblems,
  takeSnapshot,
} from "../../../../../provider/backup/snapshot/take-snapshot";
import { backupSubjectOf } from "../../../../../provider/backup/subject";
import type { EtcdView } from "../../../../../provider/model/snapshot";
import { assertLike } from "../../../../support/assert-like";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { buildSnapshot, withEtcdView } from "../../../../support/snapshot-builder";
import { withTempDirectory } from "../../../../support/temp-directory";
import { invertBytes, quietPorts } from "../support";

describe("takeSnapshot", () => {
  it("keeps a file that talosctl rejected, and removes the partial file", async () => {
    await withTempDirectory(async (directory) => {
      const talosctl: Pick<Talosctl, "etcdSnapshot"> = {
        etcdSnapshot: (_node, path) => {
          writeFileSync(path, "etcd");
          writeFileSync(`${path}.part`, "half");
          return Promise.resolve(buildCommandResult({ exitCode: 1, stderr: "the hash differs" }));
        },
      };
      const subject = backupSubjectOf(buildSnapshot());
      const taking = takeSnapshot(
        { ...quietPorts, talosctl: talosctl as Talosctl },
        {
          subject,
          directory,
          clearPath: join(directory, "snapshot"),
          base: join(directory, "demo"),
          deadlineMs: 1_000,
          encrypt: invertBytes,
        },
        chooseMembers(subject),
      );
      await assert.rejects(taking, /Code: BACKUP_FAILED/);
      assert.deepEqual(readdirSync(directory), ["demo.bad.age"]);
    });
  });
});

function namesOf(snapshot = buildSnapshot()): string {
  return chooseMembers(snapshot)
    .map(({ node }) => node.replace("demo-control-plane-", ""))
    .join(" ");
}

describe("chooseMembers", () => {
  const behind = { raftIndex: 100_000, raftAppliedIndex: 99_999 };
  const ahead = { raftIndex: 100_000, raftAppliedIndex: 100_000 };
  const cases: readonly [string, readonly Partial<EtcdView>[], string][] = [
    ["the leader last", [], "2 3 1"],
    [
      "the leader when no other is healthy",
      [{}, { errors: ["etcdserver: corrupt"] }, { leaderId: "0000000000000000" }],
      "1",
    ],
    ["no learner", [{}, { isLearner: true }], "3 1"],
    ["no member with unapplied entries", [ahead, behind, ahead], "3 1"],
    ["the leader when all others lag behind", [ahead, behind, behind], "1"],
  ];
  for (const [title, changes, names] of cases) {
    it(`selects ${title}`, () => {
      const snapshot = changes.reduce(
        (all, change, index) =>
          withEtcdView(all, `demo-control-plane-${String(index + 1)}`, change),
        buildSnapshot(),
      );
      assert.equal(namesOf(snapshot), names);
    });
  }

  it("does not depend on the order of the views", () => {
    const snapshot = buildSnapshot({ controlPlaneNodes: 5 });
    const views = [...snapshot.etcd];
    fc.assert(
      fc.property(fc.shuffledSubarray(views, { minLength: 5 }), (etcd) => {
        assert.deepEqual(namesOf({ ...snapshot, etcd }), namesOf(snapshot));
      }),
    );
  });
});

describe("memberProblems", () => {
  const { etcd } = buildSnapshot();
  const [healthy] = etcd;
  assert.ok(healthy);
  const problemsOf = (change: Partial<EtcdView>) => memberProblems({ ...healthy, ...change }, etcd);

  it("finds none for a healthy member or a NOSPACE alarm", () => {
    assert.deepEqual(problemsOf({}), []);
    assert.deepEqual(problemsOf({ alarms: ["NOSPACE 8e9e05c521646940"] }), []);
  });

  it("lists everything that could make a snapshot incomplete", () => {
    const errors = ["etcdserver: something new"];
    const alarms = ["NOSPACE 8e9e05c521646940", "CORRUPT 0000000000000000"];
    const raftAppliedIndex = healthy.raftIndex - 1;
    const fault = {
      isLearner: true,
      leaderId: "0000000000000000",
      errors,
      alarms,
      raftAppliedIndex,
    };
    assertLike(problemsOf(fault), [
      "… learner",
      "… no leader",
      "… apply 1 committed …",
      "etcdserver: something new",
      "… alarm CORRUPT 0000000000000000",
    ]);
  });
});

describe("describeFailure", () => {
  const ended = { exitCode: undefined };
  const cases: readonly [string, Partial<CommandResult>, string][] = [
    [
      "quotes the last line",
      { stderr: "WARNING: server is older\nerror reading: rpc error: unavailable\n" },
      "error reading: rpc error: unavailable",
    ],
    ["truncates a long line", { stderr: "x".repeat(5000) }, "x".repeat(300)],
    ["reports an exit code", {}, "talosctl exited with code 1"],
    ["reports a timeout", { ...ended, timedOut: true }, "talosctl timed out after 600 s"],
    ["reports a signal", { ...ended, signal: "SIGINT" }, "talosctl was terminated by SIGINT"],
  ];
  for (const [title, end, expected] of cases) {
    it(title, () => {
      const failed = buildCommandResult({ exitCode: 1, durationMs: 600_000, ...end });
      assert.equal(describeFailure(failed), expected);
    });
  }
});
