import { type Fields, fieldsOf, isReady, textIn } from "../model/fields";
import { cordonMark } from "../model/node";
import { groupBy } from "../model/text";
import {
  type Leaving,
  type StorageReads,
  type StorageRisk,
  unlessForbidden,
} from "./attached-volumes";

const command = "kubectl get volumes.longhorn.io,replicas.longhorn.io -A";

/** A copy of a volume, or a shard of one that is erasure-coded. */
interface Piece {
  readonly volume: string;
  readonly node: unknown;
  readonly isGood: boolean;
}

interface Place extends Leaving {
  /** Names of the nodes that are Ready: a copy of a detached volume counts as good long after its node has died. */
  readonly up: ReadonlySet<unknown>;
  /** Nodes that stay cordoned during the run. Longhorn does not count their replicas as protected. */
  readonly cordoned: ReadonlySet<unknown>;
  /** Nodes on which Longhorn can schedule a replica, including those that are away. */
  readonly hosts: readonly string[];
  readonly hasSoftAntiAffinity: boolean;
  /** The value of node-drain-policy. */
  readonly policy: string;
}

/**
 * The values of node-drain-policy to advise, from the most careful to the least. block-for-eviction is left out: it
 * unblocks no drain that the first one does not, and rebuilds every replica of every node.
 */
const policies = [
  "block-for-eviction-if-contains-last-replica",
  "block-if-contains-last-replica",
  "allow-if-replica-is-stopped",
  "always-allow",
] as const;

/**
 * The volumes of which no good copy, or too few shards, are left while the node and those that are away are
 * down. Undefined where Longhorn is not served. A volume's own word `healthy` does not tell where its copies
 * are.
 */
export async function longhornRisks(
  kubernetes: StorageReads,
  leaving: Leaving,
): Promise<readonly StorageRisk[] | undefined> {
  const list = (kind: string, apiVersion = "longhorn.io/v1beta2") =>
    kubernetes.objects({ apiVersion, kind, namespace: undefined });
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
  const place = {
    ...leaving,
    up: new Set(nodes.filter(isReady).map(nameIn)),
    cordoned: new Set(nodes.filter(staysCordoned).map(nameIn)),
    hosts: hostsAmong(nodes, { managers, longhornNodes }),
    hasSoftAntiAffinity: setting("replica-soft-anti-affinity") === "true",
    policy: setting("node-drain-policy") ?? "block-if-contains-last-replica",
  };
  const pieces = groupBy([...replicas.map(copyIn), ...shards.map(shardIn)], ({ volume }) => volume);
  const piecesOf = (volume: Fields) => pieces.get(nameIn(volume)) ?? [];
  const risksAt = (at: Place) =>
    volumes.flatMap((volume) => volumeRisk(volume, piecesOf(volume), at));
  const risks = risksAt(place);
  if (!risks.some(isBlocked)) return risks;
  // The setting is global, so the advice must not leave another volume or node blocked for good.
  const usable = policies.filter((policy) =>
    volumes.every((volume) =>
      piecesOf(volume).every(({ node }) => {
        const at = { ...place, policy, node: String(node), away: [] };
        return (
          !place.up.has(at.node) || !volumeRisk(volume, piecesOf(volume), at).some(isBlockedForGood)
        );
      }),
    ),
  );
  const forAll = usable.find((policy) => !risksAt({ ...place, policy }).some(isBlocked));
  return risks.map((risk) => {
    if (!isBlocked(risk)) return risk;
    return { ...risk, policy: isBlockedForGood(risk) ? usable[0] : forAll };
  });
}

function isBlocked({ drain }: StorageRisk): boolean {
  return drain === "blocked";
}

function isBlockedForGood(risk: StorageRisk): boolean {
  return isBlocked(risk) && risk.kind === "only-copy";
}

/** Our own cordon is undone, unless its annotation says that the node was cordoned before. */
function staysCordoned({ metadata, spec }: Fields): boolean {
  const wasCordoned = fieldsOf(fieldsOf(metadata)["annotations"])[cordonMark];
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

/** Good once it was healthy and has not failed since (longhorn-manager: k8s/pkg/apis/longhorn/v1beta2/replica.go). */
function copyIn(replica: Fields): Piece {
  const { volumeName, nodeID, healthyAt, failedAt } = fieldsOf(replica["spec"]);
  const isGood = textIn(healthyAt) !== undefined && textIn(failedAt) === undefined;
  return { volume: String(volumeName), node: nodeID, isGood };
}

/** The group of a volume's shards has its name (longhorn-manager: k8s/pkg/apis/longhorn/v1beta2/shard.go). */
function shardIn(shard: Fields): Piece {
  const { shardGroupName, nodeID } = fieldsOf(shard["spec"]);
  const isGood = fieldsOf(shard["status"])["state"] === "normal";
  return { volume: String(shardGroupName), node: nodeID, isGood };
}

function volumeRisk(
  volume: Fields,
  pieces: readonly Piece[],
  place: Place,
): readonly StorageRisk[] {
  const { node, away, up } = place;
  const elsewhere = pieces.filter((piece) => piece.node !== node);
  const unclear = unclearVolume(volume, { pieces, isHere: elsewhere.length < pieces.length });
  if (unclear !== undefined) return [{ kind: "unclear", reason: unclear, command }];
  if (elsewhere.length === pieces.length) return [];
  const here = pieces.filter((piece) => piece.node === node && piece.isGood).length;
  const good = elsewhere.filter(({ isGood }) => isGood);
  const staying = good.filter((piece) => up.has(piece.node) && !isAmong(away, piece));
  const needed = shardsNeeded(volume);
  if (needed > 1)
    return here === 0 || staying.length >= needed
      ? []
      : [shardRisk(volume, elsewhere.length >= needed)];
  const targets = targetsOf(volume, elsewhere, place);
  const canMove = targets.some((name) => !away.includes(name));
  if (place.policy === "block-for-eviction" && (!canMove || here === 0 || staying.length > 0))
    return [evictionRisk(volume, { canMove, isTargetAway: targets.length > 0 })];
  if (here === 0 || staying.some((piece) => !place.cordoned.has(piece.node))) return [];
  const drain = lastReplicaDrain(volume, { ...place, canMove });
  const isOneAway = good.some((piece) => isAmong(away, piece));
  if (staying.length > 0) {
    const reason = `${describeVolume(volume)} has its other good copies on cordoned nodes only`;
    const kind = isOneAway ? "last-copy" : "only-copy";
    return drain === undefined ? [] : [{ kind, reason, command, drain }];
  }
  // A replica that cannot be scheduled has no node.
  const canRebuild = targets.length > 0 || elsewhere.some(({ node }) => textIn(node) !== undefined);
  return [{ ...copyRisk(volume, { here, isOneAway, canRebuild }), command, drain }];
}

/** The other nodes that can take a new replica: by default only those that have none of this volume. */
function targetsOf(volume: Fields, elsewhere: readonly Piece[], place: Place): readonly string[] {
  const { dataLocality, replicaSoftAntiAffinity: own } = fieldsOf(volume["spec"]);
  if (dataLocality === "strict-local") return [];
  const isSoft = own === "enabled" || (own !== "disabled" && place.hasSoftAntiAffinity);
  return place.hosts.filter(
    (name) => name !== place.node && (isSoft || elsewhere.every(({ node }) => node !== name)),
  );
}

/** Under block-for-eviction every replica must leave the node, however many others are healthy. */
function evictionRisk(
  volume: Fields,
  { canMove, isTargetAway }: { readonly canMove: boolean; readonly isTargetAway: boolean },
): StorageRisk {
  const reason = `${describeVolume(volume)} has a replica there, which node-drain-policy block-for-eviction must move`;
  if (canMove) return { kind: "only-copy", reason, command, drain: "moves-copy" };
  const kind = isTargetAway ? "last-copy" : "only-copy";
  return { kind, reason: `${reason}, and no other node can take it`, command, drain: "blocked" };
}

function isAmong(nodes: readonly string[], { node }: Piece): boolean {
  return nodes.some((name) => name === node);
}

const resting = ["creating", "attaching", "detaching", "detached", "deleting"];

/**
 * Longhorn keeps the state of copies up to date only while it hears from the engine of a volume, which is
 * then not `unknown`.
 */
function unclearVolume(
  volume: Fields,
  { pieces, isHere }: { readonly pieces: readonly Piece[]; readonly isHere: boolean },
): string | undefined {
  const { state, robustness } = fieldsOf(volume["status"]);
  if (state === undefined || resting.some((word) => word === state)) return undefined;
  if (pieces.length === 0) return `Longhorn does not say where ${describeVolume(volume)} is`;
  const isKnown = ["healthy", "degraded", "faulted"].some((word) => word === robustness);
  if (isKnown || !isHere) return undefined;
  return `Longhorn does not know how ${describeVolume(volume)} is, and a copy is there`;
}

/** How many shards are needed to read an erasure-coded volume; of any other, one copy. */
function shardsNeeded(volume: Fields): number {
  const { dataChunks } = fieldsOf(fieldsOf(volume["spec"])["dataLayout"]);
  return typeof dataChunks === "number" && dataChunks > 1 ? dataChunks : 1;
}

function shardRisk(volume: Fields, areOthersEnough: boolean): StorageRisk {
  const reason = `${describeVolume(volume)} cannot be read without its shards there`;
  return { kind: areOthersEnough ? "last-copy" : "only-copy", reason, command };
}

function copyRisk(
  volume: Fields,
  {
    here,
    isOneAway,
    canRebuild,
  }: { readonly here: number; readonly isOneAway: boolean; readonly canRebuild: boolean },
): Pick<StorageRisk, "kind" | "reason"> {
  const called = describeVolume(volume);
  // Longhorn rebuilds no copy of a detached volume (its setting offline-replica-rebuilding is off by
  // default).
  const isDetached = fieldsOf(volume["status"])["state"] === "detached";
  const wanted = Number(fieldsOf(volume["spec"])["numberOfReplicas"]);
  if (isOneAway || (wanted > here && !isDetached && canRebuild))
    return { kind: "last-copy", reason: `${called} has its last good copy there` };
  const only = `has its only ${here === 1 ? "copy" : "copies"} there`;
  return {
    kind: "only-copy",
    reason: `${called}${isDetached ? ", which is detached," : ""} ${only}`,
  };
}

function describeVolume(volume: Fields): string {
  const { namespace, pvcName } = fieldsOf(fieldsOf(volume["status"])["kubernetesStatus"]);
  const claim = [namespace, pvcName].flatMap((part) => textIn(part) ?? []).join("/");
  return `Longhorn volume ${nameIn(volume)}${claim === "" ? "" : ` (${claim})`}`;
}

/**
 * What Longhorn does with the drain of a node that has the last good copy: its budget for the node stays,
 * unless the policy says otherwise (longhorn-manager: controller/instance_manager_controller.go,
 * canDeleteInstanceManagerPDB).
 */
function lastReplicaDrain(
  volume: Fields,
  { policy, node, canMove }: Place & { readonly canMove: boolean },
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
