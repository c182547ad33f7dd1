import { z } from "zod";
import { components } from "../model/gate";
import { origins, type UnsteadyTemplate } from "../model/regression";
import {
  type BegunHop,
  type BegunUpgrade,
  type ClusterPaths,
  type DataPathBaseline,
  type DeclaredRepair,
  type EarlierFailures,
  ipFamilies,
  type KubernetesChange,
  pathNames,
  type SecondTry,
} from "../model/unresolved";
import { maxSecondTryMs } from "../model/watches";
import { unpackHop } from "./fit-hop";
import {
  flag,
  names,
  orAbsent,
  type ShapeOf,
  template,
  validItems,
  version,
  word,
} from "./lenient-schemas";
import { entrySchema, patchedNodeSchema } from "./recorded-nodes";
import { regressionsSchema } from "./recorded-regressions";
import { workloadRolloutsSchema } from "./recorded-rollouts";

const maxNodes = 1_000;
const maxUpgrades = 32;

export const targetSchema = z.object({ talos: orAbsent(version), kubernetes: orAbsent(version) });

const checks = validItems(z.string().max(64));

const upgrade = z.object({
  kind: z.enum(components),
  from: version,
  to: version,
} satisfies ShapeOf<BegunUpgrade>);

const dataPath = z.object({
  unsynced: validItems(z.enum(ipFamilies)),
  workloads: names,
  isolatedNodes: names,
  reachedNodes: orAbsent(names),
  hasHealthPort: orAbsent(z.boolean()),
  fromPods: orAbsent(
    z.object({
      at: z.int(),
      groups: validItems(
        z.object({ paths: validItems(z.enum(pathNames)), nodes: validItems(word) }),
      ),
      targets: names,
    } satisfies ShapeOf<ClusterPaths>),
  ),
} satisfies ShapeOf<DataPathBaseline>);

const earlierFailures = z.object({
  nodes: validItems(word),
  regressions: validItems(template),
  workloads: validItems(template).exactOptional(),
  dataPath: dataPath.exactOptional(),
} satisfies ShapeOf<EarlierFailures>);

const kubernetesChange = z.object({
  from: version,
  to: version,
  replaces: orAbsent(version),
  at: orAbsent(z.int()),
  controlPlane: validItems(patchedNodeSchema),
  rollouts: workloadRolloutsSchema,
  dataPath: orAbsent(dataPath),
  isVerified: orAbsent(z.literal(true)),
  kubelets: orAbsent(validItems(patchedNodeSchema)),
  wasRetried: orAbsent(z.literal(true)),
} satisfies ShapeOf<KubernetesChange>);

const declaredRepair = z.object({
  kind: z.enum(components),
  nodes: validItems(word),
  workloads: validItems(template),
} satisfies ShapeOf<DeclaredRepair>);

const hopKind = z.enum([...components, "reboot"]);

const secondTry = z.object({
  node: orAbsent(word),
  watchMs: z.number().min(0).max(maxSecondTryMs),
  hop: orAbsent(z.object({ kind: hopKind, to: version })),
  since: orAbsent(z.int()),
} satisfies ShapeOf<SecondTry>);

const unpackedHop = z.object({
  kind: hopKind,
  to: version,
  from: orAbsent(version),
  stack: orAbsent(z.string().max(512)),
  upgrades: orAbsent(z.array(upgrade).transform((all) => all.slice(0, maxUpgrades))),
  upgradeBeganAt: orAbsent(z.int()),
  isUpgrade: flag,
  goal: targetSchema.catch({}),
  isRepair: flag,
  replaces: orAbsent(version),
  precedes: orAbsent(version),
  misconfigured: orAbsent(z.array(word).transform((nodes) => nodes.slice(0, maxNodes))),
  plannedTalos: orAbsent(version),
  tolerated: checks,
  earlierFailures: orAbsent(earlierFailures),
  failure: orAbsent(z.object({ checks: checks.optional() })),
  nodes: validItems(entrySchema).transform((nodes) => nodes.slice(-maxNodes)),
  onNodes: orAbsent(z.array(z.string().max(64)).max(4 * maxNodes)),
  isIncomplete: orAbsent(z.literal(true)),
  respondingServers: orAbsent(z.array(word)),
  declaredRepair: orAbsent(declaredRepair),
  excusedPdbs: orAbsent(z.array(template)),
  regressions: regressionsSchema.optional(),
  failingTemplates: orAbsent(z.array(template)),
  unsteadyTemplates: validItems(
    z.object({
      template,
      runMs: orAbsent(z.number()),
      hasCrashed: orAbsent(z.literal(true)),
      wasBroken: orAbsent(z.literal(true)),
      failsWithoutChange: orAbsent(z.literal(true)),
      hasFailedLate: orAbsent(z.literal(true)),
    } satisfies ShapeOf<UnsteadyTemplate>),
  ).optional(),
  futileTests: validItems(z.enum(origins)).optional(),
  rescuedTemplates: orAbsent(z.array(template)),
  secondTry: orAbsent(secondTry),
  needsSoakWithPods: orAbsent(z.literal(true)),
  areRolloutsUnknown: orAbsent(z.literal(true)),
  wasCleared: orAbsent(z.literal(true)),
  isControlPlaneVerified: orAbsent(z.literal(true)),
  kubernetes: orAbsent(kubernetesChange),
  afterKubernetes: orAbsent(version),
  soak: orAbsent(z.object({ node: word, since: orAbsent(z.int()) })),
} satisfies ShapeOf<BegunHop>);

export const hopSchema: z.ZodType<BegunHop> = z.preprocess(unpackHop, unpackedHop);
