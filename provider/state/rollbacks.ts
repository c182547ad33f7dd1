import { allChanges, type Change } from "../model/changes/hop-changes";
import { runsImage } from "../model/images";
import type { Node } from "../model/node";
import type { BegunHop, OpenRollback } from "../model/unresolved";
import { findPart, hasPart, type NodeChange, recordedParts } from "../model/changes/parts";

/** The rollbacks that a run has begun and not ended. */
export function openRollbacks(hop: BegunHop | undefined): readonly (Change & OpenRollback)[] {
  return allChanges(hop).flatMap(({ rollback, ...change }) =>
    rollback ? { ...change, rollback } : [],
  );
}

/** What the rollback undoes. */
export function revertedParts(open: OpenRollback): NodeChange {
  return recordedParts(open, open.rollback.version);
}

/**
 * - `reboot`: the node still runs what failed.
 * - `wait`: it is shutting down.
 * - `verify`: it runs what it ran before.
 * - `abandon`: someone has changed it or staged a correction, or its one rollback had no effect.
 */
export type RollbackStep = "reboot" | "wait" | "verify" | "abandon";

type LiveNode = Pick<
  Node,
  "bootId" | "stage" | "talosVersion" | "schematic" | "configurationDigest" | "staged"
>;

/** `talosctl rollback` switches between two boot entries, so a second one would start the failed system again. */
export function nextRollbackStep(open: OpenRollback, node: LiveNode): RollbackStep {
  const { staged, configuration, rollback } = open;
  if (node.stage !== "running" && node.stage !== "booting") return "wait";
  const isSameBoot = node.bootId === rollback.bootId;
  const hasOldConfiguration = staged === undefined || node.configurationDigest === configuration;
  if (!isSameBoot && hasOldConfiguration && runsOldSystem(open, node)) return "verify";
  if (!hasOldConfiguration && node.configurationDigest !== rollback.configuration) return "abandon";
  if (staged !== undefined && node.staged !== undefined && node.staged.digest !== configuration)
    return "abandon";
  if (isSameBoot) return "reboot";
  if (rollback.isRequested) return "abandon";
  const system = findPart(revertedParts(open), "system");
  return system === undefined || runsImage(node, system.image) ? "reboot" : "abandon";
}

function runsOldSystem(open: OpenRollback, node: LiveNode): boolean {
  const { from, schematic, rollback } = open;
  if (!hasPart(revertedParts(open), "system")) return true;
  if (node.talosVersion !== from) return false;
  if (schematic !== undefined) return node.schematic?.id === schematic;
  return from !== rollback.version || rollback.isRequested;
}
