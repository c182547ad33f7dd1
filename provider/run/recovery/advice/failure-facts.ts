import type { Change } from "../../../model/changes/hop-changes";
import { isHealthyNode } from "../../../model/damage";
import type { Diagnosis } from "../../../model/diagnosis";
import type { Node } from "../../../model/node";
import type { Plan } from "../../../model/plan";
import type { Request } from "../../../model/request";
import type { ClusterSnapshot } from "../../../model/snapshot";
import type { BegunHop } from "../../../model/unresolved";
import { kindOfCode } from "../../job/error-kinds";

/** The stored failure and the live cluster. */
export interface FailureFacts {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Pick<Plan, "hops" | "waiting">;
  /** The last hop that has changed the cluster. */
  readonly hop: BegunHop | undefined;
  readonly diagnosis: Diagnosis;
  /** The nodes on which this very run has failed. The snapshot may be from before their reboot. */
  readonly failedNow?: readonly string[];
  /** The cluster before the run, for nodes that cannot be read now. */
  readonly before?: ClusterSnapshot;
  /** The next run would find no Kubernetes API, and the failure may not be recorded either. */
  readonly isUnreachable?: boolean;
  /** Whatever the last run has failed on, a node that it has changed may be why no run can start. */
  readonly isPlanRefused?: boolean;
}

/** The node, if it is known as it is now. What it runs shows which remedies have been applied. */
export function findLiveNode(name: string, facts: FailureFacts): Node | undefined {
  const { snapshot, diagnosis, failedNow = [] } = facts;
  const isCurrent =
    failedNow.length === 0 || diagnosis.code === "NODE_FELL_BACK" || hasRolledBack(diagnosis);
  return isCurrent ? snapshot.nodes.find((node) => node.name === name) : undefined;
}

export function hasRolledBack({ code }: Pick<Diagnosis, "code">): boolean {
  return code === "ROLLED_BACK" || code === "ROLLBACK_DID_NOT_HELP";
}

/** False for an error that going back cannot fix, such as a stop or a failed hook. */
export function mayBeOfChange(diagnosis: Diagnosis): boolean {
  if (diagnosis.failsWithoutChange) return true;
  if (hasRolledBack(diagnosis) || diagnosis.code === "WORKERS_FAILED") return true;
  const kind = kindOfCode(diagnosis.code);
  return kind !== undefined && kind !== "out-of-reach" && kind !== "stuck";
}

export function runsPreviousConfiguration(
  { node, configuration }: Change,
  facts: FailureFacts,
): boolean {
  const live = findLiveNode(node, facts);
  if (live === undefined || configuration === undefined) return false;
  return isHealthyNode(live) && live.configurationDigest === configuration;
}

export function runsPreviousVersion({ node, from }: Change, facts: FailureFacts): boolean {
  return from !== facts.hop?.to && findLiveNode(node, facts)?.talosVersion === from;
}
