import type { Hop } from "../model/plan";
import type { Advisory, SupportMatrix } from "../model/releases";
import { isInRange, isOlder, minorOf, type Version } from "../model/version";
import { type AdvisoryMatch, type AdvisoryNode, matchAdvisories, talosAfter } from "./advisories";
import { talosMinorOf } from "./matrix";

interface Upgrade {
  readonly hops: readonly Hop[];
  readonly nodes: readonly AdvisoryNode[];
  readonly matrix: SupportMatrix;
  /** Whether refusing the hop would leave the cluster on a failed version, or between two. */
  readonly isWayOut: (hop: Hop) => boolean;
}

/**
 * Turns a warning into a blocker if its condition matches these nodes, and a later patch of the same minor fixes it.
 * Without a condition, an advisory is only a guess about this cluster.
 */
export function blockIfAvoidable(match: AdvisoryMatch, upgrade: Upgrade): AdvisoryMatch {
  const { advisory } = match;
  const { hops, isWayOut } = upgrade;
  if (advisory.severity !== "warning" || advisory.when === undefined) return match;
  // Its entry in `allow` has made it a warning.
  if (advisory.hazard !== undefined) return match;
  const isAvoidable = hops.some((hop, index) => {
    const earlier = hops.slice(0, index).flatMap(({ changes }) => changes);
    const nodes = upgrade.nodes.map((node) => ({
      ...node,
      talosVersion: talosAfter(earlier, node),
    }));
    const [found] = matchAdvisories([advisory], [hop], nodes);
    if (found === undefined || isWayOut(hop) || isOlder(hop.to, hop.from)) return false;
    const affected = nodes.filter(({ name }) => found.nodes.includes(name));
    return hasFix(advisory, { hop, affected, matrix: upgrade.matrix });
  });
  if (!isAvoidable) return match;
  return { ...match, advisory: { ...advisory, severity: "blocker" }, isAvoidable };
}

function hasFix(
  { component, to, talos }: Advisory,
  {
    hop,
    affected,
    matrix,
  }: Pick<Upgrade, "matrix"> & { readonly hop: Hop; readonly affected: readonly AdvisoryNode[] },
): boolean {
  const isFixedBy = (latest: Version | undefined, version: Version, range: string): boolean =>
    latest !== undefined && isOlder(version, latest) && !isInRange(latest, range);
  const isFixedInTalos = (version: Version, range: string): boolean =>
    isFixedBy(talosMinorOf(matrix, version)?.latest, version, range);
  if (component === "talos" && isFixedInTalos(hop.to, to)) return true;
  const kubernetes = matrix.kubernetes.find(({ minor }) => minor === minorOf(hop.to));
  if (component === "kubernetes" && isFixedBy(kubernetes?.latest, hop.to, to)) return true;
  return talos !== undefined && affected.some((node) => isFixedInTalos(node.talosVersion, talos));
}
