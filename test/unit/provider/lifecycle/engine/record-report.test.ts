import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { recordReport } from "../../../../../provider/lifecycle/engine/record-report";
import { outputsAfterRun } from "../../../../../provider/lifecycle/engine/outputs";
import type { BackupState, LastUpgrade, UpgradeReport } from "../../../../../provider/model/state";
import { newestReport } from "../../../../../provider/report/report";
import { rolledBackFrom } from "../../../../../provider/report/reported-nodes";
import type { RunResult } from "../../../../../provider/run/job/run-result";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { tempDirectory } from "../../../../support/temp-directory";
import { quietPorts } from "../../backup/support";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import {
  oldClusterUid,
  oldFile,
  oldReportName,
} from "../../../../integration/compatibility/old-files";
import { sampleError } from "../../../../support/sample-error";

const backup = (name: string): BackupState => ({
  ...{ path: `/backups/${name}.snapshot`, size: 1, sha256: "ab", etcdRevision: 1 },
});

const stopped = sampleError("RUN_STOPPED", { values: { where: "before w-2 went down" } });

const unfinished = [{ backup: undefined, neededBackups: [] }];

describe("recordReport", () => {
  let directory: string;
  let now: number;

  beforeEach(() => {
    directory = tempDirectory();
    now = Date.parse("2027-01-01T10:00:00Z");
  });

  async function start(
    clusterUid: string,
    given: Partial<Parameters<typeof recordReport>[0]> & { readonly talosVersion?: string } = {},
  ) {
    const snapshot = {
      ...buildSnapshot({ talosVersion: given.talosVersion ?? "1.12.0" }),
      clusterUid,
    };
    const writes: Promise<void>[] = [];
    const writeText: typeof systemFiles.writeText = (...written) => {
      const writing = systemFiles.writeText(...written);
      writes.push(writing);
      return writing;
    };
    const recorder = await recordReport(
      {
        ...{ request: buildRequest({ backupDirectory: directory }), cluster: "demo", snapshot },
        ...{ holder: "ana", reporter: quietPorts.reporter, unfinished: [], stored: undefined },
        ...given,
      },
      {
        files: { ...systemFiles, writeText },
        clock: { now: () => now, sleep: () => Promise.resolve() },
      },
    );
    const end = async (taken: BackupState | undefined, error?: UpgradeError) => {
      now += 60_000;
      const result: RunResult = {
        ...(error === undefined ? { kind: "done" } : { kind: "failed", error }),
        ...{ before: snapshot, snapshot, pending: [], changed: [], backup: taken },
        ...{ talosctl: undefined, started: now, finished: now, durations: {}, checks: [] },
        ...{ fallbacks: [], cleared: [] },
      };
      return { ...result, report: await recorder.end(result) };
    };
    const kill = async (taken: BackupState) => {
      recorder.noteBackup(taken);
      await new Promise(setImmediate);
      await Promise.all(writes);
      now += 60_000;
    };
    return { end, kill };
  }

  const pathsIn = ({ backups = [] }: Pick<UpgradeReport, "backups">) =>
    backups.map(({ path, beforeUpgrade }) => [path, beforeUpgrade]);

  it("keeps apart two clusters of one name that start in the same second", async () => {
    const [one, other] = await Promise.all([start("a"), start("b")]);
    const [, ofOther] = await Promise.all([
      one.end(backup("a1"), stopped),
      other.end(backup("b1"), stopped),
    ]);
    const { report } = await (await start("a", { unfinished })).end(backup("a2"));
    assert.deepEqual(pathsIn(report), [
      [backup("a1").path, true],
      [backup("a2").path, false],
    ]);
    assert.deepEqual(await newestReport({ directory, clusterUid: "a" }, systemFiles), report);
    assert.deepEqual(
      await newestReport({ directory, clusterUid: "b" }, systemFiles),
      ofOther.report,
    );
  });

  it("stores the error's code", async () => {
    const { report } = await (await start("a")).end(backup("1"), stopped);
    assert.equal(report.runs[0]?.code, stopped.code);
  });

  it("keeps the version that a run installed and a later one rolled back", async () => {
    await (await start("a")).kill(backup("1"));
    await (await start("a", { unfinished, talosVersion: "1.13.0" })).end(undefined, stopped);
    const { report } = await (await start("a", { unfinished })).end(undefined);
    assert.deepEqual([...new Set(report.nodes.map(rolledBackFrom))], ["1.13.0"]);
  });

  it("reduces the error of a resumed run to one line without advice", async () => {
    const first = await (await start("a")).end(backup("1"), stopped);
    assert.equal(first.report.runs[0]?.problem, stopped.message);
    const { report } = await (await start("a", { unfinished })).end(backup("2"));
    assert.match(report.runs[0]?.problem ?? "", /^.*before w-2 went down\. \(RUN_STOPPED\)$/);
  });

  for (const [title, second, count] of [
    ["takes another", backup("2"), 2],
    ["only has to verify", undefined, 1],
  ] as const)
    it(`gives lastUpgrade the start and backup of a killed run when the next one ${title}`, async () => {
      await (await start("a")).kill(backup("1"));
      const facts = await (await start("a", { unfinished, talosVersion: "1.13.0" })).end(second);
      const last = outputsAfterRun({}, facts, undefined)["lastUpgrade"] as LastUpgrade;
      assert.deepEqual(
        [last.from.talosVersion, last.started],
        ["1.12.0", "2027-01-01T10:00:00.000Z"],
      );
      assert.deepEqual(last.backups?.[0], { ...backup("1"), beforeUpgrade: true });
      assert.deepEqual([last.backups.length, last.backup], [count, second ?? backup("1")]);
    });

  it("does not resume a stale file when state has a later report, nor another cluster's state", async () => {
    const { report: old } = await (await start("a")).end(backup("1"), stopped);
    const runs = [{ began: "2027-02-01T10:00:00Z", ended: "2027-02-01T11:00:00Z", by: "ci" }];
    now = Date.parse("2027-03-01T10:00:00Z");
    for (const [uid, stored] of [
      ["a", { ...old, runs }],
      ["b", old],
    ] as const) {
      const { report } = await (await start(uid, { unfinished, stored })).end(backup("2"));
      assert.equal(report.runs.length, 1);
    }
  });

  it("resumes a report of 0.2.0 in its file, for its cluster only", async () => {
    writeFileSync(join(directory, oldReportName), oldFile("report-stopped"));
    const { report } = await (await start(oldClusterUid, { unfinished })).end(backup("2"), stopped);
    assert.deepEqual(readdirSync(directory), [oldReportName]);
    assert.deepEqual(pathsIn(report), [
      ["/srv/talos-backups/demo-2408-20261226T101455Z.snapshot", true],
      [backup("2").path, false],
    ]);
    const other = await (await start("b", { unfinished })).end(backup("b1"));
    assert.equal(other.report.runs.length, 1);
    assert.deepEqual(
      await newestReport({ directory, clusterUid: oldClusterUid }, systemFiles),
      report,
    );
  });
});
