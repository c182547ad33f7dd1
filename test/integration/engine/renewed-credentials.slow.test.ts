import assert from "node:assert/strict";
import { type Fixture, mutationsOf, openFixture } from "./support/fixture";

describe("engine: a secret talosconfig that is replaced", () => {
  let fixture: Fixture;

  before(async () => {
    fixture = await openFixture();
    await fixture.openStack("dev");
  });

  after(() => fixture.close());

  it("causes one update, which changes nothing in the cluster", async () => {
    const updates = async (): Promise<boolean> =>
      /1 updated/.test((await fixture.succeeds("up")).output);
    await fixture.succeeds("up");
    assert.equal(await updates(), false);
    await fixture.engine.setSecret(
      "dev",
      "talosconfig",
      `${fixture.simulator.talosconfig}# renewed\n`,
    );
    assert.deepEqual([await updates(), await updates()], [true, false]);
    assert.deepEqual(mutationsOf(fixture), []);
  });
});
