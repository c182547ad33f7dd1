import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { startSimulator, type Simulator } from "../../../simulator/start-simulator";
import { findPulumi, findTalosctl } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { npmSettings } from "./npm-settings";
import { steady } from "./steady";
import { openTerminal, type Terminal } from "./terminal";
import { removeDirectory } from "../../support/remove-directory";

const program = `const pulumi = require("@pulumi/pulumi");
const { TalosClusterVersion } = require("pulumi-talos-upgrade");
const config = new pulumi.Config();
new TalosClusterVersion("cluster", {
  talosVersion: config.require("talosVersion"),
  kubernetesVersion: config.require("kubernetesVersion"),
  talosconfig: config.requireSecret("talosconfig"),
});
`;

/** What a user sees. RECORD=1 rewrites it. */
const recording = join(projectRoot(), "test/integration/recording/first-hour.txt");

describe("the first hour of a new user, on a terminal of 100 columns", () => {
  let dir: string;
  let project: string;
  let simulator: Simulator;
  let terminal: Terminal;

  before(async () => {
    dir = realpathSync(mkdtempSync(join(tmpdir(), "first-hour-")));
    project = join(dir, "homelab");
    for (const name of ["home", "homelab", "state", "tmp"]) mkdirSync(join(dir, name));
    writeFileSync(join(project, "Pulumi.yaml"), "name: homelab\nruntime: nodejs\n");
    writeFileSync(join(project, "package.json"), '{ "name": "homelab", "main": "index.js" }');
    writeFileSync(join(project, "index.js"), program);
    const pack = ["pack", "--silent", "--ignore-scripts", "--pack-destination", project];
    await execa("npm", pack, { cwd: projectRoot() });
    simulator = await startSimulator({
      sim: { controlPlanes: 3, workers: 2, talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
      factor: 0.03,
      checker: {},
      directory: join(dir, "sandbox"),
    });
    writeFileSync(join(project, "talosconfig"), simulator.talosconfig, { mode: 0o600 });
    const { directory } = await findPulumi();
    terminal = openTerminal({
      columns: 100,
      // The preview of a minor upgrade may take this many.
      rows: 55,
      directory: project,
      environment: {
        // This machine has only Node.js and pulumi.
        PATH: [directory, dirname(process.execPath), "/usr/bin", "/bin"].join(delimiter),
        HOME: join(dir, "home"),
        TMPDIR: join(dir, "tmp"),
        ...(await npmSettings()),
        PULUMI_BACKEND_URL: `file://${join(dir, "state")}`,
        PULUMI_CONFIG_PASSPHRASE: "",
        PULUMI_SKIP_UPDATE_CHECK: "true",
        PULUMI_TALOS_UPGRADE_TALOS_RELEASES: await releasesIn(dir),
        PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
        PULUMI_TALOS_UPGRADE_PACE: "0.2",
        PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: join(dir, "tmp"),
        NO_PROXY: "127.0.0.1",
      },
    });
  });

  after(() => {
    terminal.close();
    simulator.stop();
    removeDirectory(dir);
  });

  it("matches the recording and upgrades the cluster", async function () {
    this.timeout(1_200_000);
    const frames: string[] = [];
    const show = async (title: string, pattern: RegExp, part = /[^]*/): Promise<void> => {
      const [seen = ""] = part.exec(await terminal.shows(pattern)) ?? [];
      frames.push(`## ${title}\n\n${steady(seen, dir)}\n`);
    };
    const run = (line: string): void => {
      terminal.type(`clear; ${line}; echo "exit code $?"`);
    };
    const ended = /exit code \d+$/m;

    terminal.type("PS1='$ '");
    run(
      "npm install --loglevel=error --no-audit --no-fund @pulumi/pulumi ./pulumi-talos-upgrade-*.tgz",
    );
    await show("Install", ended);
    for (const line of [
      "pulumi stack init prod",
      "pulumi config set talosVersion 1.13.0",
      "pulumi config set kubernetesVersion 1.35.1",
      "pulumi config set --secret talosconfig < talosconfig",
    ]) {
      run(line);
      await terminal.shows(/exit code 0$/m);
    }
    run("pulumi preview");
    await show("Preview", ended);
    run("pulumi up");
    await show("The question", /Do you want to perform this update/);
    terminal.press("Up", "Enter");
    await show("On the way", /6\/10 done/);
    terminal.press("C-c");
    // The table above it may already show the final status.
    await show("Ctrl-C", /System Messages\n.*\n.*\n/, /System Messages(?:\n.+)+/);
    const stopped = await terminal.shows(ended);
    assert.match(stopped, /Do next: .*\n +pulumi up/);
    run("pulumi up --yes --skip-preview");
    await terminal.shows(/exit code 0$/m);
    run("pulumi preview");
    await show("After another pulumi up", ended);

    const running = [...simulator.sim.nodes.values()].map((node) => node.running.talosVersion);
    assert.deepEqual(new Set(running), new Set(["1.13.0"]));
    assert.deepEqual(simulator.sim.violations, []);
    const seen = frames.join("\n");
    if (process.env["RECORD"] === "1") writeFileSync(recording, seen);
    // Where a diagnostic is broken depends on the length of the temporary directory's path.
    const unwrapped = (text: string): string => text.replace(/\n {4}(?=\S)/g, " ");
    assert.equal(unwrapped(seen), unwrapped(readFileSync(recording, "utf8")));
  });
});

/** A server with the official release, from the files of this machine. */
async function releasesIn(dir: string): Promise<string> {
  const release = join(dir, "releases", "v1.13.0");
  mkdirSync(release, { recursive: true });
  const name = `talosctl-${process.platform}-${process.arch === "x64" ? "amd64" : process.arch}`;
  copyFileSync(await findTalosctl("1.13.0"), join(release, name));
  const sum = createHash("sha256")
    .update(readFileSync(join(release, name)))
    .digest("hex");
  writeFileSync(join(release, "sha256sum.txt"), `${sum}  ${name}\n`);
  return dirname(release);
}
