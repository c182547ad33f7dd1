import semver from "semver";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { ErrorCode } from "../../../provider/errors/catalogue";
import { replicasOf, volumesOf } from "../../../simulator/cluster/add-ons/longhorn-volumes";
import {
  isNodeCordoned,
  workloadNodes,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import { isSupportedPair } from "../../../simulator/invariants/versions";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { volumeReplicas } from "../../../simulator/cluster/kubernetes/longhorn";
import { isNodeReady, type Taint } from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { SimulatedCluster, Toleration } from "../../../simulator/cluster/types";
import type { Reason } from "../runner/pulumi";
import { wasRolledBack } from "../runner/reboots";
import { overrideFor } from "../scenario/generate-overrides";
import { causesOf, type Causes } from "./causes";
import { isHealthFailureReal, isMissingTrue } from "./named-causes";
import { isWithin, ScenarioFailed } from "./check-success";
import { type GroundTruth, peekAll } from "./history";
import { allowedEntries } from "./allowed";

/** Whether the reported reason holds in the simulated cluster. */
type Truth = (seen: GroundTruth, reason: Reason) => boolean;

/**
 * When each refusal or failure is justified, according to the simulated cluster's history rather than our snapshot.
 * A simulated run must never end with a code that is missing here.
 */
export const truths: Readonly<Partial<Record<ErrorCode, Truth>>> = {
  // The request.
  CONTROL_PLANE_DOWNTIME: (seen) =>
    (votersOf(seen.sim) < 3 || isMemberUnlisted(seen)) &&
    !allows(seen.request, "control-plane-downtime"),
  HAZARD_NOT_ALLOWED: ({ request }, { text }) =>
    namedHazards(text).some((name) => !allows(request, name)),
  TALOS_DOWNGRADE: isTalosDowngrade,
  KUBERNETES_DOWNGRADE: isKubernetesDowngrade,
  NO_SUPPORTED_PATH: ({ request }) => !allows(request, "skip-talos-minor"),
  KUBERNETES_UNSUPPORTED: (seen) => seen.request["upgradeType"] === "k8s" || isAnyLocked(seen),
  TALOS_REFUSES_KUBERNETES: ({ sim, request }) =>
    request["upgradeType"] === "os" ||
    !isSupportedPair(String(request["talosVersion"]), kubernetesIn(sim, request)),
  EXTENSIONS_WOULD_BE_LOST: ({ sim, request }, reason) =>
    request["installerImage"] !== undefined &&
    namedNodes(reason).some((name) => sim.nodes.get(name)?.running.extensions.length !== 0),
  NODES_LEFT_OUT: isAnyLocked,
  NODE_LOCKED: (seen, reason) => isAnyLocked(seen) && namedNodes(reason).length > 0,
  // A learner may still have been a voter when it was observed.
  ETCD_TWO_MEMBERS: (seen) =>
    (votersOf(seen.sim) === 2 || seen.sim.etcd.members.length === 2 || isMemberUnlisted(seen)) &&
    takesLegacyCall(seen),
  // Etcd.
  ETCD_NOT_WHOLE: (seen, reason) => isUnhealthy(seen) || isCaused(seen, reason),
  QUORUM_AT_RISK: (seen, reason) => isUnhealthy(seen) || isCaused(seen, reason),
  LEADER_NOT_HANDED_OFF: (seen, reason) => isUnhealthy(seen) || isCaused(seen, reason),
  // Health of the cluster.
  NODE_UNREADABLE: wasUnhealthyOrCaused,
  WORKER_MISSING: wasUnhealthyOrCaused,
  NODE_UNREGISTERED: wasUnhealthyOrCaused,
  NODE_LEFT_BEHIND: wasUnhealthyOrCaused,
  CLUSTER_UNREACHABLE: wasUnhealthyOrCaused,
  CLUSTER_EMPTY: wasUnhealthyOrCaused,
  ETCD_WITHOUT_LEADER: wasUnhealthyOrCaused,
  HEALTH_CHECK_FAILED: (seen, reason) =>
    isHealthFailureReal(seen, reason) ?? isCaused(seen, reason),
  CHECKS_FAILED: wasUnhealthyOrCaused,
  CLUSTER_CALL_FAILED: wasUnhealthyOrCaused,
  CLUSTER_NOT_OBSERVABLE: wasUnhealthyOrCaused,
  NO_HEALTHY_CONTROL_PLANE: wasUnhealthyOrCaused,
  KUBERNETES_NOT_UPGRADED: (seen, reason) =>
    isMissingTrue(seen, reason) ?? wasUnhealthyOrCaused(seen, reason),
  COMPONENT_NOT_READY: wasUnhealthyOrCaused,
  VERSIONS_CHANGED: ({ sim, startedAt }) =>
    sim.log.some(
      ({ action, by, at }) => action === "apply-configuration" && by === "owner" && at >= startedAt,
    ),
  ROLLOUT_FAILED: isCaused,
  STILL_PENDING: isCaused,
  CLUSTER_KEEPS_CHANGING: isCaused,
  CORDON_NOT_RESTORED: wasUnhealthyOrCaused,
  // The Lease. A killed run leaves it behind. If our clock was ahead, a Lease that could not be released looks
  // renewed once that time comes.
  LEASE_HELD: ({ wasKilledBefore, actions, fired }) =>
    wasKilledBefore ||
    actions.has("second-engine") ||
    actions.has("broken-lease") ||
    fired.has("clock-jumps"),
  LEASE_LOST: ({ actions }) => actions.has("broken-lease") || actions.has("second-engine"),
  RUN_STOPPED: isStopJustified,
  // The user's own checks and storage.
  HEALTH_CHECK_CLOSED: ({ scenario, startedAt, sim }) =>
    scenario.checksAndStorage !== undefined &&
    scenario.checksAndStorage.closed.from <= sim.clock.now() &&
    scenario.checksAndStorage.closed.to >= startedAt,
  STORAGE_NOT_READY: ({ sim }) => volumeReplicas(sim).some(({ failedAt }) => failedAt !== ""),
  LEASE_TAKEOVER_UNSAFE: (seen, reason) =>
    (seen.wasKilledBefore || seen.actions.has("broken-lease")) &&
    wasUnhealthyOrCaused(seen, reason),
  LEASE_UNPROVEN: wasUnhealthyOrCaused,
  CONNECTION_LOST: wasUnhealthyOrCaused,
  // Single nodes.
  NODE_NOT_UPGRADED: (seen, reason) => isCaused(seen, reason) && lacksRequestedImage(seen, reason),
  NODE_FELL_BACK: (seen, reason) => isCaused(seen, reason) && lacksRequestedImage(seen, reason),
  NODE_FELL_BACK_BEFORE: ({ fired, wasKilledBefore, sim }, { text }) =>
    fired.size > 0 ||
    wasKilledBefore ||
    sim.log.some(
      ({ action, by, node = "", detail }) =>
        action === "apply-configuration" &&
        by === "owner" &&
        detail.includes("/kubelet:") &&
        text.includes(node),
    ),
  // Scenarios never undo a staged change, so only a run's own rollback can have.
  STAGED_CHANGE_REVERTED: ({ fired, sim }) =>
    fired.size > 0 && sim.log.some(({ node }) => node !== undefined && wasRolledBack(sim, node)),
  NODE_CAME_BACK_DIFFERENT: isCaused,
  NODE_IN_MAINTENANCE: isCaused,
  // The node was down, unreachable or removed.
  NODE_NOT_BACK: (seen, reason) =>
    isCaused(seen, reason) &&
    (wasUnhealthy(seen) ||
      ["apid-answers-late", "apid-answers-for-another", "operator-removes-worker"].some((kind) =>
        seen.fired.has(kind),
      )),
  NODE_BUSY: isCaused,
  IMAGE_NOT_PULLED: isCaused,
  WORKERS_FAILED: (seen) => seen.fired.size > 0,
  // Pods.
  DRAIN_REFUSED: (seen, reason) => isRefusedBySetting(seen, reason) || wouldLoseData(seen, reason),
  DRAIN_BLOCKED: hasNamedPdb,
  DRAIN_HAS_NO_PLACE: (seen, reason) =>
    hasNamedPdb(seen, reason) &&
    otherSchedulableNodes(seen.sim, namedNodes(reason), tolerationsOf(seen.sim, reason)) === 0,
  DRAIN_HAS_MANY_BUDGETS: (seen) => seen.actions.has("budget"),
  DRAIN_TIMED_OUT: isCaused,
  POD_CANNOT_RESTART: isCaused,
  REPLACEMENT_NOT_READY: isCaused,
  DRAIN_OVERRULED: isCaused,
  GUARDED_POD_LEFT: isCaused,
  LAST_REPLICA_NOT_BACK: isCaused,
  NODE_HAS_LESS: isCaused,
  SOAK_FAILED: isCaused,
  CHANGED_NODE_REBOOTED: isCaused,
  ROLLED_BACK: isRollbackJustified,
  ROLLBACK_DID_NOT_HELP: isRollbackJustified,
  ROLLBACK_UNFINISHED: isRollbackJustified,
  ROLLBACK_CANCELLED: isRollbackJustified,
  // Backup and files.
  BACKUP_FAILED: wasUnhealthyOrCaused,
  BACKUP_UNPROVEN: isCaused,
  DISK_FULL: isCaused,
  FILE_UNUSABLE: isCaused,
  BACKUP_FOLDER_UNWRITABLE: isCaused,
  SCHEMATIC_NOT_POSTED: isCaused,
};

/** The same for preflight findings. */
export const truthsOfFindings: Readonly<Record<string, Truth>> = {
  // The alarm may have been cleared a moment ago.
  "etcd-alarm": ({ sim, fired, history, startedAt }) =>
    sim.etcd.members.some(({ alarms }) => alarms.length > 0) ||
    (fired.has("etcd-alarm") && history.wasUnhealthy("etcd", startedAt)),
  "not-rehearsed": hasReadFailed,
  "safety-unverified": hasReadFailed,
  "bare-pod": isRefusedBySetting,
  "local-data": wouldLoseData,
  "etcd-member-missing": isEtcdAtFault,
  "etcd-member-lists-differ": isEtcdAtFault,
  "etcd-member-not-started": isEtcdAtFault,
  "etcd-member-without-node": isEtcdAtFault,
  "etcd-learner": ({ sim }) => sim.etcd.members.some(({ isLearner }) => isLearner),
  "drain-blocked-by-budget": hasNamedPdb,
  "drain-has-no-place": (seen, reason) => {
    // After the preflight checks had read the cluster, a node may have joined, or come back from someone else's upgrade.
    const joined = seen.sim.log
      .filter(({ at }) => at >= seen.startedAt)
      .filter(
        ({ action, by }) => action === "joined" || (action === "uncordon" && by !== undefined),
      );
    return (
      hasPdb(seen) &&
      (schedulableNodes(seen.sim) - joined.length < 2 ||
        otherSchedulableNodes(seen.sim, namedNodes(reason)) === 0)
    );
  },
  "node-booting": ({ sim, startedAt }, reason) =>
    namedNodes(reason).some(
      (name) =>
        sim.nodes.get(name)?.stage === "booting" ||
        sim.log.some(
          ({ at, action, node }) => action === "ready" && node === name && at >= startedAt,
        ),
    ),
  "drain-has-many-budgets": (seen) => seen.actions.has("budget"),
  "manifest-unverified": (seen, reason) =>
    wasUnhealthyOrCaused(seen, { ...reason, code: "CLUSTER_CALL_FAILED" }),
  "volume-with-one-copy": hasOnlyUsableReplicas,
  "image-missing": ({ fired }) => fired.has("image-missing"),
};

/** Throws ScenarioFailed if a run fails although nothing went wrong. Pods that cannot be evicted need no cause. */
export function requireCause(
  reasons: readonly Reason[],
  { scenario, fired, actions, wasKilledBefore }: GroundTruth,
): void {
  const isQuiet = scenario.defects.length === 0 && fired.size === 0 && actions.size === 0;
  if (!isQuiet || wasKilledBefore) return;
  const found = reasons.find(
    ({ code }) =>
      !/^(?:DRAIN_|LAST_REPLICA_|NODE_HAS_LESS|RUN_STOPPED|HEALTH_CHECK_CLOSED)/.test(code),
  );
  if (found !== undefined)
    throw new ScenarioFailed(`${found.code} although nothing has happened: ${found.text}`);
}

/** Throws ScenarioFailed if the reason is not true in the simulated cluster. */
export function requireTrue(reason: Reason, seen: GroundTruth): void {
  const truth = truths[reason.code as ErrorCode] ?? truthsOfFindings[reason.code];
  if (truth === undefined) {
    throw new ScenarioFailed(`no run may end with ${reason.code}: ${reason.text}`);
  }
  if (!truth(seen, reason)) throw new ScenarioFailed(`${reason.code} is not true: ${reason.text}`);
}

const needSchedulableNode = [
  "HEALTH_CHECK_FAILED",
  "CHECKS_FAILED",
  "LAST_REPLICA_NOT_BACK",
  "NODE_HAS_LESS",
  "SOAK_FAILED",
];

const permanent = [
  "ETCD_TWO_MEMBERS",
  "KUBERNETES_UNSUPPORTED",
  "TALOS_REFUSES_KUBERNETES",
  "TALOS_DOWNGRADE",
  "KUBERNETES_DOWNGRADE",
  // The other workers were removed or cordoned.
  "drain-has-no-place",
  "volume-with-one-copy",
];

/** Reasons that no operator can remedy in this cluster. */
export function isLasting(reason: Pick<Reason, "code">, sim: SimulatedCluster): boolean {
  // If every node is cordoned, evicted pods have nowhere to start again.
  const isHopeless = schedulableNodes(sim) === 0 && needSchedulableNode.includes(reason.code);
  return isHopeless || permanent.includes(reason.code);
}

/** The operator pressed Ctrl-C, the deadline has passed, or the maintenance window has closed. */
function isStopJustified(
  { request, sim, history, startedAt }: GroundTruth,
  { text }: Reason,
): boolean {
  const { runSeconds } = (request["timeouts"] ?? {}) as { readonly runSeconds?: number };
  const isOver = runSeconds !== undefined && sim.clock.now() - startedAt >= runSeconds * 1_000;
  if (text.includes("maintenance window")) return !isWithin(request, sim.clock.now());
  return text.includes("timeouts.runSeconds")
    ? isOver
    : (history.interruptedAt() ?? -1) >= startedAt;
}

/**
 * Whether a control-plane node needs the legacy upgrade call: Talos before 1.13, now or on the way (v1.13.0
 * hack/release.toml), or own kernel arguments.
 */
function takesLegacyCall({ request, sim: { options, nodes } }: GroundTruth): boolean {
  return (
    semver.lt(options.talosVersion, "1.13.0") ||
    semver.satisfies(String(request["talosVersion"]), "<1.12.0") ||
    options.extraKernelArgs.length > 0 ||
    [...nodes.values()].some(({ running }) => semver.lt(running.talosVersion, "1.13.0"))
  );
}

/** The only member that answers may leave one member out of its list. */
function isMemberUnlisted({ fired }: GroundTruth): boolean {
  return fired.has("etcd-lists-differ");
}

function votersOf({ etcd }: SimulatedCluster): number {
  return etcd.members.filter(({ isLearner }) => !isLearner).length;
}

function allows(request: Properties, hazard: string): boolean {
  return allowedEntries(request).includes(hazard);
}

function namedHazards(text: string): readonly string[] {
  const list = /allow: \[([^\]]+)\]/.exec(text)?.[1] ?? "";
  return [...list.matchAll(/"([^"]+)"/g)].map(([, name = ""]) => name);
}

function isTalosDowngrade({ request, sim }: GroundTruth): boolean {
  return [...sim.nodes.values()].some(({ name, running }) => {
    const { talosVersion = String(request["talosVersion"]) } = overrideFor(request, name);
    return semver.gt(running.talosVersion, talosVersion);
  });
}

function isKubernetesDowngrade({ request, sim }: GroundTruth): boolean {
  return [...sim.nodes.values()].some(({ kubelet }) =>
    semver.gt(imageVersion(kubelet.image) ?? "0.0.0", String(request["kubernetesVersion"])),
  );
}

/** The Kubernetes version that would run beside the requested Talos. */
function kubernetesIn({ options }: SimulatedCluster, request: Properties): string {
  return String(
    request["upgradeType"] === "os" ? options.kubernetesVersion : request["kubernetesVersion"],
  );
}

function isAnyLocked({ actions, scenario }: GroundTruth): boolean {
  const locks = (scenario.actions ?? []).some(
    ({ action }) => action.kind === "lock" || (action.kind === "keep-node" && action.by === "lock"),
  );
  return locks && (actions.has("lock") || actions.has("keep-node"));
}

/** A preflight read fails for the same causes as a request of the run. */
function hasReadFailed(seen: GroundTruth, reason: Reason): boolean {
  return wasUnhealthyOrCaused(seen, { ...reason, code: "CLUSTER_CALL_FAILED" });
}

function isRollbackJustified(seen: GroundTruth, reason: Reason): boolean {
  return seen.request["rollbackOnFailure"] !== false && isCaused(seen, reason);
}

function wasUnhealthyOrCaused(seen: GroundTruth, reason: Reason): boolean {
  return wasUnhealthy(seen) || isCaused(seen, reason);
}

/** Whether one of the code's causes occurred, on the named node if the table requires that. */
function isCaused(seen: GroundTruth, reason: Reason): boolean {
  const causes = (causesOf as Partial<Record<string, Causes>>)[reason.code];
  if (causes === undefined) return false;
  const { scenario, fired, actions } = seen;
  const nodes = namedNodes(reason);
  const isOnNode = scenario.faults.some(({ fault }) => {
    if (!fired.has(fault.kind) || !causes.onNode.includes(fault.kind)) return false;
    return nodes.length === 0 || !("node" in fault) || nodes.includes(fault.node);
  });
  return (
    isOnNode ||
    causes.anywhere.some((kind) => fired.has(kind)) ||
    (causes.actions ?? []).some((kind) => actions.has(kind)) ||
    hasDefect(seen, causes.defects ?? []) ||
    (causes.killed === true && seen.wasKilledBefore)
  );
}

/** Node names from the values of the error, or else from its text. */
function namedNodes({ values, text }: Reason): readonly string[] {
  const { node } = values;
  if (typeof node === "string" && /^[\w-]+$/.test(node)) return [node];
  return [...new Set([...text.matchAll(/\bdemo-[a-z-]+-\d+/g)].map(([name]) => name))];
}

function isUnhealthy({ history, sim }: GroundTruth): boolean {
  const at = history.lastUnhealthyAt();
  return at !== undefined && sim.clock.now() - at < 300_000;
}

function wasUnhealthy({ history, startedAt }: GroundTruth): boolean {
  const at = history.lastUnhealthyAt();
  return at !== undefined && at >= startedAt;
}

function hasDefect({ scenario }: GroundTruth, kinds: readonly Defect["kind"][]): boolean {
  return scenario.defects.some(({ kind }) => kinds.includes(kind));
}

function hasEtcdDefect(seen: GroundTruth): boolean {
  return hasDefect(seen, ["etcd-alarm", "etcd-learner", "differing-member-list", "missing-member"]);
}

function isEtcdAtFault(seen: GroundTruth): boolean {
  const hasFired = [...seen.fired].some(
    (kind) => kind.startsWith("etcd-") || kind.startsWith("apid-"),
  );
  return isUnhealthy(seen) || hasEtcdDefect(seen) || hasFired;
}

/** Whether the drain setting that the text names refuses, and applies to every pod that it names. */
function isRefusedBySetting(
  { request, history, startedAt }: GroundTruth,
  { text }: Reason,
): boolean {
  const [, setting = ""] = /drain\.(barePods|localData)/.exec(text) ?? [];
  const drain = { barePods: "refuse", ...((request["drain"] ?? {}) as Properties) } as Properties;
  const names: readonly string[] = text.match(/[\w-]+\/[\w.-]*\w/g) ?? [];
  const pods = history
    .podsSince(startedAt)
    .filter(({ metadata }) => names.includes(`${metadata.namespace ?? ""}/${metadata.name}`));
  const applies = setting === "barePods" ? isBare : hasEmptyDir;
  return (drain[setting] ?? "evict") !== "evict" && pods.length > 0 && pods.every(applies);
}

/** Whether each entry that the text offers is new, and names a workload with a volume on its node that the request protects. */
function wouldLoseData({ request, history, startedAt }: GroundTruth, { text }: Reason): boolean {
  const { localData } = (request["drain"] ?? {}) as Properties;
  // Among several refusals, only the last one has the command with the entries.
  const named = /"lose-data:/.test(text)
    ? text.match(/(?<="lose-data:)[^"]+/g)
    : /local data of (.*?) in every upgrade/.exec(text)?.[1]?.split(/, | and /);
  const allowed = JSON.stringify(request["allow"] ?? []);
  const offered = (named ?? []).filter((workload) => !allowed.includes(`"lose-data:${workload}"`));
  const pods = history
    .podsSince(startedAt)
    .filter((pod) => holdsData(pod) || (localData !== undefined && hasEmptyDir(pod)));
  const hasPod = (workload: string): boolean =>
    pods.some(({ metadata }) =>
      `${metadata.namespace ?? ""}/${metadata.name}`.startsWith(workload),
    );
  return localData !== "evict" && offered.length > 0 && offered.every(hasPod);
}

/** The pods of the defect `data-on-node`, and the databases of kube-prometheus-stack. */
function holdsData({ metadata }: KubernetesObject): boolean {
  return /^(?:dashboards|prometheus|alertmanager)-/.test(metadata.name);
}

function isBare({ metadata }: KubernetesObject): boolean {
  return (metadata.ownerReferences ?? []).length === 0;
}

function hasEmptyDir({ spec }: KubernetesObject): boolean {
  const { volumes = [] } = spec as { readonly volumes?: readonly object[] };
  return volumes.some((volume) => "emptyDir" in volume);
}

/** Number of schedulable nodes for workloads. */
function schedulableNodes(sim: SimulatedCluster): number {
  return peekAll(sim, "Node").filter(({ metadata, spec }) => {
    const isWorker = !("node-role.kubernetes.io/control-plane" in (metadata.labels ?? {}));
    const { unschedulable } = (spec ?? {}) as { unschedulable?: boolean };
    return (isWorker || sim.options.workers === 0) && unschedulable !== true;
  }).length;
}

/** Number of other nodes that are Ready and schedulable. With `tolerations`, their taints count too. */
function otherSchedulableNodes(
  sim: SimulatedCluster,
  names: readonly string[],
  tolerations?: readonly Toleration[],
): number {
  return peekAll(sim, "Node").filter(({ metadata, spec }) => {
    const { unschedulable, taints = [] } = (spec ?? {}) as {
      unschedulable?: boolean;
      taints?: Taint[];
    };
    const isTolerated = ({ key, effect }: Taint) =>
      effect !== "NoSchedule" || (tolerations?.some((each) => (each.key ?? key) === key) ?? true);
    if (!taints.every(isTolerated)) return false;
    const isReady = sim.nodes.get(metadata.name)?.ready === true;
    return !names.includes(metadata.name) && isReady && unschedulable !== true;
  }).length;
}

/** The tolerations of the pods that the reason names; undefined if it names none. */
function tolerationsOf(sim: SimulatedCluster, { text }: Reason): readonly Toleration[] | undefined {
  const pods = peekAll(sim, "Pod").filter(({ metadata }) =>
    text.includes(`${metadata.namespace ?? ""}/${metadata.name}`),
  );
  if (pods.length === 0) return undefined;
  return pods.flatMap(({ spec }) => (spec as { tolerations?: Toleration[] }).tolerations ?? []);
}

/** Whether one of the named PDBs exists, or existed until its action ended. */
function hasNamedPdb({ sim, actions }: GroundTruth, { text }: Reason): boolean {
  const pdbs = peekAll(sim, "PodDisruptionBudget");
  const isThere = pdbs.some(({ metadata }) =>
    text.includes(`${metadata.namespace ?? "default"}/${metadata.name}`),
  );
  return isThere || (actions.has("budget") && text.includes("/also-"));
}

/** Whether each named Longhorn volume has a replica on the named node, and no other node can take one. */
function hasOnlyUsableReplicas({ sim }: GroundTruth, reason: Reason): boolean {
  const hosts = workloadNodes(sim)
    .map(({ name }) => name)
    .filter((name) => !isNodeCordoned(sim, name) && isNodeReady(sim, name));
  // A merged finding lists the claims, and does not name their node.
  const claims = /Affected: (.*?)\. /.exec(reason.text)?.[1]?.split(", ");
  const nodes = claims === undefined ? namedNodes(reason) : hosts.slice(0, 1);
  const volumes = volumesOf(sim).filter(
    ({ metadata, status: { kubernetesStatus: claim } }) =>
      reason.text.includes(metadata.name) ||
      claims?.includes(`${claim.namespace}/${claim.pvcName}`),
  );
  const hasOtherHost = hosts.some((name) => !nodes.includes(name));
  return (
    !hasOtherHost &&
    volumes.length > 0 &&
    volumes.every(({ metadata }) =>
      replicasOf(sim, metadata.name).some(({ spec }) => nodes.includes(spec.nodeID)),
    )
  );
}

function hasPdb({ sim }: GroundTruth): boolean {
  return peekAll(sim, "PodDisruptionBudget").length > 0;
}

/** Whether the node does not run the image that was requested last. */
function lacksRequestedImage({ sim, history }: GroundTruth, { values }: Reason): boolean {
  const node = sim.nodes.get(String(values["node"]));
  if (node === undefined) return false;
  if (typeof values["image"] === "string") return values["image"] !== node.running.image;
  const requested = history.upgradesOf(node.name).at(-1);
  return requested === undefined || requested.image.replace(/@.*$/, "") !== node.running.image;
}
