import assert from "node:assert/strict";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { HopRecord } from "../../../../../../provider/run/job/owners/hop-record";
import { buildHop } from "./hops";

function open(stored: BegunHop | undefined, isOwnRecord = true) {
  const written: BegunHop[] = [];
  const record = new HopRecord(stored, {
    write: (hop) => void written.push(hop),
    isOwnRecord: () => isOwnRecord,
  });
  return { record, written };
}

describe("HopRecord", () => {
  it("begins no hop by amending one", () => {
    const { record, written } = open(undefined);
    record.amend({ upgradeBeganAt: 1 });
    assert.deepEqual([record.current, written], [undefined, []]);
  });

  it("writes an observation once", () => {
    const { record, written } = open(buildHop());
    record.amend({ upgradeBeganAt: 1 });
    record.amend({ upgradeBeganAt: 1 });
    assert.deepEqual(written, [buildHop({ upgradeBeganAt: 1 })]);
  });

  it("keeps an observation to itself while the Lease has the record of an earlier job", () => {
    const { record, written } = open(buildHop(), false);
    record.amend({ upgradeBeganAt: 1 });
    assert.deepEqual([record.current?.upgradeBeganAt, written], [1, []]);
  });
});
