import { UpgradeError } from "../../errors/upgrade-error";
import type { InstallationState } from "../../model/fallback";
import type { Node } from "../../model/node";
import { isRebootOnly, takesLegacyPath, type UpgradeNode } from "../../model/plan";
import { finishes, installationValues } from "../../plan/pending-installations";
import type { ReplacedPods } from "../drain/pods";
import type { RunState } from "../run-state";
import { type ExpectedSystem, expectedSystem } from "../follow-node";

/** One node's upgrade, and what its phases have done so far. */
export interface NodeTurn {
  readonly run: RunState;
  /** The node as it was when the change was planned. */
  readonly node: Node;
  readonly expected: ExpectedSystem;
  /** The timeout of each of the pull, the installation and the reboot. */
  readonly deadlineMs: number;
  /** With the address at which the node last responded. */
  change: UpgradeNode;
  /** The boot that the reboot ends. */
  bootId: string;
  /** What this or an earlier run has installed in that boot. Undefined if the boot entry is untouched. */
  installation: Exclude<InstallationState, "legacy"> | undefined;
  /** The node has already come back on its old system after an unconfirmed installation. */
  isSecondInstallation: boolean;
  /** The Node has the attempt annotation of this turn, and has not been seen to boot. */
  isAttemptOpen: boolean;
  /** It has booted the requested system. */
  hasBooted: boolean;
  /** An earlier run has left it out of service. */
  readonly wasContained: boolean;
  /** It was uncordoned for pods that can run nowhere else. */
  hasPinnedPods: boolean;
  /** The afterNode hooks that are due. */
  openHooks: "none" | "all" | "webhooks";
  /** Secret. Kept for a rollback, if the reboot activates a staged configuration. */
  previousConfiguration?: string | undefined;
  /** The reboot is the rollback of an installation. */
  revertsBootEntry?: boolean;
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
    ...newTurn(run, node, change, deadlineMs),
    installation: inheritInstallation(run, change),
  };
}

export function newTurn(
  run: RunState,
  node: Node,
  change: UpgradeNode,
  deadlineMs: number,
): NodeTurn {
  return {
    run,
    node,
    expected: expectedSystem(node, change, run.request),
    deadlineMs,
    change,
    bootId: node.bootId,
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

function inheritInstallation(run: RunState, change: UpgradeNode): NodeTurn["installation"] {
  const pending = run.planned.plan.installations?.find(({ node }) => node === change.node);
  if (pending === undefined) return undefined;
  // The planner has refused this already, unless a closed gate has reduced the upgrade to a reboot.
  if (!finishes(change, pending))
    throw new UpgradeError("INSTALLATION_PENDING", { values: installationValues(pending) });
  return pending.isComplete ? "complete" : "unconfirmed";
}

export function needsInstaller({ change, installation }: NodeTurn): boolean {
  return installation === undefined && !isRebootOnly(change);
}

/** Whether one request both installs the image and reboots the node. */
export function installsWithReboot(turn: NodeTurn): boolean {
  return needsInstaller(turn) && takesLegacyPath(turn.change);
}
