import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { buffer } from "node:stream/consumers";
import { execFileSync } from "node:child_process";
import { pack } from "tar-stream";
import { downloadWay, goBuildWay, install } from "../../../scripts/install-tool";
import type { GoBuild, Outcome, Tool } from "../../../scripts/tool";
import { findProgram } from "../../../scripts/look-up";
import { currentPlatform } from "../../../scripts/environment";
import { skipBecause } from "../../support/skip-because";
import { bareHost, fakeTool, hammerRelease, programText } from "./fixtures/fake-tool";
import {
  type Answer,
  answerCutOff,
  answerFile,
  answerNever,
  answerStalled,
  answerStatus,
  checksumLine,
  type ReleaseServer,
  startReleaseServer,
} from "./fixtures/release-server";
import { scratchFolder, writeScript, writeText } from "./fixtures/scratch-folder";

const hammer = fakeTool({ release: hammerRelease });
const program = programText("2.0.0");
const sums = checksumLine(program, "hammer-linux");
const sumsPath = "/v2.0.0/sums.txt";
const filePath = "/v2.0.0/hammer-linux";
const whole = releaseOf(program);

function releaseOf(content: string, published = sums): Readonly<Record<string, Answer>> {
  return { [sumsPath]: answerFile(published), [filePath]: answerFile(content) };
}

describe("downloadWay", () => {
  let folder: string;
  let server: ReleaseServer | undefined;

  beforeEach(() => {
    folder = scratchFolder();
  });

  afterEach(async () => {
    await server?.close();
    server = undefined;
  });

  async function download(
    answers: Readonly<Record<string, Answer>>,
    { tool = hammer, ...patience }: { tool?: Tool; silenceMs?: number } = {},
  ): Promise<Outcome> {
    await server?.close();
    server = await startReleaseServer(answers);
    const host = bareHost(folder, { HAMMER_RELEASES: server.address });
    return downloadWay.look(tool, { ...host, ...patience });
  }

  async function reasonOf(answers: Readonly<Record<string, Answer>>): Promise<string> {
    const outcome = await download(answers);
    if (outcome.kind === "missing") return outcome.reason;
    return assert.fail(`found ${outcome.installation.binary}`);
  }

  function installed(): string {
    return join(folder, "cache", "hammer", "2.0.0", "linux-x64", "hammer");
  }

  it("takes a release whose checksum is right", async () => {
    assert.deepEqual(await download(whole), {
      kind: "found",
      installation: {
        binary: installed(),
        directory: join(folder, "cache", "hammer", "2.0.0", "linux-x64"),
        version: "2.0.0",
      },
    });
    assert.equal(readFileSync(installed(), "utf8"), program);
  });

  const other = programText("1.9.9");
  const refused: readonly (readonly [string, Readonly<Record<string, Answer>>, RegExp])[] = [
    [
      "a wrong checksum",
      releaseOf(program, checksumLine("something else", "hammer-linux")),
      /has the SHA-256 [0-9a-f]{64}, published is [0-9a-f]{64}.*deleted/,
    ],
    [
      "no checksum of the file",
      releaseOf(program, checksumLine(program, "hammer-darwin")),
      /names no checksum of hammer-linux/,
    ],
    [
      "another version than announced",
      releaseOf(other, checksumLine(other, "hammer-linux")),
      /what came is of no use: .* is 1\.9\.9, wanted is 2\.0\.0/,
    ],
    ["no such release", {}, /sums\.txt answers 404/],
    ["no such file", { [sumsPath]: answerFile(sums) }, /hammer-linux answers 404/],
    ["an error of the server", { [sumsPath]: answerStatus(500) }, /answers 500/],
    [
      "a server that hangs up",
      { [sumsPath]: (request) => request.socket.destroy() },
      /sums\.txt cannot be reached/,
    ],
    [
      "a download that is cut off",
      { ...whole, [filePath]: answerCutOff(program, 10) },
      /hammer-linux was cut off/,
    ],
  ];
  for (const [name, answers, reason] of refused)
    it(`installs nothing after ${name}`, async () => {
      assert.match(await reasonOf(answers), reason);
      assert.equal(existsSync(installed()), false);
    });

  it("deletes a download with a wrong checksum", async () => {
    await reasonOf(releaseOf(program, checksumLine("something else", "hammer-linux")));
    assert.deepEqual(readdirSync(join(folder, "cache/hammer/2.0.0/linux-x64.download")), []);
  });

  it("continues a download that was cut off", async () => {
    await reasonOf({ ...whole, [filePath]: answerCutOff(program, 10) });
    assert.equal((await download(whole)).kind, "found");
    assert.ok(server?.requests.includes(`GET ${filePath} from 10`));
    assert.equal(readFileSync(installed(), "utf8"), program);
  });

  it("starts again if the server cannot continue a download", async () => {
    await reasonOf({ ...whole, [filePath]: answerCutOff(program, 10) });
    const fromStart: Answer = (_request, response) => response.writeHead(200).end(program);
    assert.equal((await download({ ...whole, [filePath]: fromStart })).kind, "found");
    assert.equal(readFileSync(installed(), "utf8"), program);
  });

  it("starts again if the partial download belongs to another file", async () => {
    const another = "another file ".repeat(20);
    await reasonOf({ ...whole, [filePath]: answerCutOff(another, 20) });
    assert.match(await reasonOf(whole), /the file was deleted/);
    assert.equal((await download(whole)).kind, "found");
  });

  it("gives up a download that stalls", async () => {
    const stalled = { ...whole, [filePath]: answerStalled(program, 10) };
    const outcome = await download(stalled, { silenceMs: 300 });
    assert.match(JSON.stringify(outcome), /was cut off: nothing came for 0\.3 s/);
  });

  it("asks a server that never answers only once", async () => {
    server = await startReleaseServer({ [sumsPath]: answerNever });
    const bare = bareHost(folder, { HAMMER_RELEASES: server.address });
    const host = { ...bare, answerMs: 300 };
    const first = await downloadWay.look(hammer, host);
    assert.match(JSON.stringify(first), /cannot be reached: nothing came for 0\.3 s/);
    const second = await downloadWay.look(hammer, host);
    assert.match(JSON.stringify(second), /could not be reached before/);
    assert.equal(server.requests.length, 1);
  });

  it("takes the checksum of one file alone, as Kubernetes publishes it", async () => {
    const sum = checksumLine(program, "").trim().toUpperCase();
    assert.equal((await download(releaseOf(program, sum))).kind, "found");
  });

  it("takes nothing that is published without a checksum", async () => {
    const outcome = await download({}, { tool: fakeTool({ release: undefined }) });
    assert.deepEqual(outcome, {
      kind: "missing",
      reason: "no release of hammer is published with its SHA-256",
    });
  });

  it("unpacks an archive with its companions, and nothing outside the folder", async () => {
    const archive = await tarball({
      "../../evil": "contained",
      "hammer/hammer": program,
      "hammer/nail": programText("1.0.0"),
    });
    const tool = fakeTool({
      companions: ["nail"],
      release: {
        ...hammerRelease,
        file: () => "hammer.tar.gz",
        checksums: "sums.txt",
        form: "tar.gz",
      },
    });
    const outcome = await download(
      {
        "/sums.txt": answerFile(checksumLine(archive, "hammer.tar.gz")),
        "/hammer.tar.gz": answerFile(archive),
      },
      { tool },
    );
    assert.equal(outcome.kind, "found");
    assert.deepEqual(readdirSync(join(folder, "cache/hammer")), ["2.0.0"]);
    assert.deepEqual(readdirSync(join(folder, "cache/hammer/2.0.0/linux-x64")).sort(), [
      "evil",
      "hammer",
      "installed.json",
      "nail",
    ]);
  });
});

async function tarball(files: Readonly<Record<string, string>>): Promise<Buffer> {
  const archive = pack();
  for (const [name, text] of Object.entries(files)) archive.entry({ name, mode: 0o755 }, text);
  archive.finalize();
  return promisify(gzip)(await buffer(archive));
}

const hammerBuild: GoBuild = {
  module: "hammer",
  package: "tools/hammer",
  program: "hammer",
  tags: "loud",
  linkerFlags: "-X main.version=2.0.0",
};

describe("goBuildWay", () => {
  let folder: string;

  beforeEach(() => {
    folder = scratchFolder();
    writeText(join(folder, "scripts/tools/hammer/go.mod"), "module tools/hammer\n\ngo 1.20\n");
  });

  const tool = fakeTool({ builds: [hammerBuild] });
  const look = (environment: NodeJS.ProcessEnv = {}) =>
    goBuildWay.look(tool, bareHost(folder, environment));

  function writeGo(...lines: readonly string[]): NodeJS.ProcessEnv {
    writeScript(join(folder, "path", "go"), ...lines);
    return { PATH: `${join(folder, "path")}:/bin:/usr/bin` };
  }

  it("says so when there is no module of the tool", async () => {
    const outcome = await goBuildWay.look(fakeTool(), bareHost(folder));
    const reason = "there is no Go module of hammer 2.0.0 in scripts/tools/";
    assert.deepEqual(outcome, { kind: "missing", reason });
  });

  const go = (version: string) =>
    `[ "$1" = version ] && echo "go version go${version} linux/amd64" && exit 0`;
  const refusal = "go: go.mod requires go >= 1.20 (running go 1.19)";
  for (const [name, script, reason] of [
    ["there is no Go", undefined, "go is not on PATH (Go 1.20 or newer would do)"],
    [
      "Go is too old",
      [go("1.19.2")],
      "scripts/tools/hammer wants Go 1.20 or newer; here is: Go 1.19.2",
    ],
    [
      "Go refuses the module",
      [`echo "${refusal}" >&2; exit 1`],
      `scripts/tools/hammer wants Go 1.20 or newer; here is: ${refusal}`,
    ],
    [
      "the build fails",
      [go("1.26.0"), 'echo "downloading" >&2; echo "missing go.sum entry" >&2; exit 1'],
      "go build failed: missing go.sum entry",
    ],
  ] as const)
    it(`says so if ${name}`, async () => {
      const outcome = await look(script && writeGo(...script));
      assert.deepEqual(outcome, { kind: "missing", reason });
    });

  it("never switches the verification of checksums off", async () => {
    const log = join(folder, "log");
    const environment = writeGo(
      go("1.26.0"),
      `echo "$@" > ${log}; env | grep ^GO >> ${log}; exit 1`,
    );
    await look(environment);
    const text = readFileSync(log, "utf8");
    assert.match(text, /build -mod=readonly /);
    assert.doesNotMatch(text, /GONOSUMDB|GONOSUMCHECK|GOSUMDB=off|GOINSECURE|GOFLAGS/);
  });

  it("builds with the Go of this machine, whatever GOFLAGS says", async function () {
    if (findProgram("go", process.env).length === 0) skipBecause(this, "there is no Go here");
    writeText(join(folder, "scripts/tools/hammer/main.go"), hammerSource);
    writeText(join(folder, "scripts/tools/hammer/loud.go"), loudSource);
    const environment = { ...process.env, GOFLAGS: "-mod=mod -tags=quiet -trimpath=false" };
    const outcome = await goBuildWay.look(tool, {
      ...bareHost(folder, environment),
      platform: currentPlatform(),
    });
    if (outcome.kind === "missing") assert.fail(outcome.reason);
    const said = execFileSync(outcome.installation.binary, { encoding: "utf8" });
    assert.equal(said, "version v2.0.0 loud\n");
  });
});

const hammerSource = `package main

import "fmt"

var version, manner string

func main() { fmt.Println("version v" + version + manner) }
`;

const loudSource = `//go:build loud

package main

func init() { manner = " loud" }
`;

describe("install", () => {
  let folder: string;
  let place: string;

  beforeEach(() => {
    folder = scratchFolder();
    place = join(folder, "cache/hammer/2.0.0/linux-x64");
  });

  const fillWith = (version: string) => (target: string) => {
    writeScript(join(target, "hammer"), `echo "version v${version}"`);
    return Promise.resolve();
  };

  it("puts a whole, checked tool in its place and leaves nothing else", async () => {
    const installation = await install(fakeTool(), bareHost(folder), fillWith("2.0.0"));
    assert.deepEqual(installation, {
      binary: join(place, "hammer"),
      directory: place,
      version: "2.0.0",
    });
    assert.deepEqual(readdirSync(join(folder, "cache/hammer/2.0.0")), ["linux-x64"]);
    assert.deepEqual(readdirSync(place).sort(), ["hammer", "installed.json"]);
  });

  it("takes what another process put there meanwhile", async () => {
    await install(fakeTool(), bareHost(folder), fillWith("2.0.0"));
    const never = () => Promise.reject(new Error("was filled again"));
    await install(fakeTool(), bareHost(folder), never);
  });

  it("replaces a tool that has gone bad, and clears what a killed process left", async () => {
    writeScript(join(place, "hammer"), "exit 1");
    writeText(join(`${place}.new`, "half"), "");
    await install(fakeTool(), bareHost(folder), fillWith("2.0.0"));
    assert.deepEqual(readdirSync(place).sort(), ["hammer", "installed.json"]);
  });

  it("refuses what does not work or is another version", async () => {
    const host = bareHost(folder);
    await assert.rejects(install(fakeTool(), host, fillWith("1.0.0")), /is of no use/);
    const lenient = fakeTool({ fits: () => true });
    await assert.rejects(install(lenient, host, fillWith("1.0.0")), /is 1\.0\.0, not 2\.0\.0/);
    const nothing = () => Promise.resolve();
    await assert.rejects(install(fakeTool(), host, nothing), /is not a program/);
    assert.equal(existsSync(place), false);
  });

  it("adds the files of an npm package that did not come along", async () => {
    writeText(join(folder, "node_modules/nails/nail"), "#!/bin/sh\n");
    const tool = fakeTool({
      companions: ["nail"],
      packageFiles: [{ file: "nail", from: "node_modules/nails/nail" }],
    });
    await install(tool, bareHost(folder), fillWith("2.0.0"));
    assert.equal(statSync(join(place, "nail")).mode & 0o777, 0o755);
  });
});
