import semver from "semver";
import type { Properties } from "../../../provider/lifecycle/engine/outputs";
import type { ErrorCode } from "../../../provider/errors/catalogue";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import { isSupportedPair } from "../../../simulator/invariants/versions";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { volumeCopies } from "../../../simulator/cluster/kubernetes/longhorn";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import type { Reason } from "../runner/pulumi";
import { causesOf, type Causes } from "./causes";
import { isHealthAnswerTrue, isMissingTrue } from "./named-causes";
import { isWithin, ScenarioFailed } from "./check-success";
import type { Seen } from "./history";

/** Whether the message is true in the world. */
type Truth = (seen: Seen, reason: Reason) => boolean;

/**
 * When each refusal or failure is justified, judged by the history of the world and not by our snapshot. A
 * simulated run must never end with a code that is missing here.
 */
export const truths: Readonly<Partial<Record<ErrorCode, Truth>>> = {
  // The request.
  CONTROL_PLANE_DOWNTIME: (seen) =>
    (votersOf(seen.sim) < 3 || isMemberUnlisted(seen)) &&
    !allows(seen.request, "control-plane-downtime"),
  HAZARD_NOT_ALLOWED: ({ request }, { text }) =>
    namedHazards(text).some((name) => !allows(request, name)),
  TALOS_DOWNGRADE: goesBack,
  KUBERNETES_DOWNGRADE: goesBack,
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
  // A learner may still have been a voter when we looked.
  ETCD_TWO_MEMBERS: (seen) =>
    (votersOf(seen.sim) === 2 || seen.sim.etcd.members.length === 2 || isMemberUnlisted(seen)) &&
    takesLegacyCall(seen),
  // Etcd.
  ETCD_NOT_WHOLE: (seen, reason) => isUnwell(seen) || isCaused(seen, reason),
  QUORUM_AT_RISK: (seen, reason) => isUnwell(seen) || isCaused(seen, reason),
  LEADER_NOT_HANDED_OFF: (seen, reason) => isUnwell(seen) || isCaused(seen, reason),
  // Health of the cluster.
  NODE_UNREADABLE: wasUnwellOrCaused,
  WORKER_MISSING: wasUnwellOrCaused,
  NODE_UNREGISTERED: wasUnwellOrCaused,
  NODE_LEFT_BEHIND: wasUnwellOrCaused,
  CLUSTER_UNREACHABLE: wasUnwellOrCaused,
  CLUSTER_EMPTY: wasUnwellOrCaused,
  ETCD_WITHOUT_LEADER: wasUnwellOrCaused,
  HEALTH_CHECK_FAILED: (seen, reason) => isHealthAnswerTrue(seen, reason) ?? isCaused(seen, reason),
  CHECKS_FAILED: wasUnwellOrCaused,
  CLUSTER_CALL_FAILED: wasUnwellOrCaused,
  CLUSTER_NOT_OBSERVABLE: wasUnwellOrCaused,
  NO_HEALTHY_CONTROL_PLANE: wasUnwellOrCaused,
  KUBERNETES_NOT_UPGRADED: (seen, reason) =>
    isMissingTrue(seen, reason) ?? wasUnwellOrCaused(seen, reason),
  STILL_PENDING: isCaused,
  CLUSTER_KEEPS_CHANGING: isCaused,
  CORDON_NOT_RESTORED: wasUnwellOrCaused,
  // The lease. A killed run leaves it behind. If our clock was ahead, a lease that could not be released looks
  // renewed once that time comes.
  LEASE_HELD: ({ wasKilledBefore, deeds, fired }) =>
    wasKilledBefore ||
    deeds.has("second-engine") ||
    deeds.has("broken-lease") ||
    fired.has("clock-jumps"),
  LEASE_LOST: ({ deeds }) => deeds.has("broken-lease") || deeds.has("second-engine"),
  RUN_STOPPED: isStopReasoned,
  // The user's own checks and storage.
  HEALTH_CHECK_CLOSED: ({ scenario, startedAt, sim }) =>
    scenario.care !== undefined &&
    scenario.care.closed.from <= sim.clock.now() &&
    scenario.care.closed.to >= startedAt,
  STORAGE_NOT_READY: ({ sim }) => volumeCopies(sim).some(({ failedAt }) => failedAt !== ""),
  LEASE_TAKEOVER_UNSAFE: (seen, reason) =>
    (seen.wasKilledBefore || seen.deeds.has("broken-lease")) && wasUnwellOrCaused(seen, reason),
  LEASE_UNPROVEN: wasUnwellOrCaused,
  // Single nodes.
  NODE_NOT_UPGRADED: (seen, reason) => isCaused(seen, reason) && runsNotWhatWasAsked(seen, reason),
  NODE_FELL_BACK: (seen, reason) => isCaused(seen, reason) && runsNotWhatWasAsked(seen, reason),
  NODE_FELL_BACK_BEFORE: (seen) => seen.fired.size > 0 || seen.wasKilledBefore,
  NODE_CAME_BACK_DIFFERENT: isCaused,
  NODE_IN_MAINTENANCE: isCaused,
  // The node was down, unreachable or removed.
  NODE_NOT_BACK: (seen, reason) =>
    isCaused(seen, reason) &&
    (wasUnwell(seen) ||
      ["apid-answers-late", "apid-answers-for-another", "operator-removes-worker"].some((kind) =>
        seen.fired.has(kind),
      )),
  NODE_BUSY: isCaused,
  IMAGE_NOT_PULLED: isCaused,
  WORKERS_FAILED: (seen) => seen.fired.size > 0,
  // Pods.
  DRAIN_REFUSED: isRefusedBySetting,
  DRAIN_BLOCKED: hasNamedBudget,
  DRAIN_HAS_NO_PLACE: (seen, reason) =>
    hasNamedBudget(seen, reason) && placesBeside(seen.sim, namedNodes(reason)) === 0,
  DRAIN_HAS_MANY_BUDGETS: (seen) => seen.deeds.has("budget"),
  DRAIN_TIMED_OUT: isCaused,
  DRAIN_OVERRULED: isCaused,
  GUARDED_POD_LEFT: isCaused,
  LAST_REPLICA_NOT_BACK: isCaused,
  NODE_HAS_LESS: isCaused,
  // Backup and files.
  BACKUP_FAILED: wasUnwellOrCaused,
  BACKUP_UNPROVEN: isCaused,
  DISK_FULL: isCaused,
  FILE_UNUSABLE: isCaused,
  BACKUP_FOLDER_UNWRITABLE: isCaused,
  SCHEMATIC_NOT_POSTED: isCaused,
};

/** The same for findings of the rehearsal. */
export const truthsOfFindings: Readonly<Record<string, Truth>> = {
  // The alarm may have been cleared a moment ago.
  "etcd-alarm": ({ sim, fired, chronicle, startedAt }) =>
    sim.etcd.members.some(({ alarms }) => alarms.length > 0) ||
    (fired.has("etcd-alarm") && chronicle.wasUnwell("etcd", startedAt)),
  "bare-pod": isRefusedBySetting,
  "local-data": isRefusedBySetting,
  "etcd-member-missing": isEtcdAtFault,
  "etcd-member-lists-differ": isEtcdAtFault,
  "etcd-member-not-started": isEtcdAtFault,
  "etcd-member-without-node": isEtcdAtFault,
  "etcd-learner": ({ sim }) => sim.etcd.members.some(({ isLearner }) => isLearner),
  "drain-blocked-by-budget": hasNamedBudget,
  "drain-has-no-place": (seen, reason) =>
    hasBudget(seen) &&
    (placesFor(seen.sim) < 2 || placesBeside(seen.sim, namedNodes(reason)) === 0),
  "drain-has-many-budgets": (seen) => seen.deeds.has("budget"),
  "manifest-unverified": wasUnwellOrCaused,
  "image-missing": ({ fired }) => fired.has("image-missing"),
};

/** Throws StoryFailed if a run fails although nothing went wrong. Pods that cannot be evicted need no cause. */
export function requireCause(
  reasons: readonly Reason[],
  { scenario, fired, deeds, wasKilledBefore }: Seen,
): void {
  const isQuiet = scenario.defects.length === 0 && fired.size === 0 && deeds.size === 0;
  if (!isQuiet || wasKilledBefore) return;
  const found = reasons.find(
    ({ code }) =>
      !/^(?:DRAIN_|LAST_REPLICA_|NODE_HAS_LESS|RUN_STOPPED|HEALTH_CHECK_CLOSED)/.test(code),
  );
  if (found !== undefined)
    throw new ScenarioFailed(`${found.code} although nothing has happened: ${found.text}`);
}

/** Throws StoryFailed if the reason is not true in the world. */
export function requireTrue(reason: Reason, seen: Seen): void {
  const truth = truths[reason.code as ErrorCode] ?? truthsOfFindings[reason.code];
  if (truth === undefined) {
    throw new ScenarioFailed(`no run may end with ${reason.code}: ${reason.text}`);
  }
  if (!truth(seen, reason)) throw new ScenarioFailed(`${reason.code} is not true: ${reason.text}`);
}

const homeless = ["HEALTH_CHECK_FAILED", "CHECKS_FAILED", "LAST_REPLICA_NOT_BACK", "NODE_HAS_LESS"];

const lasting = [
  "ETCD_TWO_MEMBERS",
  "KUBERNETES_UNSUPPORTED",
  "TALOS_REFUSES_KUBERNETES",
  "TALOS_DOWNGRADE",
  "KUBERNETES_DOWNGRADE",
  // People have removed or cordoned the other workers.
  "drain-has-no-place",
];

/** Reasons that no operator can remedy in this cluster. */
export function isLasting(reason: Pick<Reason, "code">, sim: SimulatedCluster): boolean {
  // If every node is cordoned, evicted pods have nowhere to start again.
  const isHopeless = placesFor(sim) === 0 && homeless.includes(reason.code);
  return isHopeless || lasting.includes(reason.code);
}

/** The operator pressed Ctrl-C, the deadline has passed, or the maintenance window has closed. */
function isStopReasoned({ request, sim, chronicle, startedAt }: Seen, { text }: Reason): boolean {
  const { runSeconds } = (request["timeouts"] ?? {}) as { readonly runSeconds?: number };
  const isOver = runSeconds !== undefined && sim.clock.now() - startedAt >= runSeconds * 1_000;
  if (text.includes("maintenance window")) return !isWithin(request, sim.clock.now());
  return text.includes("timeouts.runSeconds")
    ? isOver
    : (chronicle.interruptedAt() ?? -1) >= startedAt;
}

/**
 * Whether a control-plane node needs the legacy upgrade call: Talos before 1.13, now or on the way (v1.13.0
 * hack/release.toml), or own kernel arguments.
 */
function takesLegacyCall({ request, sim: { options, nodes } }: Seen): boolean {
  return (
    semver.lt(options.talosVersion, "1.13.0") ||
    semver.satisfies(String(request["talosVersion"]), "<1.12.0") ||
    options.extraKernelArgs.length > 0 ||
    [...nodes.values()].some(({ running }) => semver.lt(running.talosVersion, "1.13.0"))
  );
}

/** The only member that answers may leave one member out of its list. */
function isMemberUnlisted({ fired }: Seen): boolean {
  return fired.has("etcd-lists-differ");
}

function votersOf({ etcd }: SimulatedCluster): number {
  return etcd.members.filter(({ isLearner }) => !isLearner).length;
}

function allows(request: Properties, hazard: string): boolean {
  return ((request["allow"] ?? []) as readonly string[]).includes(hazard);
}

function namedHazards(text: string): readonly string[] {
  const list = /allow: \[([^\]]+)\]/.exec(text)?.[1] ?? "";
  return [...list.matchAll(/"([^"]+)"/g)].map(([, name = ""]) => name);
}

function goesBack({ request, sim }: Seen): boolean {
  const { talosVersion, kubernetesVersion } = request;
  const runs = [...sim.nodes.values()];
  return (
    runs.some(({ running }) => semver.gt(running.talosVersion, String(talosVersion))) ||
    runs.some(({ kubelet }) =>
      semver.gt(imageVersion(kubelet.image) ?? "0.0.0", String(kubernetesVersion)),
    )
  );
}

/** The Kubernetes version that would run beside the requested Talos. */
function kubernetesIn({ options }: SimulatedCluster, request: Properties): string {
  return String(
    request["upgradeType"] === "os" ? options.kubernetesVersion : request["kubernetesVersion"],
  );
}

function isAnyLocked({ deeds, scenario }: Seen): boolean {
  const locks = (scenario.deeds ?? []).some(
    ({ deed }) => deed.kind === "lock" || (deed.kind === "keep-node" && deed.by === "lock"),
  );
  return locks && (deeds.has("lock") || deeds.has("keep-node"));
}

function wasUnwellOrCaused(seen: Seen, reason: Reason): boolean {
  return wasUnwell(seen) || isCaused(seen, reason);
}

/** Whether one of the code's causes has happened, on the named node if the table asks for that. */
function isCaused(seen: Seen, reason: Reason): boolean {
  const causes = (causesOf as Partial<Record<string, Causes>>)[reason.code];
  if (causes === undefined) return false;
  const { scenario, fired, deeds } = seen;
  const nodes = namedNodes(reason);
  const isOnNode = scenario.faults.some(({ fault }) => {
    if (!fired.has(fault.kind) || !causes.onNode.includes(fault.kind)) return false;
    return nodes.length === 0 || !("node" in fault) || nodes.includes(fault.node);
  });
  return (
    isOnNode ||
    causes.anywhere.some((kind) => fired.has(kind)) ||
    (causes.deeds ?? []).some((kind) => deeds.has(kind)) ||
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

function isUnwell({ chronicle, sim }: Seen): boolean {
  const at = chronicle.lastUnwellAt();
  return at !== undefined && sim.clock.now() - at < 300_000;
}

function wasUnwell({ chronicle, startedAt }: Seen): boolean {
  const at = chronicle.lastUnwellAt();
  return at !== undefined && at >= startedAt;
}

function hasDefect({ scenario }: Seen, kinds: readonly Defect["kind"][]): boolean {
  return scenario.defects.some(({ kind }) => kinds.includes(kind));
}

function hasEtcdDefect(seen: Seen): boolean {
  return hasDefect(seen, ["etcd-alarm", "etcd-learner", "differing-member-list", "missing-member"]);
}

function isEtcdAtFault(seen: Seen): boolean {
  const hasFired = [...seen.fired].some(
    (kind) => kind.startsWith("etcd-") || kind.startsWith("apid-"),
  );
  return isUnwell(seen) || hasEtcdDefect(seen) || hasFired;
}

/** Whether the drain setting that the text names really refuses. */
function isRefusedBySetting({ request }: Seen, { text }: Reason): boolean {
  const [, setting = ""] = /drain\.(barePods|localData)/.exec(text) ?? [];
  const drain = { barePods: "refuse", ...((request["drain"] ?? {}) as Properties) } as Properties;
  return (
    drain[setting] === "refuse" &&
    /default\/(?:bare|by-hand|sticky|local-data)-|(?:monitoring|flux-system)\//.test(text)
  );
}

/** Number of schedulable nodes for workloads. */
function placesFor({ kubernetes, options }: SimulatedCluster): number {
  return kubernetes.list("Node").filter(({ metadata, spec }) => {
    const isWorker = !("node-role.kubernetes.io/control-plane" in (metadata.labels ?? {}));
    const { unschedulable } = (spec ?? {}) as { unschedulable?: boolean };
    return (isWorker || options.workers === 0) && unschedulable !== true;
  }).length;
}

/** Number of other nodes that are Ready and schedulable. */
function placesBeside({ kubernetes, nodes }: SimulatedCluster, names: readonly string[]): number {
  return kubernetes.list("Node").filter(({ metadata, spec }) => {
    const { unschedulable } = (spec ?? {}) as { unschedulable?: boolean };
    const isReady = nodes.get(metadata.name)?.ready === true;
    return !names.includes(metadata.name) && isReady && unschedulable !== true;
  }).length;
}

/** Whether one of the named budgets exists, or existed until its deed ended. */
function hasNamedBudget({ sim, deeds }: Seen, { text }: Reason): boolean {
  const budgets = sim.kubernetes.list("PodDisruptionBudget");
  const isThere = budgets.some(({ metadata }) =>
    text.includes(`${metadata.namespace ?? "default"}/${metadata.name}`),
  );
  return isThere || (deeds.has("budget") && text.includes("/also-"));
}

function hasBudget({ sim }: Seen): boolean {
  return sim.kubernetes.list("PodDisruptionBudget").length > 0;
}

/** Whether the node does not run the image that was requested last. */
function runsNotWhatWasAsked({ sim, chronicle }: Seen, { values }: Reason): boolean {
  const node = sim.nodes.get(String(values["node"]));
  if (node === undefined) return false;
  if (typeof values["image"] === "string") return values["image"] !== node.running.image;
  const asked = chronicle.upgradesOf(node.name).at(-1);
  return asked === undefined || asked.image.replace(/@.*$/, "") !== node.running.image;
}
