import { clusterCommand } from "../errors/shell-commands";
import { type Fields, fieldsOf, isReady, textIn } from "../model/fields";
import { cordonAnnotation } from "../model/node";
import { groupBy } from "../model/text";
import {
  type NodeOutage,
  type StorageReads,
  type StorageRisk,
  unlessForbidden,
} from "./attached-volumes";

const command = clusterCommand`kubectl get volumes.longhorn.io,replicas.longhorn.io -A`;

/** A replica of a volume, or a shard of an erasure-coded one. */
interface Piece {
  readonly volume: string;
  readonly node: unknown;
  readonly isHealthy: boolean;
}

interface Context extends NodeOutage {
  /** Names of the Ready nodes. Longhorn lists a detached volume's replica as healthy long after its node has died. */
  readonly up: ReadonlySet<unknown>;
  /** Nodes that stay cordoned during the run. Longhorn does not count their replicas as protected. */
  readonly cordoned: ReadonlySet<unknown>;
  /** Nodes on which Longhorn can schedule a replica, including those that are down for an upgrade. */
  readonly hosts: readonly string[];
  readonly hasSoftAntiAffinity: boolean;
  /** The value of node-drain-policy. */
  readonly policy: string;
}

/**
 * The values of node-drain-policy to suggest, most conservative first. block-for-eviction is left out: it
 * unblocks no drain that the first one does not, and rebuilds every replica of every node.
 */
const policies = [
  "block-for-eviction-if-contains-last-replica",
  "block-if-contains-last-replica",
  "allow-if-replica-is-stopped",
  "always-allow",
] as const;

/**
 * The volumes that have no healthy replica, or too few shards, while this node and the others in flight are down.
 * Undefined if the Longhorn API is not served. A volume's `healthy` status does not show where its replicas are.
 */
export async function longhornRisks(
  kubernetes: StorageReads,
  leaving: NodeOutage,
): Promise<readonly StorageRisk[] | undefined> {
  const list = (kind: string, apiVersion = "longhorn.io/v1beta2") =>
    kubernetes.objects({ apiVersion, kind });
  const [volumes, replicas] = await Promise.all([list("Volume"), list("Replica")]);
  if (volumes === undefined || replicas === undefined) return undefined;
  if (volumes.length === 0) return [];
  const optional = async (kind: string) => (await list(kind).catch(unlessForbidden)) ?? [];
  const [shards, settings, managers, longhornNodes, nodes = []] = await Promise.all([
    optional("Shard"),
    optional("Setting"),
    optional("InstanceManager"),
    optional("Node"),
    list("Node", "v1"),
  ]);
  const setting = (name: string) => textIn(settings.find((one) => nameIn(one) === name)?.["value"]);
  const context = {
    ...leaving,
    up: new Set(nodes.filter(isReady).map(nameIn)),
    cordoned: new Set(nodes.filter(staysCordoned).map(nameIn)),
    hosts: hostsAmong(nodes, { managers, longhornNodes }),
    hasSoftAntiAffinity: setting("replica-soft-anti-affinity") === "true",
    policy: setting("node-drain-policy") ?? "block-if-contains-last-replica",
  };
  const pieces = groupBy(
    [...replicas.map(replicaIn), ...shards.map(shardIn)],
    ({ volume }) => volume,
  );
  const piecesOf = (volume: Fields) => pieces.get(nameIn(volume)) ?? [];
  const risksAt = (at: Context) =>
    volumes.flatMap((volume) =>
      volumeRisk(volume, piecesOf(volume), at).map((risk) => ({
        ...risk,
        volume: claimOf(volume) || nameIn(volume),
        ...(risk.kind === "last-copy" && { downOn: nodesWithFailedPieces(piecesOf(volume), at) }),
      })),
    );
  const risks = risksAt(context);
  if (!risks.some(isBlocked)) return risks;
  // The setting is global, so the suggestion must not leave another volume or node permanently blocked.
  const usable = policies.filter((policy) =>
    volumes.every((volume) =>
      piecesOf(volume).every(({ node }) => {
        const at = { ...context, policy, node: String(node), down: [] };
        return (
          !context.up.has(at.node) ||
          !volumeRisk(volume, piecesOf(volume), at).some(isBlockedPermanently)
        );
      }),
    ),
  );
  const forAll = usable.find((policy) => !risksAt({ ...context, policy }).some(isBlocked));
  const namespace = textIn(fieldsOf(volumes[0]?.["metadata"])["namespace"]) ?? "longhorn-system";
  return risks.map((risk) => {
    if (!isBlocked(risk)) return risk;
    return {
      ...risk,
      policy: isBlockedPermanently(risk) ? usable[0] : forAll,
      setting: { namespace, current: context.policy },
    };
  });
}

function nodesWithFailedPieces(pieces: readonly Piece[], { up, down }: Context): readonly string[] {
  return pieces
    .filter((piece) => !piece.isHealthy || !up.has(piece.node) || isAmong(down, piece))
    .flatMap(({ node }) => textIn(node) ?? []);
}

function isBlocked({ drain }: StorageRisk): boolean {
  return drain === "blocked";
}

function isBlockedPermanently(risk: StorageRisk): boolean {
  return isBlocked(risk) && risk.kind === "only-copy";
}

/** The run undoes its own cordon, unless the annotation shows that the node was cordoned before. */
function staysCordoned({ metadata, spec }: Fields): boolean {
  const wasCordoned = fieldsOf(fieldsOf(metadata)["annotations"])[cordonAnnotation];
  return fieldsOf(spec)["unschedulable"] === true && wasCordoned !== "false";
}

/** Where Longhorn's own objects cannot be read, every schedulable node counts. Free disk space is not checked. */
function hostsAmong(
  nodes: readonly Fields[],
  { managers, longhornNodes }: Readonly<Record<"managers" | "longhornNodes", readonly Fields[]>>,
): readonly string[] {
  const managed = new Set(managers.map(({ spec }) => fieldsOf(spec)["nodeID"]));
  const disabled = new Set(longhornNodes.filter(isSchedulingDisabled).map(nameIn));
  return nodes
    .filter((node) => isReady(node) && !staysCordoned(node))
    .map(nameIn)
    .filter((name) => (managed.size === 0 || managed.has(name)) && !disabled.has(name));
}

function isSchedulingDisabled({ spec }: Fields): boolean {
  const { allowScheduling, disks } = fieldsOf(spec);
  if (allowScheduling !== true) return allowScheduling === false;
  return !Object.values(fieldsOf(disks)).some((disk) => fieldsOf(disk)["allowScheduling"] === true);
}

/**
 * Healthy if it was once healthy and has not failed since (longhorn-manager: k8s/pkg/apis/longhorn/v1beta2/replica.go).
 */
function replicaIn(replica: Fields): Piece {
  const { volumeName, nodeID, healthyAt, failedAt } = fieldsOf(replica["spec"]);
  const isHealthy = textIn(healthyAt) !== undefined && textIn(failedAt) === undefined;
  return { volume: String(volumeName), node: nodeID, isHealthy };
}

/** A shard group is named after its volume (longhorn-manager: k8s/pkg/apis/longhorn/v1beta2/shard.go). */
function shardIn(shard: Fields): Piece {
  const { shardGroupName, nodeID } = fieldsOf(shard["spec"]);
  const isHealthy = fieldsOf(shard["status"])["state"] === "normal";
  return { volume: String(shardGroupName), node: nodeID, isHealthy };
}

function volumeRisk(
  volume: Fields,
  pieces: readonly Piece[],
  context: Context,
): readonly StorageRisk[] {
  const { node, down, up } = context;
  const elsewhere = pieces.filter((piece) => piece.node !== node);
  const unclear = unclearVolume(volume, { pieces, isHere: elsewhere.length < pieces.length });
  if (unclear !== undefined) return [{ kind: "unclear", reason: unclear, command }];
  if (elsewhere.length === pieces.length) return [];
  const here = pieces.filter((piece) => piece.node === node && piece.isHealthy).length;
  const healthy = elsewhere.filter(({ isHealthy }) => isHealthy);
  const staying = healthy.filter((piece) => up.has(piece.node) && !isAmong(down, piece));
  const needed = shardsNeeded(volume);
  if (needed > 1)
    return here === 0 || staying.length >= needed
      ? []
      : [shardRisk(volume, elsewhere.length >= needed)];
  const targets = targetsOf(volume, elsewhere, context);
  const canMove = targets.some((name) => !down.includes(name));
  if (context.policy === "block-for-eviction" && (!canMove || here === 0 || staying.length > 0))
    return [evictionRisk(volume, { canMove, isTargetDown: targets.length > 0 })];
  if (here === 0 || staying.some((piece) => !context.cordoned.has(piece.node))) return [];
  const drain = lastReplicaDrain(volume, { ...context, canMove });
  const isOneDown = healthy.some((piece) => isAmong(down, piece));
  const cordoned = elsewhere
    .map(({ node }) => String(node))
    .filter((name) => context.cordoned.has(name));
  if (staying.length > 0) {
    const reason = `${describeVolume(volume)} has its other healthy replicas only on cordoned nodes`;
    const kind = isOneDown ? "last-copy" : "only-copy";
    return drain === undefined ? [] : [{ kind, reason, command, drain, cordoned }];
  }
  // A replica that cannot be scheduled has no node. On a cordoned one, Longhorn neither rebuilds nor counts it.
  const canRebuild =
    targets.length > 0 ||
    elsewhere.some(({ node }) => textIn(node) !== undefined && !context.cordoned.has(node));
  const risk = { ...replicaRisk(volume, { here, isOneDown, canRebuild }), command, drain };
  if (risk.kind === "last-copy" || cordoned.length === 0) return [risk];
  const reason = `${describeVolume(volume)} has its only healthy replica on the node, and Longhorn rebuilds none on a cordoned node`;
  return [{ ...risk, reason, cordoned }];
}

/** The other nodes that can take a new replica: by default only those that have none of this volume. */
function targetsOf(
  volume: Fields,
  elsewhere: readonly Piece[],
  context: Context,
): readonly string[] {
  const { dataLocality, replicaSoftAntiAffinity: own } = fieldsOf(volume["spec"]);
  if (dataLocality === "strict-local") return [];
  const isSoft = own === "enabled" || (own !== "disabled" && context.hasSoftAntiAffinity);
  return context.hosts.filter(
    (name) => name !== context.node && (isSoft || elsewhere.every(({ node }) => node !== name)),
  );
}

/** Under block-for-eviction every replica must leave the node, however many others are healthy. */
function evictionRisk(
  volume: Fields,
  { canMove, isTargetDown }: { readonly canMove: boolean; readonly isTargetDown: boolean },
): StorageRisk {
  const reason = `${describeVolume(volume)} has a replica on the node, which node-drain-policy block-for-eviction must move`;
  if (canMove) return { kind: "only-copy", reason, command, drain: "moves-copy" };
  const kind = isTargetDown ? "last-copy" : "only-copy";
  return { kind, reason: `${reason}, and no other node can take it`, command, drain: "blocked" };
}

function isAmong(nodes: readonly string[], { node }: Piece): boolean {
  return nodes.some((name) => name === node);
}

const inactiveStates = ["creating", "attaching", "detaching", "detached", "deleting"];

/** Longhorn updates the state of replicas only while the volume's engine reports. Otherwise robustness is `unknown`. */
function unclearVolume(
  volume: Fields,
  { pieces, isHere }: { readonly pieces: readonly Piece[]; readonly isHere: boolean },
): string | undefined {
  const { state, robustness } = fieldsOf(volume["status"]);
  if (state === undefined || inactiveStates.some((value) => value === state)) return undefined;
  if (pieces.length === 0) return `${describeVolume(volume)} has no known replicas or shards`;
  // Whatever its state, a volume with one replica by design has no other to wait for.
  if (pieces.length === 1 && fieldsOf(volume["spec"])["numberOfReplicas"] === 1) return undefined;
  const isKnown = ["healthy", "degraded", "faulted"].some((value) => value === robustness);
  if (isKnown || !isHere) return undefined;
  return `${describeVolume(volume)} has a replica on the node, and its robustness is unknown`;
}

/** How many shards are needed to read an erasure-coded volume; 1 for a replicated one. */
function shardsNeeded(volume: Fields): number {
  const { dataChunks } = fieldsOf(fieldsOf(volume["spec"])["dataLayout"]);
  return typeof dataChunks === "number" && dataChunks > 1 ? dataChunks : 1;
}

function shardRisk(volume: Fields, areOthersEnough: boolean): StorageRisk {
  const reason = `${describeVolume(volume)} cannot be read without its shards on the node`;
  return { kind: areOthersEnough ? "last-copy" : "only-copy", reason, command };
}

function replicaRisk(
  volume: Fields,
  { here, isOneDown, canRebuild }: { here: number; isOneDown: boolean; canRebuild: boolean },
): Pick<StorageRisk, "kind" | "reason"> {
  const description = describeVolume(volume);
  // Longhorn does not rebuild replicas of a detached volume (offline-replica-rebuilding is off by default).
  const isDetached = fieldsOf(volume["status"])["state"] === "detached";
  const wanted = Number(fieldsOf(volume["spec"])["numberOfReplicas"]);
  if (isOneDown || (wanted > here && !isDetached && canRebuild))
    return { kind: "last-copy", reason: `${description} has its last healthy replica on the node` };
  const only = `has its only ${here === 1 ? "replica" : "replicas"} on the node`;
  return {
    kind: "only-copy",
    reason: `${description}${isDetached ? ", which is detached," : ""} ${only}`,
  };
}

/** Empty if it has none. */
function claimOf(volume: Fields): string {
  const { namespace, pvcName } = fieldsOf(fieldsOf(volume["status"])["kubernetesStatus"]);
  return [namespace, pvcName].flatMap((part) => textIn(part) ?? []).join("/");
}

function describeVolume(volume: Fields): string {
  const claim = claimOf(volume);
  return `Longhorn volume ${nameIn(volume)}${claim === "" ? "" : ` (${claim})`}`;
}

/**
 * How Longhorn affects the drain of a node with the last healthy replica: it keeps the node's PDB, unless the policy
 * says otherwise (longhorn-manager: controller/instance_manager_controller.go, canDeleteInstanceManagerPDB).
 */
function lastReplicaDrain(
  volume: Fields,
  { policy, node, canMove }: Context & { readonly canMove: boolean },
): StorageRisk["drain"] {
  if (policy === "always-allow") return undefined;
  if (policy.startsWith("block-for-eviction")) return canMove ? "moves-copy" : "blocked";
  if (policy !== "allow-if-replica-is-stopped") return "blocked";
  // The replica stops only if the drain also evicts the pod that uses the volume.
  const attachedTo = textIn(fieldsOf(volume["status"])["currentNodeID"]);
  return attachedTo === undefined || attachedTo === node ? undefined : "blocked";
}

function nameIn(object: Fields): string {
  return String(fieldsOf(object["metadata"])["name"]);
}
