import { UpgradeError } from "../../../errors/upgrade-error";
import { type AllowFields, allowedSubjects } from "../../../model/allow";
import { deferredParts, patchOf } from "../../../model/changes/node-patches";
import { findPart, isPatch, type NodePatch, plannedParts } from "../../../model/changes/parts";
import { extensionsWithout } from "../../../model/images";
import type { Node } from "../../../model/node";
import { takesLegacyPath, type UpgradeNode } from "../../../model/plan";
import { finishes, installationValues } from "../../../plan/pending-installations";
import { expectedSystem } from "../../job/connection/follow-node";
import type { ExpectedSystem, TurnState } from "../../job/owners/turns";
import { isReverting, type RunState } from "../../job/run-state";

/** One node's change or its rollback. */
export interface NodeTurn extends TurnState {
  /** Its `direction` says whether the turn applies its parts or reverts them. */
  readonly run: RunState;
}

/** @throws UpgradeError NODE_LEFT_KUBERNETES, INSTALLATION_PENDING. */
export function startTurn(run: RunState, change: UpgradeNode): NodeTurn {
  const node = run.snapshot.nodes.find(({ name }) => name === change.node);
  if (node === undefined)
    throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node: change.node } });
  const parts = [...plannedParts(change, node), ...deferredParts(change, node)];
  return {
    ...newTurn(run, node, { change, parts }),
    installation: inheritInstallation(run, change),
  };
}

export function newTurn(
  run: RunState,
  node: Node,
  { change, parts }: Pick<NodeTurn, "change" | "parts">,
): NodeTurn {
  return {
    run,
    parts,
    node,
    expected: withoutDropped(expectedSystem(node, change), run.request),
    change,
    bootId: isPatch(change) ? "" : node.bootId,
    installation: undefined,
    isSecondInstallation: false,
    isAttemptOpen: false,
    hasBooted: false,
    wasContained: run.progress.nodes.outOfService.has(node.name),
    hasPinnedPods: false,
    openHooks: "none",
    cordon: undefined,
    replaced: new Map(),
    undrainedPods: new Set(),
    conditions: {},
    drain: { interruptions: new Map(), lastWorking: new Set() },
  };
}

/** The node need not come back with the extensions that `allow` gives up by name. */
function withoutDropped(system: ExpectedSystem, request: AllowFields): ExpectedSystem {
  const dropped = allowedSubjects(request, "generic-image");
  return { ...system, extensions: extensionsWithout(system.extensions, dropped) };
}

function inheritInstallation(
  run: Pick<RunState, "planned">,
  change: UpgradeNode,
): NodeTurn["installation"] {
  const pending = run.planned.plan.installations?.find(({ node }) => node === change.node);
  if (pending === undefined || isPatch(change)) return undefined;
  // The planner has refused this already, unless a closed gate has reduced the upgrade to a reboot.
  if (!finishes(change, pending))
    throw new UpgradeError("INSTALLATION_PENDING", { values: installationValues(pending) });
  return pending.isComplete ? "complete" : "unconfirmed";
}

/** The patch of the turn's kubelet, if that is one of its parts. */
export function kubeletPatch({ change, node, parts }: NodeTurn): NodePatch | undefined {
  if (isPatch(change)) return change;
  const part = findPart(parts, "kubelet");
  return part && { ...patchOf(node, part), address: change.address };
}

/** The Talos image that the turn installs, if any. */
export function installedImage({ run, parts }: NodeTurn): string | undefined {
  return isReverting(run) ? undefined : findPart(parts, "system")?.image;
}

export function needsInstaller(turn: NodeTurn): boolean {
  return turn.installation === undefined && installedImage(turn) !== undefined;
}

/** Whether one request both installs the image and reboots the node. */
export function installsWithReboot(turn: NodeTurn): boolean {
  return needsInstaller(turn) && takesLegacyPath(turn.change);
}
