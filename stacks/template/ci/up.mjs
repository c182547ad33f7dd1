// Runs `pulumi up` for STACK and writes a summary. Waiting for an earlier ring or a maintenance window is not a failure.
//   node ci/up.mjs         runs the upgrade
//   node ci/up.mjs --wait  GitHub Actions only: follows a cancelled upgrade until it has stopped
/* global Buffer */
import { spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const { env } = process;
const stack = ["--stack", env.STACK];

// GitHub empties RUNNER_TEMP for each job.
const directory = env.RUNNER_TEMP ?? fs.mkdtempSync(join(tmpdir(), "pulumi-up-"));
const logFile = join(directory, "pulumi-up.log");
const runFile = join(directory, "pulumi-up.json");

/** Prints the log while pulumi runs. */
async function followLog(isRunning) {
  const log = fs.openSync(logFile, "r");
  for (let isLast = false; !isLast; await sleep(200)) {
    isLast = !isRunning();
    for (;;) {
      const buffer = Buffer.alloc(16_384);
      const length = fs.readSync(log, buffer);
      if (length === 0) break;
      process.stdout.write(buffer.subarray(0, length));
    }
  }
}

function capture(command, ...args) {
  const options = { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] };
  return spawnSync(command, [...args, ...stack], options).stdout ?? "";
}

function writeSummary(result, since) {
  const cli = "node_modules/.bin/pulumi-talos-upgrade";
  const text = `**${result}**\n\n${capture(cli, "report", "--markdown", "--since", since)}`;
  console.log(result);
  fs.appendFileSync(env.GITHUB_STEP_SUMMARY ?? "summary.md", text);
}

function describeGate() {
  const gate = capture("pulumi", "stack", "output", "gate", "--json");
  if (gate === "") return "Succeeded, but may be waiting: cannot read the stack output `gate`.";
  const { state, opensAt } = JSON.parse(gate);
  if (state === "open") return "Up to date.";
  if (state === "blocked") return "Not yet: the upgrade failed in an earlier ring.";
  return `Not yet: waiting for an earlier ring${opensAt ? ` until ${opensAt}` : ""}.`;
}

/** The maintenance window is closed, timeouts.runSeconds has passed, or someone ran the command `stop`. */
function wasStopped() {
  const codes = [...fs.readFileSync(logFile, "utf8").matchAll(/^\s*Code: ([A-Z_]+)\s*$/gm)];
  return codes.length > 0 && codes.every(([, code]) => code === "RUN_STOPPED");
}

async function up() {
  const since = new Date().toISOString();
  const log = fs.openSync(logFile, "w", 0o600);
  let isCancelled = false;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => {
      if (!isCancelled) pulumi.kill("SIGINT");
      isCancelled = true;
      // GitHub would kill this process and its children within ten seconds. The next step waits instead.
      if (env.GITHUB_ACTIONS) process.exit(1);
    });
  // After one signal pulumi finishes the current node, and after a second it abandons it. So it runs in its own process
  // group, and without the variable by which GitHub finds processes to kill at the end of a job.
  const pulumi = spawn("pulumi", ["up", "--yes", "--skip-preview", "--non-interactive", ...stack], {
    detached: true,
    stdio: ["ignore", log, log],
    env: { ...env, RUNNER_TRACKING_ID: undefined },
  });
  fs.writeFileSync(runFile, JSON.stringify({ pid: pulumi.pid, since }));
  await followLog(() => pulumi.exitCode === null && pulumi.signalCode === null);

  if (pulumi.exitCode === 0) return writeSummary(describeGate(), since);
  if (!isCancelled && wasStopped())
    return writeSummary("Not yet: the run stopped early. The next one continues.", since);
  process.exitCode = 1;
  writeSummary(isCancelled ? "Cancelled." : "Failed.", since);
}

function isAlive(pid) {
  try {
    process.kill(pid, 0);
    // In a container without an init process, an orphan that has exited stays a zombie.
    return (
      process.platform !== "linux" || !/\) Z /.test(fs.readFileSync(`/proc/${pid}/stat`, "utf8"))
    );
  } catch {
    return false;
  }
}

async function wait() {
  if (!fs.existsSync(runFile)) return;
  const { pid, since } = JSON.parse(fs.readFileSync(runFile, "utf8"));
  await followLog(() => isAlive(pid));
  writeSummary("Cancelled.", since);
}

await (process.argv[2] === "--wait" ? wait() : up());
