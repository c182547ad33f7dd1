import assert from "node:assert/strict";
import type { Hop, UpgradeNode } from "../../../../provider/model/plan";
import { type BegunHop, unidentifiedCheck } from "../../../../provider/model/unresolved";
import {
  checkId,
  findRepair,
  isFailureOfHop,
  isRollback,
  mayTolerate,
  type Repair,
  type RepairFacts,
  suspectNodes,
  versionsToRetry,
} from "../../../../provider/state/repair";
import { buildHop } from "./build-record";

const [old, bad, fixed] = ["1.13.0", "1.13.4", "1.13.9"];
const [oldK8s, badK8s, fixedK8s] = ["1.34.1", "1.35.0", "1.35.1"];

/** A hop with one worker for each version in `from`. */
function talos(from: readonly string[], to: string, image = `installer:v${to}`): Hop {
  const changes = from.map((each, index): UpgradeNode => ({
    kind: "upgrade-worker",
    node: `demo-worker-${index + 1}`,
    address: "",
    from: each,
    to,
    image,
    legacy: false,
  }));
  return { kind: "talos", from: old, to, reason: "", hazards: [], changes };
}

function kubernetes(from: string, to: string): Hop {
  const changes = [{ kind: "upgrade-kubernetes", from, to, prune: false }] as const;
  return { kind: "kubernetes", from, to, reason: "", hazards: [], changes };
}

const failure = { checks: ["then"] };
const stopped = buildHop();
const failed = buildHop({ failure });
const failedK8s = buildHop({
  kind: "kubernetes",
  to: badK8s,
  goal: { kubernetes: badK8s },
  nodes: [],
  failure,
});
const repairing = { isRepair: true, tolerated: ["still"], failure };
const replacing = buildHop({ ...repairing, to: fixed, goal: { talos: fixed }, replaces: bad });
const rollingBack = buildHop({ ...repairing, to: old, isUpgrade: false });
const preceding = {
  ...failedK8s,
  ...repairing,
  goal: { talos: bad, kubernetes: badK8s },
  precedes: bad,
};

function facts(last: BegunHop | undefined, hops: readonly Hop[], begun = {}): RepairFacts {
  return { hops, last, unresolved: { hopAtStart: last, begun } };
}

const none = { replaces: undefined, precedes: undefined };
const rollback = (more = {}): Repair => ({ kind: "rollback", ...none, checks: undefined, ...more });
const replacement = (more: object): Repair => ({
  kind: "replacement",
  ...none,
  ...failure,
  ...more,
});

describe("findRepair", () => {
  const rows: readonly [string, RepairFacts, Repair | undefined][] = [
    ["nothing pending", facts(failed, []), undefined],
    ["an upgrade of a verified cluster", facts(undefined, [talos([bad], fixed)]), undefined],
    ["a new version after a stop", facts(stopped, [talos([bad, old], fixed)]), undefined],
    [
      "a new Kubernetes version after a stop",
      facts({ ...failedK8s, failure: undefined }, [kubernetes(badK8s, fixedK8s)]),
      undefined,
    ],
    [
      "a new version after a failed reboot",
      facts({ ...failed, kind: "reboot", isUpgrade: false }, [talos([bad], fixed)], { talos: bad }),
      undefined,
    ],
    ["a retry", facts(failed, [talos([old], bad)]), undefined],
    [
      "the next hop of the failed request",
      facts({ ...failed, goal: { talos: "1.14.0" } }, [talos([bad], "1.14.0")]),
      undefined,
    ],
    [
      "the next Kubernetes hop of the failed request",
      facts({ ...failedK8s, goal: { kubernetes: "1.36.0" } }, [kubernetes(badK8s, "1.36.0")]),
      undefined,
    ],
    ["a new version that no failed node gets", facts(failed, [talos([old], fixed)]), undefined],
    [
      "a new version after a failure",
      facts(failed, [talos([bad, old], fixed)]),
      replacement({ replaces: bad }),
    ],
    [
      "a new version after a failure of an earlier release",
      facts({ ...failed, failure: {} }, [talos([bad], fixed)]),
      replacement({ replaces: bad, checks: undefined }),
    ],
    [
      "a new version after a failure, although another was begun",
      facts(failed, [talos([bad], fixed)], { talos: "1.13.6" }),
      replacement({ replaces: bad }),
    ],
    [
      "a new Kubernetes version after a partly installed one",
      facts(failedK8s, [kubernetes(oldK8s, fixedK8s)]),
      replacement({ replaces: badK8s }),
    ],
    [
      "a new Kubernetes version after a failure",
      facts(failedK8s, [kubernetes(badK8s, fixedK8s)]),
      replacement({ replaces: badK8s }),
    ],
    [
      "a new Kubernetes version after Talos failed on top of it",
      facts(failed, [kubernetes(badK8s, fixedK8s)], { kubernetes: badK8s }),
      replacement({ replaces: badK8s }),
    ],
    [
      "a Kubernetes version that no unfinished run changed",
      facts(failed, [kubernetes(oldK8s, fixedK8s)]),
      undefined,
    ],
    [
      "the rest of the failed hop on the way to a new version",
      facts(failedK8s, [kubernetes(oldK8s, badK8s), kubernetes(badK8s, "1.36.0")]),
      undefined,
    ],
    [
      "another image for a failed node",
      facts(failed, [talos([bad, old], bad, "other")]),
      replacement({ replaces: bad }),
    ],
    [
      "a new version after a partial rollback that did not cure a check",
      facts({ ...rollingBack, from: bad }, [talos([old, bad], fixed)]),
      replacement({ replaces: bad }),
    ],
    [
      "a new version after a partial downgrade that broke a check",
      facts({ ...rollingBack, from: bad, tolerated: [] }, [talos([old, bad], fixed)]),
      replacement({ replaces: old }),
    ],
    ["the same image again", facts(failed, [talos([bad], bad)]), undefined],
    [
      "another image for a node that the hop did not change",
      facts(failed, [talos([old, bad], bad, "other")]),
      undefined,
    ],
    [
      "another image after a failed change of the image",
      facts({ ...failed, isUpgrade: false }, [talos([bad], bad, "other")]),
      replacement({ replaces: bad }),
    ],
    [
      "Kubernetes before a replacement",
      facts(failed, [
        kubernetes(oldK8s, "1.34.9"),
        kubernetes("1.34.9", badK8s),
        talos([bad], fixed),
      ]),
      replacement({ precedes: bad }),
    ],
    [
      "more of the failed version before a replacement",
      facts(failed, [talos([old], bad), kubernetes(badK8s, fixedK8s)], { kubernetes: badK8s }),
      undefined,
    ],
    [
      "the rest of a hop before a replacement",
      facts(preceding, [kubernetes(oldK8s, badK8s), talos([bad], fixed)]),
      replacement({ precedes: bad, checks: ["still"] }),
    ],
    [
      "the replacement that a hop preceded",
      facts(preceding, [talos([bad], fixed)]),
      replacement({ replaces: bad }),
    ],
    [
      "the rest of a replacement",
      facts(replacing, [talos([old, bad], fixed)]),
      replacement({ replaces: bad, checks: ["still"] }),
    ],
    [
      "the rest of a replacement once no node runs the failed version",
      facts(replacing, [talos([old], fixed)]),
      undefined,
    ],
    [
      "the rest of a Kubernetes replacement",
      facts({ ...replacing, kind: "kubernetes", to: fixedK8s, replaces: badK8s }, [
        kubernetes(oldK8s, fixedK8s),
      ]),
      replacement({ replaces: badK8s, checks: ["still"] }),
    ],
    [
      "a new version after a partial rollback",
      facts(rollingBack, [talos([old, bad], fixed)], { talos: bad }),
      replacement({ replaces: bad }),
    ],
    [
      "a new version after a hop of this run only",
      { ...facts(undefined, [talos([bad], fixed)], { talos: bad }), last: failed },
      undefined,
    ],
    ["a rollback of a verified cluster", facts(undefined, [talos([bad], old)]), rollback()],
    ["a rollback after a failure", facts(failed, [talos([bad], old)]), rollback({ replaces: bad })],
    [
      "the rest of a rollback",
      facts(rollingBack, [talos([bad], old)]),
      rollback({ checks: ["still"] }),
    ],
    [
      "a rollback to the version of an unfinished upgrade",
      facts(stopped, [talos([old, fixed], bad)]),
      rollback(),
    ],
    [
      "a rollback of the other component to the same number",
      facts(rollingBack, [kubernetes(bad, old)]),
      rollback(),
    ],
  ];
  for (const [name, given, expected] of rows)
    it(`${name}: ${expected?.kind ?? "no repair"}`, () => {
      assert.deepEqual(findRepair(given), expected);
    });

  it("takes no hop for no rollback", () => {
    assert.equal(isRollback(undefined), false);
  });
});

describe("isFailureOfHop", () => {
  for (const [name, last, hops, expected] of [
    ["no hop has begun", undefined, [talos([old], bad)], false],
    ["the hop continues", stopped, [talos([old], bad)], true],
    ["only the verification is left", stopped, [], true],
    ["a routine update follows a stop", stopped, [talos([bad], fixed)], false],
    ["a replacement has not begun", failed, [talos([bad], fixed)], false],
    ["a replacement has begun", replacing, [talos([bad], fixed)], true],
    ["a rollback goes to the hop's version", stopped, [talos([fixed], bad)], false],
  ] as const)
    it(`is ${expected} if ${name}`, () => {
      assert.equal(isFailureOfHop(facts(last, hops)), expected);
    });
});

describe("mayTolerate", () => {
  const recorded = ["alerts", "sh", "sh", "ceph"];
  const ids = (...indexes: number[]) => indexes.map((index) => checkId(recorded, index));
  for (const [name, checks, names, expected] of [
    ["every check if none are named", undefined, ["alerts", "ceph"], [0, 1]],
    ["no check if none was failing", [], recorded, []],
    ["only the check that was failing", ids(3), recorded, [3]],
    ["it after an earlier check is removed", ids(3), ["sh", "ceph"], [1]],
    ["no other after it is removed", ids(0), ["ceph"], []],
    ["only one of two with the same name", ids(2), recorded, [2]],
    ["neither after one of them is removed", ids(1), ["alerts", "sh", "ceph"], []],
    ["any if one is unidentified", [unidentifiedCheck], recorded, [0, 1, 2, 3]],
  ] as const)
    it(`tolerates ${name}`, () => {
      const tolerated = [...names.keys()].filter((index) =>
        mayTolerate(rollback({ checks }), names, index),
      );
      assert.deepEqual(tolerated, expected);
    });
});

describe("suspectNodes", () => {
  const nodes = failed.nodes.map((node, index) => ({
    ...node,
    hasFailed: index === 0 || undefined,
  }));
  for (const [name, hop, expected] of [
    ["none without a hop", undefined, []],
    ["none after a rollback", rollingBack, []],
    ["the node that was changed last", failed, ["demo-worker-1"]],
    ["the only node", { ...failed, nodes: failed.nodes.slice(0, 1) }, ["demo-control-plane-1"]],
    ["the nodes on which a run failed", { ...failed, nodes }, ["demo-control-plane-1"]],
  ] as const)
    it(`names ${name}`, () => {
      assert.deepEqual(suspectNodes(hop), expected);
    });
});

describe("versionsToRetry, after one health check has failed", () => {
  const fix = [talos([bad, old], fixed)];
  const rows: readonly [string, RepairFacts, boolean][] = [
    ["a new version after a stop", facts(stopped, fix), true],
    [
      "a new version after a failure without that check",
      facts({ ...failed, failure: { checks: [] } }, fix),
      true,
    ],
    ["a new version after a failure on that check", facts(failed, fix), false],
    ["a retry", facts(stopped, [talos([old], bad)]), false],
    ["a rollback", facts(stopped, [talos([bad], old)]), false],
    ["a verified cluster", facts(undefined, fix), false],
  ];
  for (const [what, given, isRetried] of rows)
    it(`names ${isRetried ? "the unfinished version" : "none"} for ${what}`, () => {
      assert.deepEqual(versionsToRetry(given, 1), isRetried ? { talos: bad } : undefined);
    });
});
