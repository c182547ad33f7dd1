import { joinMessages, type Message, msg, uniqueMessages } from "../../errors/message";
import { lossEntry, offerToAllow, allows, type AllowFields } from "../../model/allow";
import type { Node } from "../../model/node";
import type { Request } from "../../model/request";
import { nameOf } from "../../model/text";
import type { Version } from "../../model/version";
import type { StartObstacle } from "./start-obstacles";
import type { WorkloadRef } from "../../workloads/workload";

/** A rollback, or the replacement of the version on which a run has failed. */
export interface PendingRepair {
  readonly kind: "rollback" | "replacement";
  readonly replaces: Version | undefined;
}

/** The nodes that an upgrade may have broken. No workload stands in the way of their repair. */
export function nodesToRepair(
  nodes: readonly Pick<Node, "name" | "talosVersion" | "attempt" | "fallback">[],
  repair: PendingRepair | undefined,
): ReadonlySet<string> {
  const suspects = nodes.filter(({ talosVersion, attempt, fallback }) => {
    if (attempt !== undefined || fallback !== undefined) return true;
    return repair?.kind === "rollback" || talosVersion === repair?.replaces;
  });
  return new Set(suspects.map(({ name }) => name));
}

export function isLossAccepted(request: AllowFields, workload: WorkloadRef): boolean {
  return allows(request, "lose-workload", nameOf(workload));
}

/** The remedies of the obstacles, and the command that accepts them all. */
export function startAdvice(request: Request, obstacles: readonly StartObstacle[]): Message {
  const remedies = uniqueMessages(obstacles.map(({ remedy }) => remedy));
  const entries = new Set(obstacles.map(({ workload }) => lossEntry(nameOf(workload))));
  return msg`${joinMessages(remedies, " ")} ${offerToAllow(request, [...entries])}`;
}
