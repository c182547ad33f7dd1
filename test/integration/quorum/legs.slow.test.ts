import { findEtcd } from "../../../scripts/find-tools";
import { isToolMissing } from "../../../scripts/tool";
import { skipBecause } from "../../support/skip-because";
import { legs, type Leg, type LegName } from "./legs";
import { describeLeg, runLeg } from "./play-leg";

describe("a rolling upgrade with real etcd members and a simulated cluster", () => {
  before(async function () {
    try {
      await findEtcd();
    } catch (error) {
      if (!isToolMissing(error)) throw error;
      skipBecause(this, "etcd is not available");
    }
  });

  for (const [name, { title }] of Object.entries(legs) as [LegName, Leg][]) {
    it(`${title}: no acknowledged write and no event is lost`, async () => {
      process.stdout.write(`${describeLeg(await runLeg(name))}\n`);
    });
  }
});
