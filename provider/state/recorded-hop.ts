import { z } from "zod";
import { components } from "../model/gate";
import { origins, type UnsteadyTemplate } from "../model/regression";
import {
  type BegunHop,
  type EarlierFailures,
  endpointNames,
  lossSignals,
  ipFamilies,
} from "../model/unresolved";
import { parseVersion } from "../model/version";
import { inventorySchema } from "./inventory-schema";
import { orAbsent, validItems } from "./lenient-schemas";
import { convertVerdicts, fitRegressions, regressionsSchema } from "./recorded-regressions";
import { pressureConditions } from "../model/pressure";
import { controlPlaneNames } from "../model/node";
import { patchKinds } from "../model/fallback";
import { fitRollouts, workloadRolloutsSchema } from "./recorded-rollouts";

const maxNodes = 64;
const maxUpgrades = 32;
/** A quarter of the run record. */
const maxLength = 16_384;
/** The newest nodes may not have been compared with their baselines yet. */
const keptBaselines = 4;
const maxTemplatesLength = 2_048;

export const version = z.string().transform(parseVersion).pipe(z.string());
export const targetSchema = z.object({ talos: orAbsent(version), kubernetes: orAbsent(version) });
export const flag = z.boolean().catch(false);

/** For text that becomes part of a printed command. */
const word = z.string().regex(/^[\w.-]{1,253}$/);
const template = z.string().max(1_024);
const checks = validItems(z.union([z.string().max(64), z.number()]));

const names = z.array(z.string().max(1_024)).max(16);
const baseline = z.object({
  at: z.int(),
  bootId: word,
  network: orAbsent(
    z.object({
      servers: names,
      peers: names,
      templates: names,
      usesEndpoint: orAbsent(z.literal(true)),
    }),
  ),
  inventory: orAbsent(inventorySchema),
  pressure: orAbsent(validItems(z.enum(pressureConditions))),
  endpoints: orAbsent(validItems(z.enum(endpointNames))),
});

const changedNode = z.object({
  node: word,
  isControlPlane: flag,
  from: version,
  image: z.string(),
  staged: orAbsent(
    z.object({ fields: z.string().max(1_024), previous: orAbsent(z.string().max(4_096)) }),
  ),
  configuration: orAbsent(word),
  etcd: orAbsent(z.object({ from: version, to: version })),
  schematic: orAbsent(word),
  extensions: orAbsent(validItems(z.string())),
  systemUuid: orAbsent(word),
  nodeId: orAbsent(word),
  hasFailed: orAbsent(z.literal(true)),
  isSuspect: orAbsent(z.literal(true)),
  verified: orAbsent(
    z.object({ bootId: word, systemUuid: z.string().max(256), unhealthy: validItems(template) }),
  ),
  fault: orAbsent(z.object({ template, isNodeBound: flag })),
  before: orAbsent(baseline),
  loss: orAbsent(z.object({ signal: z.enum(lossSignals), isGuilty: flag })),
  reversibleWith: orAbsent(z.string().max(256)),
  rollback: orAbsent(
    z.object({
      code: word,
      bootId: word,
      version,
      configuration: orAbsent(word),
      hasPassed: z.boolean(),
      isRequested: z.boolean(),
    }),
  ),
});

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

const tag = z.string().regex(/^\w[\w.-]{0,127}(?:@sha\d{3}:[0-9a-f]{64,128})?$/);

const patchedNode = changedNode.extend({
  patched: z.object({
    kind: z.enum(patchKinds),
    previousTags: z.partialRecord(z.enum(["kubelet", ...controlPlaneNames]), tag),
    pressure: orAbsent(z.array(z.enum(pressureConditions))),
    isWatched: orAbsent(z.literal(true)),
    isApplied: orAbsent(z.literal(true)),
  }),
});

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
  controlPlane: validItems(patchedNode),
  rollouts: workloadRolloutsSchema,
  dataPath: orAbsent(dataPath),
  wasRetried: orAbsent(z.literal(true)),
});

/** `failure` is null if there was none, and absent in the records of earlier releases. */
export const hopSchema = z.object({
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
  nodes: validItems(changedNode).transform((nodes) => nodes.slice(-maxNodes)),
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
  wasCleared: orAbsent(z.literal(true)),
  isControlPlaneVerified: orAbsent(z.literal(true)),
  patchedNodes: validItems(patchedNode).optional(),
  kubernetes: orAbsent(kubernetesChange),
  afterKubernetes: orAbsent(version),
  soak: orAbsent(z.object({ node: word, since: orAbsent(z.int()) })),
});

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

interface StoredHop extends Omit<BegunHop, "failure"> {
  readonly failure: NonNullable<BegunHop["failure"]> | null;
  /** The nodes of a Kubernetes hop. In `nodes`, earlier releases would take their versions for those of Talos. */
  readonly patchedNodes?: BegunHop["nodes"];
}

/** Drops the baselines of the oldest healthy nodes, and then the oldest nodes, until the hop fits into the run record. */
export function fitHop(hop: BegunHop): StoredHop {
  const fitted = { ...hop, failure: hop.failure ?? null, nodes: hop.nodes.slice(-maxNodes) };
  if (hop.regressions !== undefined) fitted.regressions = fitRegressions(hop.regressions);
  if (hop.kubernetes !== undefined)
    fitted.kubernetes = { ...hop.kubernetes, rollouts: fitRollouts(hop.kubernetes.rollouts) };
  // An incomplete list would mean that the other templates have worked.
  if (JSON.stringify(hop.failingTemplates ?? []).length > maxTemplatesLength)
    delete fitted.failingTemplates;
  if (hop.unsteadyTemplates) fitted.unsteadyTemplates = fitUnsteady(hop.unsteadyTemplates);
  if (hop.earlierFailures) fitted.earlierFailures = fitEarlierFailures(hop.earlierFailures);
  const failing = new Set(fitted.regressions?.flatMap(({ nodes }) => nodes));
  let excess = JSON.stringify(fitted).length - maxLength;
  for (const [index, { before, ...node }] of fitted.nodes.slice(0, -keptBaselines).entries()) {
    if (excess <= 0 || before === undefined || failing.has(node.node)) continue;
    fitted.nodes[index] = node;
    excess -= JSON.stringify(before).length;
  }
  while (fitted.nodes.length > 0 && JSON.stringify(fitted).length > maxLength) {
    // A node with a regression holds the hop back, so it goes last.
    const oldest = fitted.nodes.findIndex(({ node }) => !failing.has(node));
    fitted.nodes.splice(Math.max(0, oldest), 1);
  }
  const isPatched = fitted.nodes.some(({ patched }) => patched !== undefined);
  return isPatched ? { ...fitted, nodes: [], patchedNodes: fitted.nodes } : fitted;
}

/** An incomplete list would make old failures look new, and block the repair. What is left out, the next job measures again. */
function fitEarlierFailures(all: EarlierFailures): EarlierFailures | undefined {
  const { workloads: _workloads, ...others } = all;
  return [all, others].find((each) => JSON.stringify(each).length <= 2 * maxTemplatesLength);
}

/** Those that only flap are dropped first, and then those whose pods may show by themselves that they were broken. */
function fitUnsteady(all: readonly UnsteadyTemplate[]): readonly UnsteadyTemplate[] {
  const rank = (each: UnsteadyTemplate): number => {
    if (each.failsWithoutChange || each.hasFailedLate) return 0;
    if (each.runMs !== undefined) return 1;
    return each.wasBroken ? 2 : 3;
  };
  let length = 0;
  return all
    .toSorted((left, right) => rank(left) - rank(right))
    .filter((each) => {
      length += JSON.stringify(each).length;
      return length <= maxTemplatesLength;
    });
}
