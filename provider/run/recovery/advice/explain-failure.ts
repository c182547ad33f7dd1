import { withAddresses, chain, configSetCommand, pulumiUp } from "../../../errors/commands";
import { pullAdvice } from "../../../errors/catalogue/pull-advice";
import { type Message, joinMessages, msg } from "../../../errors/message";
import {
  allChanges,
  type Change,
  hasSuspectKubelets,
  ownChanges,
} from "../../../model/changes/hop-changes";
import { clusterWideChange } from "../../../model/changes/kubernetes-change";
import { hasNode } from "../../../model/snapshot";
import { listed } from "../../../model/text";
import type { BegunHop } from "../../../model/unresolved";
import { canReturnTo } from "../../../plan/previous-minor";
import type { KubernetesApi } from "../../../ports";
import { isRollback } from "../../../state/repair";
import { kindOfCode } from "../../job/error-kinds";
import {
  type FailureFacts,
  hasRolledBack,
  mayBeOfChange,
  runsPreviousConfiguration,
  runsPreviousVersion,
} from "./failure-facts";
import { explainMinorLimit, readRestoredRollouts, revertKubernetes } from "./kubernetes-reverts";
import { restoreConfigurations, stagedWarning } from "./previous-configurations";
import { restoreSystems, isTalosIrreversible } from "./previous-systems";
import { requestPreviousKubernetes, requestPreviousVersions } from "./previous-versions";

type ObjectReader = Pick<KubernetesApi, "objects">;

/**
 * What to do first, as the first error, later jobs, `status`, the pull request and webhooks all show it. Undefined if the
 * advice of the error itself is all there is. It never accepts the failure.
 */
export async function explainFailure(
  facts: FailureFacts,
  kubernetes: ObjectReader,
): Promise<Message | undefined> {
  const { nodes, unreadable } = facts.snapshot;
  const wayBack = (await nextSteps(facts, kubernetes)).filter((line) => line !== undefined);
  const lines = withSimplerStepFirst(facts.diagnosis, wayBack);
  if (lines.length === 0) return undefined;
  return withAddresses(joinMessages(lines, "\n"), [...nodes, ...unreadable]);
}

/** A guard fails for a while after any reboot, and a registry for reasons of its own. Going back takes more reboots and pulls. */
function withSimplerStepFirst(
  { isOfGuards, isOfPulls, failsWithoutChange }: FailureFacts["diagnosis"],
  wayBack: readonly Message[],
): readonly Message[] {
  const hasWayBack = wayBack.length > 0 && !failsWithoutChange;
  if (!isOfGuards && !(isOfPulls && hasWayBack)) return wayBack;
  const first = isOfGuards
    ? "Wait until the check passes. It only guards the next change, and the next run then continues."
    : pullAdvice;
  if (wayBack.length === 0) return [first];
  return [first, msg`If it keeps failing because of the upgrade: ${joinMessages(wayBack, "\n")}`];
}

type Steps = readonly (Message | undefined)[];

async function nextSteps(facts: FailureFacts, kubernetes: ObjectReader): Promise<Steps> {
  const { hop, diagnosis, failedNow = [], isPlanRefused = false } = facts;
  const needsWayBack = failedNow.length > 0 || isPlanRefused || mayBeOfChange(diagnosis);
  if (hop === undefined || !needsWayBack) return [];
  if (diagnosis.failsWithoutChange) {
    // Such a test says nothing about the parts of Kubernetes that all nodes share.
    const shared = clusterWideChange(hop);
    if (shared === undefined)
      return ["The failure also occurs without the change, so repair it first."];
    return [
      `The failure also occurs without the last change. Repair it first, unless the upgrade to Kubernetes ${shared.to} is the cause.`,
      ...(await undoKubernetes(facts, kubernetes)),
    ];
  }
  if (hop.kind === "kubernetes" || diagnosis.code === "ROLLOUT_FAILED")
    return undoKubernetes(facts, kubernetes);
  if (diagnosis.isOfKubelets) return afterKubeletRollback(facts);
  if (hasRolledBack(diagnosis)) return completeRollback(facts, hop);
  return undoBoots(facts, hop, kubernetes);
}

/** The Talos hop has begun, and can go either way without the kubelets. */
function afterKubeletRollback(facts: FailureFacts): Steps {
  const { hop, plan, snapshot, isPlanRefused } = facts;
  const change = hop?.kubernetes;
  if (change === undefined) return [];
  const hasTalosLeft = [...plan.hops, ...(plan.waiting ?? [])].some(({ kind }) => kind === "talos");
  const finish = chain([configSetCommand("upgradeType", "os"), pulumiUp]);
  return [
    canReturnTo(snapshot, change.from)
      ? requestPreviousKubernetes(facts, { keepsTalos: true })
      : explainMinorLimit(change.to),
    hasTalosLeft && isPlanRefused
      ? msg`To finish the upgrade of Talos without the kubelets: ${finish}`
      : undefined,
  ];
}

async function undoBoots(
  facts: FailureFacts,
  hop: BegunHop,
  kubernetes: ObjectReader,
): Promise<Steps> {
  const { failedNow = [] } = facts;
  const failed = failedNow.length > 0 ? failedNow : unhealthyNodes(facts);
  const configurations = restoreConfigurations(failed, facts);
  // Without a counter-test, nothing has examined the other changed nodes, so overrides must take those back too.
  const isUntested = isOfWorkload(facts) || facts.diagnosis.code === "CHANGED_NODE_DEGRADED";
  const needsAll = failed.length > 0 && isUntested && isTalosIrreversible(facts);
  const suspects = needsAll ? ownChanges(hop).map(({ node }) => node) : failed;
  const systems = hop.kind === "talos" ? restoreSystems(suspects, facts) : undefined;
  if (systems === undefined && isTalosIrreversible(facts))
    return [configurations, ...(await explainEtcdLimit(facts, hop, kubernetes))];
  // The failed nodes have only the new kubelet, or the new add-ons.
  if (systems === undefined && (hasSuspectKubelets(hop) || hasSuspectAddOn(hop)))
    return [configurations, ...(await undoKubernetes(facts, kubernetes))];
  if (configurations === undefined || systems === undefined) return [configurations, systems];
  return [configurations, msg`If that is not the cause: ${systems}`];
}

/** No rollback can test Talos then, so an earlier Kubernetes hop remains a suspect. */
async function explainEtcdLimit(
  facts: FailureFacts,
  hop: BegunHop,
  kubernetes: ObjectReader,
): Promise<Steps> {
  const limit = `There is no way back for Talos on the control plane, because etcd cannot return to its previous minor. If Talos ${hop.to} is the cause, request a fixed release.`;
  if (!suspectsEarlierHop(facts) && !hasSuspectKubelets(hop)) return [limit];
  return [
    limit,
    "The upgrade of Kubernetes may also be the cause.",
    ...(await undoKubernetes(facts, kubernetes)),
  ];
}

/** Whether the advice for a Talos hop may undo the Kubernetes hop before it. */
function suspectsEarlierHop(facts: FailureFacts): boolean {
  const { hop, diagnosis } = facts;
  if (hop?.kind !== "talos" || clusterWideChange(hop) === undefined) return false;
  if (diagnosis.failsWithoutChange) return true;
  return (isOfWorkload(facts) || hasSuspectAddOn(hop)) && isTalosIrreversible(facts);
}

/** Whether the advice may undo every add-on, because no evidence points at one of them and no request leads back. */
export function suspectsAllAddOns(facts: FailureFacts): boolean {
  const { hop, snapshot } = facts;
  const change = clusterWideChange(hop);
  if (hop?.kind !== "kubernetes" || change === undefined) return suspectsEarlierHop(facts);
  const hasFailedPart = hasSuspectAddOn(hop) || allChanges(hop).some((each) => each.hasFailed);
  return isOfWorkload(facts) && !hasFailedPart && !canReturnTo(snapshot, change.from);
}

function isOfWorkload({ diagnosis: { code } }: FailureFacts): boolean {
  const kind = kindOfCode(code);
  return kind === "workloads" || kind === "health-check" || code === "CHANGED_NODE_UNHEALTHY";
}

function hasSuspectAddOn({ kubernetes }: BegunHop): boolean {
  return kubernetes?.rollouts.some(({ isSuspect }) => isSuspect) === true;
}

/** An edit of the stack where that works, and otherwise commands that change the cluster directly. */
async function undoKubernetes(facts: FailureFacts, kubernetes: ObjectReader): Promise<Steps> {
  const { hop, snapshot, diagnosis, isUnreachable } = facts;
  const edit =
    hop?.kind === "kubernetes" ? requestPreviousVersions(facts) : requestPreviousKubernetes(facts);
  const change = hop?.kubernetes;
  if (edit !== undefined || change === undefined) return [edit];
  if (diagnosis.code === "ROLLED_BACK")
    return canReturnTo(snapshot, change.from) ? [] : [explainMinorLimit(change.to)];
  // A failure of talosctl says nothing against the version.
  const isOfChange = hop?.failure !== undefined && diagnosis.code !== "KUBERNETES_NOT_UPGRADED";
  const hasFailed = isOfChange || allChanges(hop).some((each) => each.hasFailed);
  const isGoingBack = facts.plan.hops.some(
    (each) => each.kind === "kubernetes" && isRollback(each),
  );
  const needsCommands = isUnreachable === true || diagnosis.code === "COMPONENT_NOT_READY";
  if (!hasFailed || (isGoingBack && !needsCommands)) return [];
  return revertKubernetes(facts, await readRestoredRollouts(kubernetes, facts));
}

/** What a rollback has left alone: the nodes that passed earlier, and what is staged on the others. */
function completeRollback(facts: FailureFacts, hop: BegunHop): Steps {
  // A node whose rollback has cleared the change does not count as failed.
  const isBack = (changed: Change): boolean =>
    runsPreviousVersion(changed, facts) || runsPreviousConfiguration(changed, facts);
  const changes = ownChanges(hop);
  const passed = changes
    .filter((each) => hasNode(facts.snapshot, each.node) && !each.hasFailed && !isBack(each))
    .map(({ node }) => node);
  const steps: (Message | undefined)[] = [];
  if (passed.length > 0) steps.push(`These nodes were not rolled back: ${listed(passed)}.`);
  const configurations = restoreConfigurations(passed, facts);
  if (configurations !== undefined) steps.push(configurations);
  else if (changes.some(({ staged }) => staged))
    steps.push(...stagedWarning(facts, "A configuration"));
  // The nodes that were rolled back need the override too, or the plan stays refused.
  const all = changes.map(({ node }) => node);
  if (hop.kind === "talos") steps.push(restoreSystems(all, facts));
  return steps;
}

/**
 * For an error that names no node: those that an earlier run failed on, and those that are unhealthy. Any upgraded node
 * may be why a health check fails.
 */
function unhealthyNodes({
  snapshot: { nodes, unreadable },
  hop,
  diagnosis,
}: FailureFacts): readonly string[] {
  const unhealthy = nodes.filter(({ fallback, kubernetesReady }) => fallback ?? !kubernetesReady);
  const names = new Set([...unhealthy, ...unreadable].map(({ name }) => name));
  const changed = ownChanges(hop);
  // A configuration can break a service of Talos, such as etcd, while the kubelet stays Ready.
  for (const { name, machineReady, stage } of nodes)
    if (
      (!machineReady || stage !== "running") &&
      changed.some(({ node, staged }) => staged && node === name)
    )
      names.add(name);
  const known = changed.filter(({ node, hasFailed = names.has(node) }) => hasFailed);
  const isOfCheck =
    diagnosis.code === "HEALTH_CHECK_CLOSED" || Boolean(hop?.failure?.checks?.length);
  const isAny =
    known.length === 0 && isOfCheck && (hop?.isUpgrade === true || hop?.kind === "reboot");
  return (isAny ? changed : known).map(({ node }) => node);
}
