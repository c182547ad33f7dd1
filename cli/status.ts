import { cliCommand } from "../provider/errors/commands";
import { joinMessages, mapText, type Message, msg } from "../provider/errors/message";
import type { CurrentStack } from "../provider/errors/render";
import { renderScreen } from "../provider/errors/screen";
import { type LastFailure, readLastFailure } from "../provider/lifecycle/engine/last-failure";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../provider/model/snapshot";
import { unlessPortError } from "../provider/ports";
import { readLeftovers } from "../provider/run/recovery/advice/leftovers";
import type { LeaseRecord } from "../provider/state/run-record";
import {
  counted,
  describeDuration,
  groupBy,
  indentContinuation,
  listed,
  printable,
} from "../provider/model/text";
import { describeFailures } from "./backup/list-backups";
import { findBackups } from "../provider/backup/archive/find-backups";
import { oldBackupFindings } from "../provider/backup/archive/old-backups";
import type { UnknownRecord } from "../provider/state/record-version";
import { refuse } from "../provider/plan/refusal";
import { readState, type UpgradeState } from "../provider/state/read-state";
import { choosePatches, type PatchDependencies } from "../provider/lifecycle/engine/choose-patches";
import { pendingLines } from "../provider/state/unresolved";
import type { Dependencies } from "../provider/lifecycle/connect/dependencies";
import { checkCredentials } from "../provider/lifecycle/engine/check-credentials";
import { readGate } from "../provider/lifecycle/engine/read-gate";
import { describeLastFailure, mergeFindings } from "../provider/lifecycle/engine/failures";
import { describeGate, type Gate, gateClosed, type Pause } from "../provider/model/gate";
import type { Finding, Planned, Refusal } from "../provider/model/plan";
import { describeHold, findHolds, type Hold } from "../provider/plan/held-nodes";
import type { Request, ScopedRequest } from "../provider/model/request";
import type { LeaseFacts } from "../provider/ports/leases";
import type { Listing, LocatedBackup } from "../provider/backup/archive/read-backups";
import { describeLease } from "./describe-lease";
import { isHeld } from "./lease";
import { explainPause } from "./pause";
import { holderState, withStepTitle } from "./run-status";
import { nodeStatuses, runAsJson, timeAsJson } from "./status-json";
import { describeUnfinishedRun } from "../provider/state/describe-run";
import { planUpgrade } from "../provider/lifecycle/engine/plan-upgrade";
import { mayBeActive } from "../provider/lifecycle/engine/explain-concurrent-run";
import type { PendingInstallation } from "../provider/model/fallback";
import { installationFindings } from "../provider/plan/pending-installations";
import { isContained } from "../provider/model/containment";
import { describeImage, heldChanges, holdsInForce } from "../provider/plan/fallbacks";
import { summarizePlan } from "../provider/plan/lines/describe";
import { describeVersionCounts } from "../provider/plan/lines/version-counts";
import type { BegunHop } from "../provider/model/unresolved";
import { withAllowScope } from "../provider/plan/allow-scope";

/** For people: the last failure, what runs, who is at work, what is pending, and the last backup. */
export function describeStatus(status: Status, now: number, stack?: CurrentStack): string {
  const sections = [
    failureText(status),
    runningText(status),
    upgradeText(status, now),
    pendingText(status, now),
    ...installationTexts(status, now),
    heldReleasesText(status),
    ...status.held.map((hold) => `${printable(describeHold(hold))}.\n`),
    gateText(status),
    backupText(status, now),
    describeFailures(status.unread),
    ...status.warnings.map(findingText),
  ];
  return renderScreen(joinMessages(sections, ""), stack);
}

function runningText({ snapshot, versionCounts }: Status): string {
  const { nodes, unreadable } = snapshot;
  const talos = nodes.map(({ talosVersion }) => talosVersion);
  const kubelets = nodes.map(({ kubeletVersion }) => kubeletVersion);
  const versions = [
    `Talos ${withCounts(talos, talos, "node")}`,
    `Kubernetes ${withCounts(kubernetesVersionsOf(snapshot), kubelets, "kubelet")}`,
  ];
  const down = unreadable.map(({ name }) => name);
  const notReady = nodes.filter((node) => !node.kubernetesReady).map(({ name }) => name);
  return [
    `Running: ${versions.join(", ")} on ${counted(nodes.length, "node")}.`,
    ...(versionCounts === undefined ? [] : [`${versionCounts}.`]),
    ...(down.length === 0 ? [] : [`Unreachable: ${listed(down)}.`]),
    ...(notReady.length === 0 ? [] : [`Not Ready: ${listed(notReady, 10)}.`]),
  ]
    .map((line) => `${printable(line)}\n`)
    .join("");
}

/** `1.13.0`, or `1.13.0 (2 nodes) and 1.12.0 (3 nodes)`. */
function withCounts(versions: readonly string[], running: readonly string[], noun: string): string {
  const distinct = [...new Set(versions)];
  if (distinct.length < 2) return distinct[0] ?? "unknown";
  const count = (version: string): number => running.filter((each) => each === version).length;
  const users = (version: string): string =>
    count(version) === 0 ? "control plane or kube-proxy" : counted(count(version), noun);
  return distinct.map((version) => `${version} (${users(version)})`).join(" and ");
}

function upgradeText({ lease, unfinished, snapshot }: Status, now: number): Message {
  if (lease !== undefined) return describeLease(lease, now, snapshot.etcd);
  const runs = unfinished.map(
    (record) => `${describeUnfinishedRun(withStepTitle(record), { omitsFailure: true })}\n`,
  );
  return ["Nobody is upgrading it.\n", ...runs].join("");
}

function failureText({ lastFailure }: Status): Message {
  if (lastFailure === undefined) return "";
  const { message, errorCode } = lastFailure;
  const hasCode = errorCode === undefined || message.includes(errorCode);
  const coded = hasCode ? message : `${message} (${errorCode})`;
  return msg`${describeLastFailure({ ...lastFailure, message: coded })}\n`;
}

function pendingText(status: Status, now: number): Message {
  const { planned } = status;
  if (planned === undefined && status.unknownRecord === undefined)
    return "Pending: unknown without the requested versions. Pass --stack, or --talos and --kubernetes.\n";
  if (planned?.kind === "refused" && verdictOf(status, now) === "pending")
    return "Pending: cannot be planned while an upgrade is running.\n";
  const reasons = refusalsOf(status).map(({ message }) => message);
  const refused =
    reasons.length === 0
      ? ""
      : msg`Refused: ${mapText(joinMessages(reasons, " "), indentContinuation)}\n`;
  if (planned?.kind !== "plan") return refused;
  const summary = pendingSummary(status);
  if (summary !== undefined) return msg`Pending: ${summary}.\n${refused}`;
  return status.held.length === 0
    ? "Nothing is pending.\n"
    : "No upgrade is planned, but not every node runs the requested versions.\n";
}

function pendingSummary({ planned, pending }: Status): string | undefined {
  return (planned && summarizePlan(planned.plan)) ?? pending[0];
}

/** The planner's refusals, or else the blockers of the preflight checks. */
function refusalsOf({
  planned,
  blockers,
  unknownRecord,
}: Status): readonly Pick<Refusal, "code" | "message">[] {
  // It is also reported without the requested versions, when there is no plan.
  if (unknownRecord) return [refuse({ code: "RUN_RECORD_UNSUPPORTED", values: unknownRecord })];
  if (planned?.kind === "refused") return planned.refusals;
  return blockers.map(({ code, message, remedy }) => ({
    code,
    message: msg`${message} ${remedy}`,
  }));
}

/** A refusal names the hold that the request runs into. The others would otherwise surprise the next request. */
function heldReleasesText(status: Status): Message {
  const isRefused = refusalsOf(status).some(({ code }) => code === "NODE_FELL_BACK_BEFORE");
  if (isRefused || status.heldReleases.length === 0) return "";
  const lines = status.heldReleases.map(({ release, nodes, isRolledBack }) => {
    const event = isRolledBack ? "was rolled back" : "has failed";
    return `Held: ${printable(`${release} ${event} on ${listed(nodes)}`)}, so every run refuses it.\n`;
  });
  return msg`${lines.join("")}For another patch or a fixed release, see: ${cliCommand("versions")}\n`;
}

/** A live run is about to reboot the node that it has installed. */
function installationTexts(
  { installations, lease, planned }: Status,
  now: number,
): readonly Message[] {
  if (lease !== undefined && holderState(lease, now) === "running") return [];
  const findings = installationFindings({ installations, changes: planned?.plan.changes ?? [] });
  return findings.map(findingText);
}

function findingText({ message, remedy }: Finding): Message {
  return msg`${mapText(msg`${message} ${remedy}`, printable)}\n`;
}

function gateText({ gate, pause, blockers }: Status): Message {
  if (pause !== undefined) return msg`${explainPause(pause)}\n`;
  if (blockers.some(({ code }) => code === gateClosed)) return "";
  return gate === undefined || gate.state === "open" ? "" : msg`${describeGate(gate)}\n`;
}

function backupText({ backup, unread, unfinished }: Status, now: number): string {
  const recorded = unfinished.findLast((record) => record.backup !== undefined);
  if (backup === undefined && recorded !== undefined)
    return "The run's etcd backup was not seen from here. To look for it, pass its directory or bucket to list-backups.\n";
  if (backup === undefined)
    return unread.length > 0
      ? "Cannot determine whether it has an etcd backup.\n"
      : "No etcd backup of it was found.\n";
  const { manifest, snapshotLocation } = backup;
  const age = describeDuration(Math.max(0, now - manifest.takenAt));
  return `Last etcd backup: ${age} ago, ${printable(snapshotLocation)}\n`;
}

/** What `status --json` prints. */
export function statusAsJson(status: Status, now: number): object {
  const { snapshot, lease, unfinished, planned, backup, unread, lastFailure } = status;
  const verdict = verdictOf(status, now);
  const idle = unfinished.length === 0 ? "idle" : "unfinished";
  const refusals = verdict === "refused" ? refusalsOf(status) : [];
  return {
    time: timeAsJson(now),
    state: lease === undefined ? idle : holderState(lease, now),
    run: lease === undefined ? null : runAsJson(lease),
    nodes: nodeStatuses(snapshot),
    clusterUid: snapshot.clusterUid,
    verdict,
    pending: planned?.kind === "refused" ? null : (pendingSummary(status) ?? null),
    lastFailure: lastFailure
      ? {
          code: lastFailure.errorCode ?? null,
          message: lastFailure.message,
          remedy: lastFailure.remedy,
        }
      : null,
    held: status.held,
    heldReleases: status.heldReleases.map(({ release, nodes }) => ({ release, nodes })),
    installations: status.installations,
    contained: snapshot.nodes.filter(isContained).map(({ name }) => name),
    gate: status.gate ?? null,
    pause: status.pause ?? null,
    refusals: refusals.map(({ code, message }) => ({ code, message })),
    warnings: status.warnings.map(({ code, message, remedy }) => ({ code, message, remedy })),
    backup:
      backup === undefined
        ? null
        : { place: backup.snapshotLocation, takenAt: timeAsJson(backup.manifest.takenAt) },
    problem: describeFailures(unread).trim() || null,
  };
}

/** `unknown` without the requested versions. A live run takes nodes and etcd members down, which is no refusal. */
export function verdictOf(
  { planned, pending, lease, blockers, unknownRecord }: Status,
  now: number,
): "nothing" | "pending" | "refused" | "unknown" {
  if (unknownRecord !== undefined) return "refused";
  if (planned === undefined) return "unknown";
  if (blockers.length > 0) return "refused";
  if (planned.kind !== "refused") return pending.length === 0 ? "nothing" : "pending";
  const isRunning = lease !== undefined && holderState(lease, now) === "running";
  return isRunning ? "pending" : "refused";
}

/** What is refused when it is requested. */
interface HeldRelease {
  readonly release: string;
  readonly nodes: readonly string[];
  /** An operator may have done that, so it does not show that the release has failed. */
  readonly isRolledBack: boolean;
}

/** A cluster, and the runs that upgrade it, at one moment. */
export interface Status {
  readonly snapshot: ClusterSnapshot;
  /** Undefined where it is free. */
  readonly lease: LeaseFacts | undefined;
  /** Runs that are at work or did not end well. */
  readonly unfinished: readonly LeaseRecord[];
  readonly unknownRecord?: UnknownRecord | undefined;
  /** The last hop of an unfinished run, on which the scope of `allow` depends. */
  readonly lastHop?: BegunHop | undefined;
  /** Undefined where the wanted versions are not given. */
  readonly planned: Planned | undefined;
  /** How much of the cluster runs the requested versions. Absent without them. */
  readonly versionCounts?: string | undefined;
  /** What `pulumi up` would do. */
  readonly pending: readonly string[];
  /** Empty unless `withPreflight` has found any. */
  readonly blockers: readonly Finding[];
  /** Credentials that need renewal, what runs have left in the cluster, and old backups. */
  readonly warnings: readonly Finding[];
  /** The cause of the last failure, and the next step. */
  readonly lastFailure?: LastFailure | undefined;
  /** The nodes that a setting or a lock keeps from the requested versions. */
  readonly held: readonly Hold[];
  readonly heldReleases: readonly HeldRelease[];
  readonly installations: readonly PendingInstallation[];
  readonly pause: Pause | undefined;
  /** Undefined without `after`. */
  readonly gate?: Gate | undefined;
  /** The newest of this cluster. */
  readonly backup: LocatedBackup | undefined;
  /** Stores and manifests that cannot be read: a newer one may be there. */
  readonly unread: readonly Listing[];
}

/** Reads all of it, and changes nothing. Throws UpgradeError where the cluster cannot be read. */
export async function readStatus(
  request: Request,
  hasVersions: boolean,
  dependencies: Pick<
    Dependencies,
    "openCluster" | "files" | "backupStores" | "clock" | "exportStack" | "readUpdates"
  > &
    PatchDependencies,
): Promise<Status> {
  const cluster = await dependencies.openCluster(request);
  try {
    const { files, clock } = dependencies;
    const read = await readState({ request, cluster, files }, () => cluster.observe(), undefined);
    const { snapshot, state } = read;
    const { unresolved } = state;
    const lease = await read.lease;
    const scoped = withAllowScope(request, snapshot, unresolved.hopAtStart);
    const planned = hasVersions
      ? await planOffline({ snapshot, request: scoped, state }, dependencies)
      : undefined;
    const isActive = lease !== undefined && mayBeActive(lease, { clock, request });
    const isRunning = isHeld(lease) && holderState(lease, clock.now()) === "running";
    const { kubernetes } = cluster;
    const leftovers = isRunning
      ? []
      : await unlessPortError(readLeftovers(kubernetes, snapshot.nodes));
    const job = { request, snapshot, planned, unresolved };
    const { clusterUid } = snapshot;
    const identity = { uid: clusterUid, talosAuthority: cluster.talosAuthority };
    const found = await findBackups(dependencies, { request, cluster: identity });
    const isRunUnfinished = isHeld(lease) || state.unfinished.length + state.unread.length > 0;
    return {
      snapshot,
      lastFailure: isRunning ? undefined : await readLastFailure(job, kubernetes),
      lastHop: unresolved.hopAtStart,
      lease: isHeld(lease) ? lease : undefined,
      unfinished: state.unfinished,
      unknownRecord: state.unknownRecord,
      planned,
      versionCounts: hasVersions ? describeVersionCounts(snapshot, request) : undefined,
      pending: planned ? pendingLines(planned.plan, unresolved.isUnverified && !isActive) : [],
      blockers: [],
      warnings: [
        ...(await checkCredentials({ request, cluster, snapshot }, dependencies)),
        ...(leftovers ?? []),
        ...(await oldBackupFindings({ request, clusterUid, found, isRunUnfinished }, files)),
      ],
      held: hasVersions ? findHolds(snapshot, request) : [],
      heldReleases: findHeldReleases(state, scoped),
      installations: state.installations,
      pause: state.pause,
      gate:
        planned &&
        (await readGate({ request, snapshot, plan: planned.plan, unresolved }, dependencies)),
      backup: found.backups[0],
      unread: found.unread,
    };
  } finally {
    cluster.close();
  }
}

function findHeldReleases(
  { fallbacks, rejected }: UpgradeState,
  request: ScopedRequest,
): Status["heldReleases"] {
  const holds = holdsInForce(heldChanges(fallbacks, rejected), request);
  return [...groupBy(holds, describeImage)].map(([release, same]) => ({
    release,
    nodes: same.map(({ node }) => node),
    isRolledBack: same.every(({ kind }) => kind === "rolled-back"),
  }));
}

/** Adds the blockers that `plan` would find. The preflight checks run only for an upgrade that no run is working on. */
export async function withPreflight(
  status: Status,
  readFindings: () => Promise<readonly Finding[]>,
): Promise<Status> {
  const { planned, lease } = status;
  if (planned?.kind !== "plan" || planned.plan.hops.length === 0 || lease !== undefined)
    return status;
  const findings = mergeFindings(await readFindings());
  return { ...status, blockers: findings.filter(({ severity }) => severity === "blocker") };
}

/** With the Talos patches that the run or the last preview chose, and without asking the image factory. */
async function planOffline(
  live: { snapshot: ClusterSnapshot; request: ScopedRequest; state: UpgradeState },
  dependencies: PatchDependencies,
): Promise<Planned> {
  const { matrix } = await choosePatches(live, { ...dependencies, images: undefined });
  return planUpgrade({ ...live, matrix }, dependencies.files);
}
