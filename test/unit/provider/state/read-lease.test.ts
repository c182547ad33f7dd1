import assert from "node:assert/strict";
import { holderIdentity } from "../../../../provider/model/holder";
import type { LeaseFacts } from "../../../../provider/ports/leases";
import {
  isHolderPastBackup,
  outcomeOf,
  recordOfHolder,
  unfinishedRunOn,
} from "../../../../provider/state/read-lease";
import type { LeaseRecord } from "../../../../provider/state/run-record";
import { buildRecord, freeLease } from "./build-record";

type Stored = Partial<LeaseRecord> | "no record" | "unreadable";

function lease(stored: Stored, holder = holderIdentity(buildRecord().run)): LeaseFacts {
  const content = freeLease(typeof stored === "string" ? stored : buildRecord(stored));
  const annotations = stored === "no record" ? {} : content.annotations;
  return { ...content, annotations, holder, uid: "uid", resourceVersion: "1" };
}

describe("the record on a Lease", () => {
  const leases: readonly [string, Stored, holder: string | undefined, conclusions: string][] = [
    ["a holder with a backup", {}, undefined, "own unfinished backed-up"],
    ["a holder without a backup", { backup: undefined }, undefined, "own unfinished"],
    ["a holder that takes another backup", { isBackingUp: true }, undefined, "own unfinished"],
    ["a holder that has not written yet", {}, "another run", "unfinished"],
    ["a run that succeeded", { hasSucceeded: true }, "", ""],
    ["no record", "no record", undefined, ""],
    ["an unreadable record", "unreadable", undefined, ""],
  ];
  for (const [what, stored, holder, expected] of leases)
    it(`is "${expected}" for ${what}`, () => {
      const facts = lease(stored, holder);
      const conclusions = [
        recordOfHolder(facts) && "own",
        unfinishedRunOn(facts) && "unfinished",
        isHolderPastBackup(facts) && "backed-up",
      ];
      assert.equal(conclusions.filter(Boolean).join(" "), expected);
    });

  it("has no unfinished run if the Lease does not exist", () => {
    assert.equal(unfinishedRunOn(undefined), undefined);
  });
});

describe("outcomeOf", () => {
  const succeeded = { hasSucceeded: true };
  const outcomes: readonly [string, held: Stored, released: Stored | undefined, string][] = [
    ["the Lease was deleted", {}, undefined, "ended"],
    ["the record was removed", {}, "no record", "succeeded"],
    ["there never was a record", "no record", "no record", "ended"],
    ["the record stayed unfinished", {}, {}, "unfinished"],
    ["the record was marked as succeeded", {}, succeeded, "succeeded"],
    ["an earlier success stayed", succeeded, succeeded, "ended"],
    ["the record became unreadable", {}, "unreadable", "ended"],
  ];
  for (const [what, held, released, expected] of outcomes)
    it(`is ${expected} if ${what}`, () => {
      assert.equal(outcomeOf(lease(held), released && lease(released, "")), expected);
    });
});
