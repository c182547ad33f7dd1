// What the run record stores of one node's change. A copy on a Node is found by the digest of its text, so keep the order of the keys.
import { z } from "zod";
import { patchKinds } from "../fallback";
import { controlPlaneNames } from "../node";
import { endpointNames, pathNames } from "../path-names";
import { pressureConditions } from "../pressure";
import { inventorySchema } from "./inventory-schema";
import {
  flag,
  names,
  optionalFlag,
  orAbsent,
  template,
  validItems,
  version,
  word,
} from "./lenient-schemas";

export const networkBaselineSchema = z.object({
  /** The nodes whose API server reached its pods. An empty name is the cluster's endpoint. */
  servers: names,
  /** The nodes whose pods its own API server reached. */
  peers: names,
  /** The `templateKey` of the pods that responded. */
  templates: names,
  /** Its own API server could not be addressed, so `peers` were reached through the cluster's endpoint. */
  usesEndpoint: optionalFlag,
});

export const pathBaselineSchema = z.object({
  paths: validItems(z.enum(pathNames)),
  /** The workloads whose pods on other nodes responded. */
  targets: names,
});

export const nodeBaselineSchema = z.object({
  /** Milliseconds since 1970. */
  at: z.int(),
  /** The boot that the change ends. */
  bootId: word,
  network: orAbsent(networkBaselineSchema),
  fromPods: orAbsent(pathBaselineSchema),
  inventory: orAbsent(inventorySchema),
  /** The pressure conditions that it had already. */
  pressure: orAbsent(validItems(z.enum(pressureConditions))),
  /** Those that worked when the run started. */
  endpoints: orAbsent(validItems(z.enum(endpointNames))),
});

export const verifiedSchema = z.object({
  /** The cluster's time when the node returned to service, or just before its kubelet was patched, if known. */
  at: orAbsent(z.int()),
  bootId: word,
  systemUuid: z.string().max(256),
  /** The `templateKey` of pods that were failing without the change, unless another node's entry lists them. */
  unhealthy: validItems(template),
});

export const rollbackSchema = z.object({
  /** The error that caused it. */
  code: word,
  /** The boot that it ends, with that boot's Talos version and `configurationDigest`. */
  bootId: word,
  version,
  configuration: orAbsent(word),
  /** The node's workloads had recovered before the failure. */
  hasPassed: z.boolean(),
  /** The node may have received the request. */
  isRequested: z.boolean(),
});

const tag = z.string().regex(/^\w[\w.-]{0,127}(?:@sha\d{3}:[0-9a-f]{64,128})?$/);

export const patchSchema = z.object({
  kind: z.enum(patchKinds),
  /**
   * The tag and digest that each changed image had, such as `v1.34.1-fat`. The repository is never stored, so that
   * write access to the Lease is not enough to choose what a node runs.
   */
  previousTags: z.partialRecord(z.enum(["kubelet", ...controlPlaneNames]), tag),
  /** The pressure conditions that the node had already. */
  pressure: orAbsent(z.array(z.enum(pressureConditions))),
  /** Its pods have stayed ready for as long as their probes need to fail. */
  isWatched: optionalFlag,
  /** The machine configuration was seen with the new images. */
  isApplied: optionalFlag,
});

/** A patch leaves the fields that describe a boot empty. */
const change = z.object({
  node: word,
  isControlPlane: flag,
  /** The version that the changed part had. */
  from: version,
  /** The Talos image that the hop installs; empty if it installs none. */
  image: z.string(),
  /** Present if the boot activates a staged machine configuration. `previous` locates the backup of the one before. */
  staged: orAbsent(
    z.object({ fields: z.string().max(1_024), previous: orAbsent(z.string().max(4_096)) }),
  ),
  /** The `configurationDigest` before the boot. */
  configuration: orAbsent(word),
  /** Present if its etcd member moves to another minor. */
  etcd: orAbsent(z.object({ from: version, to: version })),
  /** Absent unless the hop changes the schematic. */
  schematic: orAbsent(word),
  /** The extensions of `schematic`. */
  extensions: orAbsent(validItems(z.string())),
  /** Distinguishes the machine from one that replaces it under its name. Absent if it was not observed. */
  systemUuid: orAbsent(word),
  /** Identifies a board whose UUID changes with the upgrade. */
  nodeId: orAbsent(word),
  /** A run failed because of it, so retries repeat the advice to roll it back. */
  hasFailed: optionalFlag,
  /** It had passed, and then a run found evidence against it, such as a failing health check. */
  isSuspect: optionalFlag,
  /** Present once it has passed its verification. */
  verified: orAbsent(verifiedSchema),
  /** Absent for a reboot that changes nothing, and if no baseline was taken. */
  before: orAbsent(nodeBaselineSchema),
  /** The digest of the copy of this entry on its Node, which may be older. */
  copy: orAbsent(z.string().max(64)),
  /** The Kubernetes versions with which its rollback was found to be possible. */
  reversibleWith: orAbsent(z.string().max(256)),
  /** Present from the start of its rollback until the result has been verified. */
  rollback: orAbsent(rollbackSchema),
});

const patchEntrySchema = change.extend({ patched: patchSchema });

export const entrySchema = change.extend({
  /** Present unless the change is a boot. */
  patched: orAbsent(patchSchema),
  /** In a Talos hop, present while the node has the new kubelet from a run. Its version is that of the hop's `kubernetes`. */
  kubelet: orAbsent(
    patchEntrySchema.pick({ from: true, patched: true, hasFailed: true, rollback: true }),
  ),
});

/** The entries of patches. Any other is dropped. */
export const patchEntriesSchema = validItems<z.output<typeof entrySchema>>(patchEntrySchema);
