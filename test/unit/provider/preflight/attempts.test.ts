import assert from "node:assert/strict";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { PortError, type PortFailure } from "../../../../provider/ports";
import { watchReads } from "../../../../provider/preflight/attempts";
import type { FailedRead } from "../../../../provider/preflight/facts";
import { attemptsInto } from "../../../support/attempts";

const purpose = { what: "the pods", finds: ["bare-pod"] };

/** Fails this many times, and then returns the number of its calls. */
function failing(kind: PortFailure["kind"], times: number): () => Promise<number> {
  let calls = 0;
  return () => {
    calls += 1;
    return calls > times
      ? Promise.resolve(calls)
      : Promise.reject(new PortError({ kind, message: "no." }));
  };
}

describe("recordFailedReads", () => {
  for (const [kind, times, finds, result] of [
    ["unreachable", 0, purpose.finds, 1],
    ["unreachable", 2, purpose.finds, 3],
    ["other", 1, purpose.finds, 2],
    ["unreachable", 3, purpose.finds, undefined],
    ["unreachable", 1, [], undefined],
    ["not-permitted", 1, purpose.finds, undefined],
    ["unsupported", 1, purpose.finds, undefined],
  ] as const)
    it(`returns ${result ?? "nothing"} after ${times} failures as ${kind} of a read for [${finds.join()}]`, async () => {
      const unread: FailedRead[] = [];
      const attempt = { what: "the pods", node: "a", finds };
      assert.equal(await attemptsInto(unread)({ ...attempt, read: failing(kind, times) }), result);
      assert.deepEqual(unread, result === undefined ? [{ ...attempt, kind, reason: "no" }] : []);
    });

  it("records only the error code if talosctl cannot be run", async () => {
    const unread: FailedRead[] = [];
    const values = { looked: "PATH", seen: "nothing", wanted: "1.13", download: "a talosctl" };
    const read = () => Promise.reject(new UpgradeError("TALOSCTL_MISSING", { values }));
    await attemptsInto(unread)({ ...purpose, read });
    assert.equal(unread[0]?.reason, "error TALOSCTL_MISSING");
  });

  it("does not hide a bug", async () => {
    const read = () => Promise.reject(new TypeError("bug"));
    await assert.rejects(attemptsInto([])({ ...purpose, read }), TypeError);
  });
});

describe("watchReads", () => {
  for (const [method, kind, times, recorded] of [
    ["objects", "other", 2, 0],
    ["objects", "other", 3, 1],
    ["objects", "not-permitted", 3, 0],
    ["dryRunCreation", "unreachable", 3, 0],
  ] as const)
    it(`records ${recorded} of ${times} failures of ${method} as ${kind}, which the check ignores`, async () => {
      const unread: FailedRead[] = [];
      const clock = { sleep: () => Promise.resolve() };
      const port = watchReads({ [method]: failing(kind, times) }, purpose, { unread, clock });
      await port[method]?.().catch(() => undefined);
      assert.equal(unread.length, recorded);
    });
});
