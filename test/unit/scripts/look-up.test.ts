import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { cacheWay, environmentWay, markInstalled, pathWay } from "../../../scripts/look-up";
import { bareHost, fakeTool } from "./fixtures/fake-tool";
import { scratchFolder, writeScript, writeText } from "./fixtures/scratch-folder";

describe("look-up", () => {
  let folder: string;

  beforeEach(() => {
    folder = scratchFolder();
  });

  const hammer = (place: string, ...lines: readonly string[]) =>
    writeScript(join(folder, place, "hammer"), ...lines);

  describe("in the environment", () => {
    const look = (environment: NodeJS.ProcessEnv) =>
      environmentWay.look(fakeTool(), bareHost(folder, environment));

    it("takes what a variable names, first that of the very version", async () => {
      const binary = hammer("right", 'echo "version v2.0.0"');
      const other = hammer("other", 'echo "version v1.0.0"');
      const installation = { binary, directory: join(folder, "right"), version: "2.0.0" };
      assert.deepEqual(await look({ HAMMER: binary }), { kind: "found", installation });
      assert.equal((await look({ HAMMER: other, HAMMER_2_0_0: binary })).kind, "found");
      assert.deepEqual(await look({}), { kind: "missing", reason: "HAMMER_2_0_0, HAMMER not set" });
    });

    it("goes on after another version only when the variable is for all of them", async () => {
      const other = hammer("other", 'echo "version v1.0.0"');
      const reason = `HAMMER: ${other} is 1.0.0, wanted is 2.0.0`;
      assert.deepEqual(await look({ HAMMER: other }), { kind: "missing", reason });
      await assert.rejects(look({ HAMMER_2_0_0: other }), /HAMMER_2_0_0 is wrong: .* is 1\.0\.0/);
    });

    it("refuses a wrong path by the variable's name", async () => {
      const wrong: readonly (readonly [string, RegExp])[] = [
        [join(folder, "nowhere"), /HAMMER is wrong: .*nowhere is not a program/],
        [writeText(join(folder, "text"), "hello"), /text is not a program/],
        [hammer("broken", "echo no luck >&2", "exit 3"), /cannot be used: no luck/],
        [hammer("silent"), /it tells no version/],
      ];
      for (const [path, complaint] of wrong) {
        await assert.rejects(look({ HAMMER: path }), complaint);
      }
    });

    it("gives the program a home of its own and takes it away", async () => {
      const note = join(folder, "note");
      const asked = [`echo "$PULUMI_HOME" > ${note}`, 'touch "$PULUMI_HOME/log"'];
      await look({ HAMMER: hammer("asked", ...asked, 'echo "version v2.0.0"') });
      const home = readFileSync(note, "utf8").trim();
      assert.notEqual(home, "");
      assert.equal(existsSync(home), false);
    });
  });

  describe("on PATH", () => {
    const look = (tool = fakeTool()) => {
      const PATH = `${join(folder, "first")}:${join(folder, "second")}:/bin:/usr/bin`;
      return pathWay.look(tool, bareHost(folder, { PATH }));
    };

    it("takes the first that fits, not the first", async () => {
      assert.deepEqual(await look(), { kind: "missing", reason: "no hammer on PATH" });
      hammer("first", 'echo "version v1.0.0"');
      hammer("second", "exit 1");
      assert.match(
        JSON.stringify(await look()),
        /first\/hammer is 1\.0\.0, wanted is 2\.0\.0; .*second\/hammer cannot be used/,
      );
      hammer("second", 'echo "version v2.0.0"');
      assert.equal((await look()).kind, "found");
    });

    it("wants the companions beside it or elsewhere on PATH", async () => {
      const tool = fakeTool({ companions: ["nail"] });
      hammer("first", 'echo "version v2.0.0"');
      assert.match(JSON.stringify(await look(tool)), /has no nail beside it or on PATH/);
      writeScript(join(folder, "second", "nail"));
      assert.equal((await look(tool)).kind, "found");
    });
  });

  describe("in the cache", () => {
    const place = "cache/hammer/2.0.0/linux-x64";
    const look = () => cacheWay.look(fakeTool(), bareHost(folder));

    it("runs a tool that bears no mark", async () => {
      const reason = `nothing in ${join(folder, place)}`;
      assert.deepEqual(await look(), { kind: "missing", reason });
      hammer(place, 'echo "version v1.0.0"');
      assert.match(JSON.stringify(await look()), /is 1\.0\.0, wanted is 2\.0\.0/);
    });

    it("believes the mark without running the tool, until the tool changes", async () => {
      const trace = join(folder, "was-run");
      hammer(place, `touch ${trace}`, 'echo "version v2.0.0"');
      markInstalled(join(folder, place), fakeTool());
      assert.equal((await look()).kind, "found");
      assert.equal(existsSync(trace), false);
      hammer(place, "exit 1");
      assert.equal((await look()).kind, "missing");
    });
  });
});
