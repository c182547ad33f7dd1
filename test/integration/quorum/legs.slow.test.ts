import { findEtcd } from "../../../scripts/find-tools";
import { isToolMissing } from "../../../scripts/tool";
import { skipBecause } from "../../support/skip-because";
import { scenarios, type Scenario, type ScenarioName } from "./scenarios";
import { describeReport, runScenario } from "./run-scenario";

describe("a rolling upgrade with real etcd members and a simulated cluster", () => {
  before(async function () {
    try {
      await findEtcd();
    } catch (error) {
      if (!isToolMissing(error)) throw error;
      skipBecause(this, "etcd is not available");
    }
  });

  for (const [name, { title }] of Object.entries(scenarios) as [ScenarioName, Scenario][]) {
    it(`${title}: no acknowledged write and no event is lost`, async () => {
      process.stdout.write(`${describeReport(await runScenario(name))}\n`);
    });
  }
});
