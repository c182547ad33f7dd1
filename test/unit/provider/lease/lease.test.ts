import assert from "node:assert/strict";
import fc from "fast-check";
import {
  type LeaseFacts,
  leaseName,
  withAnnotations,
  recordAnnotation,
} from "../../../../provider/ports/leases";
import {
  holderEndedAnnotation,
  hasHolderEnded,
  heldError,
  inFlightAnnotation,
  inFlightOn,
  progressAnnotation,
  progressOn,
  progressText,
  renewedWhen,
  stopRequestedOn,
  stopRequestAnnotation,
  withHolderEnded,
  withoutHolder,
  withStopRequest,
} from "../../../../provider/lease/lease";
import { key } from "./lease-fixture";
import { holderIdentity, holderOf, parseHolder } from "../../../../provider/model/holder";

const holder = { who: "alice", host: "laptop", stack: "dev", processId: 4711, runId: "8f2a" };
const lease: LeaseFacts = {
  ...key,
  uid: "u",
  resourceVersion: "1",
  holder: holderIdentity(holder),
  durationMs: 120_000,
  acquiredAt: 0,
  renewedAt: 0,
  transitions: 0,
  annotations: { "a.test/kept": "yes" },
};

describe("a Lease", () => {
  it("has a readable holder identity that round-trips", () => {
    const text = "alice@laptop, stack dev, process 4711, run 8f2a";
    assert.equal(holderIdentity(holder), text);
    assert.deepEqual(parseHolder(text), holder);
  });

  it("has a parseable identity that keeps the run id, for any holder", () => {
    const word = fc.stringMatching(/^[A-Za-z0-9._-]{1,63}$/);
    fc.assert(
      fc.property(fc.string(), fc.string(), fc.string(), fc.nat(), word, (...parts) => {
        const [who, host, stack, processId, runId] = parts;
        const parsed = parseHolder(holderIdentity({ who, host, stack, processId, runId }));
        assert.equal(parsed?.runId, runId);
        assert.equal(parsed.processId, processId);
      }),
    );
  });

  it("sanitizes untrusted text to one line", () => {
    const wild = fc.oneof(
      fc.string({ unit: "binary", maxLength: 400 }),
      fc.json(),
      fc.constant('{"by":{"__proto__":1},"at":"x"}'),
      fc.constant("\u001b[2J\n\u202e"),
    );
    fc.assert(
      fc.property(wild, wild, wild, (identity, note, stop) => {
        const found = {
          holder: identity,
          annotations: { [inFlightAnnotation]: note, [stopRequestAnnotation]: stop },
        };
        const request = stopRequestedOn(found);
        assert.ok(request !== undefined && request.by !== "");
        for (const text of [holderOf(found), inFlightOn(found), request.by]) {
          assert.ok(text.length <= 203, text);
          assert.doesNotMatch(text, /\p{C}/u);
        }
      }),
    );
  });

  it("applies the exit annotation only to the holder that wrote it", () => {
    const ended = withHolderEnded(lease);
    assert.deepEqual([hasHolderEnded(lease), hasHolderEnded(ended)], [false, true]);
    assert.equal(hasHolderEnded({ ...ended, holder: "bob" }), false);
    assert.equal(
      hasHolderEnded({ ...ended, holder: "", annotations: { [holderEndedAnnotation]: "" } }),
      false,
    );
  });

  it("carries a stop request", () => {
    assert.equal(stopRequestedOn(lease), undefined);
    const stopped = withStopRequest(lease, { by: "bob@desk", at: 5 });
    assert.deepEqual(stopRequestedOn(stopped), { by: "bob@desk", at: 5 });
    assert.equal(stopped.annotations["a.test/kept"], "yes");
  });

  it("loses the holder's annotations on release, and keeps the run record and other annotations", () => {
    const annotations = { [inFlightAnnotation]: "worker-1", [recordAnnotation]: "{}" };
    const annotated = withHolderEnded(
      withAnnotations(withStopRequest(lease, { by: "bob", at: 5 }), annotations),
    );
    assert.deepEqual([inFlightOn(annotated), stopRequestedOn(annotated)?.by], ["worker-1", "bob"]);
    const free = withoutHolder(annotated);
    assert.deepEqual([free.holder, free.durationMs, free.renewedAt], ["", undefined, undefined]);
    assert.deepEqual(free.annotations, { "a.test/kept": "yes", [recordAnnotation]: "{}" });
    assert.deepEqual(withAnnotations(free, { [recordAnnotation]: "" }).annotations, {
      "a.test/kept": "yes",
    });
  });

  it("publishes sanitized progress until it is released", () => {
    const rows = new Map([["w-1", "drains, 5 s:\u001b[2J 2 remaining"]]);
    const text = progressText({
      overview: "1/5 done",
      doing: "token: abcdefghijklmnop12",
      rows,
      active: [""],
    });
    const held = withAnnotations(lease, { [progressAnnotation]: text });
    assert.deepEqual(progressOn(held), {
      overview: "1/5 done",
      doing: "token: [redacted]",
      active: [""],
      rows: new Map([["w-1", "drains, 5 s: [2J 2 remaining"]]),
    });
    for (const free of [withoutHolder(held), withAnnotations(lease, { [progressAnnotation]: "7" })])
      assert.deepEqual(progressOn(free), { overview: "", doing: "", rows: new Map(), active: [] });
  });

  it("ignores a stop request's time if it is not a valid date", () => {
    for (const at of [Number.MAX_SAFE_INTEGER, -8_640_000_000_000_001, 1.5]) {
      assert.equal(stopRequestedOn(withStopRequest(lease, { by: "bob", at }))?.at, undefined);
    }
    const last = 8_640_000_000_000_000;
    assert.equal(stopRequestedOn(withStopRequest(lease, { by: "bob", at: last }))?.at, last);
  });
});

describe("heldError", () => {
  const lease: LeaseFacts = {
    ...key,
    uid: "u",
    resourceVersion: "1",
    holder: "kubectl of bob",
    durationMs: 120_000,
    acquiredAt: 1_000_000,
    renewedAt: 1_100_000,
    transitions: 0,
    annotations: {},
  };

  it("reports the holder, age and remaining time", () => {
    const { message } = heldError(lease, { now: 1_130_000, remainingMs: 90_000 });
    assert.match(message, /owned by "kubectl of bob" for 2 min 10 s and was renewed 30 s ago\.\n/);
    assert.match(message, /in 1 min 30 s:/);
    assert.equal(leaseName(lease), "kube-system/pulumi-talos-upgrade");
  });

  it("handles missing timestamps, and never reports a negative age", () => {
    const bare = { ...lease, acquiredAt: undefined, renewedAt: undefined };
    const { message } = heldError(bare, { now: 0, remainingMs: 0 });
    assert.match(message, /for an unknown time and was renewed at an unknown time/);
    assert.equal(renewedWhen(lease, 0), "0 s ago");
  });
});
