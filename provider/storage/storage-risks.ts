import { groupBy, listed } from "../model/text";
import { configSetCommand } from "../errors/config-command";
import { type Fields, fieldsOf, listOf } from "../model/fields";
import { isSelected } from "../model/kubernetes-objects";
import type { Finding, Plan } from "../model/plan";
import { hasPreparingHook, type Request } from "../model/request";
import { type KubernetesApi, type ObjectSelection, PortError } from "../ports";
import {
  type Leaving,
  type StorageReads,
  type StorageRisk,
  unlessForbidden,
} from "./attached-volumes";
import { cephRisks } from "./ceph-risks";
import { longhornRisks } from "./longhorn-risks";

const systems = [
  { definition: "volumes.longhorn.io", risksOf: longhornRisks },
  { definition: "cephclusters.ceph.rook.io", risksOf: cephRisks },
];

/**
 * What Longhorn and Rook Ceph would lack while the node and those that are `away` are down: good copies, or
 * monitors. What they do not tell is a risk as well. Throws PortError.
 */
export async function storageRisks(
  kubernetes: StorageReads,
  { node, away, now }: Leaving,
): Promise<readonly StorageRisk[]> {
  const leaving = { node, now, away: away.filter((name) => name !== node) };
  const risks = await Promise.all(
    systems.map(async ({ definition, risksOf }) => {
      const found = await risksOf(kubernetes, leaving);
      if (found !== undefined || !(await isDefined(kubernetes, definition))) return found ?? [];
      const reason = `the API server knows ${definition}, but does not list them`;
      const command = `kubectl get ${definition} -A`;
      return [{ kind: "unclear", reason, command } satisfies StorageRisk];
    }),
  );
  const all = risks.flat();
  if (all.length === 0) return all;
  const nodes = await kubernetes.objects({ apiVersion: "v1", kind: "Node", namespace: undefined });
  return nodes?.length === 1 ? all.map(onSingleNode) : all;
}

/** A single node is not drained, and no copy can be rebuilt on another one. */
function onSingleNode({ kind, reason, command }: StorageRisk): StorageRisk {
  return { kind: kind === "last-copy" ? "only-copy" : kind, reason, command };
}

/** Whether the storage holds the drain until it has rebuilt another copy. */
export function isRebuilding({ kind, drain }: StorageRisk): boolean {
  return kind === "last-copy" && drain !== undefined;
}

/** An API server that has just started lists no custom resources yet, but has their definitions. */
async function isDefined(kubernetes: StorageReads, name: string): Promise<boolean> {
  const [apiVersion, kind] = ["apiextensions.k8s.io/v1", "CustomResourceDefinition"];
  const definitions = await kubernetes
    .objects({ apiVersion, kind, namespace: undefined, name })
    .catch(unlessForbidden);
  return definitions !== undefined && definitions.length > 0;
}

/** What becomes of a node that is drained nevertheless, as one clause. */
export function outcomeOf({ kind, drain }: StorageRisk): string {
  if (kind === "unclear") return "it is not known whether another copy is good";
  if (drain === "blocked") return "Longhorn's node-drain-policy lets no such node be drained";
  if (drain === "moves-copy") return "Longhorn moves it to another node before the drain can end";
  return "what uses it pauses until the node is back";
}

/** The first few of them, as one clause. */
export function describeRisks(risks: readonly StorageRisk[]): string {
  return listed(risks.map(({ reason }) => reason));
}

interface Previewed {
  readonly plan: Pick<Plan, "changes">;
  readonly request: Pick<Request, "storage" | "allow" | "leftPods" | "hooks">;
  /** The time of day. */
  readonly now: number;
  readonly cluster: { readonly kubernetes: Pick<KubernetesApi, "objects"> };
}

/** The volumes that each pending reboot would pause or put at risk, or that cannot be read. */
export async function previewStorage({
  plan,
  request,
  now,
  cluster,
}: Previewed): Promise<readonly Finding[]> {
  if (request.storage === "off") return [];
  const kubernetes = listingOnce(cluster.kubernetes);
  const nodes = new Set(
    plan.changes.flatMap((change) =>
      change.kind === "upgrade-control-plane-node" || change.kind === "upgrade-worker"
        ? [change.node]
        : [],
    ),
  );
  const evictsManager = (node: string): Promise<boolean> =>
    evictsInstanceManager(kubernetes, node, request.leftPods).catch(() => false);
  const findings: Finding[] = [];
  for (const node of nodes) {
    const risks = await storageRisks(kubernetes, { node, away: [], now }).catch(
      (error: unknown) => {
        if (error instanceof PortError) return error;
        throw error;
      },
    );
    if (risks instanceof PortError) return unread(risks, request.storage);
    const isHeld = risks.some(({ drain }) => drain === "blocked") && (await evictsManager(node));
    findings.push(...findingsOf(node, risks, { ...request, isHeld }));
  }
  const alike = groupBy(findings, ({ code, message }) => `${code} ${message}`);
  return [...alike.values()].flatMap(together);
}

/** Longhorn holds a drain through the PDB of its instance manager, unless `drain.leave` leaves that pod alone. */
async function evictsInstanceManager(
  kubernetes: StorageReads,
  node: string,
  leftPods: Request["leftPods"],
): Promise<boolean> {
  const pods = await kubernetes.objects({
    apiVersion: "v1",
    kind: "Pod",
    namespace: undefined,
    node,
  });
  return (pods ?? []).some(({ metadata }) => {
    const { ownerReferences, labels } = fieldsOf(metadata);
    const isManager = listOf(ownerReferences).some(({ kind }) => kind === "InstanceManager");
    return isManager && !isSelected(leftPods, fieldsOf(labels) as Record<string, string>);
  });
}

/** What is true of many nodes is told once. */
function together(alike: readonly Finding[]): readonly Finding[] {
  const [first] = alike;
  if (first === undefined || alike.length === 1) return alike;
  const nodes = listed(alike.map(({ node }) => String(node)));
  return [{ ...first, node: undefined, message: `${nodes}: ${first.message}` }];
}

/** Only a missing permission still holds when the run asks. */
function unread({ kind, message }: PortError, storage: Request["storage"]): readonly Finding[] {
  const waits = storage === "wait";
  const isForbidden = kind === "not-permitted";
  return [
    {
      code: "volumes-unreadable",
      severity: waits && isForbidden ? "blocker" : "warning",
      node: undefined,
      message: `storage is ${storage}, but the volumes cannot be read: ${message}.`,
      remedy: isForbidden
        ? `Give the kubeconfig's user a ClusterRole that lists them, leave kubeconfig out, or set storage: ${waits ? "warn" : "off"}.`
        : "Repair that first. To see more: kubectl get volumes.longhorn.io,cephclusters.ceph.rook.io -A.",
    },
  ];
}

function findingsOf(
  node: string,
  risks: readonly StorageRisk[],
  { storage, allow, hooks, isHeld }: Previewed["request"] & { readonly isHeld: boolean },
): readonly Finding[] {
  // It deletes what Longhorn's budget guards.
  const isForced = allow.includes("force-drain");
  const groups = groupBy(
    risks,
    ({ kind, drain = "", policy = "" }) => `${kind} ${drain} ${policy}`,
  );
  return [...groups.values()].flatMap((alike) => {
    const [risk] = alike;
    if (risk === undefined) return [];
    const waits = isRebuilding(risk) || (storage === "wait" && risk.kind !== "only-copy");
    const outcome = waits ? "" : `: ${outcomeOf(risk)}`;
    const isBlocked = !waits && !isForced && isHeld && risk.drain === "blocked";
    const remedy = waits
      ? "pulumi up waits until that is over."
      : isBlocked
        ? policyRemedy(risk)
        : remedies[risk.kind];
    return [
      {
        code: codes[risk.kind],
        severity: isBlocked && !hasPreparingHook({ hooks }) ? "blocker" : "warning",
        node,
        message: `${describeRisks(alike)}${outcome}.`,
        remedy: `${remedy} To see more: ${risk.command}.`,
      },
    ];
  });
}

const codes = {
  "only-copy": "volume-with-one-copy",
  "last-copy": "volume-with-last-copy",
  unclear: "storage-unclear",
} as const;

const alwaysWait = configSetCommand("storage", "wait");

const remedies = {
  "only-copy": "Add a copy first if it must not pause.",
  "last-copy": `To wait for another good copy: ${alwaysWait}.`,
  unclear: `Repair it first, or wait for it: ${alwaysWait}.`,
} as const;

function policyRemedy({ policy = "allow-if-replica-is-stopped" }: StorageRisk): string {
  return `Add a replica on another node, or accept that the volume is down during the reboot: kubectl patch settings.longhorn.io node-drain-policy -n longhorn-system --type merge -p '{"value":"${policy}"}'.`;
}

/** Each kind is listed once, however many nodes are looked at. */
export function listingOnce({
  objects,
}: Pick<KubernetesApi, "objects">): Pick<KubernetesApi, "objects"> {
  const lists = new Map<string, Promise<readonly Fields[] | undefined>>();
  return {
    objects: (selection: ObjectSelection) => {
      const key = JSON.stringify(selection);
      const list = lists.get(key) ?? objects(selection);
      lists.set(key, list);
      return list;
    },
  };
}
