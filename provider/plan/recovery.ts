import { isContained, runsWrongSystem } from "../model/containment";
import type { Node } from "../model/node";
import type { PendingChange, Plan, Planned, Refusal } from "../model/plan";
import type { Request } from "../model/request";
import type { SupportMatrix } from "../model/releases";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import { type OpenRollback, findMachine } from "../model/unresolved";
import { nextRollbackStep } from "../state/rollbacks";
import { describePlan } from "./lines/describe";
import { whyEtcdStays, whyIrreversible } from "./irreversible";
import { recordedPatch } from "../model/changes/parts";
import { patchStateOn } from "../model/changes/kubernetes-images";
import { otherEtcdVersions } from "../releases/etcd-versions";

interface RecoveryFacts {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  readonly matrix: SupportMatrix;
  readonly rollbacks?: readonly OpenRollback[] | undefined;
}

/**
 * What a failure has broken also refuses the upgrade, and a refused plan never runs. So an unfinished rollback, or the
 * release of a contained node, replaces the plan. The upgrade is planned again afterwards.
 */
export function withRecoveryFirst(planned: Planned, facts: RecoveryFacts): Planned {
  let changes = planRollbacks(facts);
  if (
    changes.length === 0 &&
    planned.kind === "refused" &&
    planned.refusals.every(holdsBackFailure)
  )
    changes = planReleases(planned.plan, facts.snapshot);
  if (changes.length === 0) return planned;
  const ending = "then fail, because the change that failed is still held";
  return replacePlan(planned.plan, changes, { ...facts, ending });
}

/**
 * Only the release of the contained nodes, for a plan whose hops may not start now. Undefined if there is none, or if
 * the plan is about to repair one of them.
 */
export function onlyReleases(
  plan: Plan,
  facts: Pick<RecoveryFacts, "snapshot" | "request">,
): Planned | undefined {
  const contained = new Set(facts.snapshot.nodes.filter(isContained).map(({ name }) => name));
  const isRepair = plan.changes.some((change) => "image" in change && contained.has(change.node));
  const changes = isRepair ? [] : planReleases(plan, facts.snapshot);
  if (changes.length === 0) return undefined;
  return replacePlan(plan, changes, {
    ...facts,
    ending: "then stop, because no hop may start now",
  });
}

function replacePlan(
  { hops: waiting, installations }: Plan,
  changes: readonly PendingChange[],
  { snapshot, request, ending }: Pick<RecoveryFacts, "snapshot" | "request"> & { ending: string },
): Planned {
  const lines = [...describePlan({ changes, hops: [] }, { snapshot, request }), ending];
  return { kind: "plan", plan: { changes, hops: [], waiting, installations, hazards: [], lines } };
}

function planRollbacks(facts: RecoveryFacts): PendingChange[] {
  const { request, rollbacks = [] } = facts;
  if (!request.rollbackOnFailure) return [];
  const due = rollbacks.filter((open) => isStillDue(open, facts)).map(({ node }) => node);
  return [...new Set(due)].map((node) => ({ kind: "roll-back", node }));
}

/** An operator may have done anything since the rollback began. The run also checks that its reason still applies. */
function isStillDue(open: OpenRollback, facts: RecoveryFacts): boolean {
  const { snapshot } = facts;
  const node = snapshot.nodes.find(({ name }) => name === open.node);
  if (node === undefined || node.lock !== undefined) return false;
  const patch = recordedPatch(open, open.rollback.version);
  if (patch !== undefined)
    return findMachine(open, [node]) !== undefined && patchStateOn(patch, node) !== "replaced";
  const step = nextRollbackStep(open, node);
  if (step !== "reboot") return step === "verify";
  // A machine that has replaced the node has a new Node, without the run's annotation, and no system to return to.
  const isSameMachine = node.bootId === open.rollback.bootId || node.attempt !== undefined;
  if (whyEtcdStays(open.etcd, otherEtcdVersions(snapshot.etcd, open.node))) return false;
  const change = { from: open.from, to: open.rollback.version };
  return isSameMachine && !whyIrreversible(change, kubernetesVersionsOf(snapshot), facts.matrix);
}

function planReleases(plan: Plan, { nodes }: ClusterSnapshot): PendingChange[] {
  // A kubelet that has failed leaves only a cordon or a taint. During a Talos hop, the taint may be for Talos.
  const kubernetes = plan.hops.findIndex(({ kind }) => kind === "kubernetes");
  const contained = nodes.filter(
    (node) =>
      isContained(node) ||
      (kubernetes >= 0 && node.cordonState !== undefined) ||
      (kubernetes === 0 && node.hasWaitingTaint !== undefined),
  );
  if (contained.length === 0 || !contained.every(mayHaveRecovered)) return [];
  const cleanUps = ["restore-cordon", "remove-taints", "restore-autoscaler-annotations"];
  return plan.changes.filter(({ kind }) => cleanUps.includes(kind));
}

function holdsBackFailure({ code }: Refusal): boolean {
  return code === "NODE_FELL_BACK_BEFORE" || code === "STAGED_CHANGE_REVERTED";
}

function mayHaveRecovered(node: Node): boolean {
  const { stage, machineReady, kubernetesReady } = node;
  return stage === "running" && machineReady && kubernetesReady && !runsWrongSystem(node);
}
