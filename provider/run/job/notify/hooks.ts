import { msg } from "../../../errors/message";
import { render } from "../../../errors/render";
import { explain } from "../../../errors/catalogue";
import { redact } from "../../../errors/redact";
import { UpgradeError, collapseFullStops } from "../../../errors/upgrade-error";
import type { Hook } from "../../../model/request";
import type { UpgradeNode } from "../../../model/plan";
import { executableOf } from "../../../model/text";
import { lowestVersions } from "../../../observe/summary";
import type { RunState } from "../run-state";
import { throwIfStopped } from "../stopping";
import { startWait } from "../../../model/progress-event";
import { notifyWebhook } from "./run-messages";
import type { HookFacts } from "./webhooks";
import { isPatch } from "../../../model/changes/parts";

/**
 * Runs the hooks for one event, in order. A failed command ends the run in a before hook, and is only reported in an
 * after hook. Webhooks are not awaited.
 *
 * @throws UpgradeError HOOK_FAILED, from a beforeRun or beforeNode hook.
 */
export async function runHooks(run: RunState, facts: HookFacts): Promise<void> {
  const { hooks } = run.request;
  for (const hook of hooks[facts.moment]) {
    if (hook.kind === "webhook") notifyWebhook(run, hook, facts);
    else await runCommand(run, hook, facts);
  }
}

/** Records that the beforeRun hooks are about to start, or that the afterRun hooks have finished. */
export function recordHooks(run: RunState, { areOpen }: { readonly areOpen: boolean }): void {
  run.progress.areHooksOpen = areOpen;
  run.record.note({ kind: "hooks-changed", areOpen });
}

/** Like `runHooks`, without the webhooks. */
export async function runCommandHooks(run: RunState, facts: HookFacts): Promise<void> {
  for (const hook of run.request.hooks[facts.moment])
    if (hook.kind === "command") await runCommand(run, hook, facts);
}

/** Like `runHooks`, without the commands. */
export function notifyWebhooks(run: RunState, facts: HookFacts): void {
  for (const hook of run.request.hooks[facts.moment])
    if (hook.kind === "webhook") notifyWebhook(run, hook, facts);
}

/** The versions before the run, and the target versions. */
export function factsOfRun({
  before,
  request,
}: Pick<RunState, "before" | "request">): Pick<HookFacts, "from" | "to"> {
  const { talosVersion: talos, kubernetesVersion: kubernetes } = lowestVersions(before);
  const { talosVersion = talos, kubernetesVersion = kubernetes } = request;
  return {
    from: `Talos ${talos}, Kubernetes ${kubernetes}`,
    to: `Talos ${talosVersion}, Kubernetes ${kubernetesVersion}`,
  };
}

/** In a large cluster, a reason for each node would exceed the size limit of an environment variable (execve(2)). */
const maxTextLength = 2_000;

/** The data for the afterRun hooks, including the error if the run failed. */
export function factsOfEnd(run: RunState, error: UpgradeError | undefined): HookFacts {
  const facts = { moment: "afterRun", ...factsOfRun(run) } as const;
  if (error === undefined) return { ...facts, outcome: "done" };
  // The text is truncated, and a part of a chain of commands can do harm.
  const { wayBack: _wayBack, moreAdvice: _more, allowed: _allowed, ...values } = error.values;
  const { title, why, next } = explain(error.code, values);
  const [reason, advice] = [msg`${title} ${why}`, next].map((text) =>
    redact(collapseFullStops(render(text, run.stack))).slice(0, maxTextLength),
  );
  return { ...facts, outcome: error.code, reason, next: advice };
}

export function factsOfNode(change: UpgradeNode): Omit<HookFacts, "moment"> {
  const role = change.kind === "upgrade-worker" ? "worker" : "controlplane";
  const { node, address, from, to } = change;
  return { node, address, role, from, to, ...(isPatch(change) && { component: "kubelet" }) };
}

const maxRetries = 3;
const retryDelayMs = 20_000;

async function runCommand(
  run: RunState,
  { command, timeoutMs }: Extract<Hook, { kind: "command" }>,
  facts: HookFacts,
): Promise<void> {
  const { clock, external, reporter } = run.ports;
  const isBefore = facts.moment.startsWith("before");
  const subject = facts.node === undefined ? "" : `${facts.node}: `;
  const what = `${facts.moment} hook ${executableOf(command)}`;
  const wait = { node: facts.node, what: `the ${what}`, isHook: true };
  const endWait = startWait(reporter, wait);
  reporter.emit({ kind: "waiting", wait });
  const environment = variablesOf(facts);
  const start = () =>
    external.run({
      command,
      environment,
      deadlineMs: timeoutMs,
      onLine: (line) => reporter.detail?.(`${subject}${what}: ${line}`),
      // Cleanup hooks are not interrupted.
      ...(isBefore && { signal: run.stopping.signal }),
    });
  let { exitCode, outcome, output } = await start();
  // A cleanup hook often needs a pod that the drain has just moved.
  for (let retries = 0; retries < maxRetries && !isBefore && (exitCode ?? 0) !== 0; retries += 1) {
    reporter.emit({ kind: "waiting", wait, reason: `it failed, retrying: ${outcome}` });
    await clock.sleep(retryDelayMs);
    ({ exitCode, outcome, output } = await start());
  }
  endWait();
  if (exitCode === 0) return;
  // Unlike errors and warnings, this is neither stored nor sent.
  if (output !== undefined) reporter.info(`${subject}The ${what} printed: ${output}`);
  if (isBefore) {
    throwIfStopped(run, `while the ${what} ran`);
    throw new UpgradeError("HOOK_FAILED", {
      values: { hook: what, outcome, node: facts.node ?? "" },
    });
  }
  reporter.warn(
    `${subject}The ${what} failed: ${outcome}. Check what it should have done, and do that manually.`,
  );
}

/** `UPGRADE_NODE`, `UPGRADE_OUTCOME` and so on. */
function variablesOf(facts: HookFacts): Record<string, string> {
  return Object.fromEntries(
    Object.entries(facts).map(([name, value]) => [`UPGRADE_${name.toUpperCase()}`, String(value)]),
  );
}
