import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import { guardPort } from "../../../../../../provider/run/job/connection/guard-calls";
import type { ConnectionMonitor } from "../../../../../../provider/run/job/connection/monitor";

describe("a call that gets no response", () => {
  for (const [method, isRepeated] of [
    ["install", false],
    ["evict", false],
    ["deletePod", false],
    ["replaceObject", false],
    ["createNodeEvent", false],
    ["nodes", true],
  ] as const)
    for (const cause of ["a lost response", "an outage"])
      it(`is ${isRepeated ? "" : "not "}sent again after ${cause}: ${method}`, async () => {
        let [sent, outages] = [0, 0];
        const monitor: Partial<ConnectionMonitor> = {
          outages: () => outages,
          unlessLost: (work) => work(),
          confirm: async () => {
            if (cause === "an outage") outages += 1;
          },
          noteResponse: () => undefined,
        };
        const send = async (): Promise<void> => {
          if ((sent += 1) === 1) throw new PortError({ kind: "unreachable", message: "timeout" });
        };
        const port = guardPort(monitor as ConnectionMonitor, "kubernetes", { [method]: send });
        const outcome = await port[method]?.().then(
          () => "done",
          (error: PortError) => error.kind,
        );
        assert.deepEqual([sent, outcome], isRepeated ? [2, "done"] : [1, "unreachable"]);
      });
});
