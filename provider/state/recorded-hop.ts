import { z } from "zod";
import { components } from "../model/gate";
import { origins } from "../model/regression";
import { type BegunHop, ipFamilies } from "../model/unresolved";
import { unpackHop } from "./fit-hop";
import { flag, names, orAbsent, template, validItems, version, word } from "./lenient-schemas";
import { entrySchema, patchedNodeSchema } from "./recorded-nodes";
import { convertVerdicts, regressionsSchema } from "./recorded-regressions";
import { workloadRolloutsSchema } from "./recorded-rollouts";

const maxNodes = 1_000;
const maxUpgrades = 32;

export const targetSchema = z.object({ talos: orAbsent(version), kubernetes: orAbsent(version) });

const checks = validItems(z.union([z.string().max(64), z.number()]));

const upgrade = z.object({ kind: z.enum(components), from: version, to: version });

/** The failed hop that a rollback of release 0.6.0 undoes. */
const revertedHop = z.object({
  kind: z.enum(components),
  failed: version,
  from: orAbsent(version),
  nodes: validItems(
    z.object({ node: word, from: version, systemUuid: orAbsent(word), nodeId: orAbsent(word) }),
  ),
});

export type RevertedHop = z.infer<typeof revertedHop>;

const dataPath = z.object({
  unsynced: validItems(z.enum(ipFamilies)),
  workloads: names,
  isolatedNodes: names,
  reachedNodes: orAbsent(names),
  hasHealthPort: orAbsent(z.boolean()),
});

const earlierFailures = z.object({
  nodes: validItems(word),
  regressions: validItems(template),
  workloads: validItems(template).exactOptional(),
  dataPath: dataPath.exactOptional(),
});

const kubernetesChange = z.object({
  from: version,
  to: version,
  replaces: orAbsent(version),
  at: orAbsent(z.int()),
  controlPlane: validItems(patchedNodeSchema),
  rollouts: workloadRolloutsSchema,
  dataPath: orAbsent(dataPath),
  wasRetried: orAbsent(z.literal(true)),
});

const declaredRepair = z.object({
  kind: z.enum(components),
  nodes: validItems(word),
  workloads: validItems(template),
});

/** `failure` is null if there was none, and absent in the records of earlier releases. */
const unpackedHop = z.object({
  kind: z.enum([...components, "reboot"]),
  to: version,
  from: orAbsent(version),
  stack: orAbsent(z.string().max(512)),
  upgrades: orAbsent(z.array(upgrade).transform((all) => all.slice(0, maxUpgrades))),
  reverts: orAbsent(revertedHop),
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
  failure: orAbsent(z.object({ checks: checks.optional() }).nullable()),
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
    }),
  ).optional(),
  futileTests: validItems(z.enum(origins)).optional(),
  rescuedTemplates: orAbsent(z.array(template)),
  needsSoakWithPods: orAbsent(z.literal(true)),
  wasCleared: orAbsent(z.literal(true)),
  isControlPlaneVerified: orAbsent(z.literal(true)),
  /** Where releases up to 0.10.0 stored `nodes`, if they were patched. */
  patchedNodes: validItems(patchedNodeSchema).optional(),
  kubernetes: orAbsent(kubernetesChange),
  afterKubernetes: orAbsent(version),
  soak: orAbsent(z.object({ node: word, since: orAbsent(z.int()) })),
});

export const hopSchema = z.preprocess(unpackHop, unpackedHop);

/** Earlier releases recorded only that the run failed, which then counts for its hop. */
export function readHop(
  { failure, reverts, patchedNodes, ...stored }: z.infer<typeof hopSchema>,
  hasRunFailed: boolean,
): BegunHop {
  const converted = stored.nodes.flatMap(convertVerdicts);
  const changed = patchedNodes?.slice(-maxNodes) ?? stored.nodes;
  const nodes = changed.map(({ fault: _fault, loss: _loss, ...node }) => node);
  const hop = separateControlPlane({
    ...stored,
    nodes,
    ...(converted.length > 0 && { regressions: converted }),
  });
  if (reverts !== undefined)
    return { ...hop, upgrades: revertedUpgrades(reverts), failure: failure ?? { checks: [] } };
  const known = failure === undefined && hasRunFailed ? {} : failure;
  return known ? { ...hop, failure: known } : hop;
}

function revertedUpgrades(hop: RevertedHop): BegunHop["upgrades"] {
  const starts = new Set([hop, ...hop.nodes].flatMap(({ from }) => from ?? []));
  return [...starts].map((from) => ({ kind: hop.kind, from, to: hop.failed }));
}

/** Version 0.6.0 listed the patches of the control plane among the nodes, until the first kubelet changed. */
function separateControlPlane(hop: BegunHop): BegunHop {
  const first = hop.nodes.find(({ patched }) => patched !== undefined);
  if (first === undefined || hop.kubernetes !== undefined) return hop;
  const controlPlane = hop.nodes.filter(({ patched }) => patched?.kind === "control-plane");
  const nodes = hop.nodes.filter((each) => !controlPlane.includes(each));
  const kubernetes = { from: first.from, to: hop.to, controlPlane, rollouts: [] };
  return {
    ...hop,
    nodes,
    kubernetes: { ...kubernetes, ...(hop.wasCleared && { wasRetried: true }) },
  };
}
