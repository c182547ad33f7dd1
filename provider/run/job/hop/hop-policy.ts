import { isHealthyNode } from "../../../model/damage";
import { type EarlierFailures, ifSameHop } from "../../../model/unresolved";
import type { Version } from "../../../model/version";
import { findRepair, type Repair, type RepairFacts } from "../../../state/repair";
import type { KnownFacts, RunState } from "../run-state";
import { allowedSubjects } from "../../../model/allow";

/** How a hop treats what is broken already. Whatever works when it begins is checked in any hop. */
export interface HopPolicy {
  /** The cluster must be healthy before the first change. */
  readonly requiresHealthyStart: boolean;
  /** What earlier runs have left unverified must recover before the hop, as opposed to after it. */
  readonly verifiesEarlierRunsFirst: boolean;
  /** The nodes and add-ons that have failed are changed first. */
  readonly startsWithFailedParts: boolean;
  /** What may keep failing until the hop's last change. Undefined if nothing may. */
  readonly excused: EarlierFailures | undefined;
}

const ordinaryPolicy: HopPolicy = {
  requiresHealthyStart: true,
  verifiesEarlierRunsFirst: true,
  startsWithFailedParts: false,
  excused: undefined,
};

function repairPolicy(excused: EarlierFailures): HopPolicy {
  return {
    requiresHealthyStart: false,
    verifiesEarlierRunsFirst: false,
    startsWithFailedParts: true,
    excused,
  };
}

/** The policy of the next hop. Once a repair has made its last change, that is the ordinary one, which requires everything. */
export function hopPolicy(run: KnownFacts): HopPolicy {
  const repair = pendingRepair(run);
  if (repair === undefined) return ordinaryPolicy;
  if (repair.continues === undefined) return repairPolicy(earlierFailures(run));
  // What an earlier hop of the repair has broken is a new failure.
  const { nodes, workloads } = repair.continues;
  return {
    ...ordinaryPolicy,
    requiresHealthyStart: false,
    excused: { nodes, workloads, regressions: [] },
  };
}

/** Undefined unless the next hop is a repair. */
export function pendingRepair(
  run: Pick<RunState, "hopRecord" | "planned" | "unresolved">,
): Repair | undefined {
  return findRepair(repairFacts(run));
}

export function repairFacts({
  planned,
  hopRecord,
  unresolved,
}: Pick<RunState, "hopRecord" | "planned" | "unresolved">): RepairFacts {
  return { hops: planned.plan.hops, last: hopRecord.current, unresolved };
}

/** The repair's first job decides. A later one would also excuse what the repair itself has broken. */
function earlierFailures(run: KnownFacts): EarlierFailures {
  const { planned, hopRecord, progress, before, unresolved, plannedHop } = run;
  const [next] = planned.plan.hops;
  // A Kubernetes hop is verified when it has left the plan already.
  const current = progress.verification.isPending("kubernetes") ? plannedHop : next;
  return {
    nodes: before.nodes.filter((node) => !isHealthyNode(node)).map(({ name }) => name),
    regressions: unresolved.hopAtStart?.regressions?.map(({ subject }) => subject) ?? [],
    ...(current?.kind === "kubernetes" && run.repair.measured.get(current.to)),
    ...ifSameHop(hopRecord.current, current)?.earlierFailures,
  };
}

/** Whether the version has failed, or `repair-from` declares it broken. No rollback returns to such a version. */
export function isBrokenVersion(
  { hopRecord, request }: Pick<RunState, "hopRecord" | "request">,
  version: Version,
): boolean {
  const { replaces, kubernetes } = hopRecord.current ?? {};
  return [replaces, kubernetes?.replaces, ...allowedSubjects(request, "repair-from")].includes(
    version,
  );
}
