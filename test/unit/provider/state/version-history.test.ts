import assert from "node:assert/strict";
import type { LastRun, VersionHistory } from "../../../../provider/model/gate";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { type BegunHop, nothingUnresolved } from "../../../../provider/model/unresolved";
import {
  historyAfterObservation,
  historyAfterRun,
  type Observation,
} from "../../../../provider/state/version-history";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

type Event = (history: VersionHistory | undefined, base: Observation) => VersionHistory;
type Cluster = string | ClusterSnapshot;

const [old, next, last, nextMinor] = ["1.12.0", "1.12.1", "1.12.2", "1.13.0"];
const worker = "demo-worker-1";
const time = (at: number): string => new Date(at).toISOString();

const on = (cluster: Cluster) =>
  typeof cluster === "string" ? buildSnapshot({ talosVersion: cluster }) : cluster;
const mixed = (talosVersion: string, ofWorker: string, more = {}) =>
  withNode(on(talosVersion), worker, { talosVersion: ofWorker, ...more });
const requesting = (talosVersion: string, more = {}) => ({
  request: buildRequest({ talosVersion, ...more }),
});
const planning = (...hops: [from: string, to: string][]) => ({
  hops: hops.map(([from, to]) => ({ kind: "talos", from, to, changes: [{ from, to }] })),
});
const hopTo = (to: string, goal = to) =>
  ({ kind: "talos", to, isUpgrade: true, goal: { talos: goal } }) as BegunHop;
const unfinished = (startedAt: number, hop?: BegunHop, failure?: string) => ({
  unresolved: { hasBegun: true, startedAt, hopAtStart: hop, begun: { talos: hop?.to }, failure },
});
const fellBack = (version: string) => ({
  fallbacks: [{ node: worker, image: `factory/installer/a:v${version}` }],
});
const was = (cluster: Cluster) => ({ storedNodes: on(cluster).nodes });

const seen =
  (cluster: Cluster, ...changes: object[]): Event =>
  (history, base) =>
    historyAfterObservation(history, Object.assign({ ...base, snapshot: on(cluster) }, ...changes));

const run =
  (
    from: Cluster,
    to: Cluster,
    result: LastRun["result"] = "succeeded",
    ...changes: object[]
  ): Event =>
  (history, base) => {
    const { hop, ...seen } = Object.assign({ ...base, snapshot: on(to) }, ...changes);
    const lastRun = { result, time: base.now, ...(result !== "succeeded" && { code: "CODE" }) };
    const started = time(Date.parse(base.now) - 5);
    return historyAfterRun(history, { before: on(from), started, hop, lastRun }, seen);
  };

/** The cluster is adopted at time 0. Event n ends at time 10 × n, and a run starts 5 earlier. */
function historyAfter(events: readonly Event[]): VersionHistory {
  const base = { ...requesting(last), hops: [], unresolved: nothingUnresolved, fallbacks: [] };
  let history: VersionHistory | undefined;
  for (const [index, event] of [seen(old), ...events].entries())
    history = event(history, { ...base, snapshot: on(old), now: time(10 * index) });
  return history ?? assert.fail();
}

/** A record is `patch@since`, with `>upgradeStarted` and `-until` if it has them. */
function describeRecords({ talos }: VersionHistory): string {
  const part = (sign: string, at?: string) => (at === undefined ? "" : sign + Date.parse(at));
  return talos
    .map(({ version, since, upgradeStarted, until }) =>
      [
        version.replace("1.12.", ""),
        part("@", since),
        part(">", upgradeStarted),
        part("-", until),
      ].join(""),
    )
    .join(" ");
}

describe("the version history of a cluster that was adopted with Talos 1.12.0", () => {
  const upgraded = run(old, next);
  const failed = run(old, mixed(old, next), "failed");
  const unreadable = {
    ...on(next),
    unreadable: [{ name: "a", address: "", role: undefined, reason: "" }],
  };
  const skipping = (talosVersion: string) =>
    ({
      ...on(next),
      unmanagedNodes: [{}, { skipped: { talosVersion } }],
    }) as unknown as ClusterSnapshot;
  const override = requesting(next, { overrides: [{ nodes: [worker], talosVersion: old }] });
  const toNextMinor = { ...requesting(nextMinor), ...planning([old, next], [next, nextMinor]) };
  const cases: readonly [string, Event[], records: string, rejected: string, lastRun?: string][] = [
    ["another observation", [seen(old)], "0@0", ""],
    ["a rebuild", [seen(old, { isRebuilt: true })], "0@0-10 0@10", ""],
    ["an upgrade by hand", [seen(next)], "0@0>10-10 1@10", ""],
    ["one with an unreadable node", [seen(unreadable)], "0@0>10-10", ""],
    ["one that skipped a worker", [seen(skipping(old))], "0@0>10", ""],
    ["one that included it", [seen(skipping(next))], "0@0>10-10 1@10", ""],
    ["an upgrade", [upgraded, seen(next)], "0@0>5-5 1@10", "", "succeeded"],
    ["a refusal", [run(old, old, "refused"), seen(next)], "0@0>20-20 1@20", "", "refused"],
    ["a stop between nodes", [run(old, mixed(old, next), "stopped")], "0@0>5", "", "stopped"],
    [
      "a stop before the verification",
      [run(old, next, "stopped"), seen(next, unfinished(10))],
      "0@0>5-5",
      "",
      "stopped",
    ],
    [
      "a stop and its resumption",
      [run(old, mixed(old, next), "stopped"), run(mixed(old, next), next)],
      "0@0>5-15 1@20",
      "",
      "succeeded",
    ],
    [
      "a stop and a newer version",
      [run(old, mixed(old, next), "stopped"), run(mixed(old, next), last)],
      "0@0>5-15 2@20",
      "1@20",
      "succeeded",
    ],
    ["a newer worker that has left", [seen(mixed(old, next)), seen(old)], "0@0", ""],
    ["a failure", [failed, seen(next)], "0@0>5-5", "1@10", "failed"],
    [
      "a failure before any node changed",
      [run(old, old, "failed", { hop: hopTo(next) })],
      "0@0>5",
      "1@10",
      "failed",
    ],
    [
      "a failed change of schematic",
      [run(old, old, "failed", { hop: { ...hopTo(old), isUpgrade: false } })],
      "0@0",
      "",
      "failed",
    ],
    [
      "a failed upgrade of a new worker",
      [run(old, old, "failed", { hop: hopTo(old) })],
      "",
      "0@10",
      "failed",
    ],
    ["a failure and a stop", [failed, run(next, next, "stopped")], "0@0>5-5", "1@10", "failed"],
    [
      "two failures and a success",
      [failed, failed, run(next, next)],
      "0@0>5-5 1@30",
      "1@10",
      "succeeded",
    ],
    [
      "a failure, and an up with nothing to do",
      [failed, seen(old, { isDone: true })],
      "0@0>5-5 0@20",
      "1@10",
      "succeeded",
    ],
    [
      "a failure of another stack's run",
      [seen(old, unfinished(3, hopTo(next), "CODE"))],
      "0@0>3",
      "1@10",
      "failed",
    ],
    ["a kill", [seen(next, unfinished(3, hopTo(next)))], "0@0>3-3", "", "failed"],
    [
      "a kill and its resumption",
      [run(next, next, "succeeded", unfinished(3, hopTo(next)))],
      "0@0>3-3 1@10",
      "",
      "succeeded",
    ],
    [
      "a kill and a newer version",
      [run(old, last, "succeeded", unfinished(3, hopTo(next)))],
      "0@0>3-5 2@10",
      "1@10",
      "succeeded",
    ],
    [
      "a kill after an upgrade",
      [upgraded, seen(next, unfinished(11))],
      "0@0>5-5 1@10",
      "",
      "failed",
    ],
    ["a fallback", [seen(old, fellBack(next)), seen(old, fellBack(next))], "0@0", "1@10"],
    ["a fallback from the same version", [seen(old, fellBack(old)), seen(old)], "0@20", "0@10"],
    ["a rollback", [upgraded, run(next, old)], "0@0>5-5 0@20", "1@20", "succeeded"],
    [
      "a rollback across a version",
      [upgraded, run(next, last), run(last, old)],
      "0@0>5-5 0@30",
      "1@30 2@30",
      "succeeded",
    ],
    [
      "two rollbacks",
      [upgraded, run(next, old), upgraded, run(next, old)],
      "0@0>5-5 0@20>25-25 0@40",
      "1@40",
      "succeeded",
    ],
    ["a rollback by hand", [upgraded, seen(old, was(next))], "0@0>5-5 0@20", "1@20", "succeeded"],
    [
      "a planned rollback",
      [upgraded, seen(next, planning([next, old])), seen(next, planning([next, old]))],
      "0@0>5-5",
      "1@20",
      "succeeded",
    ],
    ["a planned upgrade", [seen(old, planning([old, next]))], "0@0", ""],
    [
      "a rollback by an override",
      [upgraded, seen(mixed(next, old), was(next), override)],
      "0@0>5-5 0@20",
      "1@20",
      "succeeded",
    ],
    [
      "a rollback of a locked worker",
      [upgraded, seen(mixed(next, old, { lock: "" }), was(next))],
      "0@0>5-5 0@20",
      "1@20",
      "succeeded",
    ],
    [
      "a reinstalled worker",
      [upgraded, run(mixed(next, old), next, "succeeded", was(next), requesting(next))],
      "0@0>5-5 1@10",
      "",
      "succeeded",
    ],
    [
      "an older worker that joins",
      [upgraded, seen(mixed(next, old))],
      "0@0>5-5 1@10",
      "",
      "succeeded",
    ],
    [
      "a failed intermediate hop that a retry completed",
      [
        run(old, next, "failed", toNextMinor),
        run(next, nextMinor, "succeeded", requesting(nextMinor)),
      ],
      "0@0>15-5 1.13.0@20",
      "",
      "succeeded",
    ],
    [
      "a failed version that the next minor replaced",
      [
        failed,
        run(next, nextMinor, "succeeded", requesting(nextMinor), unfinished(5, hopTo(next))),
      ],
      "0@0>5-5 1.13.0@20",
      "1@10",
      "succeeded",
    ],
  ];
  for (const [what, events, records, rejected, lastRun] of cases)
    it(`has the records "${records}" and rejects "${rejected}" after ${what}`, () => {
      const history = historyAfter(events);
      const rejections = (history.rejected ?? []).map(
        ({ version, time: at }) => `${version.replace("1.12.", "")}@${Date.parse(at)}`,
      );
      assert.deepEqual(
        [describeRecords(history), rejections.join(" "), history.lastRun?.result],
        [records, rejected, lastRun],
      );
    });

  const intermediates: readonly [string, Event[], string[] | undefined][] = [
    ["a patch", [seen(old, planning([old, last]))], undefined],
    ["a plan with an intermediate hop", [seen(old, toNextMinor)], [next]],
    [
      "a later plan with another patch",
      [seen(old, toNextMinor), seen(old, toNextMinor, planning([old, last]))],
      [last],
    ],
    ["a request of that minor", [seen(old, toNextMinor), seen(old)], undefined],
    [
      "a kill in that hop",
      [seen(next, requesting(nextMinor), unfinished(3, hopTo(next, nextMinor)))],
      [next],
    ],
  ];
  for (const [what, events, expected] of intermediates)
    it(`has the intermediate patches ${String(expected)} after ${what}`, () => {
      assert.deepEqual(
        historyAfter(events).intermediate?.map(({ version }) => version),
        expected,
      );
    });

  it("rejects both components if a run fails after upgrading both", () => {
    const both = buildSnapshot({ talosVersion: next, kubernetesVersion: "1.35.0" });
    const { rejected = [] } = historyAfter([run(old, both, "failed", { hop: hopTo(next) })]);
    assert.deepEqual(
      rejected.map(({ version }) => version),
      [next, "1.35.0"],
    );
  });

  it("records the restarts that no run caused, and the start of a killed run", () => {
    const restarted = (at: number) => ({ ...on(old), lastRestart: time(at) });
    const events = [
      run(restarted(2), restarted(7)),
      seen(restarted(7)),
      seen(restarted(25), unfinished(22)),
    ];
    const { restarts, erasures } = historyAfter(events);
    assert.deepEqual([restarts, erasures], [[2, 25].map(time), [time(22)]]);
  });

  it("keeps the newest 20 records and rejections", () => {
    const versions = Array.from({ length: 25 }, (_, patch) => `1.12.${patch + 1}`);
    const { talos } = historyAfter(versions.map((each) => seen(each)));
    const { rejected = [] } = historyAfter(
      versions.toReversed().map((each) => seen(old, fellBack(each))),
    );
    for (const list of [talos, rejected])
      assert.deepEqual(
        list.map(({ version }) => version),
        versions.slice(5),
      );
  });
});
