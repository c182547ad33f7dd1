import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readUpdates } from "../../../../../provider/adapters/system/export-stack";
import { tempDirectory } from "../../../../support/temp-directory";

const hourMs = 3_600_000;

function withPulumi(program: string) {
  const directory = tempDirectory();
  writeFileSync(join(directory, "pulumi"), `#!${process.execPath}\n${program}`, { mode: 0o700 });
  return { directory, variables: { PATH: directory } };
}

describe("readUpdates", () => {
  /** Hourly updates until hour 1,000. It logs a character for each that it reads. */
  const history = `
    const flag = (name) => Number(process.argv.find((each) => each.startsWith(name)).split("=")[1]);
    const [page, size] = [flag("--page="), flag("--page-size=")];
    require("node:fs").appendFileSync("reads", "x".repeat(size));
    console.log(JSON.stringify(Array.from({ length: size }, (_, index) => {
      const time = new Date((1000 - (page - 1) * size - index) * ${hourMs}).toISOString();
      return { kind: "update", result: "succeeded", startTime: time, endTime: time };
    })));`;

  for (const hours of [24, 168])
    it(`reads the last ${hours} hours, and at most 50 updates more`, async () => {
      const options = { ...withPulumi(history), since: (1_000 - hours) * hourMs };
      const result = await readUpdates("canary", options);
      assert.ok(result.kind === "updates" && result.updates.length > hours);
      assert.ok(readFileSync(join(options.directory, "reads")).length <= hours + 50);
    });

  it("names the timeout, instead of an unrelated warning", async () => {
    const slow = withPulumi('console.error("warning: unrelated"); setTimeout(() => {}, 60_000)');
    const result = await readUpdates("canary", { ...slow, since: 0, deadlineMs: 500 });
    assert.match(JSON.stringify(result), /unreadable.*0\.5 s/);
  });
});
