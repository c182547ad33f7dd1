import assert from "node:assert/strict";
import type { ErrorCode } from "../../../../provider/errors/catalogue";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import {
  historyAfterObservation,
  historyAfterRun,
  type HistoryContext,
} from "../../../../provider/gate/version-history";
import type { VersionHistory } from "../../../../provider/model/gate";
import type { RunResult } from "../../../../provider/run/run-result";
import { buildSnapshot } from "../../../support/snapshot-builder";

type Event = (history: VersionHistory | undefined, context: HistoryContext) => VersionHistory;

const at = (talosVersion: string) => buildSnapshot({ talosVersion });

const seen =
  (version: string, change: object = {}): Event =>
  (history, context) =>
    historyAfterObservation(history, at(version), { ...context, ...change });

const run =
  (from: string, to: string, code?: ErrorCode, change: Partial<HistoryContext> = {}): Event =>
  (history, context) => {
    const ending = code ? { kind: "failed", error: new UpgradeError(code) } : { kind: "done" };
    const facts = { before: at(from), snapshot: at(to), changed: from === to ? [] : ["…"] };
    return historyAfterRun(history, { ...facts, ...ending } as unknown as RunResult, {
      ...context,
      ...change,
    });
  };

const begunAt = (startedAt: number) => ({
  unfinished: [{ startedAt, step: undefined, target: { talos: "1.13.1" } }],
});

describe("the version history of a cluster that was adopted with Talos 1.13.0 at time 0", () => {
  const [old, next] = ["1.13.0", "1.13.1"];
  // Event n happens at time n.
  const cases: readonly [string, Event[], talos: string, lastRun?: string][] = [
    ["another observation", [seen(old)], "1.13.0@0"],
    ["a manual upgrade", [seen(next)], "1.13.0@0 1.13.1@1"],
    ["an upgrade", [run(old, next)], "1.13.0@0 1.13.1@1", "succeeded"],
    ["a rollback", [run(old, next), run(next, old)], "1.13.0@2", "succeeded"],
    ["a manual rollback that is undone", [run("1.12.0", old)], "1.13.0@1", "succeeded"],
    ["a refusal", [run(old, old, "DISK_FULL")], "1.13.0@0", "refused"],
    ["a stop before the verification", [run(old, next, "RUN_STOPPED")], "1.13.0@0", "stopped"],
    [
      "a stop and a refresh",
      [run(old, next, "RUN_STOPPED"), seen(next, begunAt(0))],
      "1.13.0@0",
      "stopped",
    ],
    [
      "a stop and its resumption",
      [run(old, next, "RUN_STOPPED"), run(next, next, undefined, begunAt(0))],
      "1.13.0@0 1.13.1@2",
      "succeeded",
    ],
    [
      "a stop and a failed verification",
      [run(old, next, "RUN_STOPPED"), run(next, next, "DISK_FULL", begunAt(0))],
      "",
      "failed",
    ],
    ["a failure", [run(old, next, "DISK_FULL")], "", "failed"],
    [
      "a failure and its resumption",
      [run(old, next, "DISK_FULL"), run(next, next, undefined, begunAt(0))],
      "1.13.1@2",
      "succeeded",
    ],
    ["a failure and a refresh", [run(old, next, "DISK_FULL"), seen(next)], "", "failed"],
    [
      "a failure and an up with nothing to do",
      [run(old, next, "DISK_FULL"), seen(next, { isDone: true })],
      "1.13.1@2",
      "succeeded",
    ],
    [
      "a killed change of schematic",
      [
        seen(old, {
          unfinished: [{ startedAt: 0, step: { name: "upgrade-workers" }, target: {} }],
        }),
      ],
      "",
      "failed",
    ],
    ["a killed run and a refresh", [seen(next, begunAt(0))], "", "failed"],
    [
      "a killed run and its resumption",
      [run(old, next, undefined, begunAt(0))],
      "1.13.1@1",
      "succeeded",
    ],
    ["a fallback that is cleared", [seen(old, { hasFallbacks: true }), seen(old)], "1.13.0@2"],
  ];
  for (const [what, events, talos, lastRun] of cases)
    it(`is "${talos}" after ${what}`, () => {
      const history = [seen(old), ...events].reduce<VersionHistory | undefined>(
        (stored, event, now) => event(stored, { now, unfinished: [], hasFallbacks: false }),
        undefined,
      );
      const entries = history?.talos.map((each) => `${each.version}@${Date.parse(each.since)}`);
      assert.deepEqual([entries?.join(" "), history?.lastRun?.result], [talos, lastRun]);
    });
});
