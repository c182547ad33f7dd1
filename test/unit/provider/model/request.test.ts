import assert from "node:assert/strict";
import { hazards } from "../../../../provider/model/request";

describe("hazards", () => {
  it("are distinct and need no quotes in YAML", () => {
    assert.equal(new Set(hazards).size, hazards.length);
    for (const hazard of hazards) assert.match(hazard, /^[a-z]+(?:-[a-z]+)*$/);
  });
});
