import { catalogue, type ErrorCode } from "../../../errors/catalogue";
import { redact } from "../../../errors/redact";
import { renderScreen } from "../../../errors/screen";
import { subjectsOf, type UpgradeError } from "../../../errors/upgrade-error";
import { isRebootOnly } from "../../../model/plan";
import type { HookMoment } from "../../../model/request";
import type { RunState } from "../run-state";
import { deliverFailure, forgetFailures } from "./sent-failures";
import {
  deliver,
  distinctWebhooks,
  type HookFacts,
  type Notification,
  type Webhook,
} from "./webhooks";

/** Sends a message of this run, without waiting for it. */
function post(run: RunState, webhook: Webhook, message: Omit<Notification, "cluster">): void {
  run.summary.deliveries.push(deliver(run.ports, webhook, { ...sender(run), ...message }));
}

/** For what happens between two hooks. It goes to the webhooks that hear of results. */
export function postNews(run: RunState, message: Omit<Notification, "cluster">): void {
  const { afterNode, afterRun } = run.request.hooks;
  for (const webhook of distinctWebhooks([...afterNode, ...afterRun])) post(run, webhook, message);
}

function sender({ clusterName, stack }: RunState): Pick<Notification, "cluster" | "stack"> {
  return { cluster: clusterName, stack: stack?.name };
}

export function notifyWebhook(run: RunState, webhook: Webhook, facts: HookFacts): void {
  post(run, webhook, { ...facts, summary: sentences[facts.moment](facts, describeRun(run)) });
}

/** Ends the notifications of a run that has succeeded. Never throws. */
export async function finishNotifications(run: RunState): Promise<void> {
  await Promise.all(run.summary.deliveries);
  if (distinctWebhooks(run.request.hooks.afterRun).length > 0)
    await forgetFailures(run.sentFailures);
}

/** Ends the notifications of a run with its final error. Never throws. */
export async function notifyFailure(
  run: RunState,
  facts: HookFacts,
  error: UpgradeError,
): Promise<void> {
  const { from = "", to = "" } = facts;
  const where = from === to ? `on ${to}` : `on the way from ${from} to ${to}`;
  const summary = `${describeRun(run)} stopped ${where}`;
  const text = redact(renderScreen(error.text, run.stack));
  await Promise.all(run.summary.deliveries);
  await deliverFailure(run.ports, distinctWebhooks(run.request.hooks.afterRun), {
    notification: { ...sender(run), ...facts, summary, error: text },
    identity: [to, error.code, ...subjectsOf(error)],
    sent: run.sentFailures,
    // A receiver that has heard of this run waits for its end.
    isRequired: run.summary.deliveries.length > 0 || run.changes.upgraded.size > 0,
  });
}

function describeRun(run: Pick<RunState, "changes" | "planned">): string {
  const changes = [...run.changes.begun, ...run.planned.plan.hops.flatMap((hop) => hop.changes)];
  return changes.length > 0 && changes.every(isRebootOnly) ? "rolling reboot" : "upgrade";
}

function describeVersions({ from = "", to = "" }: HookFacts): string {
  return from === to ? to : `${from} → ${to}`;
}

const sentences: Readonly<Record<HookMoment, (facts: HookFacts, run: string) => string>> = {
  beforeRun: (facts, run) => `${run} started: ${describeVersions(facts)}`,
  beforeNode: ({ node, from, to }) =>
    from === to
      ? `${node ?? ""} is being rebooted into Talos ${to ?? ""}`
      : `${node ?? ""} is being upgraded: Talos ${from ?? ""} → ${to ?? ""}`,
  afterNode: ({ node, outcome = "" }) => `${node ?? ""}: ${describeOutcome(outcome)}`,
  afterRun: (facts, run) =>
    `${run} ${describeOutcome(facts.outcome ?? "")}: ${describeVersions(facts)}`,
};

/** A chat notification shows the error's title instead of its code. */
function describeOutcome(outcome: string): string {
  if (outcome === "interrupted") return "interrupted earlier, now cleaned up";
  return Object.hasOwn(catalogue, outcome) ? catalogue[outcome as ErrorCode].title : outcome;
}
