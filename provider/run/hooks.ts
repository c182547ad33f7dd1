import { catalogue, type ErrorCode } from "../errors/catalogue";
import type { ErrorEntry } from "../errors/error-entry";
import { redact } from "../errors/redact";
import { UpgradeError, withSingleStops } from "../errors/upgrade-error";
import type { Hook, HookMoment } from "../model/request";
import type { UpgradeNode } from "../model/plan";
import { programIn } from "../model/text";
import { lowestVersions } from "../observe/summary";
import { sendRequest } from "../ports/services";
import type { RunState } from "./run-state";
import { throwIfStopped } from "./stopping";

/** What a hook is told. */
interface HookFacts {
  readonly moment: HookMoment;
  readonly node?: string;
  /** Of the node. */
  readonly address?: string;
  readonly role?: "controlplane" | "worker";
  readonly from?: string;
  readonly to?: string;
  /** Of what is over: `done`, or the code of the error. */
  readonly outcome?: string;
  /** Of a run that failed: why, and what to do next. */
  readonly reason?: string;
  readonly next?: string;
}

/**
 * Runs the hooks of a moment, one after the other. Before something a command that fails ends the run; after
 * something that is only reported. Webhooks are not waited for.
 *
 * @throws UpgradeError HOOK_FAILED, before a run or a node.
 */
export async function runHooks(run: RunState, facts: HookFacts): Promise<void> {
  const { hooks } = run.request;
  for (const hook of hooks[facts.moment]) {
    if (hook.kind === "webhook") tellWebhook(run, hook, facts);
    else await runCommand(run, hook, facts);
  }
}

/** The versions that ran before the run, and those that it is to reach. */
export function factsOfRun({ before, request }: RunState): Pick<HookFacts, "from" | "to"> {
  const { talosVersion: talos, kubernetesVersion: kubernetes } = lowestVersions(before);
  const { talosVersion = talos, kubernetesVersion = kubernetes } = request;
  return {
    from: `Talos ${talos}, Kubernetes ${kubernetes}`,
    to: `Talos ${talosVersion}, Kubernetes ${kubernetesVersion}`,
  };
}

/** In a large cluster a reason for each node comes to more than a variable may hold (execve(2)). */
const longestText = 2_000;

/** Of a run that is over, with its error where it failed. */
export function factsOfEnd(run: RunState, error: UpgradeError | undefined): HookFacts {
  const facts = { moment: "afterRun", ...factsOfRun(run) } as const;
  if (error === undefined) return { ...facts, outcome: "done" };
  const { title, why, next }: ErrorEntry = catalogue[error.code];
  const [reason, advice] = [`${title} ${why(error.values)}`, next(error.values)].map((text) =>
    redact(withSingleStops(text)).slice(0, longestText),
  );
  return { ...facts, outcome: error.code, reason, next: advice };
}

export function factsOfNode(change: UpgradeNode): Omit<HookFacts, "moment"> {
  const role = change.kind === "upgrade-worker" ? "worker" : "controlplane";
  return { node: change.node, address: change.address, role, from: change.from, to: change.to };
}

const mostRepeats = 3;
const repeatMs = 20_000;

async function runCommand(
  run: RunState,
  { command, timeoutMs }: Extract<Hook, { kind: "command" }>,
  facts: HookFacts,
): Promise<void> {
  const { clock, outside, reporter } = run.ports;
  const isBefore = facts.moment.startsWith("before");
  const subject = facts.node === undefined ? "" : `${facts.node}: `;
  const what = `${facts.moment} hook ${programIn(command)}`;
  const endWait = reporter.waits?.({ node: facts.node, what: `the ${what}` });
  reporter.status(`${subject}waiting for the ${what}`);
  const environment = variablesOf(facts);
  const start = () =>
    outside.run({
      ...{ command, environment, deadlineMs: timeoutMs },
      onLine: (line) => reporter.detail?.(`${subject}${what}: ${line}`),
      // What cleans up is not interrupted.
      ...(isBefore && { signal: run.stopping.signal }),
    });
  let { exitCode, outcome } = await start();
  // What cleans up often needs a pod that the drain has just moved.
  for (let again = 0; again < mostRepeats && !isBefore && (exitCode ?? 0) !== 0; again += 1) {
    reporter.status(`${subject}waiting for the ${what}: it failed, retrying: ${outcome}`);
    await clock.sleep(repeatMs);
    ({ exitCode, outcome } = await start());
  }
  endWait?.();
  if (exitCode === 0) return;
  if (isBefore) {
    throwIfStopped(run, `while the ${what} ran`);
    throw new UpgradeError("HOOK_FAILED", {
      values: { hook: what, outcome, node: facts.node ?? "" },
    });
  }
  reporter.warn(
    `${subject}The ${what} failed: ${outcome}. Check what it was to do, and do it yourself.`,
  );
}

/** `UPGRADE_NODE`, `UPGRADE_OUTCOME` and so on. */
function variablesOf(facts: HookFacts): Record<string, string> {
  return Object.fromEntries(
    Object.entries(facts).map(([name, value]) => [`UPGRADE_${name.toUpperCase()}`, String(value)]),
  );
}

const webhookMs = 10_000;

/** Tells those who only listen, where no command is to be run. */
export function tellWebhooks(run: RunState, facts: HookFacts): void {
  for (const hook of run.request.hooks[facts.moment])
    if (hook.kind === "webhook") tellWebhook(run, hook, facts);
}

function tellWebhook(
  { ports, clusterName, record }: RunState,
  { url }: Extract<Hook, { kind: "webhook" }>,
  facts: HookFacts,
): void {
  const text = escapeForChat(`${clusterName}: ${sentenceOf(facts)}`);
  // Slack and Mattermost show `text`; everybody else has the facts.
  const body = { text, cluster: clusterName, ...facts };
  const sent = sendRequest(ports, { method: "POST", url, body, deadlineMs: webhookMs }).then(
    ({ status }) => {
      if (status >= 400)
        ports.reporter.info(`The webhook at ${new URL(url).host} answers ${status}.`);
    },
    () => {
      ports.reporter.info(`The webhook at ${new URL(url).host} did not answer.`);
    },
  );
  record.webhooks.push(sent);
}

/** Slack reads these three characters as markup, so `<control-plane node>` would become a link. */
function escapeForChat(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

const sentences: Readonly<Record<HookMoment, (facts: HookFacts) => string>> = {
  beforeRun: ({ from, to }) => `upgrade begins: ${from ?? ""} → ${to ?? ""}`,
  beforeNode: ({ node, from, to }) => `${node ?? ""} goes down: Talos ${from ?? ""} → ${to ?? ""}`,
  afterNode: ({ node, outcome = "" }) => `${node ?? ""}: ${inWords(outcome)}`,
  afterRun: ({ from = "", to = "", outcome = "", reason, next = "" }) =>
    reason === undefined
      ? `upgrade ${inWords(outcome)}: ${from} → ${to}`
      : `upgrade stopped on the way from ${from} to ${to}: ${reason} Next: ${next}`,
};

/** A message on a telephone needs words, not a code. */
function inWords(outcome: string): string {
  if (outcome === "interrupted") return "interrupted earlier, now cleaned up";
  return Object.hasOwn(catalogue, outcome) ? catalogue[outcome as ErrorCode].title : outcome;
}

function sentenceOf(facts: HookFacts): string {
  return sentences[facts.moment](facts);
}

/** Gives the webhooks of a run that ends a moment to get away. */
export async function flushWebhooks({ ports, record }: RunState): Promise<void> {
  if (record.webhooks.length === 0) return;
  await Promise.race([Promise.all(record.webhooks), ports.clock.sleep(webhookMs)]);
}
