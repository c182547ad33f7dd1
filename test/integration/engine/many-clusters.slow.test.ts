import assert from "node:assert/strict";
import * as fs from "node:fs";
import { randomUUID } from "node:crypto";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { parse, parseDocument } from "yaml";
import { projectRoot } from "../../../scripts/project-root";
import { armFault } from "../../../simulator/cluster/faults";
import { recipient } from "../../unit/components/support/schedule-arguments";
import { serveComments } from "../../unit/stacks/support/comment-server";
import { newProject } from "./support/new-project";
import { mutationsOf, openFixture, runningOn, type Fixture, whenLogged } from "./support/fixture";

const production = ["production-ap", "production-eu", "production-us"];
const node = "demo-control-plane-1";

interface Workflow {
  readonly jobs: Record<string, { readonly steps: readonly { readonly run?: string }[] }>;
}

describe("engine: a project from the template upgrades a canary and three production clusters", function () {
  // Each test continues where the previous one ended.
  this.bail(true);
  const directory = join(projectRoot(), "scratch", "engine", randomUUID());
  const cwd = join(directory, "clusters");
  const fixtures = new Map<string, Fixture>();

  const fixtureOf = (stack: string): Fixture => fixtures.get(stack) ?? assert.fail(stack);
  const read = (file: string): string => fs.readFileSync(join(cwd, file), "utf8");
  const running = (stack: string) => runningOn(fixtureOf(stack)).join().replace(`${node} `, "");
  const changes = (stack: string): number => mutationsOf(fixtureOf(stack)).length;
  const pulumi = (...args: readonly string[]) =>
    execa("pulumi", args, { cwd, env: fixtureOf("canary").engine.environment });
  const init = (...args: readonly string[]) =>
    execa("node_modules/.bin/pulumi-talos-upgrade", ["init", ...args], {
      cwd,
      env: fixtureOf("canary").engine.environment,
    });

  function configure(file: string, settings: Readonly<Record<string, unknown>>): void {
    const document = parseDocument(read(file));
    for (const [name, value] of Object.entries(settings))
      document.setIn(["config", `clusters:${name}`], value);
    fs.writeFileSync(join(cwd, file), String(document));
  }

  /** Edits every stack file with the expressions of the project's Renovate configuration. */
  function bump(...versions: readonly [talos: string, kubernetes: string]): void {
    const { customManagers } = JSON.parse(read("renovate.json")) as {
      customManagers: { matchStrings: [string] }[];
    };
    for (const file of [...fixtures.keys()].map((stack) => `Pulumi.${stack}.yaml`))
      for (const [index, { matchStrings }] of customManagers.entries()) {
        const text = read(file).replace(new RegExp(matchStrings[0]), (line, current: string) =>
          line.replace(current, versions[index] ?? ""),
        );
        fs.writeFileSync(join(cwd, file), text);
      }
  }

  /** Runs the step of the project's GitHub workflow that calls the script of the same name. */
  async function runJob(job: string, stack: string, variables: NodeJS.ProcessEnv = {}) {
    const { jobs } = parse(read(".github/workflows/clusters.yml")) as Workflow;
    const script = jobs[job]?.steps.find(({ run }) => run?.includes(`ci/${job}.mjs`))?.run;
    const temp = fs.mkdtempSync(join(directory, "job-"));
    const output = join(temp, "output");
    fs.writeFileSync(output, "");
    const env = {
      ...fixtureOf(stack).engine.environment,
      ...{ CI: "true", GITHUB_ACTIONS: "true", RUNNER_TEMP: temp, STACK: stack, BASE: "" },
      ...{ GITHUB_OUTPUT: output, GITHUB_STEP_SUMMARY: output, ...variables },
    };
    const options = { cwd, env, all: true, reject: false } as const;
    const { exitCode, all } = await execa("bash", ["-ec", script ?? assert.fail(job)], options);
    return { exitCode, log: all, output: fs.readFileSync(output, "utf8") };
  }

  async function up(stack: string, summary: RegExp, expectedCode = 0): Promise<void> {
    const { exitCode, log, output } = await runJob("up", stack);
    assert.equal(exitCode, expectedCode, log);
    assert.match(output, summary, `${output}\n${log}`);
  }

  /** Moves the canary's history eight days into the past. */
  async function letSoakPass(): Promise<void> {
    const { stdout } = await pulumi("stack", "export", "--stack", "canary");
    const aged = stdout.replace(/(?<="since": ")[^"]+/g, (time) =>
      new Date(Date.parse(time) - 8 * 86_400_000).toISOString(),
    );
    fs.writeFileSync(join(directory, "state.json"), aged);
    await pulumi("stack", "import", "--stack", "canary", "--file", join(directory, "state.json"));
  }

  function writeScript(directory: string, name: string, script: string): void {
    fs.mkdirSync(directory, { recursive: true });
    fs.writeFileSync(join(directory, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** Links this checkout instead of running `npm install`, which needs a registry. test/integration/package runs that. */
  async function createProject(): Promise<void> {
    const canary = fixtureOf("canary");
    const { environment } = canary.engine;
    writeScript(join(directory, "bin"), "npm", "mkdir -p node_modules");
    const PATH = [join(directory, "bin"), environment["PATH"]].join(delimiter);
    const template = join(projectRoot(), "stacks", "template");
    await newProject(canary, { template, cwd, env: { ...environment, PATH } });
    // Only now: `pulumi new` would download the plugins of the checkout's development dependencies.
    const cli = 'exec node node_modules/pulumi-talos-upgrade/dist/cli/pulumi-talos-upgrade.js "$@"';
    writeScript(join(cwd, "node_modules", ".bin"), "pulumi-talos-upgrade", cli);
    fs.symlinkSync(projectRoot(), join(cwd, "node_modules", "pulumi-talos-upgrade"));
    fs.symlinkSync(join(projectRoot(), "node_modules/@pulumi"), join(cwd, "node_modules/@pulumi"));
    await init("--secret");
  }

  before(async () => {
    for (const [index, stack] of ["canary", ...production].entries()) {
      const sim = { seed: index + 1, workers: 0 };
      const checker = { controlPlaneMayStop: true };
      fixtures.set(stack, await openFixture({ sim, checker, engine: { directory } }));
    }
  });

  after(() => {
    for (const fixture of fixtures.values()) fixture.close();
  });

  it("creates the project, and lists its stacks for the matrix", async () => {
    await createProject();
    configure("Pulumi.yaml", {
      allow: ["control-plane-downtime"],
      backup: {
        value: { directory: join(directory, "backups"), encryption: { recipients: [recipient] } },
      },
    });
    for (const stack of production) {
      await pulumi("stack", "init", stack);
      await init("--talosconfig", fixtureOf(stack).simulator.talosconfigPath, "--secret");
      configure(`Pulumi.${stack}.yaml`, { after: { stacks: ["canary"], soak: "7d" } });
    }
    const { output } = await runJob("stacks", "canary");
    assert.equal(output, `names=${JSON.stringify([...fixtures.keys()])}\n`);
  });

  it("comments the plan of a bump", async () => {
    bump("1.13.0", "1.35.0");
    const { comments, env, close } = await serveComments("GitHub");
    const { exitCode, log } = await runJob("plan", "canary", env);
    close();
    assert.equal(exitCode, 0, log);
    assert.equal(comments.length, 1);
    for (const fact of ["canary", "1.13.0", "1.35.0", node, "reboot"])
      assert.ok(comments[0]?.body.replaceAll("\\", "").includes(fact), comments[0]?.body);
    assert.equal(changes("canary"), 0);
  });

  it("fails for a misspelt ring and names held nodes, with the cause in the summary", async () => {
    const [stack, file] = ["production-ap", "Pulumi.production-ap.yaml"];
    const original = read(file);
    configure(file, { after: { stacks: ["canray"], soak: "7d" } });
    const { env, close } = await serveComments("GitHub");
    const { exitCode, log } = await runJob("plan", stack, env);
    close();
    assert.equal(exitCode, 1, log);
    await up(stack, /^\*\*Failed.*production-ap[^]*canray[^]*GATE_UNREADABLE/, 1);
    configure(file, { upgradeType: "os", nodeSelector: "pool=gpu" });
    await up(stack, /^\*\*Kept back[^]*1\.12\.0 .*nodeSelector/);
    const { stdout } = await pulumi("preview", "--expect-no-changes", "--stack", stack);
    assert.doesNotMatch(stdout, /Outputs:/);
    fs.writeFileSync(join(cwd, file), original);
  });

  it("upgrades the canary, and keeps its backup outside the project", async () => {
    await up("canary", /Up to date[^]*1\\?\.13\\?\.0/);
    assert.equal(running("canary"), "1.13.0 1.35.0");
    assert.ok(
      fs.readdirSync(join(directory, "backups")).some((file) => file.endsWith(".snapshot.age")),
    );
  });

  it("leaves production alone during the soak, and names its end", async () => {
    await up("production-eu", /Not yet: .* until \d{4}-/);
    assert.equal(changes("production-eu"), 0);
  });

  it("does not fail outside a maintenance window", async () => {
    await letSoakPass();
    const file = "Pulumi.production-us.yaml";
    const original = read(file);
    const inThreeDays = new Date(Date.now() + 3 * 86_400_000).toUTCString().slice(0, 3);
    const days = [inThreeDays.toLowerCase()];
    configure(file, { maintenanceWindows: [{ days, start: "01:00", end: "02:00" }] });
    await up("production-us", /Not yet: waiting for a maintenance window/);
    fs.writeFileSync(join(cwd, file), original);
    assert.equal(running("production-us"), "1.12.0 1.34.1");
  });

  it("upgrades production in parallel after the soak", async () => {
    // No node boots until all three are down.
    const releases = production.map((stack) =>
      armFault(fixtureOf(stack).simulator.sim, { kind: "node-stays-down", node }),
    );
    const jobs = Promise.all(production.map((stack) => up(stack, /Up to date/)));
    const down = production.map((stack) =>
      whenLogged(fixtureOf(stack), ({ action }) => action === "down"),
    );
    await Promise.race([Promise.all(down), jobs]);
    for (const release of releases) release();
    await jobs;
    for (const stack of production) assert.equal(running(stack), "1.13.0 1.35.0");
  });

  it("keeps a version that failed on the canary away from production, however long it waits", async () => {
    const before = production.map(changes);
    bump("1.13.9", "1.35.0");
    armFault(fixtureOf("canary").simulator.sim, { kind: "boot-fallback", node });
    await up("canary", /Failed[^]*NODE\\?_FELL\\?_BACK/, 1);
    await letSoakPass();
    await Promise.all(production.map((stack) => up(stack, /Not yet: the upgrade failed/)));
    assert.deepEqual(production.map(changes), before);
    for (const [stack, { simulator }] of fixtures) {
      assert.equal(running(stack), "1.13.0 1.35.0");
      assert.deepEqual(simulator.sim.violations, []);
    }
  });
});
