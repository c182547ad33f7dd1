import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type {
  TalosctlPlaces,
  TalosctlRequest,
} from "../../../../../provider/adapters/talosctl/find-talosctl";
import { getTalosctl } from "../../../../../provider/lifecycle/connect/get-talosctl";
import {
  type Answer,
  answerCutOff,
  answerFile,
  checksumLine,
  type ReleaseServer,
  startReleaseServer,
} from "../../../scripts/fixtures/release-server";

const programOf = (version: string): string => `#!/bin/sh\necho "Talos v${version}"\n`;
const name = "talosctl-linux-amd64";
const ofWindows = "talosctl-windows-amd64.exe";
const request: TalosctlRequest = { target: "1.13.2", running: ["1.12.0"] };

describe("getTalosctl", () => {
  let folder: string;
  let server: ReleaseServer | undefined;
  let told: string[];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "get-talosctl-test-"));
    told = [];
  });

  afterEach(async () => {
    await server?.close();
    server = undefined;
    rmSync(folder, { recursive: true });
  });

  const get = (change: Partial<TalosctlPlaces>, wanted = request) => {
    const places = {
      explicit: undefined,
      searchPath: [join(folder, "bin")],
      cacheFolder: join(folder, "cache"),
      releases: undefined,
      platform: "linux",
      arch: "x64",
      environment: {},
      ...change,
    };
    return getTalosctl(wanted, places, (line) => told.push(line));
  };

  async function serve(answers: Readonly<Record<string, Answer>>): Promise<string> {
    server = await startReleaseServer(answers);
    return server.address;
  }

  const release = (version: string, program = programOf(version), file = name) => ({
    [`/v${version}/sha256sum.txt`]: answerFile(checksumLine(program, file)),
    [`/v${version}/${file}`]: answerFile(program),
  });

  const cacheOf = (version: string): string =>
    join(folder, "cache", "talosctl", version, "linux-x64");

  it("downloads the official release once, and finds it from then on", async () => {
    const releases = await serve(release("1.13.2"));
    const expected = { path: join(cacheOf("1.13.2"), "talosctl"), version: "1.13.2" };
    assert.deepEqual(await get({ releases }), expected);
    assert.match(
      told.join(),
      /^Downloading talosctl 1\.13\.2 from 127\.0\.0\.1:\d+ \(about 100 MB\)\.$/,
    );
    assert.deepEqual(await get({ releases }), expected);
    assert.equal(server?.requests.length, 2);
  });

  it("downloads the newest minor of the cluster where the request is older", async () => {
    const releases = await serve(release("1.13.0"));
    const found = await get({ releases }, { target: "1.12.3", running: ["1.13.0"] });
    assert.equal(found.version, "1.13.0");
  });

  it("knows the names of Windows, also where one was downloaded by hand", async () => {
    const platform = "win32";
    const releases = await serve(release("1.13.2", programOf("1.13.2"), ofWindows));
    const { path } = await get({ releases, platform });
    assert.equal(path, join(folder, "cache", "talosctl", "1.13.2", "win32-x64", "talosctl.exe"));
    assert.equal((await get({ platform })).path, path);
    mkdirSync(join(folder, "bin"));
    const byHand = join(folder, "bin", ofWindows);
    writeFileSync(byHand, programOf("1.13.2"), { mode: 0o755 });
    assert.equal((await get({ platform })).path, byHand);
  });

  it("takes releases from a folder", async () => {
    const releases = join(folder, "releases");
    mkdirSync(join(releases, "v1.13.2"), { recursive: true });
    writeFileSync(join(releases, "v1.13.2", name), programOf("1.13.2"));
    const sums = checksumLine(programOf("1.13.2"), name);
    writeFileSync(join(releases, "v1.13.2", "sha256sum.txt"), sums);
    assert.equal((await get({ releases: `file://${releases}` })).version, "1.13.2");
  });

  it("downloads nothing where one of this machine fits, one is named, or none may be downloaded", async () => {
    const releases = await serve(release("1.13.2"));
    await assert.rejects(get({ releases, explicit: join(folder, "absent") }), /TALOSCTL_MISSING/);
    await assert.rejects(get({}), /TALOSCTL_MISSING/);
    mkdirSync(join(folder, "bin"));
    writeFileSync(join(folder, "bin", "talosctl"), programOf("1.13.0"), { mode: 0o755 });
    assert.equal((await get({ releases })).version, "1.13.0");
    assert.deepEqual(server?.requests, []);
  });

  const bad: Readonly<Record<string, [Readonly<Record<string, Answer>>, RegExp]>> = {
    "has another checksum": [
      {
        ...release("1.13.2"),
        [`/v1.13.2/${name}`]: answerFile("something else"),
      },
      /Download failed: .* has the SHA-256 [0-9a-f]{64}, published is/,
    ],
    "is cut off": [
      { ...release("1.13.2"), [`/v1.13.2/${name}`]: answerCutOff(programOf("1.13.2"), 10) },
      /Download failed: .* was cut off/,
    ],
    "is not there": [{}, /Download failed: .*\/v1\.13\.2\/sha256sum\.txt answers 404/],
    "is another version than it says": [
      release("1.13.2", programOf("1.12.0")),
      /Download failed: .* is talosctl 1\.12\.0/,
    ],
  };
  for (const [what, [answers, expected]] of Object.entries(bad)) {
    it(`takes no release that ${what}, and says what to do`, async () => {
      const releases = await serve(answers);
      await assert.rejects(get({ releases }), (error) => {
        assert.ok(error instanceof Error);
        assert.match(error.message, expected);
        assert.match(
          error.message,
          /Install talosctl v1\.13\.2 .*PULUMI_TALOS_UPGRADE_TALOS_RELEASES/,
        );
        return true;
      });
      const left = existsSync(cacheOf("1.13.2")) ? readdirSync(cacheOf("1.13.2")) : [];
      assert.deepEqual(left, []);
    });
  }

  it("asks no server over plain HTTP but one of this machine", async () => {
    const plain = get({ releases: "http://mirror.invalid/talos" });
    await assert.rejects(plain, /mirror\.invalid would be asked over plain HTTP/);
    await assert.rejects(get({ releases: "mirror" }), /mirror is no address and no absolute path/);
    assert.deepEqual(told, []);
  });
});
