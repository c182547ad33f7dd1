import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { findPulumi, findTalosctl } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { removeDirectory } from "../../support/remove-directory";
import { npmSettings } from "./npm-settings";
import { openTerminal, type Terminal } from "./terminal";

/** The picture of the README is drawn from it. RECORD=1 rewrites it. */
const progressScreen = join(projectRoot(), "scripts/demo/upgrade-screen.txt");

const ended = /^exit code (\d+)$/m;

/** The first terminal of the tutorial. */
interface Sandbox {
  readonly process: ChildProcess;
  readonly output: () => string;
}

async function startSandbox(command: string, directory: string): Promise<Sandbox> {
  const env = { ...process.env, TMPDIR: directory };
  const child = spawn("bash", ["-c", command], { cwd: projectRoot(), env, detached: true });
  let output = "";
  await new Promise<void>((resolve, reject) => {
    child.once("exit", () => reject(new Error(`the sandbox has ended: ${output}`)));
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk: Buffer) => {
        output += chunk.toString();
        if (output.includes("Press Ctrl-C")) resolve();
      });
  });
  return { process: child, output: () => output };
}

async function pressCtrlC({ process: child }: Sandbox): Promise<void> {
  if (child.pid === undefined || (child.exitCode ?? child.signalCode) !== null) return;
  process.kill(-child.pid, "SIGINT");
  await once(child, "exit");
}

function commandsOfPage(): readonly string[] {
  const page = readFileSync(join(projectRoot(), "docs/getting-started.md"), "utf8");
  const [, section = ""] = page.split("\n## Practise in the sandbox\n");
  const blocks = [...section.matchAll(/^```sh\n(.*?)\n```/gms)];
  return blocks.flatMap(([, block = ""]) => block.split("\n"));
}

describe("the sandbox tutorial, word for word in a temporary directory and at 100 columns", () => {
  let directory: string;
  let terminal: Terminal;
  const sandboxes: Sandbox[] = [];
  /** What each `pulumi up` has left on the screen. */
  const updates: string[] = [];
  const frames = new Set<string>();

  async function run(command: string): Promise<void> {
    terminal.type(`clear; ${command}; echo "exit code $?"`);
    const screen = await terminal.shows(ended, (frame) => frames.add(frame));
    if (command === "pulumi up") updates.push(screen);
    else assert.match(screen, /^exit code [02]$/m, screen);
  }

  before(async function () {
    this.timeout(3_600_000);
    directory = realpathSync(mkdtempSync(join(tmpdir(), "tutorial-")));
    for (const name of ["home", "state"]) mkdirSync(join(directory, name));
    const tools = [(await findPulumi()).directory, dirname(await findTalosctl("1.13.0"))];
    terminal = openTerminal({
      columns: 100,
      rows: 100,
      directory,
      environment: {
        PATH: [...tools, dirname(process.execPath), "/usr/bin", "/bin"].join(delimiter),
        HOME: join(directory, "home"),
        ...(await npmSettings()),
        PULUMI_BACKEND_URL: `file://${join(directory, "state")}`,
        PULUMI_CONFIG_PASSPHRASE: "",
        PULUMI_SKIP_CONFIRMATIONS: "true",
        PULUMI_SKIP_UPDATE_CHECK: "true",
      },
    });
    for (const command of commandsOfPage()) {
      if (!command.startsWith("npm run sandbox")) {
        await run(command);
        continue;
      }
      for (const earlier of sandboxes) await pressCtrlC(earlier);
      const sandbox = await startSandbox(command, directory);
      sandboxes.push(sandbox);
      for (const line of sandbox.output().match(/(?<=^ {2})(?:export|mkdir) .*/gm) ?? [])
        await run(line);
    }
  });

  after(async function () {
    // Each project has its own node_modules.
    this.timeout(600_000);
    terminal.close();
    for (const sandbox of sandboxes) await pressCtrlC(sandbox);
    removeDirectory(directory);
  });

  it("upgrades the first cluster, and rolls the second one back", () => {
    const exitCodes = updates.map((screen) => ended.exec(screen)?.[1] === "0");
    assert.deepEqual(exitCodes, [true, true, true, false, true], updates.join("\n"));
    assert.match(updates[1] ?? "", /talosVersion *: "1\.13\.4" => "1\.13\.14"/);
    assert.match(updates[3] ?? "", /Code: ROLLED_BACK/);
  });

  it("warns only of the pace and the new backup key while nothing is broken", () => {
    const warnings =
      updates
        .slice(0, 3)
        .join("\n")
        .match(/warning: .*/g) ?? [];
    assert.deepEqual(
      warnings.filter((line) => !/PULUMI_TALOS_UPGRADE_PACE|backup key/.test(line)),
      [],
    );
    for (const { output } of sandboxes) assert.doesNotMatch(output(), /^VIOLATION.*/m);
  });

  it("prints no empty field of the gate", () => {
    assert.match(updates[0] ?? "", /gate +: \{\s+state: "open"\s+\}/);
  });

  it("shows each node's phase with the version that is changing, and marks the rolled-back node", () => {
    const all = [...frames].join("\n");
    for (const version of ["1.35.12", "1.13.14"])
      assert.match(all, new RegExp(`demo-worker-\\d .* ${version}: verifying$`, "m"));
    assert.match(updates[3] ?? "", /demo-control-plane-\d +rolled back$/m);
    const frame = [...frames].findLast((each) =>
      /demo-worker-1 .* 1\.13\.14: rebooting$/m.test(each),
    );
    const [table] =
      /^Updating [^]*?dynamic:Talos.*/m.exec(frame ?? "") ??
      assert.fail("no frame shows the reboot");
    if (process.env["RECORD"] === "1")
      writeFileSync(progressScreen, `$ pulumi up  # on a simulated cluster\n${table}\n`);
  });
});
