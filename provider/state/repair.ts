import { createHash } from "node:crypto";
import { storableImage } from "../errors/redact";
import { isKubeProxy } from "../model/changes/kubernetes-change";
import type { TargetVersions } from "../model/gate";
import type { Node } from "../model/node";
import type { Hop } from "../model/plan";
import { targetOf } from "../model/target-versions";
import {
  type BegunHop,
  type CheckRef,
  type DeclaredRepair,
  ifSameHop,
  type Unresolved,
  unidentifiedCheck,
} from "../model/unresolved";
import { isOlder, type Version } from "../model/version";

export interface RepairFacts {
  /** The pending hops. */
  readonly hops: readonly Hop[];
  /** The last hop that changed the cluster, in this run or an unfinished earlier one. */
  readonly last: BegunHop | undefined;
  readonly unresolved: Pick<Unresolved, "hopAtStart" | "begun" | "hasCorrectedManifest">;
}

/** A hop that may fix what is broken, and so does not wait for it. */
export interface Repair {
  readonly kind: "rollback" | "replacement";
  /** The version that this hop replaces. */
  readonly replaces: Version | undefined;
  /** The version of the other component that a later hop replaces. */
  readonly precedes: Version | undefined;
  /** The health checks that may keep failing; undefined for all that fail when it begins. */
  readonly checks: readonly CheckRef[] | undefined;
  /** Present in a later hop of a declared repair, which replaces no broken version itself. */
  readonly continues?: DeclaredRepair;
}

/**
 * The next hop is a repair if it rolls a node back, if it replaces the version, the machine configuration or the
 * add-on on which a run failed with a newly requested one, or if it precedes such a replacement. A stop or a kill is no failure.
 * An entry `repair-from` in `allow` counts as a failure of its version.
 */
export function findRepair(facts: RepairFacts): Repair | undefined {
  return findReplacement(facts) ?? findContinuation(facts);
}

/** Only the last version of a declared repair may bring back what had failed. */
function findContinuation({ hops, last }: RepairFacts): Repair | undefined {
  const { declaredRepair: continues, tolerated: checks } = last ?? {};
  if (continues === undefined || !hops.some(({ kind }) => kind === continues.kind))
    return undefined;
  return { kind: "replacement", replaces: undefined, precedes: undefined, checks, continues };
}

function findReplacement(facts: RepairFacts): Repair | undefined {
  const [next, ...later] = facts.hops;
  if (next === undefined) return undefined;
  const replacesOther = reconfiguredNodes([next]).length > 0 || replacesAddOn(facts);
  if (next.kind === "reboot" && !replacesOther) return undefined;
  const continued = ifSameHop(facts.last, next);
  const begun = continued?.isRepair === true ? continued : undefined;
  const replaces = replacedVersion(facts, next);
  // A new request often raises both versions, and the planner may put the other component first.
  const other = later.find(({ kind }) => kind !== next.kind && kind !== "reboot");
  const precedes = other && replacedVersion(facts, other);
  if (isRollback(next)) return { kind: "rollback", replaces, precedes, checks: begun?.tolerated };
  const spreadsFault = next.to === suspectVersion(facts, next) && begun === undefined;
  const replacesVersion = replaces !== undefined || (precedes !== undefined && !spreadsFault);
  if (!replacesVersion && !replacesOther) return undefined;
  return {
    kind: "replacement",
    replaces,
    precedes,
    checks: begun?.tolerated ?? facts.last?.failure?.checks,
  };
}

/** What the record of the next hop needs for `findRepair`. */
export function repairFields(
  hops: readonly Hop[],
): Pick<BegunHop, "misconfigured" | "plannedTalos"> {
  const misconfigured = reconfiguredNodes(hops);
  const plannedTalos = hops[0]?.kind === "kubernetes" ? targetOf({ hops }).talos : undefined;
  return {
    ...(misconfigured.length > 0 && { misconfigured }),
    ...(plannedTalos && { plannedTalos }),
  };
}

/** The nodes on which these hops replace a failed machine configuration. */
export function reconfiguredNodes(hops: readonly Hop[]): readonly string[] {
  return hops
    .flatMap(({ changes }) => changes)
    .flatMap((change) => ("node" in change && change.repairsConfiguration ? change.node : []));
}

/** The nodes that run a machine configuration which a failed update has activated, and have another one staged. */
export function findCorrectedNodes(
  hop: BegunHop | undefined,
  nodes: readonly Node[],
): readonly string[] {
  if (hop?.failure === undefined) return [];
  const hasActivated = ({ name, configurationDigest }: Node): boolean =>
    hop.nodes.some(
      (each) => each.node === name && each.staged && each.configuration !== configurationDigest,
    );
  return nodes
    .filter(({ staged }) => staged !== undefined)
    .filter((node) => hasActivated(node) || hop.misconfigured?.includes(node.name))
    .map(({ name }) => name);
}

/** An add-on fails in a Kubernetes hop, but its fix is another manifest, or for CoreDNS and Flannel another Talos. */
function replacesAddOn({ hops, unresolved }: RepairFacts): boolean {
  const { hopAtStart: hop, hasCorrectedManifest } = unresolved;
  if (hop?.kind !== "kubernetes" || hop.failure === undefined) return false;
  if (ifSameHop(hop, hops[0]) === undefined) return false;
  if (hasCorrectedManifest) return true;
  const isSuspect = hop.kubernetes?.rollouts.some(
    (each) => each.isSuspect && each.isOfTalos && !isKubeProxy(each),
  );
  if (isSuspect !== true) return false;
  const { talos } = targetOf({ hops });
  return talos !== undefined && (talos !== hop.plannedTalos || hop.isRepair);
}

/**
 * Whether a failure now counts for the last hop. One that meets a new request does not, or the retry of a routine
 * update would be a repair, and would pass the check that has just stopped it.
 */
export function isFailureOfHop(facts: RepairFacts): boolean {
  const { last, hops } = facts;
  if (last === undefined) return false;
  const repair = findReplacement({ ...facts, last: { ...last, failure: {} } });
  return repair === undefined || ifSameHop(last, hops[0])?.isRepair === true;
}

/**
 * The versions of an interrupted upgrade, if the new request cannot replace them until a run has failed on them.
 * `failedChecks` is the number of health checks on which the last run failed.
 */
export function versionsToRetry(
  facts: RepairFacts,
  failedChecks: number,
): TargetVersions | undefined {
  if (facts.last?.isUpgrade !== true || isFailureOfHop(facts)) return undefined;
  const repair = findRepair(facts);
  const isHeldBack = repair === undefined || (repair.checks?.length ?? Infinity) < failedChecks;
  return isHeldBack ? facts.last.goal : undefined;
}

export function isRollback(hop: Hop | undefined): boolean {
  // A Kubernetes hop starts from the lowest version, which is the target if only some components go back.
  if (hop?.kind === "kubernetes" && hop.from === hop.to) return hop.hazards.includes("downgrade");
  return hop?.changes.some(({ from, to }) => isOlder(to, from)) === true;
}

/** The version of the hop's component that an unfinished run installed last. */
function suspectVersion(
  { unresolved: { hopAtStart: hop, begun } }: RepairFacts,
  { kind, changes }: Hop,
): Version | undefined {
  if (hop === undefined || kind === "reboot") return undefined;
  if (hop.kind !== kind) return hop.precedes ?? begun[kind];
  if (hop.isUpgrade) return hop.to;
  // Checks that failed before a rollback of some nodes point at the version that the others still run.
  const hasFailedBefore = hop.tolerated.length > 0;
  const isPartial = changes.some(({ from }) => from === hop.from);
  return begun[kind] ?? (hasFailedBefore && isPartial ? hop.from : hop.to);
}

/** A declared repair can fail too. The next one then replaces that version, in addition to those of `hop.repairs`. */
function replacedVersion(facts: RepairFacts, hop: Hop): Version | undefined {
  return failedVersion(facts, hop) ?? hop.repairs?.[0];
}

function failedVersion(facts: RepairFacts, hop: Hop): Version | undefined {
  const { last } = facts;
  // No new version fixes what a reboot broke, and an upgrade would spread a staged configuration.
  if (hop.kind === "reboot" || last?.kind === "reboot") return undefined;
  const replaces = ifSameHop(last, hop)?.replaces;
  if (replaces !== undefined)
    return hop.kind === "kubernetes" || hop.changes.some(({ from }) => from === replaces)
      ? replaces
      : undefined;
  if (last?.failure === undefined) return undefined;
  const suspect = suspectVersion(facts, hop);
  const isNewRequest = targetOf(facts)[hop.kind] !== last.goal[hop.kind];
  const leaves = (change: Hop["changes"][number]): boolean => {
    if (!("node" in change)) return isNewRequest && change.to !== suspect;
    if (change.from !== suspect) return false;
    if (change.from !== change.to) return isNewRequest;
    const image = storableImage(change.image);
    return last.nodes.some((each) => each.node === change.node && each.image !== image);
  };
  return hop.changes.some(leaves) ? suspect : undefined;
}

/**
 * Identifies a check by its name, since its definition may hold secrets. Checks that share a name are numbered, and all
 * get new ids if one of them is removed.
 */
export function checkId(names: readonly string[], index: number): string {
  const twins = names.flatMap((name, at) => (name === names[index] ? at : []));
  const identity = JSON.stringify([names[index], twins.indexOf(index), twins.length]);
  return createHash("sha256").update(identity).digest("hex").slice(0, 12);
}

/** Whether the repair may continue while this check fails. `names` are those of all requested checks. */
export function mayTolerate({ checks }: Repair, names: readonly string[], index: number): boolean {
  if (checks === undefined || checks.includes(unidentifiedCheck)) return true;
  return checks.includes(checkId(names, index));
}

/** The nodes on which a run failed, or else the one that was changed last. A rollback takes them first. */
export function suspectNodes(hop: BegunHop | undefined): readonly string[] {
  if (hop?.isUpgrade !== true) return [];
  const { nodes } = hop;
  const failed = nodes.filter(({ hasFailed }) => hasFailed);
  return (failed.length > 0 ? failed : nodes.slice(-1)).map(({ node }) => node);
}
