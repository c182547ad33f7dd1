import assert from "node:assert/strict";
import { evaluateGate } from "../../../../provider/gate/evaluate-gate";
import { readStackState } from "../../../../provider/gate/stack-state";
import type { Gate, TargetVersions } from "../../../../provider/model/gate";
import { buildResource, buildState } from "../../../support/stack-builder";

const day = (number: number): string => `2026-11-${String(number).padStart(2, "0")}T00:00:00Z`;
const both = { talos: "1.13.0", kubernetes: "1.35.1" };

/** One update on this day of November. */
function updatedOn(number: number, hasSucceeded = true) {
  const at = Date.parse(day(number));
  return () =>
    ({ kind: "updates", updates: [{ startedAt: at, endedAt: at, hasSucceeded }] }) as const;
}

/** On November 10, just after an update, with a soak of seven days. */
function gateOf(states: readonly string[], target: TargetVersions = both, more = {}): Gate {
  return evaluateGate({
    after: { stacks: Object.keys(states), soakMs: 7 * 86_400_000 },
    target,
    stateOf: (stack) => readStackState({ kind: "state", text: states[Number(stack)] ?? "" }),
    isSelf: ({ name }) => name === "self",
    updatesOf: updatedOn(10),
    now: Date.parse(day(10)),
    ...more,
  });
}

const stateOf = (outputs: object, resource?: object) =>
  buildState([buildResource(outputs, resource)]);

/** Outputs with this Talos history, each version since a day of November. */
function ran(days: Record<string, number>, more = {}): object {
  const talos = Object.entries(days).map(([version, at]) => ({ version, since: day(at) }));
  const kubernetes = [{ version: "1.35.1", since: day(1) }];
  return { talosVersion: talos.at(-1)?.version, versionHistory: { talos, kubernetes, ...more } };
}

const outage = (since: number, until?: number) => ({
  outages: [{ since: day(since), until: until && day(until), reason: "it is down" }],
});
const rejected = (version: string, days?: number) => ({
  rejected: [{ component: "talos", version, time: day(1), soakedSeconds: days && days * 86_400 }],
});

const earlier = { versionHistory: undefined };
const upgradedOn = (at: number) => ({
  ...earlier,
  lastUpgrade: { to: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" }, finished: day(at) },
});
const operation = (type: string) => ({ type, resource: buildResource({}, { outputs: undefined }) });
const other = (outputs: object) => buildResource(outputs, { urn: "urn:pulumi:a::b::c::other" });
const oldKubernetes = {
  ...ran({ "1.13.0": 1 }, { kubernetes: [{ version: "1.34.1", since: day(1) }] }),
  kubernetesVersion: "1.34.1",
};
const failure = { lastRun: { result: "failed", time: day(9), code: "DISK_FULL" } };
const kubernetesLeft = { kubernetes: [{ version: "1.35.1", since: day(1), until: day(8) }] };
const paused = { gate: { pause: {} } };

describe("evaluateGate", () => {
  const cases: readonly [string, string, Gate["state"], opensOn?: number][] = [
    ["a soak that ends now", stateOf(ran({ "1.13.0": 3 })), "open"],
    ["a soak in progress", stateOf(ran({ "1.12.0": 1, "1.13.0": 4 })), "waiting", 11],
    ["a newer version", stateOf(ran({ "1.13.2": 1 })), "waiting"],
    ["a stack that has moved on", stateOf(ran({ "1.13.0": 1, "1.13.2": 9 })), "open"],
    ["an outage", stateOf(ran({ "1.13.0": 1 }, outage(9))), "waiting"],
    ["an outage that ended", stateOf(ran({ "1.13.0": 1 }, outage(4, 5))), "waiting", 12],
    ["a rejected version", stateOf(ran({ "1.13.2": 1 }, rejected("1.13.0"))), "blocked"],
    ["another rejected version", stateOf(ran({ "1.13.0": 1 }, rejected("1.13.1"))), "open"],
    ["a rejected version's soak", stateOf(ran({ "1.13.0": 2 }, rejected("1.13.0"))), "open"],
    ["half of its soak", stateOf(ran({ "1.13.0": 6 }, rejected("1.13.0"))), "waiting", 13],
    ["its earlier soak", stateOf(ran({ "1.13.2": 1 }, rejected("1.13.0", 7))), "open"],
    [
      "its short soak and a newer version",
      stateOf(ran({ "1.13.0": 1, "1.13.2": 2 }, rejected("1.13.0", 1))),
      "blocked",
    ],
    ["a short earlier soak", stateOf(ran({ "1.13.2": 1 }, rejected("1.13.0", 6))), "blocked"],
    [
      "an outage before it moved on",
      stateOf(ran({ "1.13.0": 1, "1.13.2": 6 }, outage(4, 5))),
      "blocked",
    ],
    [
      "an outage after its soak and the move",
      stateOf({
        ...ran({ "1.13.0": 1, "1.13.2": 8 }, { ...outage(9), ...kubernetesLeft }),
        kubernetesVersion: "1.35.2",
      }),
      "open",
    ],
    [
      "an outage after a record has ended whose version still runs",
      stateOf(ran({ "1.13.0": 1, "1.13.2": 8 }, { ...outage(9), ...kubernetesLeft })),
      "waiting",
    ],
    [
      "an outage that began before it moved on",
      stateOf(ran({ "1.13.0": 1, "1.13.2": 9 }, outage(8))),
      "blocked",
    ],
    ["a failure", stateOf(ran({ "1.13.0": 1 }, failure)), "blocked"],
    ["a failure before the version", stateOf(ran({ "1.12.0": 1 }, failure)), "blocked"],
    [
      "a failure after it",
      stateOf(ran({ "1.13.0": 1, "1.13.2": 9 }, { ...failure, ...kubernetesLeft })),
      "open",
    ],
    ["a pause", stateOf(paused), "waiting"],
    [
      "a restart while no job ran",
      stateOf({}, { inputs: { __restarts: [day(5)] } }),
      "waiting",
      12,
    ],
    [
      "one that a run caused",
      stateOf(ran({ "1.13.0": 1 }, { restartsAfter: day(5) }), {
        inputs: { __restarts: [day(5)] },
      }),
      "open",
    ],
    ["an older version", stateOf(ran({ "1.12.0": 1 })), "waiting"],
    ["an older node that has joined", stateOf({ nodes: [{ talosVersion: "1.12.0" }] }), "open"],
    ["older Kubernetes", stateOf(oldKubernetes), "waiting"],
    ["a malformed history", stateOf({ versionHistory: { talos: [{ since: 1 }] } }), "waiting"],
    ["a fallback", stateOf({ fallbacks: [{ node: "worker" }] }), "blocked"],
    ["the error of a stopped run", stateOf({}, { initErrors: ["RUN_STOPPED"] }), "open"],
    ["a running or killed up", buildState([buildResource()], [operation("updating")]), "waiting"],
    ["a running first up", buildState([], [operation("creating")]), "waiting"],
    ["a first up killed long ago", buildState([buildResource()], [operation("creating")]), "open"],
    [
      "a second cluster that lags",
      buildState([buildResource(), other(ran({ "1.13.0": 5 }))]),
      "waiting",
      12,
    ],
    [
      "a cluster split by upgradeType",
      buildState([
        buildResource({ upgradeType: "k8s" }),
        other({ upgradeType: "os", ...oldKubernetes }),
      ]),
      "open",
    ],
    ["an earlier release's upgrade", stateOf(upgradedOn(5), { modified: day(9) }), "waiting", 12],
    ["an earlier release's adoption", stateOf(earlier, { modified: day(6) }), "waiting", 13],
    ["an earlier release's error", stateOf(upgradedOn(1), { initErrors: ["…"] }), "blocked"],
    ["an earlier release's pending plan", stateOf({ ...upgradedOn(1), plan: ["…"] }), "blocked"],
    [
      "an earlier release's failed report",
      stateOf({ ...upgradedOn(1), report: { runs: [{ problem: "…" }] } }),
      "blocked",
    ],
    ["a later release", stateOf({ schemaVersion: 2 }), "unreadable"],
    ["its own stack", stateOf({}, { urn: "urn:pulumi:a::b::c::self" }), "unreadable"],
    ["a stack without a cluster", stateOf({}, { type: "aws:s3:Bucket" }), "unreadable"],
    ["output that is not JSON", "<html>", "unreadable"],
  ];
  for (const [what, text, expected, opensOn] of cases)
    it(`is ${expected} after ${what}`, () => {
      const { state, opensAt } = gateOf([text]);
      assert.deepEqual([state, opensAt], [expected, opensOn ? day(opensOn) : null]);
    });

  for (const [what, updatesOf] of [
    ["nobody has observed the stack since its soak ended", updatedOn(7)],
    ["its last update failed", updatedOn(10, false)],
  ] as const)
    it(`waits and gives the command if ${what}`, () => {
      const { state, waitingFor } = gateOf([stateOf({})], both, { updatesOf });
      assert.equal(state, "waiting");
      assert.match(waitingFor[0]?.reason ?? "", /pulumi up --stack 0$/);
    });

  it("is unreadable if the updates are", () => {
    const updatesOf = () => ({ kind: "unreadable", reason: "403" });
    assert.equal(gateOf([stateOf({})], both, { updatesOf }).state, "unreadable");
  });

  const problems: readonly [string, object, Gate["state"]][] = [
    ["never ran", ran({ "1.13.2": 1 }), "open"],
    ["is soaking", ran({ "1.13.0": 9 }), "open"],
    ["left, and broke afterwards", ran({ "1.13.0": 1, "1.13.2": 2 }, outage(3)), "open"],
    ["has rejected", ran({ "1.13.2": 1 }, rejected("1.13.0")), "blocked"],
    ["has rejected, and soaked again", ran({ "1.13.0": 2 }, rejected("1.13.0")), "open"],
    ["is unhealthy on", ran({ "1.13.0": 1 }, outage(9)), "waiting"],
    ["has had an outage on", ran({ "1.13.0": 1 }, outage(4, 5)), "waiting"],
    ["left after an outage", ran({ "1.13.0": 1, "1.13.2": 6 }, outage(4, 5)), "blocked"],
    ["is paused on", paused, "waiting"],
  ];
  for (const [what, outputs, expected] of problems) {
    it(`is ${expected} for a hop that needs no soak, to a version that the stack ${what}`, () => {
      const hops = [{ kind: "talos", to: "1.13.0" }];
      assert.equal(gateOf([stateOf(outputs)], {}, { hops }).state, expected);
    });

    it(`is ${expected} for a version that a ring before the listed one ${what}`, () => {
      const more = { after: { stacks: ["0"], soakMs: 7 * 86_400_000 }, ancestors: ["1"] };
      assert.equal(
        gateOf([stateOf({}), stateOf(outputs)], { talos: "1.13.0" }, more).state,
        expected,
      );
    });
  }

  it("halts no hop for a stack that is unreadable, and notes an unreadable ring before the listed one", () => {
    const hops = [{ kind: "talos", to: "1.13.0" }];
    assert.equal(gateOf(["<html>"], {}, { hops }).state, "open");
    const more = { after: { stacks: ["0"], soakMs: 0 }, ancestors: ["1"] };
    const { state, notes } = gateOf([stateOf({}), "<html>"], both, more);
    assert.deepEqual([state, notes?.length], ["open", 1]);
  });

  it("names supportMatrix only for an intermediate hop", () => {
    const hops = ["1.12.9", "1.13.0"].map((to) => ({ kind: "talos", to }));
    const names = ["1.12.9", "1.13.0"].map((version) => {
      const state = stateOf(
        ran({ "1.13.0": 1 }, { rejected: [{ ...rejected(version).rejected[0], time: day(2) }] }),
      );
      return gateOf([state], both, { hops }).waitingFor[0]?.reason.includes("supportMatrix");
    });
    assert.deepEqual(names, [true, false]);
  });

  for (const [what, outputs, expected, notes] of [
    ["it has soaked", ran({ "1.13.0": 1 }), "open", undefined],
    ["a newer version has soaked", ran({ "1.12.0": 1, "1.13.2": 2 }), "open", 1],
    ["a newer one is soaking", ran({ "1.12.0": 1, "1.13.2": 9 }), "waiting", undefined],
    ["it was rejected", ran({ "1.13.2": 1 }, rejected("1.13.0")), "blocked", undefined],
  ] as const)
    it(`is ${expected} with allowNewer if ${what}`, () => {
      const after = { stacks: ["0"], soakMs: 7 * 86_400_000, allowNewer: true };
      const gate = gateOf([stateOf(outputs)], both, { after });
      assert.deepEqual([gate.state, gate.notes?.length], [expected, notes]);
    });

  const soaked = { "1.12.0": 1, "1.13.1": 1, "1.13.2": 2, "1.13.3": 9 };
  for (const [what, days, target, expected] of [
    ["the newer ones that have soaked", soaked, both, { talos: ["1.13.2", "1.13.1"] }],
    ["none if none has", { "1.12.0": 1, "1.13.3": 9 }, both, undefined],
    [
      "the running one of a component without any",
      soaked,
      { ...both, kubernetes: "1.35.0" },
      { talos: ["1.13.2", "1.13.1"], kubernetes: ["1.35.1"] },
    ],
  ] as const)
    it(`lists as versions that would pass ${what}`, () => {
      const running = { talos: "1.12.0", kubernetes: "1.35.1" };
      assert.deepEqual(gateOf([stateOf(ran(days))], target, { running }).passing, expected);
    });

  it("ignores a component that is not upgraded", () => {
    assert.equal(gateOf([stateOf(oldKubernetes)], { talos: "1.13.0" }).state, "open");
  });

  it("opens with the last of several stacks, and has no date while one lacks the version", () => {
    const states = [1, 5, 6].map((at) => stateOf(ran({ "1.13.0": at })));
    const { opensAt, waitingFor } = gateOf(states);
    assert.deepEqual([opensAt, waitingFor.map(({ stack }) => stack)], [day(13), ["2", "1"]]);
    assert.equal(gateOf([...states, stateOf(oldKubernetes)]).opensAt, null);
  });
});
