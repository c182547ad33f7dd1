import assert from "node:assert/strict";
import { DiffResponse, PropertyDiff } from "@pulumi/pulumi/proto/provider_pb";
import { withDetailedDiff } from "../../../../../provider/adapters/system/detailed-diff";

const script = require.resolve("@pulumi/pulumi/cmd/dynamic-provider");

/** What Pulumi's server does with a result. */
function respond(result: { readonly changes: boolean }): DiffResponse {
  const { DIFF_SOME, DIFF_NONE } = DiffResponse.DiffChanges;
  const response = new DiffResponse();
  response.setChanges(result.changes ? DIFF_SOME : DIFF_NONE);
  return response;
}

describe("withDetailedDiff", () => {
  it("adds the inputs to the response of that result, and to no other", () => {
    const first = withDetailedDiff(new Map([["plan", "ADD"]]), script);
    const second = withDetailedDiff(new Map([["talosVersion", "UPDATE"]]), script);
    const responses = [second, { changes: true }, first].map(respond);
    assert.deepEqual(
      responses.map((response) => response.toObject().detaileddiffMap),
      [
        [["talosVersion", { kind: PropertyDiff.Kind.UPDATE, inputdiff: true }]],
        [],
        [["plan", { kind: PropertyDiff.Kind.ADD, inputdiff: true }]],
      ],
    );
    assert.deepEqual(
      responses.map((response) => response.getHasdetaileddiff()),
      [true, false, true],
    );
  });
});
