import { maskImage, storableImage } from "../errors/redact";
import { type Fallback, type Rejection, isSameRequest } from "../model/fallback";
import { installerContents, runsImage } from "../model/images";
import type { Node } from "../model/node";
import {
  type ClearFallback,
  type Hop,
  isRebootOnly,
  type Refusal,
  type UpgradeNode,
  rebootedNames,
} from "../model/plan";
import { type Request, type Hazard } from "../model/request";
import { type ClusterSnapshot, type NodesOf, unreadNodes } from "../model/snapshot";
import {
  hasRecovered,
  lacksExtensions,
  missingExtensions,
  type UnresolvedFallback,
  awaitsBoot,
} from "../state/fallbacks";
import { refuse, allowLine } from "./refusal";
import { byName } from "../model/text";
import { minorOf, parseVersion, type Version } from "../model/version";
import {
  acceptingNames,
  type AllowFields,
  commandToAllow,
  forThisUpgrade,
  retryEntry,
  isReleased,
  releasingEntries,
  allows,
  allowedSubjects,
} from "../model/allow";
import { configSetCommand } from "../errors/commands";
import type { Component, TargetVersions } from "../model/gate";
import { runningVersions } from "../model/target-versions";
import { canReturnTo } from "./previous-minor";

/** The rejections, and the fallbacks that they do not cover, sorted by node name. */
export function heldChanges(
  fallbacks: readonly Fallback[],
  rejected: readonly Rejection[],
): readonly Rejection[] {
  // Entries that accept one failure do not accept the fallback of a later attempt.
  const isListed = ({ node, image, kind }: Fallback): boolean =>
    rejected
      .filter((each) => each.acceptedBy === undefined || each.kind === kind)
      .some((each) => each.node === node && each.image === storableImage(image));
  return [...rejected, ...fallbacks.filter((each) => !isListed(each))].toSorted((left, right) =>
    left.node < right.node ? -1 : 1,
  );
}

type HoldRequest = AllowFields & Pick<Request, "talosVersion">;

/** The held changes that block the plan. */
export function blockingFallbacks(
  hops: readonly Hop[],
  held: readonly Rejection[],
  request: HoldRequest,
): readonly Rejection[] {
  const changes = hops.flatMap((hop) => hop.changes);
  return holdsInForce(held, request).filter((each) =>
    changes.some((change) => repeats(change, each)),
  );
}

/** The held changes that would block a plan that has them. */
export function holdsInForce(
  held: readonly Rejection[],
  request: HoldRequest,
): readonly Rejection[] {
  // CoreDNS and Flannel come with Talos, so another Talos may be the fix. The run keeps their old templates meanwhile.
  const holdsVersion = (each: Rejection): boolean =>
    (each.templates ?? each.request) === undefined ||
    (isSameRequest(each, request.talosVersion) && !each.isRetried);
  return held.filter((each) => holdsVersion(each) && !isReleased(each, request));
}

/**
 * The name in a `retry-fallback` entry that accepts this very change, if there is one. Such a change is not rolled
 * back, or every scheduled job would install it and roll it back again.
 */
export function findAcceptance(
  change: UpgradeNode,
  held: readonly Rejection[],
  request: AllowFields,
): string | undefined {
  const names = held
    .filter((each) => each.node === change.node && repeats(change, each))
    .flatMap(acceptingNames);
  if (!isRebootOnly(change)) names.push(change.to);
  return names.find((name) => allows(request, "retry-fallback", name));
}

function repeats(change: Hop["changes"][number], held: Rejection): boolean {
  if (change.kind !== "upgrade-kubernetes")
    return held.part === undefined && repeatsBoot(change, held);
  return held.part !== undefined && installerContents(held.image).version === change.to;
}

/**
 * An unknown image blocks any change of that node. A known one is blocked on all nodes, so that it cannot spread, and a
 * version that was rolled back is blocked in every image.
 */
function repeatsBoot({ node, image, from, to }: UpgradeNode, held: Rejection): boolean {
  if (held.image === "") return held.node === node;
  const wasRunning = held.kind === "rolled-back" || held.kind === "removed";
  // Only a rollback is known to have reset the boot entry. After any other failure, a reboot may start that image.
  if (image === "") return held.node === node && !wasRunning;
  const { version } = installerContents(held.image);
  if (wasRunning && version !== held.from && to === version && from !== to) return true;
  return held.image === image || held.image === maskImage(image);
}

interface HoldContext {
  readonly snapshot: ClusterSnapshot;
  readonly request: AllowFields;
  /** Settings that request only what every node runs. Default: none is known to do so. */
  readonly running?: TargetVersions;
  /** The hazards that the plan needs too. Default: none. */
  readonly missing?: readonly Hazard[];
}

/** One refusal per held change, each with the complete `allow` value that accepts all of them. */
export function fallbackRefusals(
  blocking: readonly Rejection[],
  { snapshot, request, running = {}, missing = [] }: HoldContext,
): readonly Refusal[] {
  const nodes = [...snapshot.nodes, ...snapshot.unreadable];
  const entries = blocking.flatMap((each) => releasingEntries(each, request));
  const line = allowLine(request, [...missing, ...entries]);
  return blocking.map((rejection) => {
    const { node, kind } = rejection;
    const address = nodes.find(({ name }) => name === node)?.address;
    const own = releasingEntries(rejection, request);
    const isRetry = own.every((entry) => entry.startsWith("retry-fallback:"));
    const component = rejection.part === undefined ? "talos" : "kubernetes";
    const version = running[component];
    const { previous } = describePrevious(rejection);
    const [retry = ""] = forThisUpgrade(request, [retryEntry(rejection)], component);
    const code = "NODE_FELL_BACK_BEFORE";
    const values = {
      node,
      address: address ?? node,
      kind: address === undefined ? "removed" : kind,
      how: clauses[kind],
      ...(rejection.part && { part: rejection.part }),
      image: describeImage(rejection),
      ...(previous && { previous }),
      ...(previous &&
        version === rejection.from &&
        version && { stay: configSetCommand(`${component}Version`, version) }),
      ...(!isRetry && { retry }),
      ...(!hasWayBack(rejection, snapshot) && { omitsWayBack: "yes" }),
      line,
      command: commandToAllow(request, [...missing, ...entries]),
      entries: own.join(" "),
    };
    const { message } = refuse({ code, values: { ...values, omitsWayBack: "yes" } });
    return {
      ...refuse({ code, values, ...(isRetry && { retry: acceptingNames(rejection)[0] }) }),
      withoutWayBack: { setting: `${component}Version`, message },
    };
  });
}

/** A request for the previous minor of Kubernetes is refused once every API server has left it. */
function hasWayBack({ part, from }: Rejection, snapshot: ClusterSnapshot): boolean {
  return part === undefined || from === undefined || canReturnTo(snapshot, from);
}

/**
 * For each component, the version that all nodes run, if requesting it instead is certain to be accepted: it is of the
 * requested minor, so the other version stays supported, and no override sets another.
 */
export function versionsToStayOn(snapshot: ClusterSnapshot, request: Request): TargetVersions {
  const stayOn = (component: Component): Version | undefined => {
    const [only, other] = new Set(runningVersions(snapshot, component));
    const requested = request[`${component}Version`];
    if (only === undefined || other !== undefined || requested === undefined) return undefined;
    return minorOf(only) === minorOf(requested) && only !== requested ? only : undefined;
  };
  const hasOverride = request.overrides?.some(({ talosVersion }) => talosVersion !== undefined);
  return {
    talos: hasOverride === true ? undefined : stayOn("talos"),
    kubernetes: stayOn("kubernetes"),
  };
}

/** Nothing for a failure that came with another image or configuration of the same version. */
function describePrevious({ image, part, from }: Rejection): { readonly previous?: string } {
  if (from === undefined || installerContents(image).version === from) return {};
  return { previous: `${part === undefined ? "Talos" : "Kubernetes"} ${from}` };
}

/** Such as `Talos 1.13.14`, or an image. */
export function describeImage({ image, part, kind, from }: Rejection): string {
  const { version } = installerContents(image);
  if (part !== undefined) return `Kubernetes ${version ?? ""}`;
  if (kind === "rolled-back" && version !== undefined && version !== from)
    return `Talos ${version}`;
  return image === "" ? "an unknown image" : image;
}

/** Describes each kind of fallback. The image reference completes the phrase. */
const clauses: Readonly<Record<Rejection["kind"], string>> = {
  removed: "failed with",
  "old-slot": "fell back to its previous Talos installation instead of booting",
  "other-schematic": "came back with another schematic than",
  "lost-extensions": "came back without some of its extensions from",
  maintenance: "came back in maintenance mode from",
  "rolled-back": "was rolled back from",
  "not-back": "did not come back from",
};

/**
 * The nodes whose fallback annotation is removed, sorted by name: the upgrade has succeeded or was abandoned, or
 * `allow` retries the node. A node that is about to be upgraded keeps its annotation until the new image is verified.
 */
export function planFallbackClearing(
  { nodes }: Pick<ClusterSnapshot, "nodes">,
  hops: readonly Hop[],
  request: AllowFields,
): readonly ClearFallback[] {
  const changed = new Set(hops.flatMap(({ changes }) => rebootedNames(changes)));
  return nodes
    .filter(({ name }) => !changed.has(name))
    .filter((node) => hasStaleAnnotation(node, allowedSubjects(request, "retry-fallback")))
    .toSorted(byName)
    .map(({ name }) => ({ kind: "lift-fallback", node: name }));
}

function hasStaleAnnotation(node: Node, retried: readonly string[]): boolean {
  const { name, fallback, attempt } = node;
  if (fallback === undefined) return attempt !== undefined && !awaitsBoot(node, attempt);
  return hasRecovered(node, fallback) || retried.includes(name);
}

/**
 * A warning for each unused `retry-fallback` entry. Left in place, it would retry the node's next fallback
 * immediately.
 */
export function unusedRetryWarnings(
  snapshot: NodesOf,
  active: readonly Rejection[],
  request: AllowFields,
): readonly string[] {
  const { nodes } = snapshot;
  const known = new Set([...nodes, ...unreadNodes(snapshot)].map(({ name }) => name));
  const annotated = nodes.filter(({ fallback, attempt }) => (fallback ?? attempt) !== undefined);
  const cleared = new Set([
    ...active.flatMap(acceptingNames),
    ...annotated.map(({ name }) => name),
  ]);
  return allowedSubjects(request, "retry-fallback")
    .filter((name) => !cleared.has(name))
    .map((name) => {
      if (parseVersion(name) !== undefined)
        return `allow has "retry-fallback:${name}", but that version is not held. Remove it, or a failure of that version is retried at once.`;
      const why = known.has(name) ? "that node did not fall back" : "no node has that name";
      return `allow has "retry-fallback:${name}", but ${why}. Remove it, or the next failure of that node is retried at once.`;
    });
}

type RunningSystem = Pick<Node, "talosVersion" | "schematic" | "extensions" | "fallback">;

/**
 * The schematic that a node should run, if it came back at the target version with a different one. Undefined if it
 * runs the installed schematic, or if that is unknown.
 */
export function expectedSchematic(node: RunningSystem): string | undefined {
  const { fallback } = node;
  if (fallback === undefined || fallback.kind === "old-slot") return undefined;
  if (fallback.kind === "rolled-back" || runsImage(node, fallback.image)) return undefined;
  const { version, schematic } = installerContents(fallback.image);
  return version === node.talosVersion ? schematic : undefined;
}

/**
 * The names of the extensions that a node lost in an upgrade. Undefined if it lost none; empty if the names were not
 * recorded.
 */
export function extensionsToRestore(node: RunningSystem): readonly string[] | undefined {
  const { fallback } = node;
  if (fallback === undefined || !lacksExtensions(node, fallback)) return undefined;
  if (!runsImage(node, fallback.image)) return undefined;
  return missingExtensions(node, fallback.extensions ?? []);
}

/** The snapshot with each node's active fallback attached. */
export function withFallbacks(
  snapshot: ClusterSnapshot,
  active: readonly UnresolvedFallback[],
): ClusterSnapshot {
  const byNode = new Map(
    active.filter(({ isHint }) => isHint !== true).map((one) => [one.node, one]),
  );
  const nodes = snapshot.nodes.map((node) => ({ ...node, fallback: byNode.get(node.name) }));
  return { ...snapshot, nodes };
}
