import { join } from "node:path";
import { readdirSync, writeFileSync } from "node:fs";
import assert from "node:assert/strict";
import fc from "fast-check";
import type { CommandResult, Talosctl } from "../../../../../provider/ports";
import {
  chooseMembers,
  describeFailure,
  memberComplaints,
  takeSnapshot,
} from "../../../../../provider/backup/snapshot/take-snapshot";
import { backupSubjectOf } from "../../../../../provider/backup/subject";
import type { EtcdView } from "../../../../../provider/model/snapshot";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { buildSnapshot, withEtcdView } from "../../../../support/snapshot-builder";
import { turned, unheard, withFolder } from "../support";

describe("takeSnapshot", () => {
  for (const [seal, name] of [
    [turned, "demo.bad.age"],
    [undefined, "demo.bad"],
  ] as const) {
    it(`keeps what talosctl itself found broken as ${name}, and removes what it began`, async () => {
      await withFolder(async (directory) => {
        const talosctl: Pick<Talosctl, "etcdSnapshot"> = {
          etcdSnapshot: (_node, path) => {
            writeFileSync(path, "etcd");
            writeFileSync(`${path}.part`, "half");
            return Promise.resolve(buildCommandResult({ exitCode: 1, stderr: "the hash differs" }));
          },
        };
        const subject = backupSubjectOf(buildSnapshot());
        const taking = takeSnapshot(
          { ...unheard, talosctl: talosctl as Talosctl },
          { subject, directory, base: join(directory, "demo"), deadlineMs: 1_000, seal },
          chooseMembers(subject),
        );
        await assert.rejects(taking, /Code: BACKUP_FAILED/);
        assert.deepEqual(readdirSync(directory), [name]);
      });
    });
  }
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
    ["none that has not applied what the others know", [ahead, behind, ahead], "3 1"],
    ["the leader when all others lag behind", [ahead, behind, behind], "1"],
  ];
  for (const [title, changes, names] of cases) {
    it(`asks ${title}`, () => {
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

describe("memberComplaints", () => {
  const { etcd } = buildSnapshot();
  const [healthy] = etcd;
  assert.ok(healthy);
  const complaintsOf = (change: Partial<EtcdView>) =>
    memberComplaints({ ...healthy, ...change }, etcd);

  it("are none about a healthy member, nor about one without space, which gives all that it holds", () => {
    assert.deepEqual(complaintsOf({}), []);
    assert.deepEqual(complaintsOf({ alarms: ["NOSPACE 8e9e05c521646940"] }), []);
  });

  it("name all that may keep a snapshot from being whole", () => {
    const errors = ["etcdserver: something new"];
    const alarms = ["NOSPACE 8e9e05c521646940", "CORRUPT 0000000000000000"];
    const raftAppliedIndex = healthy.raftIndex - 1;
    const degradation = {
      isLearner: true,
      leaderId: "0000000000000000",
      errors,
      alarms,
      raftAppliedIndex,
    };
    assert.deepEqual(complaintsOf(degradation), [
      "it is a learner",
      "it knows no leader",
      "it still has to apply 1 committed entries",
      "etcdserver: something new",
      "etcd raises the alarm CORRUPT 0000000000000000",
    ]);
  });
});

describe("describeFailure", () => {
  const ended = { exitCode: undefined };
  const cases: readonly [string, Partial<CommandResult>, string][] = [
    [
      "takes the last words",
      { stderr: "WARNING: server is older\nerror reading: rpc error: unavailable\n" },
      "error reading: rpc error: unavailable",
    ],
    ["stays one short line", { stderr: "x".repeat(5000) }, "x".repeat(300)],
    ["tells an exit code", {}, "talosctl ended with exit code 1"],
    ["tells a deadline", { ...ended, timedOut: true }, "talosctl did not end within 600 s"],
    ["tells a signal", { ...ended, signal: "SIGINT" }, "talosctl was ended by SIGINT"],
  ];
  for (const [title, end, told] of cases) {
    it(title, () => {
      const failed = buildCommandResult({ exitCode: 1, durationMs: 600_000, ...end });
      assert.equal(describeFailure(failed), told);
    });
  }
});
