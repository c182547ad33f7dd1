import assert from "node:assert/strict";
import { ConnectionMonitor } from "../../../../../../provider/run/job/connection/monitor";
import { simulate } from "../../../../../simulation/simulate";

const outageMs = 90_000;

describe("the length of an outage, at which a run gives up", () => {
  for (const [title, breakMs, expectedMinutes] of [
    ["includes the earlier ones if the cluster responds only briefly in between", 20_000, 4],
    ["starts again after a break in which a wait can reach its deadline", 70_000, 1],
  ] as const)
    it(title, async () => {
      const { start, settle } = simulate();
      const { clock } = start().ports;
      let downUntil = 0;
      let longestMs = 0;
      const monitor = new ConnectionMonitor({
        clock,
        control: () => Promise.resolve(clock.now() < downUntil ? "quorum" : undefined),
        onOutage: ({ elapsedMs }) => void (longestMs = Math.max(longestMs, elapsedMs)),
        onRecovery: () => undefined,
      });
      for (let outages = 0; outages < 3; outages += 1) {
        downUntil = clock.now() + outageMs;
        await settle(monitor.confirm());
        await settle(clock.sleep(breakMs));
      }
      monitor.close();
      assert.equal(Math.floor(longestMs / 60_000), expectedMinutes);
    });
});
