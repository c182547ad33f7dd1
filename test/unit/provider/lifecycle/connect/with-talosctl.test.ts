import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  freshTalosctl,
  withTalosctl,
} from "../../../../../provider/lifecycle/connect/with-talosctl";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import type { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type { Talosctl } from "../../../../../provider/ports";
import { namesOfTalosctl } from "../../../../../provider/adapters/talosctl/find-talosctl";
import { tempDirectory } from "../../../../support/temp-directory";
import {
  serveFile,
  checksumLine,
  startReleaseServer,
} from "../../../scripts/fixtures/release-server";
import { bundledPatch } from "../../../../support/releases";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { simulate } from "../../../../simulation/simulate";
import { talosconfigText } from "../support/talosconfig-text";

/** A fake talosctl. It prints its version, or else copies its talosconfig and prints the path. */
const script = `#!/bin/sh
if [ "$1" = version ]; then printf 'Client:\\n\\tTag:         v1.13.0\\n'; exit; fi
while [ "$1" != --talosconfig ]; do shift; done
cp -p "$2" "$(dirname "$0")/seen"
echo "$2"
`;

describe("withTalosctl", () => {
  let directory: string;
  let talosconfig: string;

  before(async () => {
    directory = tempDirectory();
    writeFileSync(join(directory, "talosctl"), script, { mode: 0o755 });
    talosconfig = await talosconfigText();
  });

  const runWith = <T>(work: Parameters<typeof withTalosctl<T>>[1], found = true) =>
    withTalosctl(
      {
        request: buildRequest({ talosconfig: { kind: "content", content: talosconfig } }),
        snapshot: buildSnapshot(),
      },
      work,
      {
        clock: systemClock,
        files: systemFiles,
        environment: () => ({
          talosctl: found ? join(directory, "talosctl") : undefined,
          talosReleases: undefined,
          etcd: undefined,
          etcdutl: undefined,
          searchPath: [],
          cacheDirectory: join(directory, "cache"),
          variables: { PATH: process.env.PATH ?? "" },
        }),
      },
    );

  it("keeps the talosconfig in a private file only while a command runs, and cleans up on failure", async () => {
    let path = "";
    const work = runWith(async (talosctl) => {
      const { stdout } = await talosctl.health("10.5.0.2", { deadlineMs: 120_000 });
      path = stdout.trim();
      const seen = join(directory, "seen");
      assert.equal(readFileSync(seen, "utf8"), talosconfig);
      assert.equal(statSync(seen).mode & 0o777, 0o600);
      assert.equal(existsSync(path), false);
      assert.equal(statSync(dirname(path)).mode & 0o777, 0o700);
      throw new Error("the work failed");
    });
    await assert.rejects(work, /the work failed/);
    assert.notEqual(path, "");
    assert.equal(existsSync(dirname(path)), false);
  });

  describe("with a defective talosctl", () => {
    const scriptOf = (version: string) => `#!/bin/sh\necho "Talos v${version}"\n`;
    const newest = bundledPatch("talos", "1.14");

    /** The version that is chosen for an upgrade to the Talos of that client, or the error code. */
    async function chosenVersion(
      kubernetesVersion: string,
      others: { onPath?: string; released?: string },
      { client = "1.14.0", nodes = "1.13.0" } = {},
    ) {
      const root = mkdtempSync(join(directory, "clients-"));
      const searchPath = [client, others.onPath ?? []].flat().map((version) => {
        mkdirSync(join(root, version));
        writeFileSync(join(root, version, "talosctl"), scriptOf(version), { mode: 0o755 });
        return join(root, version);
      });
      const { released = "0.0.0" } = others;
      const name = namesOfTalosctl(process).released;
      const server = await startReleaseServer({
        [`/v${released}/sha256sum.txt`]: serveFile(checksumLine(scriptOf(released), name)),
        [`/v${released}/${name}`]: serveFile(scriptOf(released)),
      });
      const request = buildRequest({
        ...{ talosVersion: client, kubernetesVersion },
        talosconfig: { kind: "content", content: talosconfig },
      });
      const snapshot = buildSnapshot({ talosVersion: nodes, kubernetesVersion: "1.35.1" });
      const environment = () => ({
        ...{ talosctl: undefined, etcd: undefined, etcdutl: undefined, searchPath },
        ...{ talosReleases: server.address, cacheDirectory: join(root, "cache"), variables: {} },
      });
      const ports = { clock: systemClock, files: systemFiles, environment };
      return withTalosctl({ request, snapshot }, (talosctl) => talosctl.version(), ports)
        .catch((error: unknown) => (error as UpgradeError).code)
        .finally(() => server.close());
    }

    for (const [title, kubernetesVersion, others, expected] of [
      ["prefers a later patch", "1.36.0", { onPath: "1.14.9" }, "1.14.9"],
      ["downloads the newest patch", "1.36.0", { released: newest }, newest],
      ["refuses if there is no other", "1.36.0", {}, "TALOSCTL_TOO_OLD"],
      ["uses it if Kubernetes stays", "1.35.1", {}, "1.14.0"],
    ] as const) {
      it(title, async () => {
        assert.equal(await chosenVersion(kubernetesVersion, others), expected);
      });
    }

    for (const [client, nodes, others, expected] of [
      ["1.12.4", "1.11.5", {}, "TALOSCTL_TOO_OLD"],
      ["1.12.0", "1.11.5", { onPath: "1.12.5" }, "1.12.5"],
      ["1.12.4", "1.12.0", {}, "1.12.4"],
    ] as const)
      it(`patches Talos ${nodes} with ${expected} if it finds ${client}`, async () => {
        assert.equal(await chosenVersion("1.35.4", others, { client, nodes }), expected);
      });
  });

  describe("per hop", () => {
    /** The client of a command while the node runs each version of `path`, or the error code. */
    function clients(path: readonly string[], onPath: readonly string[]): Promise<string> {
      const root = mkdtempSync(join(directory, "clients-"));
      const searchPath = onPath.map((version) => {
        mkdirSync(join(root, version));
        const content = `#!/bin/sh\necho "Talos v${version}"\n`;
        writeFileSync(join(root, version, "talosctl"), content, { mode: 0o755 });
        return join(root, version);
      });
      const request = buildRequest({
        talosVersion: path.at(-1),
        talosconfig: { kind: "content", content: talosconfig },
      });
      let [talosVersion = ""] = path;
      const snapshot = buildSnapshot({ talosVersion });
      const talos = {
        version: () => Promise.resolve({ talosVersion, platform: "metal", mode: "metal" }),
      };
      const environment = () => ({
        ...{ talosctl: undefined, etcd: undefined, etcdutl: undefined, searchPath },
        ...{ talosReleases: undefined, cacheDirectory: join(root, "cache"), variables: {} },
      });
      const work = async (talosctl: Talosctl): Promise<string> => {
        const node = "10.5.0.2";
        const options = { namespace: "system", deadlineMs: 120_000 } as const;
        const used: string[] = [];
        for (talosVersion of path) {
          const upgrade = {
            node,
            image: "installer:v1",
            legacy: false,
            endpoints: [],
            rebootMode: "default",
          } as const;
          const pulled = await talosctl.pullImage(node, upgrade.image, options);
          assert.equal((await talosctl.upgrade(upgrade, options)).stdout, pulled.stdout);
          used.push(pulled.stdout.trim().replace("Talos v", ""));
        }
        return used.join(" ");
      };
      const ports = { clock: systemClock, files: systemFiles, environment };
      return withTalosctl({ request, snapshot, talos }, work, ports).catch(
        (error: unknown) => (error as UpgradeError).code,
      );
    }

    for (const [path, onPath, expected] of [
      ["1.13.0 1.14.8 1.15.0", "1.14.8 1.15.0", "1.15.0 1.15.0 1.15.0"],
      ["1.12.0 1.13.9 1.14.8 1.15.0", "1.14.8 1.15.0", "1.14.8 1.15.0 1.15.0 1.15.0"],
      ["1.9.5 1.10.9 1.11.6 1.12.7 1.13.0", "1.11.0 1.13.0", "1.11.0 1.11.0 1.13.0 1.13.0 1.13.0"],
      [
        "1.9.5 1.10.9 1.11.6 1.12.7 1.13.0",
        "1.10.0 1.12.5 1.13.0",
        "1.10.0 1.12.5 1.13.0 1.13.0 1.13.0",
      ],
      ["1.12.0 1.13.0", "1.14.8 1.15.0", "1.14.8 1.14.8"],
      // Without an older client, the newest one is used unless it is known to fail: 1.15 cannot pull images on 1.12.
      ["1.9.5 1.10.0", "1.13.0", "1.13.0 1.13.0"],
      ["1.12.0 1.13.0", "1.15.0", "TALOSCTL_MISSING"],
      ["1.12.0 1.15.0", "1.16.0", "TALOSCTL_MISSING"],
    ] as const)
      it(`gives ${expected} for nodes on ${path} with the clients ${onPath}`, async () => {
        assert.equal(await clients(path.split(" "), onPath.split(" ")), expected);
      });
  });

  describe("if an optional older client cannot be downloaded", () => {
    for (const [title, isRun] of [
      ["a run reports it, and uses the newest", true],
      ["a preview does not try", false],
    ] as const)
      it(title, async () => {
        const server = await startReleaseServer({});
        const request = buildRequest({
          talosVersion: "1.10.0",
          talosconfig: { kind: "content", content: talosconfig },
        });
        const selection = { request, snapshot: buildSnapshot({ talosVersion: "1.9.5" }) };
        const talos = { version: () => Promise.reject(new Error("not needed")) };
        const environment = () => ({
          ...{ talosctl: undefined, etcd: undefined, etcdutl: undefined, searchPath: [directory] },
          ...{ talosReleases: server.address, cacheDirectory: tempDirectory(), variables: {} },
        });
        const timers = () => process.getActiveResourcesInfo().filter((each) => each === "Timeout");
        const timersBefore = timers().length;
        const lines: string[] = [];
        const log = (line: string): void => void lines.push(line);
        const version = await withTalosctl(
          isRun ? { ...selection, talos } : selection,
          (talosctl) => talosctl.version(),
          { clock: systemClock, files: systemFiles, environment, log },
        ).finally(() => server.close());
        assert.equal(version, "1.13.0");
        assert.ok(timers().length <= timersBefore, "a timer keeps the process alive");
        assert.equal(server.requests.length > 0, isRun);
        assert.equal(/Talos 1\.9\b.*404/.test(lines.join("\n")), isRun, lines.join("\n"));
      });
  });

  it("does not start the work without a talosctl", async () => {
    let hasBegun = false;
    const work = runWith(() => {
      hasBegun = true;
      return Promise.resolve();
    }, false);
    await assert.rejects(work, /TALOSCTL_MISSING/);
    assert.equal(hasBegun, false);
  });
});

async function healthWith(texts: readonly (string | Error)[]): Promise<readonly string[]> {
  const { settle, start } = simulate();
  const { talosctl } = start().ports;
  const used: string[] = [];
  const left = [...texts];
  const fresh = freshTalosctl({
    text: "first",
    read: () => {
      const next = left.shift() ?? "first";
      return next instanceof Error ? Promise.reject(next) : Promise.resolve(next);
    },
    open: (text) => ({
      forNode: () => Promise.resolve(talosctl),
      talosctl,
      withTalosconfigFile: (command) => {
        used.push(text);
        return command();
      },
    }),
  });
  while (left.length > 0) await settle(fresh.health("10.5.0.2", { deadlineMs: 60_000 }));
  return used;
}

describe("freshTalosctl", () => {
  it("gives each command the current talosconfig", async () => {
    assert.deepEqual(await healthWith(["first", "second", "second"]), [
      "first",
      "second",
      "second",
    ]);
  });

  it("keeps the last one that could be read", async () => {
    const gone = new Error("there is no file");
    assert.deepEqual(await healthWith(["second", gone]), ["second", "second"]);
  });
});
