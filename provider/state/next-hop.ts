import { kubeletsOfTalosHop } from "../model/changes/hop-changes";
import { isSameMachine } from "../model/node";
import { type Regression, withoutEvidence } from "../model/regression";
import type { Request } from "../model/request";
import {
  type BegunHop,
  type BegunUpgrade,
  type ChangedNode,
  type ChangeFacts,
  type HopFacts,
  ifSameHop,
  type UpgradeFacts,
} from "../model/unresolved";
import { isOlder, type Version } from "../model/version";
import { wayBackFields } from "./way-back";

/** A change that is about to be made, and what the run knows then. */
export interface NextChange extends Pick<
  BegunHop,
  "tolerated" | "misconfigured" | "plannedTalos" | "kubernetes"
> {
  readonly hop: Pick<BegunHop, "kind" | "to">;
  /** It may also be a downgrade, or keep the version. */
  readonly change: BegunUpgrade;
  /** Undefined if the change concerns the whole cluster. */
  readonly entry: ChangedNode | undefined;
  readonly request: Pick<Request, "urn" | "soakMs">;
  /** The version of the changed component at which the plan ends. */
  readonly goal: Version | undefined;
  readonly repair: Pick<BegunHop, "replaces" | "precedes" | "earlierFailures"> | undefined;
  /** It is a repair, or a rollback follows in the same plan. */
  readonly leadsToRepair: boolean;
  /** The facts that other owners keep, and store through the hop. */
  readonly owned: Pick<
    UpgradeFacts,
    | "upgradeBeganAt"
    | "failingTemplates"
    | "unsteadyTemplates"
    | "respondingServers"
    | "declaredRepair"
    | "excusedPdbs"
  >;
}

/** Optional fields must be named too, so that a new one cannot be forgotten. */
type Complete<Facts> = { readonly [Key in keyof Required<Facts>]: Facts[Key] };

/** The recorded hop once a change has begun. */
export function nextHop(last: BegunHop | undefined, next: NextChange): BegunHop {
  const same = ifSameHop(last, next.hop);
  // The run has got past the earlier failure.
  const others = (same?.nodes ?? [])
    .filter(({ node }) => node !== next.entry?.node)
    .map(withoutVerdict);
  const change = withKubeletInEntry(same, next);
  return {
    ...hopFacts(last, change, others),
    ...upgradeFacts(last, change, others),
    ...changeFacts(last, change),
  };
}

/** The entry of a boot takes over its node's kubelet, because in a large cluster only entries can be stored on the Nodes. */
function withKubeletInEntry(same: BegunHop | undefined, next: NextChange): NextChange {
  const { entry, kubernetes } = next;
  if (entry === undefined || kubernetes === undefined || next.hop.kind !== "talos") return next;
  const known = [...(kubernetes.kubelets ?? []), ...kubeletsOfTalosHop(same)];
  const { from, patched } = known.find((each) => isSameEntry(each, entry)) ?? {};
  if (from === undefined || patched === undefined) return next;
  const kubelets = kubernetes.kubelets?.filter(({ node }) => node !== entry.node);
  return {
    ...next,
    entry: { ...entry, kubelet: { from, patched } },
    kubernetes: { ...kubernetes, kubelets },
  };
}

function isSameEntry(left: ChangedNode, right: ChangedNode): boolean {
  const machineOf = ({ systemUuid = "", nodeId }: ChangedNode) => ({ systemUuid, nodeId });
  return left.node === right.node && isSameMachine(machineOf(left), machineOf(right));
}

function upgradeFacts(
  last: BegunHop | undefined,
  { change, request, goal, kubernetes, owned }: NextChange,
  others: readonly ChangedNode[],
): Complete<UpgradeFacts> {
  return {
    ...wayBackFields(last, change, request),
    goal: { ...last?.goal, ...(goal && { [change.kind]: goal }) },
    kubernetes,
    regressions: last?.regressions?.flatMap(
      (each) => remainingRegression(each, others, change) ?? [],
    ),
    rescuedTemplates: last?.rescuedTemplates,
    secondTry: last?.secondTry,
    retriedSignals: last?.retriedSignals,
    // What the record has lost does not return with the next change.
    isIncomplete: last?.isIncomplete,
    upgradeBeganAt: owned.upgradeBeganAt,
    failingTemplates: owned.failingTemplates,
    unsteadyTemplates: owned.unsteadyTemplates,
    respondingServers: owned.respondingServers,
    declaredRepair: owned.declaredRepair,
    excusedPdbs: owned.excusedPdbs,
  };
}

function hopFacts(
  last: BegunHop | undefined,
  { hop, change, entry, request, repair }: NextChange,
  others: readonly ChangedNode[],
): Complete<HopFacts> {
  const same = ifSameHop(last, hop);
  const followed = last?.kind === "kubernetes" && last.isUpgrade ? last.to : same?.afterKubernetes;
  const soak = entry && request.soakMs > 0 ? { node: entry.node } : undefined;
  return {
    kind: hop.kind,
    to: hop.to,
    from: (same ?? change).from,
    isUpgrade: same?.isUpgrade === true || isOlder(change.from, change.to),
    replaces: repair?.replaces ?? same?.replaces,
    afterKubernetes: change.kind === "talos" ? followed : undefined,
    nodes: entry ? [...others, entry] : others,
    onNodes: same?.onNodes,
    needsSoakWithPods: same?.needsSoakWithPods,
    areRolloutsUnknown: same?.areRolloutsUnknown,
    futileTests: same?.futileTests,
    wasCleared: same?.wasCleared,
    isControlPlaneVerified: entry && same?.isControlPlaneVerified,
    soak: entry ? soak : same?.soak,
  };
}

function changeFacts(
  last: BegunHop | undefined,
  { repair, leadsToRepair, tolerated, misconfigured, plannedTalos }: NextChange,
): Complete<ChangeFacts> {
  return {
    isRepair: repair !== undefined,
    precedes: repair?.precedes,
    earlierFailures: repair?.earlierFailures,
    misconfigured,
    plannedTalos,
    tolerated,
    // Any other hop has got past the failure.
    failure: leadsToRepair ? last?.failure && { checks: tolerated } : undefined,
  };
}

export function withoutVerdict(entry: ChangedNode): ChangedNode {
  const { hasFailed, isSuspect, rollback, ...rest } = entry;
  const { kubelet } = rest;
  if (kubelet !== undefined && (kubelet.hasFailed ?? kubelet.rollback) !== undefined)
    return { ...rest, kubelet: { from: kubelet.from, patched: kubelet.patched } };
  return (hasFailed ?? isSuspect ?? rollback) === undefined ? entry : rest;
}

/**
 * A new change of a node ends that node's own regressions. Those of pods remain as something to watch for, and so do reboots
 * that the cluster may cause, or that a way back must end.
 */
function remainingRegression(
  regression: Regression,
  others: readonly ChangedNode[],
  { from, to }: NextChange["change"],
): Regression | undefined {
  const keepsChange = (name: string): boolean => others.some(({ node }) => node === name);
  if (regression.nodes.length > 0 && regression.nodes.every(keepsChange)) return regression;
  const { signal, nodes } = regression;
  const isWatched =
    signal === "pods" || (signal === "boots" && (nodes.length === 0 || isOlder(to, from)));
  return isWatched ? withoutEvidence(regression) : undefined;
}
