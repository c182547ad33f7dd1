import type { Fallback, FallbackKind } from "../model/fallback";
import { installerContents, runsImage } from "../model/images";
import type { Node } from "../model/node";
import type { Hop, ClearFallback, Refusal, UpgradeNode } from "../model/plan";
import type { Request } from "../model/request";
import { type ClusterSnapshot, type NodesOf, unreadNodes } from "../model/snapshot";
import {
  hasOvercome,
  lacksExtensions,
  missingExtensions,
  type StandingFallback,
} from "../lease/fallbacks";
import { refuse } from "./refusal";

/** The fallbacks that hold the plan back, in the order of their nodes' names. */
export function holdingFallbacks(
  hops: readonly Hop[],
  standing: readonly Fallback[],
  { retryFallback }: Pick<Request, "retryFallback">,
): readonly Fallback[] {
  const changes = hops.flatMap((hop) => hop.changes.filter(isOfNode));
  return standing.filter(
    (fallback) =>
      !retryFallback.includes(fallback.node) && changes.some((change) => repeats(change, fallback)),
  );
}

function isOfNode(change: Hop["changes"][number]): change is UpgradeNode {
  return change.kind !== "upgrade-kubernetes";
}

/** An unknown image may be any. A known one is kept from other nodes too, so that a bad one does not spread. */
function repeats({ node, image }: UpgradeNode, fallback: Fallback): boolean {
  return fallback.image === "" ? fallback.node === node : fallback.image === image;
}

/** A refusal for each of them, with the whole line that lets their nodes be tried again. */
export function fallbackRefusals(
  holding: readonly Fallback[],
  {
    nodes,
    line,
  }: { readonly nodes: readonly Pick<Node, "name" | "address">[]; readonly line: string },
): readonly Refusal[] {
  return holding.map(({ node, kind, image }) =>
    refuse({
      code: "NODE_FELL_BACK_BEFORE",
      values: {
        node,
        address: nodes.find(({ name }) => name === node)?.address ?? node,
        how: clauses[kind],
        image: image === "" ? "an unknown image" : image,
        line,
      },
      retry: node,
    }),
  );
}

/** How a node came back: clauses that the image's name ends. */
const clauses: Readonly<Record<FallbackKind, string>> = {
  "old-slot": "came back on its old system instead of",
  "other-schematic": "came back with another schematic than",
  "lost-extensions": "came back without some of its extensions from",
  maintenance: "came back in maintenance mode from",
  "not-back": "did not come back from",
};

/**
 * The nodes whose mark goes, sorted by name: its upgrade ended well or was given up, or `allow` lifts it by name.
 * A node that is about to get an image keeps its mark until that image is proven.
 */
export function planFallbackClearing(
  { nodes }: Pick<ClusterSnapshot, "nodes">,
  hops: readonly Hop[],
  { retryFallback }: Pick<Request, "retryFallback">,
): readonly ClearFallback[] {
  const changed = new Set(hops.flatMap(({ changes }) => changes.flatMap(nameOf)));
  return nodes
    .filter(({ name }) => !changed.has(name))
    .filter((node) => hasIdleMark(node, retryFallback))
    .toSorted((left, right) => (left.name < right.name ? -1 : 1))
    .map(({ name }) => ({ kind: "lift-fallback", node: name }));
}

function nameOf(change: Hop["changes"][number]): string[] {
  return "node" in change ? [change.node] : [];
}

function hasIdleMark(node: Node, retried: readonly string[]): boolean {
  const { name, fallback, attempt } = node;
  if (fallback === undefined) return attempt !== undefined;
  return hasOvercome(node, fallback) || retried.includes(name);
}

/**
 * A sentence for each `retry-fallback` that lifts nothing: left there, it would have the next fallback retried at
 * once.
 */
export function idleRetries(
  snapshot: NodesOf,
  standing: readonly Fallback[],
  { retryFallback }: Pick<Request, "retryFallback">,
): readonly string[] {
  const { nodes } = snapshot;
  const known = new Set([...nodes, ...unreadNodes(snapshot)].map(({ name }) => name));
  const marked = nodes.filter(({ fallback, attempt }) => (fallback ?? attempt) !== undefined);
  const cleared = new Set([...standing.map(({ node }) => node), ...marked.map(({ name }) => name)]);
  return retryFallback
    .filter((name) => !cleared.has(name))
    .map((name) => {
      const why = known.has(name) ? "that node did not fall back" : "no node has that name";
      return `allow has "retry-fallback:${name}", but ${why}. Remove it, or the next failure of that node is retried at once.`;
    });
}

type Runs = Pick<Node, "talosVersion" | "schematic" | "extensions" | "fallback">;

/**
 * The schematic that a node was given and came back without, though it runs the version: what it runs instead is
 * not its own. Undefined where it runs what it was given, or nothing tells.
 */
export function owedSchematic(node: Runs): string | undefined {
  const { fallback } = node;
  if (fallback === undefined || fallback.kind === "old-slot") return undefined;
  if (runsImage(node, fallback.image)) return undefined;
  const { version, schematic } = installerContents(fallback.image);
  return version === node.talosVersion ? schematic : undefined;
}

/**
 * Names of the extensions that a node lost with its image. Undefined where it lost none, empty where no names were
 * kept.
 */
export function owedExtensions(node: Runs): readonly string[] | undefined {
  const { fallback } = node;
  if (fallback === undefined || !lacksExtensions(node, fallback)) return undefined;
  if (!runsImage(node, fallback.image)) return undefined;
  return missingExtensions(node, fallback.extensions ?? []);
}

/** The nodes, each with the fallback that counts for it. */
export function withFallbacks(
  snapshot: ClusterSnapshot,
  standing: readonly StandingFallback[],
): ClusterSnapshot {
  const told = new Map(
    standing.filter(({ isHint }) => isHint !== true).map((one) => [one.node, one]),
  );
  const nodes = snapshot.nodes.map((node) => ({ ...node, fallback: told.get(node.name) }));
  return { ...snapshot, nodes };
}
