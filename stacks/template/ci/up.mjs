// Runs `pulumi up` for STACK and writes a summary. Waiting for an earlier ring, a maintenance window or the end of a
// pause is not a failure. An unhealthy cluster is.
//   node ci/up.mjs         runs the upgrade
//   node ci/up.mjs --wait  GitHub Actions only: follows a cancelled upgrade until it has stopped
/* global Buffer */
import { spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const { env } = process;
if (!env.STACK) {
  console.error("Nothing was run. Set the environment variable STACK to the name of a stack.");
  process.exit(1);
}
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

/** The output of a command for the stack. `failure` says why it has failed, if it has. */
function capture(command, args) {
  const options = { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"], maxBuffer: Infinity };
  const { status, signal, error, stdout, stderr } = spawnSync(
    command,
    [...args, ...stack],
    options,
  );
  process.stderr.write(stderr ?? "");
  if (status === 0) return { stdout };
  const end = error?.message ?? (signal ? `it was ended by ${signal}` : `exit code ${status}`);
  const failure = `${[command, ...args].join(" ")} failed: ${excerpt(stderr ?? "") || end}`;
  return { stdout: status === null ? "" : stdout, failure };
}

/** The start of a command's own error, without the credentials that a URL in it may have. */
function excerpt(text) {
  const lines = text.replace(/\/\/[^/\s]*@/g, "//").split("\n");
  return lines
    .filter((line) => line.trim() !== "")
    .slice(0, 20)
    .join("\n");
}

/** As Markdown: the `report` of this job's upgrade, which is empty if it started none, or why it is `unread`. */
function readReport(since) {
  const args = ["report", "--markdown", "--since", since];
  const { stdout, failure } = capture("node_modules/.bin/pulumi-talos-upgrade", args);
  if (!failure) return { report: /^### \S+ No upgrade recorded/.test(stdout) ? "" : stdout };
  // The command prints its own errors as Markdown.
  return { report: "", unread: stdout || indent([`The report is missing. ${failure}`]).join("\n") };
}

/** Details come from the cluster and from users, so they are indented: Markdown interprets nothing in a code block. */
function indent(details) {
  return details.flatMap((detail) => detail.split(/[\r\n]+/)).map((line) => `    ${line}`);
}

/** The job's log has the errors already, so only the summary gets them. */
function writeSummary(result, { details = [], errors = [], report, unread }) {
  const lines = indent([...details, ...errors]);
  const parts = [`**${result}** Stack: \`${env.STACK}\``, lines.join("\n"), report, unread];
  console.log([result, ...indent(details)].join("\n"));
  fs.appendFileSync(
    env.GITHUB_STEP_SUMMARY ?? "summary.md",
    `${parts.filter(Boolean).join("\n\n")}\n`,
  );
}

/** The outputs of the stack's clusters. They come from the state, so a program in any language needs no exports. */
function readClusters() {
  const { stdout, failure } = capture("pulumi", ["stack", "export"]);
  if (failure) return { clusters: [], failure };
  try {
    const clusters = (JSON.parse(stdout).deployment?.resources ?? [])
      .filter(({ type }) => type === "pulumi-nodejs:dynamic/talos:Talos")
      .map(({ outputs = {} }) => outputs);
    return { clusters };
  } catch {
    // The error would quote the state.
    return { clusters: [], failure: "pulumi stack export did not print a state in JSON." };
  }
}

/** Pulumi repeats all messages at the end of its log, unless it fails before the update. */
function readDiagnostics() {
  return fs
    .readFileSync(logFile, "utf8")
    .split(/^Diagnostics:$/m)
    .at(-1);
}

/** A talosconfig can renew itself only until it expires, and nobody reads the log of a job that succeeds. */
function readExpiryWarnings() {
  return readDiagnostics()
    .split(/^\s*(?=warning: )/m)
    .flatMap(
      (message) => /^warning: [^]*?\((?:certificate|kubeconfig)-expires\)$/m.exec(message) ?? [],
    )
    .map((warning) => warning.replace(/^ +/gm, ""));
}

/** The result of a `pulumi up` that succeeded, and its details. */
function describeSuccess({ isReportKnown }) {
  const { clusters, failure } = readClusters();
  const outages = clusters.flatMap(({ versionHistory }) => versionHistory?.outages ?? []);
  const outage = outages.find(({ until }) => !until);
  // A cluster has a gate only while it waits.
  const gate = clusters.find((cluster) => cluster.gate)?.gate ?? { state: "open" };
  const { state, opensAt, pause, window, passing = {}, waitingFor = [] } = gate;
  const held = readDiagnostics().match(/\d.*\(nodes-held\)$/gm) ?? [];
  const details = [
    ...(pause ? [`Paused by ${pause.by}${pause.reason ? `: ${pause.reason}` : ""}`] : []),
    ...waitingFor.map((awaited) => `${awaited.stack}: ${awaited.reason}`),
    ...Object.entries(passing).map(
      ([name, list]) => `${name}Version that would pass: ${list.join(", ")}`,
    ),
    ...held,
    ...readExpiryWarnings(),
  ];
  if (outage) {
    process.exitCode = 1;
    return [`Unhealthy since ${outage.since}.`, [outage.reason, ...details]];
  }
  if (failure)
    return [
      "Succeeded, but may be waiting or unhealthy: the state cannot be read.",
      [failure, ...details],
    ];
  if (clusters.length === 0)
    return [
      "Succeeded, but may be waiting or unhealthy: `pulumi stack export` shows no cluster.",
      details,
    ];
  if (pause) return ["Not yet: upgrades are paused until someone runs `resume`.", details];
  if (window) return ["Not yet: waiting for a maintenance window.", [window, ...details]];
  if (state === "blocked") return ["Not yet: the upgrade failed in an earlier ring.", details];
  if (state !== "open")
    return [`Not yet: waiting for an earlier ring${opensAt ? ` until ${opensAt}` : ""}.`, details];
  if (held.length > 0) return ["Kept back: not every node runs the requested versions.", details];
  return [isReportKnown ? "Up to date." : "Succeeded, but its report cannot be read.", details];
}

/** The first errors in the log. Once the program has run, only the first line of one without a code: the rest may be any output. */
function readErrors() {
  const hasRunProgram = /^(?:Updating \(|Diagnostics:$)/m.test(fs.readFileSync(logFile, "utf8"));
  const errors = readDiagnostics()
    .split(/^\s*(?=error: |warning: )/m)
    .filter((message) => /^error: (?!update failed)/.test(message))
    .map(hasRunProgram ? upToCode : excerpt);
  return errors.slice(0, 5).map((error) => error.replace(/^ +/gm, ""));
}

function upToCode(message) {
  const failure = /^[^]*?\n\s*Code: [A-Z_]+$/m.exec(message);
  const refusal = /^.* has a problem: (?:.+\n)*?.*\([\w-]+\)$/m.exec(message);
  return (failure ?? refusal)?.[0] ?? message.split("\n")[0];
}

/** The maintenance window is closed, timeouts.runSeconds has passed, or someone ran the command `stop` or `pause`. */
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
  pulumi.on("error", ({ message }) => fs.writeSync(log, `error: cannot run pulumi: ${message}\n`));
  fs.writeFileSync(runFile, JSON.stringify({ pid: pulumi.pid, since }));
  await followLog(() => pulumi.exitCode === null && pulumi.signalCode === null);

  const { report, unread } = readReport(since);
  if (pulumi.exitCode === 0) {
    const [result, details] = describeSuccess({ isReportKnown: !unread });
    return writeSummary(result, { details, report, unread });
  }
  // A report has the error already.
  const errors = report === "" ? readErrors() : [];
  if (!isCancelled && wasStopped())
    return writeSummary("Not yet: the run stopped early. A later one continues.", {
      errors,
      report,
      unread,
    });
  process.exitCode = 1;
  const details = pulumi.signalCode ? [`pulumi was ended by ${pulumi.signalCode}.`] : [];
  writeSummary(isCancelled ? "Cancelled." : "Failed.", { details, errors, report, unread });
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
  writeSummary("Cancelled.", readReport(since));
}

await (process.argv[2] === "--wait" ? wait() : up());
