import type { Fallback } from "../../model/fallback";
import { installerContents } from "../../model/images";
import type { Node, Role } from "../../model/node";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { isOlder, type Version } from "../../model/version";
import { desiredSystem, requestedSchematic, type SystemRequest } from "../../model/desired-system";
import { lockedNodes, waitsForImage } from "../requested";
import type { Detail } from "./describe-hop";

import { fitLine, fitReason, nodeLabel, roleNoun, shortSchematic } from "./fit-line";
import { byName, counted } from "../../model/text";

/** One line per drifted node. With less detail, one count per kind of drift, or a single total. */
export function describeDrift(context: DriftContext, detail: Detail): readonly string[] {
  const drifts = findDrift(context);
  switch (detail) {
    case "nodes":
      return drifts.map(describeOne);
    case "counts":
      return [...groupByText(drifts)].map(([text, same]) =>
        same.length === 1
          ? same.map(describeOne).join("")
          : fitLine(`${counted(same.length, "node")} ${text}`),
      );
    case "hops":
      return drifts.length === 0 ? [] : [`${counted(countNodes(drifts), "node")} drifted`];
  }
}

function describeOne({ name, address, text }: Drift): string {
  return fitLine(`${nodeLabel(name, address)} ${text}`);
}

function countNodes(drifts: readonly Drift[]): number {
  return new Set(drifts.map(({ name }) => name)).size;
}

function groupByText(drifts: readonly Drift[]): ReadonlyMap<string, readonly Drift[]> {
  const groups = new Map<string, Drift[]>();
  for (const drift of drifts) {
    const group = groups.get(drift.text);
    if (group === undefined) groups.set(drift.text, [drift]);
    group?.push(drift);
  }
  return groups;
}

/** `[w-3 10.0.0.9] locked: disk is being replaced, stays at Talos 1.12.0` */
export function describeLocks(
  { snapshot, request }: { readonly snapshot: ClusterSnapshot; readonly request: Request },
  detail: Detail,
): readonly string[] {
  if (request.talosVersion === undefined) return [];
  const locked = lockedNodes(snapshot, request).filter((node) => isBehind(node, request));
  if (detail === "nodes" || locked.length < 2) return locked.map(describeLock);
  return [`${counted(locked.length, "node")} locked, no change`];
}

function isBehind(node: Node, request: Request): boolean {
  const desired = desiredSystem(node, request);
  return node.talosVersion !== desired.talosVersion || waitsForImage(node, desired);
}

function describeLock({ name, address, lock, talosVersion }: Node): string {
  const before = `${nodeLabel(name, address)} locked: `;
  const after = `, stays at Talos ${talosVersion}`;
  return fitReason(before, lock ?? "", after);
}

/** A node that differs from its peers. */
export interface Drift {
  readonly name: string;
  readonly address: string;
  /** Identical for nodes with the same drift: `lagging: Talos 1.11.6, most nodes run 1.12.0`. */
  readonly text: string;
}

interface DriftContext {
  readonly snapshot: ClusterSnapshot;
  readonly request: SystemRequest;
  readonly fallbacks?: readonly Fallback[] | undefined;
}

/**
 * Finds fallbacks and differences in version, schematic and extensions. A requested schematic disables the last two.
 * A node that differs because of an override neither drifts nor counts as a peer.
 */
export function findDrift(context: DriftContext): readonly Drift[] {
  const { snapshot, request, fallbacks = [] } = context;
  const fallen = new Map(fallbacks.map((fallback) => [fallback.node, fallback]));
  const followsVersion = (node: Node): boolean =>
    desiredSystem(node, request).from.talosVersion === undefined;
  const keepsImage = (node: Node): boolean => {
    const desired = desiredSystem(node, request);
    return desired.from.image === undefined && requestedSchematic(desired) === undefined;
  };
  const peersAmong = (isPeer: (node: Node) => boolean): Peers =>
    countPeers({ nodes: snapshot.nodes.filter(isPeer) });
  const peers = {
    ...peersAmong(keepsImage),
    talosVersion: peersAmong(followsVersion).talosVersion,
    kubeletVersion: mostCommon(snapshot.nodes.map(({ kubeletVersion }) => kubeletVersion)),
  };
  return snapshot.nodes.toSorted(byName).flatMap((node) => {
    const texts = [
      ...fallbackDrift(fallen.get(node.name)),
      ...(followsVersion(node)
        ? describeVersionDrift("Talos", node.talosVersion, peers.talosVersion)
        : []),
      ...describeVersionDrift("kubelet", node.kubeletVersion, peers.kubeletVersion),
      ...(keepsImage(node) ? [...imageDrift(node, peers), ...extensionDrift(node, peers)] : []),
    ];
    return texts.map((text) => ({ name: node.name, address: node.address, text }));
  });
}

function fallbackDrift(fallback: Fallback | undefined): string[] {
  if (fallback === undefined) return [];
  const { version } = installerContents(fallback.image);
  const from = version === undefined ? "its upgrade" : `Talos ${version}`;
  return [`fell back from ${from}: no retry until you request another image or add it to allow`];
}

function describeVersionDrift(product: string, runs: string, usual: string | undefined): string[] {
  if (usual === undefined || usual === runs) return [];
  const word = isOlder(runs, usual) ? "lagging" : "ahead";
  return [`${word}: ${product} ${runs}, most nodes run ${usual}`];
}

function imageDrift(node: Node, peers: Peers): string[] {
  const runs = node.schematic?.id ?? "";
  const usual = peers.schematic.get(node.role);
  if (usual === undefined || usual === runs) return [];
  return [
    `foreign image: ${describeSchematic(runs)}, the other ${roleNoun(node.role)}s run ${describeSchematic(usual)}`,
  ];
}

function extensionDrift(node: Node, peers: Peers): string[] {
  const has = new Set(node.extensions.map(({ name }) => name));
  return (peers.extensions.get(node.role) ?? [])
    .filter((name) => !has.has(name))
    .toSorted()
    .map((name) => `lost extension: ${name}, on every other ${roleNoun(node.role)}`);
}

function describeSchematic(schematic: string): string {
  return schematic === "" ? "no schematic" : `schematic ${shortSchematic(schematic)}`;
}

/** What most nodes of a cluster run. */
interface Peers {
  /** The version that more than half of all nodes run, if any. */
  readonly talosVersion: Version | undefined;
  readonly kubeletVersion: Version | undefined;
  /** By role: the schematic (empty for none) that all nodes but one run. Requires at least three nodes. */
  readonly schematic: ReadonlyMap<Role, string>;
  /** By role: the extensions that all nodes but one have. Requires at least three nodes. */
  readonly extensions: ReadonlyMap<Role, readonly string[]>;
}

const roles = ["controlplane", "worker"] as const;

export function countPeers({ nodes }: Pick<ClusterSnapshot, "nodes">): Peers {
  const ofRole = roles.map((role) => [role, nodes.filter((node) => node.role === role)] as const);
  return {
    talosVersion: mostCommon(nodes.map(({ talosVersion }) => talosVersion)),
    kubeletVersion: mostCommon(nodes.map(({ kubeletVersion }) => kubeletVersion)),
    schematic: new Map(
      ofRole.flatMap(([role, members]) => {
        const [usual] = allButOne(members, ({ schematic }) => [schematic?.id ?? ""]);
        return usual === undefined ? [] : [[role, usual] as const];
      }),
    ),
    extensions: new Map(
      ofRole.map(([role, members]) => [
        role,
        allButOne(members, ({ extensions }) => extensions.map(({ name }) => name)),
      ]),
    ),
  };
}

function mostCommon(values: readonly string[]): string | undefined {
  return [...count(values)].find(([, times]) => times * 2 > values.length)?.[0];
}

/** Nodes of one role may differ on purpose, for example GPU nodes, so only a single outlier counts as drift. */
function allButOne(nodes: readonly Node[], factsOf: (node: Node) => readonly string[]): string[] {
  if (nodes.length < 3) return [];
  const counts = count(nodes.flatMap(factsOf));
  return [...counts].filter(([, times]) => times === nodes.length - 1).map(([fact]) => fact);
}

function count(values: readonly string[]): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const value of values) times.set(value, (times.get(value) ?? 0) + 1);
  return times;
}
