import assert from "node:assert/strict";
import { type Aim, aims, type Outcome, runAimed, upgrades } from "./aimed";

describe("an upgrade over a connection that fails at every moment", () => {
  for (const name of Object.keys(upgrades))
    describe(name, () => {
      let undisturbed: Outcome;

      before(async () => {
        undisturbed = await runAimed(name, undefined);
        assert.equal(undisturbed.isInstalled, name.startsWith("healthy"));
      });

      for (const aim of Object.keys(aims) as Aim[])
        it(`has the result of the undisturbed run: ${aim}`, async () => {
          const { reached, ...outcome } = await runAimed(name, aim);
          assert.ok(reached <= undisturbed.reached, `the release reaches ${reached} nodes`);
          assert.deepEqual({ ...outcome, reached: undisturbed.reached }, undisturbed);
        });
    });
});
