import { joinMessages, type Message } from "../../errors/message";
import { redact } from "../../errors/redact";
import { renderScreen } from "../../errors/screen";
import { subjectsOf, type UpgradeError } from "../../errors/upgrade-error";
import { coerce } from "../../inputs/coerce";
import { hooksArguments } from "../../inputs/hooks";
import { parseRequest } from "../../inputs/parse-request";
import { leaseHeldCode, upgradeInProgressCode } from "../../model/concurrent-run";
import { textIn } from "../../model/fields";
import { gateClosed } from "../../model/gate";
import type { Request } from "../../model/request";
import {
  deliverFailure,
  forgetFailures,
  type SentFailures,
  sentOnLease,
} from "../../run/job/notify/sent-failures";
import { distinctWebhooks, type Webhook } from "../../run/job/notify/webhooks";
import { readTalosconfig } from "../connect/read-access";
import type { Dependencies, OpenCluster } from "../connect/dependencies";
import { type CheckProblem, describeProblem } from "./failures";
import type { Properties } from "./properties";

/** Why a `pulumi up` failed without starting a run. */
interface Refusal {
  readonly codes: readonly string[];
  /** The nodes and objects that the codes are about. */
  readonly subjects: readonly (string | undefined)[];
  readonly error: Message;
  /** For an unreachable cluster, whose Lease cannot serve. */
  readonly sent?: SentFailures | undefined;
}

/** The update was cancelled, or only waits for a maintenance window, an earlier ring or another run. */
const waitingCodes = [
  "RUN_STOPPED",
  "LEASE_HELD",
  gateClosed,
  leaseHeldCode,
  upgradeInProgressCode,
];

/** The credentials lead to a cluster that may not be ours to write to. */
const foreignCodes = ["CLUSTER_CHANGED", "CLUSTER_MISMATCH"];

/** Reports the failures of an update's `check`. Never throws. */
export function notifyProblems(
  inputs: Properties,
  problems: readonly CheckProblem[],
  dependencies: Dependencies,
): Promise<void> {
  const codes = problems.map(({ code }) => code ?? "INPUTS_WRONG");
  const error = joinMessages(problems.map(describeProblem), "\n");
  const subjects = problems.flatMap((problem) => problem.subjects ?? []);
  return notifyRefusal(inputs, { codes, subjects, error }, dependencies);
}

/** Reports the error of an update that started no run. Returns the outputs that it stores, if any. Never throws. */
export async function notifyError(
  { inputs, outputs }: { readonly inputs: Properties; readonly outputs: Properties | undefined },
  error: UpgradeError,
  dependencies: Dependencies,
): Promise<Properties | undefined> {
  let stored = outputs;
  const sent: SentFailures | undefined = outputs && {
    read: () => Promise.resolve(textIn(outputs["__notified"])),
    write: (text) => {
      stored = { ...outputs, __notified: text };
      return Promise.resolve();
    },
  };
  const refusal = { codes: [error.code], subjects: subjectsOf(error), error: error.text, sent };
  await notifyRefusal(inputs, refusal, dependencies);
  return stored;
}

/** Call when an update finds nothing to do. Never throws. */
export async function forgetRefusals(
  inputs: Properties,
  dependencies: Dependencies,
): Promise<void> {
  const { request, webhooks } = readSettings(inputs, dependencies);
  if (request === undefined || webhooks.length === 0) return;
  const cluster = await dependencies.openCluster(request).catch(() => undefined);
  await forgetFailures(cluster && sentOnLease(cluster.leases, request));
  cluster?.close();
}

async function notifyRefusal(
  inputs: Properties,
  refusal: Refusal,
  dependencies: Dependencies,
): Promise<void> {
  const { clock, external, stack } = dependencies;
  const { request, webhooks } = readSettings(inputs, dependencies);
  const outcome = refusal.codes.find((code) => !waitingCodes.includes(code));
  if (outcome === undefined || webhooks.length === 0) return;
  let { sent } = refusal;
  let cluster: OpenCluster | undefined;
  if (request !== undefined && sent === undefined && !foreignCodes.includes(outcome)) {
    cluster = await dependencies.openCluster(request).catch(() => undefined);
    sent = cluster && sentOnLease(cluster.leases, request);
  }
  const name = cluster?.name ?? (await readClusterName(request, dependencies));
  const error = redact(renderScreen(refusal.error, stack));
  const summary = "pulumi up was refused";
  const reporter = dependencies.openProgress(textIn(inputs["__urn"]));
  await deliverFailure({ clock, external, reporter, kubernetes: cluster?.kubernetes }, webhooks, {
    notification: { moment: "refused", cluster: name, stack: stack?.name, outcome, summary, error },
    identity: [
      request?.talosVersion,
      request?.kubernetesVersion,
      ...refusal.codes,
      ...refusal.subjects,
    ],
    sent,
  });
  cluster?.close();
  await reporter.end();
}

/** The webhooks also work if another argument is invalid. */
function readSettings(
  inputs: Properties,
  { inputContext }: Dependencies,
): { readonly request?: Request; readonly webhooks: readonly Webhook[] } {
  const hooks = hooksArguments.safeParse(coerce(hooksArguments, inputs["hooks"])).data;
  const webhooks = distinctWebhooks(hooks?.afterRun ?? []);
  if (webhooks.length === 0) return { webhooks };
  const parsed = parseRequest(inputs, inputContext());
  return parsed.kind === "request" ? { request: parsed.request, webhooks } : { webhooks };
}

async function readClusterName(
  request: Request | undefined,
  dependencies: Dependencies,
): Promise<string> {
  const read = request && (await readTalosconfig(request, dependencies).catch(() => undefined));
  return read?.access.context ?? "cluster";
}
