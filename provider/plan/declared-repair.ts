import { allowCommand, chain, pulumiUp } from "../errors/commands";
import { joinMessages, type Message, msg } from "../errors/message";
import { allowEntries, repairEntry, allows, allowedSubjects } from "../model/allow";
import { componentNames, components } from "../model/gate";
import type { Hop, Finding } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { runningVersions } from "../model/target-versions";
import { ifSameHop } from "../model/unresolved";
import { isOlder, type Version } from "../model/version";
import type { CurrentUpgrade } from "./overruled";
import { findPath } from "./path/find-path";
import type { Path, PathRequest } from "./path/search-space";

interface Cluster {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
}

export type RepairableUpgrade = CurrentUpgrade & Cluster;

/** The running versions that the hop upgrades. */
function versionsLeftBy(hop: Hop, snapshot: ClusterSnapshot): readonly Version[] {
  if (hop.kind === "reboot") return [];
  const running = [...new Set(runningVersions(snapshot, hop.kind))];
  const older = running.filter((version) => isOlder(version, hop.to));
  if (hop.kind === "kubernetes") return older;
  return older.filter((version) => hop.changes.some(({ from }) => from === version));
}

/** Marks the hops that replace a version which `repair-from` declares broken. */
export function markRepairs(hops: readonly Hop[], { snapshot, request }: Cluster): readonly Hop[] {
  const repairFrom = allowedSubjects(request, "repair-from");
  if (repairFrom.length === 0) return hops;
  return hops.map((hop) => {
    const repairs = versionsLeftBy(hop, snapshot).filter((version) => repairFrom.includes(version));
    return repairs.length === 0 ? hop : { ...hop, repairs };
  });
}

/** Kubernetes cannot be upgraded on nodes that Talos has broken, so their repair goes first wherever that is legal. */
export function withTalosRepairFirst(
  path: Path,
  request: PathRequest,
  {
    repairFrom,
    matrix,
  }: { readonly repairFrom: readonly Version[]; readonly matrix: SupportMatrix },
): Path {
  const isBroken = request.nodes.some((node) => repairFrom.includes(node.talos));
  if (!isBroken || path.kind === "refused" || path.hops[0]?.kind !== "kubernetes") return path;
  const first = findPath({ ...request, kubernetes: undefined }, matrix);
  const nodes = request.nodes.map((node) => {
    if (!node.isRequested) return node;
    const talos = node.override?.version ?? request.talos ?? node.talos;
    return { ...node, talos, waitsForImage: false };
  });
  const rest = findPath({ ...request, nodes }, matrix);
  if (first.kind === "refused" || rest.kind === "refused") return path;
  return { kind: "path", hops: [...first.hops, ...rest.hops] };
}

/**
 * Appends how to make the upgrade a repair, for each component that it upgrades. It does not if an unfinished run has
 * begun the next hop, because the new version is then the likelier cause, unless the failure is older than the upgrade.
 */
export function withRepairAdvice(
  advice: Message,
  upgrade: RepairableUpgrade,
  { isOlderFailure = false } = {},
): Message {
  const { plan, request, snapshot, unresolved } = upgrade;
  const isBegun = ifSameHop(unresolved?.hopAtStart, plan.hops[0]) !== undefined;
  if (isBegun && !isOlderFailure) return advice;
  const lines = advice === "" ? [] : [advice];
  for (const component of components) {
    const hop = plan.hops.find(({ kind }) => kind === component);
    const versions = hop === undefined ? [] : versionsLeftBy(hop, snapshot);
    if (versions.every((version) => allows(request, "repair-from", version))) continue;
    const command = allowCommand(allowEntries(request), ...versions.map(repairEntry));
    const running = `${componentNames[component]} ${versions.join(" or ")}`;
    lines.push(
      msg`If ${running} is the cause, run this upgrade as a repair: ${chain([command, pulumiUp])}`,
    );
  }
  return joinMessages(lines, "\n");
}

export function repairFindings(hops: readonly Hop[]): readonly Finding[] {
  const versions = [...new Set(hops.flatMap(({ repairs = [] }) => repairs))];
  if (versions.length === 0) return [];
  return [
    {
      code: "repair-declared",
      severity: "warning",
      message: `This upgrade is a repair, because allow has ${versions.map(repairEntry).join(", ")}.`,
      remedy: "What has failed already must recover only by its end. A new failure stops it.",
    },
  ];
}
