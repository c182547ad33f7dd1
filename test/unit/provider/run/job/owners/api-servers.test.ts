import assert from "node:assert/strict";
import { ApiServers } from "../../../../../../provider/run/job/owners/api-servers";

describe("ApiServers", () => {
  it("stores which servers responded before their change, but not what it could reach", () => {
    const first = new ApiServers(["cp-3"]);
    first.noteResponse("cp-1", 5);
    first.noteBeforeChange("cp-1", true);
    first.noteBeforeChange("cp-3", false);
    const next = new ApiServers(first.stored());
    assert.deepEqual(
      ["cp-1", "cp-2", "cp-3"].filter((node) => next.isExpected(node)),
      ["cp-1"],
    );
    assert.equal(next.hasResponded("cp-1"), false);
  });

  it("does not count a response from before the change", () => {
    const servers = new ApiServers();
    servers.noteResponse("cp-1", 5);
    assert.equal(servers.hasRespondedSince("cp-1", 0), true);
    servers.noteBeforeChange("cp-1", true);
    assert.equal(servers.hasRespondedSince("cp-1", 0), false);
  });

  it("takes the servers as out of reach only while none has ever responded", () => {
    const servers = new ApiServers(["cp-1"]);
    servers.noteSilenceOfAll();
    assert.equal(servers.isOutOfReach, true);
    servers.noteResponse("cp-2", 5);
    servers.noteSilenceOfAll();
    assert.equal(servers.isOutOfReach, false);
  });
});
