import assert from "node:assert/strict";
import { runInMemory } from "../../../../scripts/demo/run-in-memory";
import { parseScenario } from "../../../../scripts/demo/scenario";

describe("the demo in memory", () => {
  it("upgrades every node and undoes a bad release, on one screen", async () => {
    let text = "";
    const exitCode = await runInMemory(parseScenario([]), (line) => (text += `${line}\n`));
    assert.equal(exitCode, 0, text);
    assert.equal(text.match(/runs Talos 1\.13\.0$/gm)?.length, 5, text);
    assert.match(text, /ROLLED_BACK/);
    assert.ok(text.split("\n").length <= 30, text);
  });
});
