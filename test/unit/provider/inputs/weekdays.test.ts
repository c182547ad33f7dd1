import assert from "node:assert/strict";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import { inputContext, minimalInputs } from "./minimal-inputs";

describe("the days of a maintenance window", () => {
  for (const [days, expected] of [
    [["Saturday", "Sun"], "sat sun"],
    ["mon-fri", "mon tue wed thu fri"],
    [["Friday - Monday", "wed"], "fri sat sun mon wed"],
    ['["sat"]', "sat"],
    ["sat, sun", "sat sun"],
    ["mon-", "invalid"],
    ["mon-wed-fri", "invalid"],
    ["month", "invalid"],
    [[1], "invalid"],
    [[], "invalid"],
  ] as const)
    it(`${JSON.stringify(days)}: ${expected}`, () => {
      const maintenanceWindows = [{ days, start: "01:00", end: "05:00" }];
      const parsed = parseRequest({ ...minimalInputs, maintenanceWindows }, inputContext);
      const windows = parsed.kind === "request" ? parsed.request.maintenanceWindows : undefined;
      assert.equal(windows?.[0]?.days.join(" ") ?? parsed.kind, expected);
    });
});
