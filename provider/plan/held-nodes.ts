import { overrideName } from "../errors/commands";
import { desiredSystem, selects } from "../model/desired-system";
import { lockAnnotation } from "../model/node";
import type { Finding } from "../model/plan";
import type { NodeIdentity, Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { counted, groupBy, listed } from "../model/text";
import { isOlder, type Version } from "../model/version";

/** Nodes that one setting keeps from the version that `talosVersion` or `kubernetesVersion` requests. */
export interface Hold {
  readonly component: "Talos" | "Kubernetes";
  /** The version at which they stay. */
  readonly version: Version;
  /** Such as `nodes` or `overrides[1]`. */
  readonly setting: string;
  /** Sorted. */
  readonly nodes: readonly string[];
}

export type HeldNode = Omit<Hold, "nodes"> & { readonly node: string };

/** The `setting` of nodes that are locked. It is part of the JSON output. */
export const lockSetting = `the annotation ${lockAnnotation}`;

/** The nodes that will not run the requested versions after `pulumi up`. A canary that is ahead is not held. */
export function findHolds(snapshot: ClusterSnapshot, request: Request): readonly Hold[] {
  const held: HeldNode[] = [];
  for (const node of candidates(snapshot)) {
    const holds = [talosHold(node, request), kubeletHold(node, request)];
    held.push(...holds.filter((hold) => hold !== undefined));
  }
  return groupHolds(held);
}

interface Candidate extends NodeIdentity {
  readonly talosVersion: Version;
  readonly kubeletVersion: Version;
  readonly isLocked: boolean;
}

function candidates({ nodes, unmanagedNodes = [] }: ClusterSnapshot): readonly Candidate[] {
  const all: Candidate[] = nodes.map((node) => ({ ...node, isLocked: node.lock !== undefined }));
  for (const { name, address, skipped } of unmanagedNodes) {
    // An unreachable worker is skipped only if it is locked or not selected, and the selection is checked first.
    if (skipped !== undefined) all.push({ name, address, labels: {}, ...skipped, isLocked: true });
  }
  return all;
}

function talosHold(node: Candidate, request: Request): HeldNode | undefined {
  const requested = request.talosVersion ?? request.ignoredVersion;
  if (requested === undefined) return undefined;
  const { talosVersion: desired = requested, from } = desiredSystem(node, request);
  const subject = { component: "Talos", node: node.name } as const;

  const exclusion = excludingSetting(node, request);
  if (exclusion !== undefined && node.talosVersion !== desired)
    return { ...subject, version: node.talosVersion, setting: exclusion };

  const override = from.talosVersion;
  if (override !== undefined && isOlder(desired, requested))
    return { ...subject, version: desired, setting: overrideName(override) };
  return undefined;
}

/** The setting that excludes the node from Talos upgrades, if any. */
function excludingSetting(node: Candidate, request: Request): string | undefined {
  if (request.talosVersion === undefined) return "upgradeType";
  if (!selects({ nodes: request.nodes }, node, request)) return "nodes";
  if (!selects(request, node, request)) return "nodeSelector";
  return node.isLocked ? lockSetting : undefined;
}

/** Kubernetes is upgraded on all nodes together, so only `upgradeType` can hold it. */
function kubeletHold({ name, kubeletVersion }: Candidate, request: Request): HeldNode | undefined {
  const { kubernetesVersion, ignoredVersion } = request;
  const isIgnored = kubernetesVersion === undefined && ignoredVersion !== undefined;
  if (!isIgnored || ignoredVersion === kubeletVersion) return undefined;
  return { component: "Kubernetes", version: kubeletVersion, setting: "upgradeType", node: name };
}

/** One hold for each version and setting. */
export function groupHolds(held: readonly HeldNode[]): readonly Hold[] {
  const groups = groupBy(
    held.toSorted((left, right) => (left.node < right.node ? -1 : 1)),
    ({ component, version, setting }) => `${component} ${version} ${setting}`,
  );
  return [...groups.values()].map((group) => {
    const [{ component, version, setting }] = group;
    return { component, version, setting, nodes: group.map(({ node }) => node) };
  });
}

/** `2 nodes are kept at Talos 1.12.0 by the setting nodes: w-1, w-2`, without a full stop. */
export function describeHold({ component, version, setting, nodes }: Hold): string {
  const subject = `${counted(nodes.length, "node")} ${nodes.length === 1 ? "is" : "are"}`;
  const cause = setting === lockSetting ? setting : `the setting ${setting}`;
  return `${subject} kept at ${component} ${version} by ${cause}: ${listed(nodes, 5)}`;
}

/** Code of the finding for a hold. `ci/up.mjs` of the template looks for it in the log. */
export const nodesHeld = "nodes-held";

/** Reported even if nothing is pending. */
export function holdFindings(snapshot: ClusterSnapshot, request: Request): readonly Finding[] {
  return findHolds(snapshot, request).map((hold) => ({
    code: nodesHeld,
    severity: "note",
    node: undefined,
    message: `${describeHold(hold)}.`,
    remedy: `To install the requested version there, remove ${hold.setting}.`,
  }));
}
