import { spansZones } from "../../../disruption/waves/node-pools";
import { runsImage } from "../../../model/images";
import type { Node } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import type { Parallelism } from "../../../model/request";
import type { ClusterSnapshot } from "../../../model/snapshot";
import { groupReader } from "../../../plan/requested";

/** The inputs for choosing the next worker. */
export interface Turns {
  /** The pending workers, in plan order. May include running ones. */
  readonly pending: readonly UpgradeNode[];
  readonly running: readonly UpgradeNode[];
  /** Workers that are blocked by running ones. */
  readonly waiting?: readonly UpgradeNode[];
  /** Maximum number of parallel upgrades; at least 1. */
  readonly limit: number;
  /** Default: one that the user has set. */
  readonly parallel?: Parallelism;
  readonly nodes: ClusterSnapshot["nodes"];
  /** Images that a worker has booted in this run. A node's image cannot always be derived from what it runs. */
  readonly booted: ReadonlySet<string>;
  /** Label selectors in order. */
  readonly groups: readonly string[];
  /** The number of primaries on each node. Default: none. */
  readonly primaries?: ReadonlyMap<string, number>;
}

/**
 * The worker to start now; undefined if none may. Each group finishes before the next starts, its workers with primaries
 * go last, and a new image is first tried on a single worker. Workers of other zones are passed over, so that waves still form.
 */
export function nextWorker(turns: Turns): UpgradeNode | undefined {
  const { pending, running, waiting = [], limit, nodes } = turns;
  const names = new Set([...running, ...waiting].map(({ node }) => node));
  const groupOf = groupReader(turns.groups);
  const groupIndexOf = ({ node }: UpgradeNode): number => groupOf(nodeNamed(node, nodes));
  const count = ({ node }: UpgradeNode): number => turns.primaries?.get(node) ?? 0;
  const left = pending.filter(({ node }) => !names.has(node));
  const [first] = left;
  if (first === undefined) return undefined;
  const inFlight = running.map(({ node }) => nodeNamed(node, nodes));
  const mayJoin = ({ node }: UpgradeNode): boolean =>
    !spansZones([nodeNamed(node, nodes), ...inFlight], turns.parallel ?? {});
  const next =
    count(first) === 0 && mayJoin(first)
      ? first
      : left
          .filter((change) => groupIndexOf(change) === groupIndexOf(first))
          .toSorted((a, b) => count(a) - count(b))
          .find(
            (change, _, [fewest = change]) => count(change) === count(fewest) && mayJoin(change),
          );
  if (next === undefined || running.length >= limit) return undefined;
  if (running.length === 0) return next;
  if (![next, ...running].every((change) => isImageTested(change, turns))) return undefined;
  // The primary could move to a worker that is still waiting.
  if (waiting.some((change) => count(change) < count(next))) return undefined;
  const before = [...running, ...waiting];
  return before.every((change) => groupIndexOf(change) >= groupIndexOf(next)) ? next : undefined;
}

/**
 * Whether a worker already runs the image, which allows parallel upgrades. Workers that are still pending do not count.
 */
function isImageTested({ image }: UpgradeNode, { nodes, booted, pending }: Turns): boolean {
  if (booted.has(image)) return true;
  const pendingNames = new Set(pending.map(({ node }) => node));
  return nodes.some(
    (node) => node.role === "worker" && !pendingNames.has(node.name) && runsImage(node, image),
  );
}

function nodeNamed(name: string, nodes: ClusterSnapshot["nodes"]): Pick<Node, "labels"> {
  return nodes.find((node) => node.name === name) ?? { labels: {} };
}
