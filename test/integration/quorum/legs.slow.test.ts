import { findEtcd } from "../../../scripts/find-tools";
import { isToolMissing } from "../../../scripts/tool";
import { skipBecause } from "../../support/skip-because";
import { legs, type Leg, type LegName } from "./legs";
import { describeLeg, playLeg } from "./play-leg";

describe("a roll over real etcd members, in memory otherwise", () => {
  before(async function () {
    try {
      await findEtcd();
    } catch (error) {
      if (!isToolMissing(error)) throw error;
      skipBecause(this, "etcd is not to be had here");
    }
  });

  for (const [name, { title }] of Object.entries(legs) as [LegName, Leg][]) {
    it(`${title}: no acknowledged write and no event is lost`, async () => {
      process.stdout.write(`${describeLeg(await playLeg(name))}\n`);
    });
  }
});
