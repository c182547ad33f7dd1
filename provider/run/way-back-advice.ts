import { allowCommand, chain, configSetCommand, pulumiUp } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { allowEntries, downgradeEntry } from "../model/allow";
import { desiredSystem } from "../model/desired-system";
import type { Component } from "../model/gate";
import type { Request } from "../model/request";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import type { BegunHop } from "../model/unresolved";
import { isOlder, minorOf, type Version } from "../model/version";
import { isRequestedNode } from "../plan/requested";
import { findWayBack } from "../state/way-back";

interface FailedRun {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  readonly hop: BegunHop | undefined;
}

/** The value of `talosVersion` that undoes the hop and changes no other node. Undefined if there is none. */
export function previousTalosVersion(run: FailedRun): Version | undefined {
  const { hop, request } = run;
  if (hop?.kind !== "talos" || !hop.isUpgrade) return undefined;
  const previous = hop.nodes[0]?.from;
  if (hop.nodes.some(({ from, schematic }) => from !== previous || schematic !== undefined))
    return undefined;
  const changed = new Set(hop.nodes.map(({ node }) => node));
  const following = followingNodes(run);
  // An override may select a node that cannot be read, by its labels.
  const hasOverride = request.overrides?.some(({ talosVersion }) => talosVersion !== undefined);
  const unread = hasOverride === true ? [] : run.snapshot.unreadable;
  const reached = new Set([...following, ...unread].map(({ name }) => name));
  if (![...changed].every((name) => reached.has(name))) return undefined;
  const isExact = following.every(
    ({ name, talosVersion }) =>
      talosVersion === previous || (talosVersion === hop.to && changed.has(name)),
  );
  return isExact ? previous : undefined;
}

/** Requests the version that the hop started from. `code` is that of the failure. */
export function wayBackCommands(
  previous: Version,
  run: FailedRun,
  code: string,
): readonly Message[] {
  const { hop, request } = run;
  const isTalos = hop?.kind === "talos";
  const commands = [
    configSetCommand(isTalos ? "talosVersion" : "kubernetesVersion", previous),
    ...holdCommands(isTalos ? "kubernetes" : "talos", run),
  ];
  if (hop === undefined || hasFailed(hop, request, code)) return commands;
  const entry = isTalos ? downgradeEntry(hop.to) : "downgrade";
  return [...commands, allowCommand(allowEntries(request), entry)];
}

/** Undefined unless a run has failed on a patch upgrade of Kubernetes that is still requested. */
export function kubernetesPatchAdvice(run: FailedRun, code: string): Message | undefined {
  const { hop, request } = run;
  if (hop?.kind !== "kubernetes" || hop.from === undefined || !hop.isUpgrade) return undefined;
  if (minorOf(hop.from) !== minorOf(hop.to) || request.kubernetesVersion !== hop.to)
    return undefined;
  if (!hasFailed(hop, request, code)) return undefined;
  const commands = wayBackCommands(hop.from, run, code);
  return msg`To roll Kubernetes back, request its previous version. Run: ${chain([...commands, pulumiUp])}`;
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
