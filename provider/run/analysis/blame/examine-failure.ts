// Whatever has ended a run, a changed node may be the reason: a refusal, for example, may be about a member that keeps rebooting.
import { UpgradeError } from "../../../errors/upgrade-error";
import { begunRollouts } from "../../../model/changes/kubernetes-change";
import { isHealthyNode } from "../../../model/damage";
import { listed } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { waitUntilResolved } from "../../../verify/wait-for";
import { checksFailedError } from "../../cluster/checks/checks";
import { isOfHealth } from "../../job/error-kinds";
import { continuesRecentJob } from "../../job/hop/begun-hop";
import { observedNodes } from "../../job/hop/changed-nodes";
import { replan } from "../../job/replan";
import type { RunState } from "../../job/run-state";
import { abortError, isStop } from "../../job/stopping";
import { requireRollouts } from "../../upgrade/manifests/verify-rollouts";
import {
  hasMetRegression,
  requireChangedNodesHealthy,
  requireStableBoots,
} from "../signals/detect-regressions";
import { blameHealthChecks } from "./blame-health-checks";
import { blameChangedNodes } from "./blame-nodes";
import { blameKubernetesParts } from "./blame-patches";

/** Concludes the regressions behind a failure. Returns the error that a rollback is due for, which may be another one. */
export async function examineFailure(run: RunState, error: UpgradeError): Promise<UpgradeError> {
  const mayTest = mayExamine(run, error);
  const isExamined = mayTest && observedNodes(run, "ending").length > 0;
  let found: UpgradeError | undefined;
  if (isExamined) {
    // Any other failure has not given the nodes time to recover.
    if (!isOfHealth(error) && !isDue(run)) found = await failureOf(requireHealthyNodes(run));
    // A node that keeps rebooting fails every other probe now and then.
    found = (await failureOf(requireStableBoots(run))) ?? found;
  }
  const observed = isOfHealth(found) && found !== undefined ? found : error;
  await blameChangedNodes(run, observed);
  await blameKubernetesParts(run, observed);
  await blameHealthChecks(run, error);
  if (isExamined && !isDue(run) && (await areAllNodesReady(run)))
    found = await failureOf(requireChangedNodesHealthy(run, { stage: "ending" }));
  // The add-ons of the Kubernetes hop before a Talos hop also run on the nodes that are still waiting.
  const { kind, kubernetes } = run.hopRecord.current ?? {};
  const isUnexplained = mayTest && kind === "talos" && isOfHealth(error) && !isDue(run);
  if (isUnexplained && (await areAllNodesReady(run)))
    found = await failureOf(requireRollouts(run, begunRollouts(kubernetes)));
  const isReplaced = found !== undefined && (isOfHealth(found) || found === run.regressions.error);
  return found !== undefined && isReplaced && isDue(run) ? found : error;
}

/** A test may move pods, which needs a backup. What an earlier run has changed may have worked for days. */
function mayExamine(run: RunState, error: UpgradeError): boolean {
  if (isStop(error) || run.stopping.signal.aborted || hasMetRegression(run)) return false;
  const { backup } = run.progress;
  const isRecent = run.changes.begun.length > 0 || continuesRecentJob(run);
  return backup !== undefined && isRecent;
}

function isDue({ regressions }: Pick<RunState, "regressions">): boolean {
  return regressions.due().length > 0;
}

/** A pod or a path may need a node that is down, so its failure would say nothing. */
async function areAllNodesReady({ ports }: RunState): Promise<boolean> {
  return (await unlessPortError(ports.kubernetes.nodes()))?.every(({ ready }) => ready) === true;
}

/** Throws UpgradeError CHECKS_FAILED if a changed node does not recover, and those of `replan`. */
async function requireHealthyNodes(run: RunState): Promise<void> {
  const changed = observedNodes(run, "ending").map(({ node }) => node);
  const what = "the changed nodes to be healthy";
  const problem = await waitUntilResolved(run.ports, {
    what,
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs: 5_000,
    interruption: () => abortError(run, "while it examined the changed nodes"),
    findProblem: async () => {
      const { nodes, unreadable } = await run.observe();
      const unhealthy = [...unreadable, ...nodes.filter((node) => !isHealthyNode(node))]
        .map(({ name }) => name)
        .filter((name) => changed.includes(name));
      return unhealthy.length === 0 ? undefined : `not healthy: ${listed(unhealthy)}`;
    },
  });
  if (problem !== undefined) throw checksFailedError({ what }, problem, "");
  // A rollback needs the present state of the node that the refusal was about.
  if (run.planned.kind === "refused") await replan(run);
}

async function failureOf(examination: Promise<void>): Promise<UpgradeError | undefined> {
  try {
    await examination;
    return undefined;
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    return error;
  }
}
