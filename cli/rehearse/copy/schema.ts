import { z } from "zod";
import { parseJson } from "../../../provider/model/fields";
import { nameOf } from "../../../provider/model/text";
import { parseVersion } from "../../../provider/model/version";
import { savedReleasesSchema } from "../saved-releases";
import { invalidArgument } from "./copy-request";
import { describeGaps } from "./not-simulated";
import { type SurgeObstacle, surgeObstacles } from "../../../provider/model/surge";

/** Of a saved cluster. The time of a simulation grows with each of them. */
export const copyLimits = {
  nodes: 2_000,
  workloads: 5_000,
  /** Of one workload. */
  replicas: 2_000,
  /** Of all workloads together. */
  pods: 20_000,
} as const;

const dayMs = 86_400_000;

const version = z.string().refine((text) => parseVersion(text) !== undefined, "must be a version");
const name = z.string().min(1).max(253);
const flag = z.boolean().optional();

/** The length is checked first, so that a huge list is refused without reading its items. */
function list<Item extends z.ZodType>(item: Item, limit: number) {
  return z
    .array(z.unknown())
    .max(limit, `has more than the limit of ${limit} entries`)
    .pipe(z.array(item) as z.ZodType<z.output<Item>[], unknown[]>);
}

const nodeNames = list(name, copyLimits.nodes);

const node = z.object({
  name,
  role: z.enum(["controlplane", "worker"]),
  talosVersion: version,
  kubernetesVersion: version,
  platform: z.string(),
  bootloader: z.enum(["grub", "systemd-boot"]),
  schematic: z
    .object({
      id: z.string(),
      factory: z.string(),
      extensions: list(z.object({ name: z.string(), version: z.string() }), 1_000),
    })
    .optional(),
  /** Only those that `workers.groups` selects by. */
  labels: z.record(z.string(), z.string()),
  unschedulable: z.boolean(),
  /** Only workloads that list it in `allowedNodes` run on it. By default the control plane is, if there are workers. */
  isTainted: flag,
  /** A run does not taint it while it waits, because of its Rook OSDs. */
  staysUntainted: flag,
  isLocked: flag,
  /** `rebootRequest` is still to reboot it. */
  isRebootRequested: flag,
  hasStagedConfiguration: flag,
  /** They can change the order of the hops. */
  hasUserVolumes: flag,
  /** Of the control-plane nodes it is upgraded last. */
  leadsEtcd: flag,
  /** The Kubernetes endpoint resolves to its address, so it is not upgraded first. */
  isEndpoint: flag,
});

const pod = z.object({
  /** Where it runs; absent while it waits for the scheduler. */
  node: name.optional(),
  /** The only nodes that reach its volumes. */
  volumeNodes: nodeNames.optional(),
  /** Names of the PodDisruptionBudgets that cover it, in its namespace. */
  pdbs: list(name, 100).optional(),
  isPrimary: flag,
});

const workload = z.object({
  /** `Operator` stands for every other controller, and `Pod` for a pod without one. */
  kind: z.enum(["Deployment", "StatefulSet", "Operator", "Pod"]),
  namespace: name,
  name,
  replicas: z
    .number()
    .int()
    .min(1)
    .max(copyLimits.replicas, `is above the limit of ${copyLimits.replicas}`),
  /** Replicas beyond these are placed by the simulated scheduler. */
  pods: list(pod, copyLimits.replicas).optional(),
  /** A PodDisruptionBudget of its own, as version 1 has them. */
  minAvailable: z.number().int().optional(),
  /** The only node that reaches the volumes of all its pods. */
  node: name.optional(),
  /** By its node selector, node affinity and tolerations; by default every node without a taint. */
  allowedNodes: nodeNames.optional(),
  isOnePerNode: flag,
  toleratesCordon: flag,
  hasLocalData: flag,
  /** `drain.leave` selects it. */
  isLeft: flag,
  /** Why `drain.surge` does not apply to this Deployment. Present only with that setting. */
  surgeObstacle: z.enum(Object.keys(surgeObstacles) as SurgeObstacle[]).optional(),
  /** Only for an operator: its pods are simulated well enough for their downtime to be reported. */
  hasDowntime: flag,
  /** Its pods run and never become ready. The other pods of the same controller are a workload of the same name. */
  isFailing: flag,
});

const pdb = z.object({
  namespace: name,
  name,
  /** With all its pods ready, except the failing ones. Negative if it needs more pods than there are. */
  allowedDisruptions: z.number().int(),
  /** An operator lets the pods of a cordoned node go once those on other nodes are ready. */
  releasesOnCordon: flag,
  /** `unhealthyPodEvictionPolicy: AlwaysAllow`. */
  letsUnreadyGo: flag,
  /** Its workloads are not known to be members of one application. */
  hasUnrelatedWorkloads: flag,
});

const schema = z.object({
  /** Version 1 has no `pdbs` and no `pods`, and leaves out CoreDNS. */
  version: z.literal([1, 2], "must be 1 or 2; a newer release may have written the file"),
  /** The version of the package that saved it. */
  toolVersion: z.string().max(64).optional(),
  cluster: z.string().max(253),
  /** Of the resource, as far as they shape an upgrade. */
  arguments: z.record(z.string(), z.unknown()),
  nodes: list(node, copyLimits.nodes),
  workloads: list(workload, copyLimits.workloads),
  pdbs: list(pdb, copyLimits.workloads).optional(),
  /** What the live cluster has and the simulation lacks, one sentence each. */
  notSimulated: list(z.string(), 100).readonly().optional(),
  /** The version of etcd, if the machine configurations pin it. */
  pinnedEtcd: z
    .string()
    .regex(/^\d{1,3}\.\d{1,3}\.\d{1,3}$/)
    .optional(),
  /** The release data that the plan was made with. */
  releases: savedReleasesSchema.optional(),
  /** What an upgrade of the live cluster would do, in its order. */
  plan: list(z.string(), 20 * copyLimits.nodes),
  /** How long one step took in the last upgrade, in milliseconds. */
  durations: z.record(z.string(), z.number().positive().max(dayMs, "is longer than a day")),
});

/** A cluster as far as a rehearsal needs it. Nothing in it is secret. */
export type ClusterCopy = z.output<typeof schema>;
export type CopiedNode = z.output<typeof node>;
export type CopiedWorkload = z.output<typeof workload>;
export type CopiedPod = z.output<typeof pod>;
export type CopiedPdb = z.output<typeof pdb>;

export type SavedCluster =
  | { readonly kind: "copy"; readonly copy: ClusterCopy }
  /** `problem` is a clause that starts with the path of the field, if there is one. */
  | { readonly kind: "invalid"; readonly problem: string };

/** Reads the text of a saved cluster. The caller limits the file to `fileLimits.savedCluster`. */
export function parseSavedCluster(text: string): SavedCluster {
  const json = parseJson(text);
  if (typeof json !== "object" || json === null || !("version" in json))
    return { kind: "invalid", problem: "it contains no saved cluster" };
  const { data: copy, error } = schema.safeParse(json);
  if (copy === undefined) {
    const { path = [], message = "" } = error.issues[0] ?? {};
    return { kind: "invalid", problem: `${z.core.toDotPath(path)}: ${message}` };
  }
  const problem = findContradiction(copy) ?? invalidArgument(copy);
  return problem === undefined
    ? { kind: "copy", copy: withOldGaps(copy) }
    : { kind: "invalid", problem };
}

/** Version 1 split a PDB over several workloads into one for each, which can block drains that the real one allows. */
function withOldGaps(copy: ClusterCopy): ClusterCopy {
  const closed = copy.workloads.filter(
    ({ minAvailable = 0, replicas }) => minAvailable >= replicas,
  );
  if (copy.version > 1 || copy.notSimulated !== undefined || closed.length === 0) return copy;
  return { ...copy, notSimulated: describeGaps({ splitPdb: closed.map(nameOf) }) };
}

function findContradiction({ nodes, workloads }: ClusterCopy): string | undefined {
  if (!nodes.some(({ role }) => role === "controlplane")) return "nodes: has no control-plane node";
  const names = nodes.map((each) => each.name);
  const repeated = names.findIndex((each, index) => names.indexOf(each) !== index);
  if (repeated !== -1) return `nodes[${repeated}].name: another node has the same name`;
  const pods = workloads.reduce((sum, { replicas }) => sum + replicas, 0);
  if (pods > copyLimits.pods)
    return `workloads: have ${pods} replicas in all, more than the limit of ${copyLimits.pods}`;
  return undefined;
}
