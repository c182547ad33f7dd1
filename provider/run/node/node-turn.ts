import { UpgradeError } from "../../errors/upgrade-error";
import type { AllowFields } from "../../model/allow";
import { extensionsWithout } from "../../model/images";
import type { InstallationState } from "../../model/fallback";
import type { Node } from "../../model/node";
import { takesLegacyPath, type UpgradeNode } from "../../model/plan";
import { finishes, installationValues } from "../../plan/pending-installations";
import type { ReplacedPods } from "../drain/pods";
import { type RunState, isReverting } from "../run-state";
import { type ExpectedSystem, expectedSystem } from "../follow-node";
import { findPart, type NodeChange, plannedParts, isPatch } from "../../model/changes/parts";

/** One node's change or its rollback, and what its phases have done so far. */
export interface NodeTurn {
  /** Its `direction` says whether the turn applies its parts or reverts them. */
  readonly run: RunState;
  readonly parts: NodeChange;
  /** The node as it was when the change was planned. */
  readonly node: Node;
  readonly expected: ExpectedSystem;
  /** The timeout of each of the pull, the installation and the reboot. */
  readonly deadlineMs: number;
  /** Where the turn takes the node, with the address at which it last responded. */
  change: UpgradeNode;
  /** The boot that the reboot ends; empty if the turn has none. */
  bootId: string;
  /** What this or an earlier run has installed in that boot. Undefined if the boot entry is untouched. */
  installation: Exclude<InstallationState, "legacy"> | undefined;
  /** The node has already come back on its old system after an unconfirmed installation. */
  isSecondInstallation: boolean;
  /** The Node has the attempt annotation of this turn, and has not been seen to boot. */
  isAttemptOpen: boolean;
  /** It has booted the requested system, or was sent its patch. */
  hasBooted: boolean;
  /** An earlier run has left it out of service. */
  readonly wasContained: boolean;
  /** It was uncordoned for pods that can run nowhere else. */
  hasPinnedPods: boolean;
  /** The afterNode hooks that are due. */
  openHooks: "none" | "all" | "webhooks";
  /** Secret. Kept for a rollback, if the reboot activates a staged configuration. */
  previousConfiguration?: string | undefined;
  /** Present until the cordon is restored. The only node of a cluster gets just the annotation. */
  cordon: { readonly wasCordoned: boolean } | undefined;
  replaced: ReplacedPods;
}

/** @throws UpgradeError NODE_LEFT_KUBERNETES, INSTALLATION_PENDING. */
export function startTurn(run: RunState, change: UpgradeNode, deadlineMs: number): NodeTurn {
  const node = run.snapshot.nodes.find(({ name }) => name === change.node);
  if (node === undefined)
    throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node: change.node } });
  return {
    ...newTurn(run, node, { change, parts: plannedParts(change, node), deadlineMs }),
    installation: inheritInstallation(run, change),
  };
}

export function newTurn(
  run: RunState,
  node: Node,
  { change, parts, deadlineMs }: Pick<NodeTurn, "change" | "parts" | "deadlineMs">,
): NodeTurn {
  return {
    run,
    parts,
    node,
    expected: withoutDropped(expectedSystem(node, change, run.request), run.request),
    deadlineMs,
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
  };
}

/** The node need not come back with the extensions that `allow` gives up by name. */
function withoutDropped(
  system: ExpectedSystem,
  { droppedExtensions }: AllowFields,
): ExpectedSystem {
  if (droppedExtensions === undefined) return system;
  return { ...system, extensions: extensionsWithout(system.extensions, droppedExtensions) };
}

function inheritInstallation(run: RunState, change: UpgradeNode): NodeTurn["installation"] {
  const pending = run.planned.plan.installations?.find(({ node }) => node === change.node);
  if (pending === undefined || isPatch(change)) return undefined;
  // The planner has refused this already, unless a closed gate has reduced the upgrade to a reboot.
  if (!finishes(change, pending))
    throw new UpgradeError("INSTALLATION_PENDING", { values: installationValues(pending) });
  return pending.isComplete ? "complete" : "unconfirmed";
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
