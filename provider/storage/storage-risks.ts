import { clusterCommand } from "../errors/shell-commands";
import { groupBy, listed } from "../model/text";
import { configSetCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { isSelected } from "../model/kubernetes-objects";
import { type Finding, type Plan, rebootedNames } from "../model/plan";
import { hasPreparingHook, type Request } from "../model/request";
import { type KubernetesApi, PortError, unlessPortError } from "../ports";
import {
  type NodeOutage,
  type StorageReads,
  type StorageRisk,
  unlessForbidden,
} from "./attached-volumes";
import { cephRisks } from "./ceph-risks";
import { longhornRisks } from "./longhorn-risks";
import { readUncheckedStorage, uncheckedFinding } from "./unchecked-storage";
import { listingOnce } from "../ports/requests";
import { isForced } from "../model/allow";
import type { PodFacts } from "../workloads/pod";
import { shellQuote } from "../errors/shell-quote";

const systems = [
  { definition: "volumes.longhorn.io", risksOf: longhornRisks },
  { definition: "cephclusters.ceph.rook.io", risksOf: cephRisks },
];

/**
 * The replicas and monitors that Longhorn and Rook Ceph would lose while this node and the others in flight are down.
 * An unknown status is a risk too. Throws PortError.
 */
export async function storageRisks(
  kubernetes: StorageReads,
  { node, down, now }: NodeOutage,
): Promise<readonly StorageRisk[]> {
  const leaving = { node, now, down: down.filter((name) => name !== node) };
  const risks = await Promise.all(
    systems.map(async ({ definition, risksOf }) => {
      const found = await risksOf(kubernetes, leaving);
      if (found !== undefined || !(await isDefined(kubernetes, definition))) return found ?? [];
      const reason = `the CRD ${definition} exists, but the API server does not serve it`;
      const command = clusterCommand`kubectl get ${definition} -A`;
      return [{ kind: "unclear", reason, command } satisfies StorageRisk];
    }),
  );
  const all = risks.flat();
  if (all.length === 0) return all;
  const nodes = await kubernetes.objects({ apiVersion: "v1", kind: "Node" });
  return nodes?.length === 1 ? all.map(onSingleNode) : all;
}

/** A single node is not drained, and there is no other node to rebuild a replica on. */
function onSingleNode({ kind, reason, command }: StorageRisk): StorageRisk {
  return { kind: kind === "last-copy" ? "only-copy" : kind, reason, command };
}

/** Whether the storage system blocks the drain until it has rebuilt another replica. */
export function isRebuilding({ kind, drain }: StorageRisk): boolean {
  return kind === "last-copy" && drain !== undefined;
}

/**
 * Whether the risk may last until these nodes have lost their broken version. A revert or a repair that waited for it
 * would wait for itself.
 */
export function isKeptByBrokenNodes(
  { kind, downOn = [] }: StorageRisk,
  broken: ReadonlySet<string>,
): boolean {
  if (kind === "unclear") return broken.size > 0;
  return downOn.length > 0 && downOn.every((node) => broken.has(node));
}

/** An API server that has just started does not serve custom resources yet, but already has their definitions. */
async function isDefined(kubernetes: StorageReads, name: string): Promise<boolean> {
  const [apiVersion, kind] = ["apiextensions.k8s.io/v1", "CustomResourceDefinition"];
  const definitions = await kubernetes.objects({ apiVersion, kind, name }).catch(unlessForbidden);
  return definitions !== undefined && definitions.length > 0;
}

/** What happens if the node is drained anyway, as one clause. */
export function outcomeOf({ kind, drain }: StorageRisk): string {
  if (kind === "unclear") return "it is unknown whether another replica is healthy";
  if (drain === "blocked") return "Longhorn's node-drain-policy blocks the drain";
  if (drain === "moves-copy")
    return "Longhorn moves it to another node before the drain can finish";
  return "the workloads that use it are unavailable until the node is back";
}

/** The first few reasons, as one clause. */
export function describeRisks(risks: readonly StorageRisk[]): string {
  return listed(risks.map(({ reason }) => reason));
}

interface PreviewInput {
  readonly plan: Pick<Plan, "changes">;
  /** The nodes that are drained for their kubelet, which stops their storage pods too. */
  readonly drained?: readonly string[];
  readonly request: Pick<
    Request,
    "storage" | "allow" | "unevictedPods" | "hooks" | "nodePauseMs" | "healthChecks" | "addOns"
  >;
  /** Reads the pods that the drains for kubelets leave. Called at most once. Default: none. */
  readonly readStaying?: () => Promise<readonly PodFacts[]>;
  /** Each hop that drains a node is a revert or a repair, or has begun. Default: false. */
  readonly isWayOut?: boolean;
  /** Wall-clock time, in milliseconds since 1970. */
  readonly now: number;
  readonly cluster: { readonly kubernetes: Pick<KubernetesApi, "objects" | "listPods"> };
}

/** Findings for volumes that a pending reboot would make unavailable or put at risk, or that cannot be read. */
export async function previewStorage({
  plan,
  drained = [],
  readStaying,
  request,
  isWayOut = false,
  now,
  cluster,
}: PreviewInput): Promise<readonly Finding[]> {
  if (request.storage === "off") return [];
  const kubernetes = listingOnce(cluster.kubernetes);
  const rebooted = rebootedNames(plan.changes);
  const nodes = [...new Set([...rebooted, ...drained])];
  let staying: readonly PodFacts[] | undefined;
  const findings: Finding[] = [];
  for (const node of nodes) {
    let risks: readonly StorageRisk[];
    try {
      risks = await storageRisks(kubernetes, { node, down: [], now });
    } catch (error) {
      if (!(error instanceof PortError)) throw error;
      return [unreadableFinding(error, request.storage)];
    }
    if (readStaying !== undefined && !rebooted.includes(node) && risks.some(isOnlyCopyOfVolume)) {
      staying ??= (await unlessPortError(readStaying())) ?? [];
      risks = remainingRisks(
        risks,
        staying.filter((pod) => pod.node === node),
      );
    }
    const managers = risks.some(({ drain }) => drain === "blocked")
      ? await evictedManagers(cluster.kubernetes, node, request.unevictedPods).catch(() => [])
      : [];
    findings.push(...findingsOf(node, risks, { ...request, managers }));
  }
  const unchecked = nodes.length === 0 ? [] : await readUncheckedStorage(kubernetes, request);
  return [...findings, ...unchecked.map((each) => uncheckedFinding(each, request, isWayOut))];
}

/** The risks of a drain for a kubelet that leaves these pods. With their instance manager, Longhorn's replicas keep running. */
export function remainingRisks(
  risks: readonly StorageRisk[],
  staying: readonly PodFacts[],
): readonly StorageRisk[] {
  return staying.some(isInstanceManager)
    ? risks.filter((risk) => !isOnlyCopyOfVolume(risk))
    : risks;
}

function isOnlyCopyOfVolume({ kind, volume }: StorageRisk): boolean {
  return kind === "only-copy" && volume !== undefined;
}

function isInstanceManager({ controller }: PodFacts): boolean {
  return controller?.kind === "InstanceManager";
}

/** Longhorn blocks a drain through the PDB of its instance manager, unless `drain.leave` selects that pod. */
async function evictedManagers(
  kubernetes: Pick<KubernetesApi, "listPods">,
  node: string,
  unevictedPods: Request["unevictedPods"],
): Promise<readonly PodFacts[]> {
  return (await kubernetes.listPods({ node })).filter(
    (pod) => isInstanceManager(pod) && !isSelected(unevictedPods, pod.labels),
  );
}

/** Only a missing permission can be a blocker, since other errors may be gone by the time of the run. */
function unreadableFinding({ kind, message }: PortError, storage: Request["storage"]): Finding {
  const waits = storage === "wait";
  const isForbidden = kind === "not-permitted";
  return {
    code: "volumes-unreadable",
    severity: waits && isForbidden ? "blocker" : "warning",
    message: `storage is ${storage}, but the volumes cannot be read: ${message}.`,
    remedy: isForbidden
      ? msg`Bind the kubeconfig's user to a ClusterRole that can list them, or omit kubeconfig. To upgrade without this check from now on, run: ${configSetCommand("storage", waits ? "warn" : "off")}`
      : msg`Fix this first. For details: ${clusterCommand`kubectl get volumes.longhorn.io,cephclusters.ceph.rook.io -A`}.`,
  };
}

function findingsOf(
  node: string,
  risks: readonly StorageRisk[],
  request: PreviewInput["request"] & { readonly managers: readonly PodFacts[] },
): readonly Finding[] {
  const { storage, hooks, managers } = request;
  // Longhorn names the PDB after the instance manager.
  const isHeld = managers.some((pod) => !isForced(request, pod));
  const groups = groupBy(
    risks,
    ({ kind, drain = "", policy = "" }) => `${kind} ${drain} ${policy}`,
  );
  return [...groups.values()].map((similar) => {
    const [risk] = similar;
    const waits = isRebuilding(risk) || (storage === "wait" && risk.kind !== "only-copy");
    const outcome = waits ? "" : `: ${outcomeOf(risk)}`;
    const meetsPdb = !waits && managers.length > 0 && risk.drain === "blocked";
    const isBlocked = meetsPdb && isHeld;
    let remedy = waits ? "pulumi up waits until this is resolved." : remedies[risk.kind];
    if (meetsPdb) remedy = isHeld ? policyRemedy(risk) : msg`${forcedManager} ${remedy}`;
    return {
      code: codes[risk.kind],
      severity: isBlocked && !hasPreparingHook({ hooks }) ? "blocker" : "warning",
      node,
      message: `${describeRisks(similar)}${outcome}.`,
      summary: summaryOf(risk, waits),
      remedy: msg`${waits ? "" : uncordonAdvice(similar)}${remedy} For details: ${risk.command}.`,
      shortRemedy: msg`${waits ? "" : uncordonAdvice(similar)}${remedy}`,
      objects: similar.map(({ volume = node, reason }) => ({ name: volume, node, reason })),
      ...(risk.drain === "moves-copy" && { addedMs: replicaMoveMs }),
    };
  });
}

const situations = {
  "only-copy": "A node has the only replica of a volume",
  "last-copy": "A node has the last healthy replica of a volume",
  unclear: "The state of the storage on a node is unclear",
} as const;

function summaryOf(risk: StorageRisk, waits: boolean): string {
  return `${situations[risk.kind]}, so ${waits ? "the node cannot go down yet" : outcomeOf(risk)}.`;
}

/** Someone has cordoned these nodes for a reason, so the advice is conditional. */
function uncordonAdvice(risks: readonly StorageRisk[]): Message {
  const nodes = [...new Set(risks.flatMap(({ cordoned = [] }) => cordoned))];
  if (nodes.length === 0) return "";
  return msg`If ${listed(nodes)} may run pods again: ${clusterCommand`kubectl uncordon ${nodes.join(" ")}`}. Otherwise: `;
}

/** An assumption: Longhorn copies a node's replicas at the same time, and their size is not read. */
const replicaMoveMs = 120_000;

const codes = {
  "only-copy": "volume-with-one-copy",
  "last-copy": "volume-with-last-copy",
  unclear: "storage-unclear",
} as const;

const forcedManager =
  "Longhorn's instance manager will be deleted despite its PDB, because allow has force-drain.";

const alwaysWait = configSetCommand("storage", "wait");

const remedies = {
  "only-copy": "Add a replica first if it must stay available.",
  "last-copy": msg`To wait for another healthy replica: ${alwaysWait}.`,
  unclear: msg`Fix the storage first, or wait for it: ${alwaysWait}.`,
} as const;

/** What each value of node-drain-policy does. Completes "make Longhorn …". */
const policyEffects: Readonly<Record<string, string>> = {
  "block-for-eviction-if-contains-last-replica":
    "copy every volume whose last replica is on a cordoned node to another node, which takes time and disk space",
  "block-if-contains-last-replica": "block a drain only while the node has a volume's last replica",
  "allow-if-replica-is-stopped":
    "allow a drain once a last replica has stopped, so that its volume is down until the node is back",
  "always-allow": "allow every drain, even if a volume in use loses its last replica",
};

function policyRemedy({ policy = "allow-if-replica-is-stopped", setting }: StorageRisk): Message {
  const { namespace = "longhorn-system", current = "its previous value" } = setting ?? {};
  return msg`Add a replica on another node. Or make Longhorn ${policyEffects[policy] ?? ""}. That applies to all volumes and all drains, until you set node-drain-policy back to ${current}: ${clusterCommand`kubectl patch settings.longhorn.io node-drain-policy -n ${shellQuote(namespace)} --type merge -p '{"value":"${policy}"}'`}.`;
}
