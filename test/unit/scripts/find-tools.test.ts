import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import { talosctl } from "../../../scripts/catalogue";
import {
  allWays,
  findPulumi,
  findTalosctl,
  getNeeds,
  getTool,
  lookUps,
  purposeVariable,
} from "../../../scripts/find-tools";
import { found, isToolMissing, missing, type ToolSource } from "../../../scripts/tool";
import { bareHost, fakeTool, programText } from "./fixtures/fake-tool";
import {
  type Handler,
  serveFile,
  checksumLine,
  type ReleaseServer,
  startReleaseServer,
} from "./fixtures/release-server";
import { scratchDirectory, writeScript } from "./fixtures/scratch-directory";

const program = programText("2.0.0");
const sums = checksumLine(program, "hammer-linux");

describe("getTool", () => {
  it("uses the first source that has the tool", async () => {
    const installation = { binary: "/b", directory: "/", version: "2.0.0" };
    const never: ToolSource = {
      name: "never",
      resolve: () => Promise.reject(new Error("was asked")),
    };
    const ways: ToolSource[] = [
      { name: "one", resolve: () => Promise.resolve(missing("no")) },
      { name: "two", resolve: () => Promise.resolve(found(installation)) },
      never,
    ];
    const tool = await getTool(fakeTool(), ways, bareHost(scratchDirectory()));
    assert.deepEqual(tool, installation);
  });

  it("lists every source that was tried, and one remedy", async () => {
    await assert.rejects(
      getTool(fakeTool(), allWays, bareHost(scratchDirectory())),
      (error: Error) => {
        assert.ok(isToolMissing(error));
        const lines = error.message.split("\n");
        assert.equal(lines.length, allWays.length + 2);
        assert.equal(lines[0], "hammer 2.0.0 is not available. Tried:");
        allWays.forEach(({ name }, index) => {
          assert.ok(lines[index + 1]?.startsWith(`  ${name} `), lines[index + 1]);
        });
        assert.equal(
          lines.at(-1),
          "Do this: install hammer 2.0.0 and set HAMMER_2_0_0 to its path.",
        );
        return true;
      },
    );
  });

  describe("in a run of all tests of a purpose", () => {
    const find = (directory: string, version: string) =>
      getTool(
        talosctl(version),
        lookUps,
        bareHost(directory, { [purposeVariable]: "integration" }),
      );

    it("does not find an installed tool that the purpose does not include", async () => {
      const directory = scratchDirectory();
      const binary = writeScript(join(directory, "path", "talosctl"), 'echo "Talos v1.12.0"');
      assert.equal(
        (await getTool(talosctl("1.12.0"), lookUps, bareHost(directory))).binary,
        binary,
      );
      await assert.rejects(find(directory, "1.12.0"), (error: Error) => {
        assert.ok(isToolMissing(error));
        assert.match(
          error.message,
          /^talosctl 1\.12\.0 .*\n {2}purpose {2}all tests of "integration" run without it.*\nDo this: have/,
        );
        return true;
      });
      writeScript(binary, 'echo "Talos v1.13.0"');
      assert.equal((await find(directory, "1.13.0")).binary, binary);
    });

    it("fails instead of allowing a skip if a required tool is missing", async () => {
      await assert.rejects(find(scratchDirectory(), "1.13.0"), (error: Error) => {
        assert.match(error.message, /^talosctl 1\.13\.0 is not available/);
        return !isToolMissing(error);
      });
    });
  });

  describe("in processes of their own", () => {
    let server: ReleaseServer;

    afterEach(() => server.close());

    it("gets the tool once when two want it at once", async () => {
      server = await startReleaseServer({
        "/v2.0.0/sums.txt": serveFile(sums),
        "/v2.0.0/hammer-linux": (request, response) => {
          setTimeout(() => {
            serveFile(program)(request, response);
          }, 300);
        },
      });
      const directory = scratchDirectory();
      const [first, second] = await Promise.all([
        resultOf(startGetting(directory, server)),
        resultOf(startGetting(directory, server)),
      ]);
      assert.equal(first.code, 0, first.output);
      assert.deepEqual(second, first);
      assert.equal(server.requests.filter((each) => each.includes("hammer-linux")).length, 1);
    });

    it("recovers from a killed process, and does not use a partial installation", async () => {
      let isFirst = true;
      const firstStalls: Handler = (request, response) => {
        if (!isFirst) {
          serveFile(program)(request, response);
          return;
        }
        isFirst = false;
        response.writeHead(200, { "content-length": program.length });
        response.write(program.slice(0, 12));
      };
      server = await startReleaseServer({
        "/v2.0.0/sums.txt": serveFile(sums),
        "/v2.0.0/hammer-linux": firstStalls,
      });
      const directory = scratchDirectory();
      const place = join(directory, "cache/hammer/2.0.0/linux-x64");
      const killed = startGetting(directory, server);
      while (!existsSync(`${place}.download/hammer-linux`)) await sleep(20);
      killed.kill("SIGKILL");
      await once(killed, "exit");
      assert.equal(existsSync(place), false);

      const { code, output } = await resultOf(startGetting(directory, server));
      assert.equal(code, 0, output);
      assert.equal(output.trim(), join(place, "hammer"));
    });
  });
});

describe("getNeeds", () => {
  const welcome = { tool: fakeTool(), without: "The work goes on by hand." };

  it("fails without a required tool, and continues without an optional one", async () => {
    const notes: string[] = [];
    const bare = bareHost(scratchDirectory());
    const progress = { ...bare.progress, note: (line: string) => notes.push(line) };
    await getNeeds([welcome], { ...bare, progress });
    assert.match(notes.join("\n"), /is not available\. Tried:[^]*The work goes on by hand\./);
    await assert.rejects(getNeeds([{ tool: fakeTool() }], bare), /is not available/);
  });

  it("does not go on when a variable is wrong", async () => {
    const directory = scratchDirectory();
    const environment = { HAMMER: join(directory, "nowhere") };
    const host = bareHost(directory, environment);
    await assert.rejects(getNeeds([welcome], host), /HAMMER is wrong/);
  });
});

describe("findTalosctl", () => {
  it("finds the real talosctl", async () => {
    const { stdout } = await execa(await findTalosctl("1.13.0"), ["version", "--client"]);
    assert.ok(stdout.includes("v1.13.0"), stdout);
  });

  it("lists where it searched, and neither downloads nor builds", async () => {
    const directory = scratchDirectory();
    await assert.rejects(findTalosctl("1.13.0", bareHost(directory)), (error: Error) => {
      assert.match(error.message, /environment .*\n {2}PATH .*\n {2}cache .*\nDo this: /);
      return true;
    });
    assert.equal(existsSync(join(directory, "cache")), false);
  });
});

describe("findPulumi", () => {
  it("finds a real engine with its language host", async () => {
    const { binary, directory, version } = await findPulumi();
    assert.ok(binary.startsWith(directory));
    assert.match(version, /^3\./);
  });
});

function startGetting(directory: string, server: ReleaseServer): ChildProcess {
  const script = join(__dirname, "fixtures", "get-fake-tool.js");
  return spawn(process.execPath, [script, directory, server.address], {
    stdio: ["ignore", "pipe", "inherit"],
  });
}

async function resultOf(child: ChildProcess): Promise<{ code: number | null; output: string }> {
  const exit = once(child, "exit") as Promise<[number | null]>;
  const output = child.stdout ? await text(child.stdout) : "";
  return { code: (await exit)[0], output };
}
