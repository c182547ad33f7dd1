import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { reportsAsMarkdown } from "../../../cli/report/report-markdown";
import { projectRoot } from "../../../scripts/project-root";
import { simulationEpoch } from "../../../simulator/cluster/clocks";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { tempDirectory } from "../../support/temp-directory";
import { talosconfigValidFor } from "../runner/fixture";
import { adoptedStack } from "./adopted-stack";
import { installGuardedApps } from "./home-lab";

const script = readFileSync(join(projectRoot(), "stacks/template/ci/up.mjs"), "utf8");

/** Runs the script with a pulumi that prints these diagnostics, as the real one frames them. */
async function runJob(screen: string) {
  const cwd = tempDirectory();
  const bin = join(cwd, "node_modules", ".bin");
  mkdirSync(bin, { recursive: true });
  const isRefusal = !/^Code: /m.test(screen);
  const prefix = isRefusal ? "error: Talos resource 'cluster' has a problem: " : "error: ";
  const diagnostics = screen.replace(/^error: /gm, prefix).replace(/^(?=.)/gm, "    ");
  const resources = [{ type: "pulumi-nodejs:dynamic/talos:Talos", outputs: {} }];
  const exitCode = Number(/^error: /m.test(screen));
  const files = {
    "up.mjs": script,
    log: `Diagnostics:\n${diagnostics}`,
    report: reportsAsMarkdown([], 0),
    export: JSON.stringify({ deployment: { resources } }),
    "node_modules/.bin/pulumi": `#!/bin/sh\n[ "$1" = up ] || exec cat "$2"; cat log; exit ${exitCode}`,
    "node_modules/.bin/pulumi-talos-upgrade": "#!/bin/sh\ncat report",
  };
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(cwd, name), text, { mode: 0o755 });
  const env = { PATH: [bin, process.env["PATH"]].join(delimiter), STACK: "prod", RUNNER_TEMP: cwd };
  const options = { cwd, env, extendEnv: false, reject: false };
  const job = await execa(process.execPath, ["up.mjs"], options);
  return { ...job, summary: readFileSync(join(cwd, "summary.md"), "utf8") };
}

async function readScreens() {
  const upgrade = { talosVersion: "1.13.14", rollbackOnFailure: true };
  const stack = await adoptedStack({});
  const held = await stack.up({ ...upgrade, nodes: ["demo-worker-1"], talosVersion: "1.13.13" });
  const stopped = await stack.up({ ...upgrade, timeouts: { runSeconds: 60 } });
  const broken = await adoptedStack({});
  injectDefect(broken.sim, { kind: "pod-network-down", talosVersion: "1.13.14" });
  const [rolledBack, nextJob] = [await broken.up(upgrade), await broken.up(upgrade)];
  const guarded = await adoptedStack({});
  installGuardedApps(guarded.sim, 6);
  injectDefect(guarded.sim, { kind: "bare-pod", node: "demo-worker-1" });
  return { held, stopped, rolledBack, nextJob, blocked: await guarded.up(upgrade) };
}

describe("the template's ci/up.mjs on the provider's output", () => {
  let screens: Awaited<ReturnType<typeof readScreens>>;

  before(async () => {
    screens = await readScreens();
  });

  const cases = [
    ["held", 0, /^\*\*Kept back[^]*4 nodes are kept.*\(nodes-held\)\n$/],
    ["stopped", 0, /^\*\*Not yet[^]*Code: RUN_STOPPED\n$/],
    ["rolledBack", 1, /^\*\*Failed[^]*talosVersion 1\.13\.4[^]*Code: ROLLED_BACK\n$/],
    ["nextJob", 1, /^\*\*Failed[^]*talosVersion 1\.13\.4[^]*\(NODE_FELL_BACK_BEFORE\)\n$/],
    ["blocked", 1, /^\*\*Failed(?=[^]*\(bare-pod\))(?=[^]*\(drain-blocked-by-budget\))/],
  ] as const;
  for (const [name, exitCode, summary] of cases)
    it(`exits with ${exitCode} and writes the summary: ${name}`, async () => {
      const job = await runJob(screens[name]);
      assert.equal(job.exitCode, exitCode);
      assert.match(job.summary, summary);
    });

  it("puts the warning of an expiring talosconfig into the summary of a job that succeeds", async () => {
    const stack = await adoptedStack({});
    const talosconfig = await talosconfigValidFor(simulationEpoch, 10 * 86_400_000);
    const job = await runJob(await stack.up({ talosconfig }));
    assert.equal(job.exitCode, 0);
    assert.match(job.summary, /^\*\*Up to date[^]*config new[^]*\(certificate-expires\)\n$/);
  });

  it("does not repeat the error in the job's log", async () => {
    const { stdout } = await runJob(screens.nextJob);
    assert.equal(stdout.match(/NODE_FELL_BACK_BEFORE/g)?.length, 1);
  });
});
