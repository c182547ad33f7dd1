import assert from "node:assert/strict";
import { compareTags } from "../../../../provider/model/tag-order";

describe("compareTags", () => {
  const ascending = [
    ["v1.16.5", "1.19.4"],
    ["1.9.0", "1.10.0"],
    ["1.16", "1.19.4"],
    ["16", "17"],
    ["20240101", "20250101"],
    ["1.2.3-alpine", "1.3.0-debian"],
    ["distroless-v1.30.1", "distroless-v1.31.0"],
    ["1.2.3-rc.1", "1.2.3"],
    ["1.2.3-beta.4", "1.2.3-rc.1"],
    ["1.2.3-debian-12-r3", "1.2.3-debian-12-r10"],
    ["v1.30.8-1733837904-eaae5aca0fb9", "v1.30.8-1737073743-40a016d11c0d"],
  ] as const;
  for (const [older, newer] of ascending) {
    it(`orders ${older} before ${newer}`, () => {
      assert.deepEqual([compareTags(older, newer), compareTags(newer, older)], ["older", "newer"]);
    });
  }

  const unordered = [
    ["latest", "1.2.3"],
    ["1.19", "1.19.4"],
    ["1.x", "1.2.3"],
    ["1a2b3c4", "2f00baa"],
    ["20240101", "1.2.3"],
    ["1.2.3-alpine", "1.2.3"],
    ["1.2.3-1a2b3c4", "1.2.3-2a2b3c4"],
    ["alpine-3", "debian-12"],
  ] as const;
  for (const [left, right] of unordered) {
    it(`cannot order ${left} and ${right}`, () => {
      assert.deepEqual(
        [compareTags(left, right), compareTags(right, left)],
        ["unknown", "unknown"],
      );
    });
  }

  it("ignores a leading v", () => {
    assert.equal(compareTags("v1.2.3", "1.2.3"), "same");
  });
});
