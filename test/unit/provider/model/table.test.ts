import assert from "node:assert/strict";
import { alignColumns } from "../../../../provider/model/table";

describe("alignColumns", () => {
  const rows = [
    ["a", "long cell"],
    ["longer", "b"],
  ];

  it("pads every column to its widest cell", () => {
    assert.deepEqual(alignColumns(rows), ["a       long cell", "longer  b        "]);
    assert.deepEqual(alignColumns([]), []);
  });

  it("pads no further than the maximum, and cuts nothing", () => {
    assert.deepEqual(alignColumns(rows, 3), ["a    long cell", "longer  b  "]);
  });
});
