import { configurationLocation } from "../../../backup/previous-configurations";
import { storableImage, withoutSecretValues } from "../../../errors/redact";
import type { UpgradeError } from "../../../errors/upgrade-error";
import { nameOfCheck, runHealthChecks } from "../../../health-checks/run-health-checks";
import {
  patchChanges,
  type RecordedChange,
  withDeferredKubelet,
} from "../../../model/changes/hop-changes";
import { isSameWorkload } from "../../../model/changes/kubernetes-change";
import { patchStateOn } from "../../../model/changes/kubernetes-images";
import { isPatch, type NodePatch, plannedParts } from "../../../model/changes/parts";
import { shortDigest, stagedDigests } from "../../../model/configuration-rollout";
import type { Diagnosis } from "../../../model/diagnosis";
import { schematicIn } from "../../../model/images";
import { describeFields, type Node } from "../../../model/node";
import {
  type Hop,
  isRebootOnly,
  type UpgradeKubernetes,
  type UpgradeNode,
} from "../../../model/plan";
import type { Origin } from "../../../model/regression";
import type { HealthCheck } from "../../../model/request";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../../../model/snapshot";
import { targetOf } from "../../../model/target-versions";
import { type BegunHop, ifSameHop, type WorkloadRollout } from "../../../model/unresolved";
import { timeOfDay } from "../../../ports";
import { nextHop } from "../../../state/next-hop";
import { nextKubernetes } from "../../../state/next-kubernetes";
import {
  checkId,
  isFailureOfHop,
  isRollback,
  mayTolerate,
  repairFields,
} from "../../../state/repair";
import { recentMs } from "../../../workloads/past-failures";
import { clusterNow } from "../cluster-time";
import { pendingHop } from "../progress";
import type { KnownFacts, RunState } from "../run-state";
import { isStop } from "../stopping";
import { hopPolicy, pendingRepair, repairFacts } from "./hop-policy";
import { checkClients } from "../check-clients";

type Run = Pick<RunState, "planned" | "hopRecord">;

/** Records that talosctl is about to make this change. The record is written before talosctl starts. */
export function recordChange(run: RunState, change: UpgradeKubernetes | UpgradeNode): void {
  const { changes, hopRecord, progress, planned } = run;
  changes.begun.push(change);
  progress.health.invalidate();
  if (isPatch(change) && run.plannedHop?.kind === "talos" && hopRecord.current?.kind === "talos")
    return hopRecord.replace(withDeferredKubelet(hopRecord.current, patchedNode(run, change)));
  const kind = "node" in change && !isPatch(change) ? "talos" : "kubernetes";
  const hop: Pick<Hop, "kind" | "to"> = isRebootOnly(change)
    ? { kind: "reboot", to: run.plannedHop?.to ?? change.to }
    : { kind, to: change.to };
  const versions = { kind, from: change.from, to: change.to } as const;
  const entry = "node" in change ? changedNode(run, change) : undefined;
  const observed = { at: Math.round(clusterNow(run)), dataPath: progress.dataPath };
  const pending = pendingRepair(run);
  const tolerated = checkIds(run, (pending && run.repair.failingChecks) ?? []);
  // A later hop of a declared repair replaces nothing, and is recorded as an ordinary one.
  const repair = pending?.continues === undefined ? pending : undefined;
  const leadsToRepair = repair !== undefined || planned.plan.hops.some(isRollback);

  hopRecord.replace(
    nextHop(hopRecord.current, {
      hop,
      change: versions,
      entry: entry?.patched?.kind === "control-plane" ? undefined : entry,
      request: run.request,
      goal: targetOf(planned.plan)[kind],
      repair: repair && { ...repair, earlierFailures: hopPolicy(run).excused },
      leadsToRepair,
      tolerated,
      ...repairFields(planned.plan.hops),
      kubernetes: nextKubernetes(hopRecord.current, {
        change: versions,
        entry,
        repair,
        ...observed,
      }),
      owned: {
        respondingServers: run.apiServers.stored(),
        ...run.repair.stored(),
        ...run.workloads.stored(),
      },
    }),
  );
}

function patchedNode(
  { snapshot, hopRecord }: Pick<RunState, "hopRecord" | "snapshot">,
  change: NodePatch,
): RecordedChange {
  const { node, kind, part } = change;
  const live = snapshot.nodes.find(({ name }) => name === node);
  const { systemUuid, nodeId } = live ?? {};
  // A kubelet that has its new image already may report a version that its node has never had before.
  const isRepeated = part.kind === "kubelet" && live && patchStateOn(part, live) === "applied";
  // After an interrupted patch, or the first pass of a minor, only the record still has the previous tags.
  const earlier = patchChanges(hopRecord.current, part.kind).find(
    (each) => each.node === node && each.to === part.to && (each.from === part.from || isRepeated),
  );
  const previousTags = { ...part.previousTags, ...earlier?.patched.previousTags };
  return {
    node,
    isControlPlane: kind === "upgrade-control-plane-node",
    from: (earlier ?? part).from,
    image: "",
    patched: { kind: part.kind, previousTags },
    systemUuid,
    nodeId,
  };
}

function changedNode(run: KnownFacts, change: UpgradeNode): RecordedChange {
  if (isPatch(change)) return patchedNode(run, change);
  const { snapshot, request } = run;
  const { backup, nodeBaselines } = run.progress;
  const { node, kind, from } = change;
  const image = storableImage(change.image);
  const observed = snapshot.nodes.find(({ name }) => name === node);
  const { schematic, extensions = [], staged, configurationDigest } = observed ?? {};
  const previous = schematic !== undefined &&
    !isRebootOnly(change) &&
    schematic.id !== schematicIn(change.image) && {
      schematic: schematic.id,
      extensions: extensions.map(({ name }) => name),
    };
  const changesSomething = plannedParts(change, observed ?? {}).length > 0;
  const isReversible =
    request.rollbackOnFailure &&
    change.noRollback === undefined &&
    observed?.fallback === undefined;
  return {
    node,
    ...(changesSomething && { before: nodeBaselines.get(node) }),
    ...(isReversible && { reversibleWith: runningKubernetes(snapshot) }),
    isControlPlane: kind === "upgrade-control-plane-node",
    from,
    image,
    systemUuid: observed?.systemUuid,
    nodeId: observed?.nodeId,
    ...previous,
    ...(change.etcd && { etcd: change.etcd }),
    ...(staged && {
      configuration: configurationDigest,
      staged: {
        fields: describeFields(staged),
        previous: withoutSecretValues(backup && configurationLocation(backup, node)),
      },
    }),
  };
}

/** Such as `1.34.1,1.35.0`. */
function runningKubernetes(snapshot: ClusterSnapshot): string {
  return [...new Set(kubernetesVersionsOf(snapshot))].toSorted().join();
}

/** Records that the end of this boot activates the node's staged configuration, if it has one. */
export function recordActivation(run: RunState, { name, staged, bootId }: Node): void {
  if (staged === undefined) return;
  const activation = {
    node: name,
    bootId,
    digest: shortDigest(staged.digest),
    fields: describeFields(staged),
    isVerified: false,
  };
  run.record.note({ kind: "activating", activation, snapshot: run.snapshot });
}

/** Records the soak period that the next node must wait for, or that there is none. */
export function recordSoak(run: RunState, soak: BegunHop["soak"]): void {
  if (run.hopRecord.current !== undefined)
    run.hopRecord.replace({ ...run.hopRecord.current, soak });
}

/** A short run would otherwise spend its time on the control plane again, and never reach a kubelet. */
export function recordVerifiedControlPlane(run: RunState): void {
  const hop = continuedHop(run);
  if (hop !== undefined) run.hopRecord.replace({ ...hop, isControlPlaneVerified: true });
}

/** Whether the recorded Kubernetes hop is over, except for the kubelets that a later hop changes. */
export function hasDeferredKubelets({ hopRecord }: Pick<RunState, "hopRecord">): boolean {
  return hopRecord.current?.kubernetes?.isVerified === true;
}

/** A failure of the system is always rolled back, and is therefore not recorded. */
export function recordFutileTests(run: RunState, tested: readonly Origin[]): void {
  const all = new Set([...(run.hopRecord.current?.futileTests ?? []), ...tested]);
  all.delete("system");
  if (all.size > 0) run.hopRecord.amend({ futileTests: [...all] });
}

export function recordSuspectRollouts(run: RunState, suspects: readonly WorkloadRollout[]): void {
  const rollouts = run.hopRecord.current?.kubernetes?.rollouts.map(
    ({ isSuspect: _was, ...each }) =>
      suspects.some((suspect) => isSameWorkload(suspect, each))
        ? { ...each, isSuspect: true as const }
        : each,
  );
  run.hopRecord.amendKubernetes({ rollouts: rollouts ?? [] });
}

/** Whether this run itself has begun a part of a Kubernetes hop. */
export function hasChangedKubernetes({ changes }: Pick<RunState, "changes">): boolean {
  return changes.begun.some((change) => change.kind === "upgrade-kubernetes" || isPatch(change));
}

/** The recorded hop, if the next hop of the plan continues it. */
export function continuedHop({ hopRecord, planned }: Run): BegunHop | undefined {
  return ifSameHop(hopRecord.current, pendingHop(planned.plan));
}

/** The recorded hop, if it is a repair that the next hop continues. */
export function begunRepair(run: Run): BegunHop | undefined {
  return continuedHop(run)?.isRepair === true ? run.hopRecord.current : undefined;
}

/** The checks that a repair does not require: those that it may tolerate, for as long as they keep failing. */
export async function toleratedChecks(run: RunState): Promise<readonly HealthCheck[]> {
  const repair = pendingRepair(run);
  if (repair === undefined) return [];

  const { healthChecks } = run.request;
  const names = healthChecks.map(nameOfCheck);
  const candidates = (run.repair.failingChecks ?? healthChecks).filter((check) =>
    mayTolerate(repair, names, healthChecks.indexOf(check)),
  );
  const failing = await failingChecks(run, candidates);
  if (run.repair.failingChecks === undefined && failing.length > 0)
    run.ports.reporter.warn(
      `This run continues although health checks are failing, because it rolls back or replaces the version that may be the cause: ${failing.map(nameOfCheck).join("; ")}.`,
    );
  return (run.repair.failingChecks = failing);
}

/** Records the failure with the health checks that fail now, which are all that a new version may tolerate. */
export async function recordFailure(
  run: RunState,
  error: UpgradeError,
  { diagnosis, nodes }: { readonly diagnosis: Diagnosis; readonly nodes: readonly string[] },
): Promise<void> {
  // Without a backup or an earlier run, there is no record.
  if (isStop(error) || (run.progress.backup ?? run.unresolved.startedAt) === undefined) return;
  const failing = await failingChecks(run, run.request.healthChecks);
  // A node that a killed run left unverified fails on that run's version, whatever is requested now.
  const isUnverified = run.before.nodes.some(
    ({ name, attempt }) => attempt && nodes.includes(name),
  );
  const ofNode = isUnverified ? (run.hopRecord.current?.failure ?? { checks: [] }) : undefined;
  run.record.note({
    kind: "failed",
    code: error.code,
    diagnosis,
    nodes,
    staged: newlyStagedDigests(run),
    checkNames: failing.map(nameOfCheck),
    ofHop: isFailureOfHop(repairFacts(run)) ? { checks: checkIds(run, failing) } : ofNode,
  });
}

/** What has replaced an earlier staged configuration during the run may be the correction, so it is left out. */
function newlyStagedDigests({
  before,
  snapshot,
}: Pick<RunState, "before" | "snapshot">): readonly string[] {
  const hadStaged = new Set(before.nodes.filter(({ staged }) => staged).map(({ name }) => name));
  return stagedDigests({ nodes: snapshot.nodes.filter(({ name }) => !hadStaged.has(name)) });
}

async function failingChecks(
  run: RunState,
  checks: readonly HealthCheck[],
): Promise<readonly HealthCheck[]> {
  const failed = await runHealthChecks(checks, checkClients(run));
  // The failure of an interrupted check is meaningless.
  return run.stopping.signal.aborted ? [] : failed.map(({ check }) => check);
}

function checkIds(
  { request: { healthChecks } }: Pick<RunState, "request">,
  checks: readonly HealthCheck[],
): readonly string[] {
  return checks.map((check) => checkId(healthChecks.map(nameOfCheck), healthChecks.indexOf(check)));
}

/**
 * Whether this job continues one that has stopped or was killed in the last six hours. What that job has changed is then as
 * recent as if this one had. After longer, it may have worked for days.
 */
export function continuesRecentJob({
  unresolved,
  ports,
}: Pick<RunState, "unresolved" | "ports">): boolean {
  const { startedAt = -Infinity, failure } = unresolved;
  return failure === undefined && timeOfDay(ports.clock) - startedAt <= recentMs;
}
