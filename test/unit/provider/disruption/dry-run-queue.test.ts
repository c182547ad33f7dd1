import assert from "node:assert/strict";
import { createDryRunQueue } from "../../../../provider/disruption/dry-run-queue";
import { PortError } from "../../../../provider/ports";

describe("createDryRunQueue", () => {
  it("takes a timeout for no denial, and does not wait for one per workload", async () => {
    const queue = createDryRunQueue();
    let sent = 0;
    const send = (): Promise<string> => {
      sent += 1;
      return Promise.reject(new PortError({ kind: "unreachable", message: "request timed out" }));
    };
    const denials = await Promise.all(Array.from({ length: 100 }, () => queue(send)));
    assert.deepEqual([new Set(denials), sent], [new Set([undefined]), 8]);
  });
});
