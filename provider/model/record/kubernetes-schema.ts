// What the run record stores of a Kubernetes hop's change of all nodes.
import { z } from "zod";
import { rolloutKinds } from "../kubernetes-objects";
import { ipFamilies, pathNames } from "../path-names";
import { patchEntriesSchema } from "./entry-schema";
import { names, optionalFlag, orAbsent, validItems, version, word } from "./lenient-schemas";

/** These become part of a printed command. */
const name = z.string().regex(/^\w[\w.-]{0,252}$/);

const workload = z.object({ kind: z.enum(rolloutKinds), namespace: name, name });

export const heldTemplatesSchema = validItems(workload.extend({ shipped: name }));

export const revisionSchema = z.object({
  digest: name,
  /** Without their registry, such as `coredns:v1.13.1`. */
  images: validItems(z.string().max(512)),
});

export const workloadRolloutSchema = workload.extend({
  /** Talos renders its manifest, as opposed to a user's add-on. */
  isOfTalos: z.boolean(),
  /** The digest of the template in its manifest. */
  shipped: orAbsent(name),
  /** Absent if the workload did not exist. */
  before: orAbsent(revisionSchema),
  /** Present once it was seen with another template. */
  after: orAbsent(revisionSchema),
  /** How many of its pods were not ready before. */
  unavailable: z.int().min(0),
  /** A run has failed, and this rollout may be the cause. */
  isSuspect: optionalFlag,
});

export const clusterPathsSchema = z.object({
  /** Milliseconds since 1970. */
  at: z.int(),
  groups: validItems(z.object({ paths: validItems(z.enum(pathNames)), nodes: validItems(word) })),
  /** The workloads whose pods on other nodes responded. */
  targets: names,
});

export const dataPathSchema = z.object({
  /** The families for which kube-proxy could not sync already. */
  unsynced: validItems(z.enum(ipFamilies)),
  /** The workloads whose pods responded to an API server on another node. */
  workloads: names,
  /** The nodes on which they did not. */
  isolatedNodes: names,
  /** The nodes on which they did, if known. */
  reachedNodes: orAbsent(names),
  /** kube-proxy responded on its health port, and its next version is configured to do so too. */
  hasHealthPort: orAbsent(z.boolean()),
  fromPods: orAbsent(clusterPathsSchema),
});

export const kubernetesChangeSchema = z.object({
  from: version,
  to: version,
  /** The failed version that it replaces. */
  replaces: orAbsent(version),
  /** When it began, in milliseconds since 1970, if known. */
  at: orAbsent(z.int()),
  /** The patches of the control plane, oldest first. */
  controlPlane: patchEntriesSchema,
  rollouts: validItems(workloadRolloutSchema),
  dataPath: orAbsent(dataPathSchema),
  /** The hop has passed its checks, and has left kubelets to a later hop. A rollback of any part ends that. */
  isVerified: optionalFlag,
  /** In the Talos hop that takes those over: the changed kubelets, until the installation on their node begins. */
  kubelets: orAbsent(patchEntriesSchema),
  /** A rollback was inconclusive, so the version has had another try. */
  wasRetried: optionalFlag,
});
