import { chain, configSetCommand, pulumiUp } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { type Diagnosis, lastRunFailed } from "../../model/diagnosis";
import type { TargetVersions } from "../../model/gate";
import type { Finding, Plan, Planned } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { describeTarget } from "../../model/target-versions";
import type { Unresolved } from "../../model/unresolved";
import { isOlder } from "../../model/version";
import type { KubernetesApi } from "../../ports";
import { explainFailure } from "../../run/recovery/advice/explain-failure";
import { describeFailure, regressionLines } from "../../state/describe-run";
import { findRepair, versionsToRetry } from "../../state/repair";

interface LaterJob {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  /** Undefined for a command that does not know the requested versions. */
  readonly planned: Planned | undefined;
  readonly unresolved: Unresolved;
}

export interface LastFailure extends Finding {
  /** Undefined for a run that was killed. */
  readonly errorCode: string | undefined;
}

/** The explanation of an earlier run's failure, for previews, refusals and commands. Undefined if there is none. */
export async function readLastFailure(
  job: LaterJob,
  kubernetes: Pick<KubernetesApi, "objects">,
): Promise<LastFailure | undefined> {
  const { request, snapshot, planned, unresolved } = job;
  const { hopAtStart: hop, failure } = unresolved;
  // A killed run has stored none.
  const diagnosis = unresolved.diagnosis ?? {
    code: failure ?? "",
    cause: regressionLines(hop).join(" "),
  };
  const plan = planned?.plan ?? { hops: [] };
  const isPlanRefused = planned?.kind === "refused";
  const facts = { request, snapshot, plan, hop, diagnosis, isPlanRefused };
  const next = await explainFailure(facts, kubernetes);
  if (failure === undefined && diagnosis.cause === "" && next === undefined) return undefined;
  const mayRun = planned?.kind === "plan";
  return {
    code: lastRunFailed,
    severity: "warning",
    errorCode: diagnosis.code || undefined,
    headline: diagnosis.headline,
    message: describeEnding(diagnosis, unresolved),
    remedy: !mayRun && next !== undefined ? next : remedyFor(job, plan, next),
    remedyInRetry: remedyFor(job, plan, undefined),
  };
}

/** Begins as the run's own error did. */
function describeEnding(
  { code, headline, cause }: Diagnosis,
  { failedChecks }: Unresolved,
): string {
  if (headline !== undefined)
    return `${headline} ${cause === "" ? "The previous run ended with that." : `In the previous run: ${cause}`}`;
  const ending = code === "" ? "has not finished" : describeFailure(code, failedChecks);
  return `The previous run ${ending}. ${cause}`.trimEnd();
}

/** The request may already be the way back, or a fix. */
function remedyFor(
  { request, planned, unresolved }: LaterJob,
  { hops }: Pick<Plan, "hops">,
  next: Message | undefined,
): Message {
  const facts = { hops, last: unresolved.hopAtStart, unresolved };
  const retried = versionsToRetry(facts, unresolved.failedChecks?.length ?? 0);
  if (retried !== undefined)
    return next ? msg`${retryAdvice(retried)} ${next}` : retryAdvice(retried);
  const repair = findRepair(facts);
  const tolerance =
    "does not wait for the pods that the failed upgrade broke. They must recover by its end.";
  if (repair?.kind === "rollback") return `This update is the way back. It ${tolerance}`;
  if (repair !== undefined) return `This replacement ${tolerance}`;
  if (next !== undefined) return next;
  const change = planned?.kind === "plan" ? compareRequest(request, unresolved) : undefined;
  if (change === "newer") return "This update requests a newer version instead.";
  if (change === "older")
    return "This update is the way back. It verifies the cluster, and clears the failure.";
  return "Unless the cause is gone, another attempt fails too.";
}

/** How the request differs from the one that failed, in the component of its last hop. Undefined if it does not. */
function compareRequest(
  request: Request,
  { hopAtStart: hop }: Unresolved,
): "older" | "newer" | undefined {
  if (hop === undefined || hop.kind === "reboot" || !hop.isUpgrade) return undefined;
  const [requested, failed = hop.to] = [request[`${hop.kind}Version`], hop.goal[hop.kind]];
  if (requested === undefined) return undefined;
  if (isOlder(requested, hop.to)) return "older";
  return isOlder(failed, requested) ? "newer" : undefined;
}

function retryAdvice(versions: TargetVersions): Message {
  const settings = Object.entries(versions).flatMap(([component, version]) =>
    version ? [configSetCommand(`${component}Version`, version)] : [],
  );
  return msg`A newer version gets past only what a run of the unfinished upgrade has failed on. If ${describeTarget(versions)} is the cause, roll back, or record that with one more run: ${chain([...settings, pulumiUp])}. Once that has failed, request the newer version again.`;
}
