import { allowCommand, chain, configSetCommand, pulumiUp } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { allowEntries, downgradeEntry } from "../model/allow";
import { desiredSystem } from "../model/desired-system";
import { type Component, components, type TargetVersions } from "../model/gate";
import type { Request } from "../model/request";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import type { BegunHop } from "../model/unresolved";
import { isOlder, lowestVersion, minorOf, type Version } from "../model/version";
import { isRequestedNode } from "../plan/requested";
import { findWayBack, upgradesOf } from "../state/way-back";
import { runningVersions } from "../model/target-versions";
import { canReturnTo } from "../plan/way-back";
import { etcdMinorWith, isEtcdReversible, otherEtcdVersions } from "../releases/etcd-versions";
import { builtInMatrix } from "../releases/matrix";

interface FailedRun {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  readonly hop: BegunHop | undefined;
  /** The cluster before the run, for nodes that cannot be read now. */
  readonly before?: ClusterSnapshot;
  /** The cluster could not be read after the failure, so that failure is not recorded either. */
  readonly isUnreachable?: boolean;
}

/**
 * The edit of the stack that undoes the hop, and a patch of the other component that the same update has installed.
 * Undefined if no version undoes the hop. `code` is that of the failure.
 */
export function wayBackAdvice(run: FailedRun, code: string): Message | undefined {
  const { hop, request } = run;
  if (hop === undefined || hop.kind === "reboot" || !hop.isUpgrade) return undefined;
  // No version of Kubernetes changes a user's own manifest.
  const isOfManifest = hop.kubernetes?.rollouts.some((each) => each.isSuspect && !each.isOfTalos);
  if (hop.kind === "kubernetes" && isOfManifest === true) return undefined;
  const previous = previousVersions(run, hop);
  const own = previous[hop.kind];
  if (own === undefined || own === request[`${hop.kind}Version`]) return undefined;
  const other = hop.kind === "talos" ? "kubernetes" : "talos";
  const commands = [configSetCommand(`${hop.kind}Version`, own)];
  if (run.isUnreachable !== true && hasFailed(hop, request, code)) {
    commands.push(...otherCommands(other, previous[other], run));
  } else {
    if (hop.kind === "kubernetes") return undefined;
    commands.push(
      ...holdCommands(other, run),
      allowCommand(allowEntries(request), downgradeEntry(hop.to)),
    );
  }
  return msg`To go back, request what ran before: ${chain([...commands, pulumiUp])}`;
}

/** For each component, the version to which the planner lets it return. */
function previousVersions(run: FailedRun, hop: BegunHop): TargetVersions {
  const [talos, kubernetes] = components.map((component) => lastStart(hop, component));
  return {
    talos: talos !== undefined && undoesTalos(talos, run, hop) ? talos : undefined,
    kubernetes:
      kubernetes !== undefined && canReturnTo(run.snapshot, kubernetes) ? kubernetes : undefined,
  };
}

/** The oldest patch that the update has left, of the last minor that worked. Later ones may have failed too. */
function lastStart(hop: BegunHop, component: Component): Version | undefined {
  const upgrades = upgradesOf(hop).filter(({ kind }) => kind === component);
  const starts = upgrades.map(({ from }) => from).filter((from) => from !== hop.replaces);
  const last = starts.at(-1);
  return last && lowestVersion(starts.filter((from) => minorOf(from) === minorOf(last)));
}

/** Whether this value of `talosVersion` restores every changed node, and changes no other. */
function undoesTalos(previous: Version, run: FailedRun, hop: BegunHop): boolean {
  const changed = hop.kind === "talos" ? hop.nodes : [];
  if (changed.some(({ schematic }) => schematic !== undefined)) return false;
  const following = followingNodes(run);
  // An override may select a node that cannot be read, by its labels.
  const hasOverride = run.request.overrides?.some(({ talosVersion }) => talosVersion !== undefined);
  const unread = hasOverride === true ? [] : run.snapshot.unreadable;
  const reached = new Set([...following, ...unread].map(({ name }) => name));
  if (!changed.every(({ node }) => reached.has(node))) return false;

  const members = following.filter(({ role }) => role === "controlplane");
  const moves = [
    ...members.map(({ name, talosVersion }) => ({ node: name, to: talosVersion })),
    ...changed.filter((each) => each.isControlPlane).map(({ node }) => ({ node, to: hop.to })),
  ];
  if (moves.some((move) => isHeldByEtcd({ ...move, from: previous }, run))) return false;
  const known = [previous, ...upgradesOf(hop).map(({ to }) => to)];
  return following.every(({ talosVersion }) => known.includes(talosVersion));
}

/** Whether the planner refuses to undo this upgrade of a control-plane node, because of its etcd member. */
export function isHeldByEtcd(
  change: { readonly node: string; readonly from: Version; readonly to: Version },
  { snapshot, before = snapshot }: FailedRun,
): boolean {
  const node = [...snapshot.nodes, ...before.nodes].find(({ name }) => name === change.node);
  const [from, to] = [change.from, change.to].map((each) =>
    etcdMinorWith(node, each, builtInMatrix),
  );
  if (from === to) return false;
  if (from === undefined || to === undefined) return true;
  const others = otherEtcdVersions(snapshot.etcd, change.node);
  return !isEtcdReversible({ from: `${from}.0`, to: `${to}.0` }, others);
}

/** A patch stays a suspect after its own verification. A minor that has passed it is too costly to undo on suspicion. */
function otherCommands(
  component: Component,
  previous: Version | undefined,
  run: FailedRun,
): readonly Message[] {
  const running = runningVersions(run.snapshot, component);
  if (previous === undefined || running.some((version) => minorOf(version) !== minorOf(previous)))
    return holdCommands(component, run);
  return [configSetCommand(`${component}Version`, previous)];
}

/** Whether the record has a failure of the hop, or gets one from this error. A refusal records nothing. */
function hasFailed(hop: BegunHop, request: Request, code: string): boolean {
  if (hop.kind === "reboot") return false;
  const isRequested = hop.goal[hop.kind] === request[`${hop.kind}Version`];
  const recorded = isRequested && code !== "PLAN_REFUSED" ? { ...hop, failure: {} } : hop;
  return findWayBack(recorded, request) !== undefined;
}

/** Otherwise the run that rolls back would also upgrade the other component. */
function holdCommands(component: Component, run: FailedRun): readonly Message[] {
  const requested = run.request[`${component}Version`];
  const running =
    component === "talos"
      ? followingNodes(run).map(({ talosVersion }) => talosVersion)
      : kubernetesVersionsOf(run.snapshot);
  if (requested === undefined || !running.some((version) => isOlder(version, requested))) return [];
  const [only, other] = new Set(running);
  if (only !== undefined && other === undefined)
    return [configSetCommand(`${component}Version`, only)];
  return [configSetCommand("upgradeType", component === "talos" ? "k8s" : "os")];
}

/** The nodes that get the version in `talosVersion`. */
function followingNodes({ snapshot, request }: FailedRun): ClusterSnapshot["nodes"] {
  return snapshot.nodes.filter(
    (node) =>
      isRequestedNode(node, request) &&
      desiredSystem(node, request).from.talosVersion === undefined,
  );
}
