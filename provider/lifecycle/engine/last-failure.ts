import { chain, configSetCommand, pulumiUp } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import type { Diagnosis } from "../../model/diagnosis";
import type { TargetVersions } from "../../model/gate";
import type { Finding, Plan, Planned } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { describeTarget } from "../../model/target-versions";
import type { Unresolved } from "../../model/unresolved";
import type { KubernetesApi } from "../../ports";
import { explainFailure } from "../../run/advice/explain-failure";
import { mayBeOfChange } from "../../run/advice/failure-facts";
import { describeFailure, regressionLines } from "../../state/describe-run";
import { findRepair, versionsToRetry } from "../../state/repair";

interface LaterJob {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  /** Undefined for a command that does not know the requested versions. */
  readonly planned: Planned | undefined;
  readonly unresolved: Unresolved;
}

/** The explanation of an earlier run's failure, for previews, refusals and commands. Undefined if there is none. */
export async function readLastFailure(
  { request, snapshot, planned, unresolved }: LaterJob,
  kubernetes: Pick<KubernetesApi, "objects">,
): Promise<Finding | undefined> {
  const { hopAtStart: hop, failure, failedChecks } = unresolved;
  const diagnosis = storedDiagnosis(unresolved, planned);
  const plan = planned?.plan ?? { hops: [] };
  const facts = { request, snapshot, plan, hop, diagnosis };
  const { cause, next } = await explainFailure(facts, kubernetes);
  const mayRun = planned?.kind === "plan";
  if (failure === undefined && cause === "" && next === undefined) return undefined;
  const code = unresolved.diagnosis?.code ?? failure;
  const ending = code === undefined ? "has not finished" : describeFailure(code, failedChecks);
  return {
    code: "last-run-failed",
    severity: "warning",
    message: `The previous run ${ending}. ${cause}`.trimEnd(),
    remedy: !mayRun && next !== undefined ? next : remedyFor(unresolved, plan, next),
    remedyInRetry: remedyFor(unresolved, plan, undefined),
  };
}

/** A killed run and earlier releases have stored none. A node that they have changed may still be unhealthy. */
function storedDiagnosis(
  { diagnosis, failure = "", hopAtStart: hop }: Unresolved,
  planned: Planned | undefined,
): Diagnosis {
  const stored = diagnosis ?? { code: failure, cause: regressionLines(hop).join(" ") };
  const needsNodes = planned?.kind === "refused" && !mayBeOfChange(stored);
  return needsNodes ? { ...stored, code: "PLAN_REFUSED" } : stored;
}

/** The request may already be the way back, or a fix. */
function remedyFor(
  unresolved: Unresolved,
  { hops }: Pick<Plan, "hops">,
  next: Message | undefined,
): Message {
  const facts = { hops, last: unresolved.hopAtStart, unresolved };
  const retried = versionsToRetry(facts, unresolved.failedChecks?.length ?? 0);
  if (retried !== undefined)
    return next ? msg`${retryAdvice(retried)} ${next}` : retryAdvice(retried);
  const repair = findRepair(facts);
  if (repair !== undefined)
    return `This ${repair.kind} does not wait for the pods that the failed upgrade broke. They must recover by its end.`;
  return next ?? "Retries fail for as long as the cause persists.";
}

function retryAdvice(versions: TargetVersions): Message {
  const settings = Object.entries(versions).flatMap(([component, version]) =>
    version ? [configSetCommand(`${component}Version`, version)] : [],
  );
  return msg`A newer version gets past only what a run of the unfinished upgrade has failed on. If ${describeTarget(versions)} is the cause, roll back, or record that with one more run: ${chain([...settings, pulumiUp])}. Once that has failed, request the newer version again.`;
}
