// What the run record stores of the last hop, grouped by how long each fact lasts.
import { z } from "zod";
import { components } from "../gate";
import { maxSecondTryMs, origins, signalNames } from "../regression";
import { entrySchema } from "./entry-schema";
import { dataPathSchema, kubernetesChangeSchema } from "./kubernetes-schema";
import {
  flag,
  optionalFlag,
  orAbsent,
  template,
  validItems,
  version,
  word,
} from "./lenient-schemas";
import { regressionsSchema, unsteadyTemplatesSchema } from "./regression-schema";

const maxNodes = 1_000;
const maxUpgrades = 32;

export const targetSchema = z.object({ talos: orAbsent(version), kubernetes: orAbsent(version) });

export const upgradeSchema = z.object({ kind: z.enum(components), from: version, to: version });

const hopKind = z.enum([...components, "reboot"]);

/** Each is a `CheckRef`. */
const checks = validItems(z.string().max(64));

export const secondTrySchema = z.object({
  /** The node that failed first. Absent if the failure was one of the whole cluster. */
  node: orAbsent(word),
  /** How long it is observed. */
  watchMs: z.number().min(0).max(maxSecondTryMs),
  /** The hop that repeats the change. Absent until the rollback has shown that the change gets another try. */
  hop: orAbsent(z.object({ kind: hopKind, to: version })),
  /** The cluster's time at which the watch began. */
  since: orAbsent(z.int()),
});

export const declaredRepairSchema = z.object({
  kind: z.enum(components),
  /** The nodes that were unhealthy. */
  nodes: validItems(word),
  /** The `workloadKey` of each workload that had a failing pod. */
  workloads: validItems(template),
});

export const earlierFailuresSchema = z.object({
  /** The nodes that were unhealthy. */
  nodes: validItems(word),
  /** The subjects of the recorded regressions. */
  regressions: validItems(template),
  /** In a Kubernetes hop, the keys of what was missing from the workload baselines. Absent if they are too many. */
  workloads: validItems(template).exactOptional(),
  /** In a Kubernetes hop, how the data path worked then. */
  dataPath: dataPathSchema.exactOptional(),
});

export const upgradeFactsSchema = z.object({
  /** The stack that ran it, as `project/stack`. Absent if it is unknown. */
  stack: orAbsent(z.string().max(512)),
  /** Every upgrade that this stack has begun since its last success, including this hop's, oldest first. */
  upgrades: orAbsent(z.array(upgradeSchema).transform((all) => all.slice(0, maxUpgrades))),
  /** The newest version of each component that was requested when its last hop began. */
  goal: targetSchema.catch({}),
  /** The cluster's time before the first drain or change of the upgrade, in all its hops, if known. */
  upgradeBeganAt: orAbsent(z.int()),
  /** What a Kubernetes hop has changed for all nodes. The Talos hop that follows keeps it, because it stays a suspect. */
  kubernetes: orAbsent(kubernetesChangeSchema),
  /** What has failed with this change, or with one that it replaces, and has not been cleared. */
  regressions: regressionsSchema.optional(),
  /** The `templateKey` of pods that have recovered once on an unchanged node, which proved nothing. */
  rescuedTemplates: orAbsent(z.array(template)),
  /** The `templateKey` of all pods that did not work without the change. Absent if they are unknown, or too many. */
  failingTemplates: orAbsent(z.array(template)),
  unsteadyTemplates: unsteadyTemplatesSchema.optional(),
  /** What the next try must repeat of the last failure that was rolled back. Removed once that try has passed. */
  secondTry: orAbsent(secondTrySchema),
  /** The signals whose failures have been rolled back without a hold. Absent if there are none, or they are unknown. */
  retriedSignals: validItems(z.enum(signalNames)).optional(),
  /** The control-plane nodes whose own API server responded to a run before their change. */
  respondingServers: orAbsent(z.array(word)),
  /** Present from the first hop of a repair that `repair-from` has declared. */
  declaredRepair: orAbsent(declaredRepairSchema),
  /** `namespace/name` of the PodDisruptionBudgets that a repair has not waited for. They must recover by its end. */
  excusedPdbs: orAbsent(z.array(template)),
  /** Even compressed, the record had no room for all of its lists. */
  isIncomplete: optionalFlag,
});

export const hopFactsSchema = z.object({
  kind: hopKind,
  to: version,
  /** The version that its first change started from, if known. */
  from: orAbsent(version),
  /** False for a rollback, and for a change of the image alone. */
  isUpgrade: flag,
  /** The version that it replaces. */
  replaces: orAbsent(version),
  /** The Kubernetes version that the same upgrade installed before this hop. */
  afterKubernetes: orAbsent(version),
  /** The nodes whose Talos or kubelet upgrade was started, oldest first. */
  nodes: validItems(entrySchema).transform((nodes) => nodes.slice(-maxNodes)),
  /**
   * The digests of the entries that are stored on their Nodes, and are missing from `nodes`. A `-` marks the position of
   * the next entry of `nodes`.
   */
  onNodes: orAbsent(z.array(z.string().max(64)).max(4 * maxNodes)),
  /** The last soak period had no application's pod to watch, so another one is due. */
  needsSoakWithPods: optionalFlag,
  /** Its nodes have activated staged configurations that are in no `ConfigurationRollout`. The planner derives those. */
  areRolloutsUnknown: optionalFlag,
  /** What a rollback in this hop has not cured. From then on, such failures only stop a run. */
  futileTests: validItems(z.enum(origins)).optional(),
  /** A rollback was inconclusive, so the change was not held back. */
  wasCleared: optionalFlag,
  /** In a Kubernetes hop, the manifests are applied and the workloads work, so only kubelets are left. */
  isControlPlaneVerified: optionalFlag,
  /** The soak period that the next node must wait for. `since` is absent until it has started. */
  soak: orAbsent(z.object({ node: word, since: orAbsent(z.int()) })),
});

export const changeFactsSchema = z.object({
  /** It rolls nodes back, or replaces the version of a failed upgrade. */
  isRepair: flag,
  /** The version of the other component that a later hop will replace. */
  precedes: orAbsent(version),
  /** The nodes whose failed machine configuration it replaces, including those that it has yet to reach. */
  misconfigured: orAbsent(z.array(word).transform((nodes) => nodes.slice(0, maxNodes))),
  /** In a Kubernetes hop, the Talos version that was planned to follow. */
  plannedTalos: orAbsent(version),
  /** The health checks that have been failing since before this hop began to repair the cluster. */
  tolerated: checks,
  /** Absent outside a repair, and if the record had no room for it. */
  earlierFailures: orAbsent(earlierFailuresSchema),
  /**
   * Present if a run failed on this hop, or on the one that it repairs. `checks` were failing then. If they are
   * unknown, a repair may tolerate any.
   */
  failure: orAbsent(z.object({ checks: checks.optional() })),
});

export const hopSchema = z.object({
  ...hopFactsSchema.shape,
  ...upgradeFactsSchema.shape,
  ...changeFactsSchema.shape,
});
