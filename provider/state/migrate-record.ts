// The only module that knows version 1 of the run record, which releases up to 0.10.0 wrote in several shapes.
import { z } from "zod";
import type { ConfigurationRollout } from "../model/configuration-rollout";
import { type Fields, fieldsOf } from "../model/fields";
import { components, type TargetVersions } from "../model/gate";
import { patchEntriesSchema } from "../model/record/entry-schema";
import {
  flag,
  orAbsent,
  template,
  validItems,
  version,
  word,
} from "../model/record/lenient-schemas";
import { type Evidence, lossSignals, type Regression } from "../model/regression";
import {
  type BackupPoint,
  type BegunHop,
  type BegunUpgrade,
  unidentifiedCheck,
} from "../model/unresolved";
import { isOlder } from "../model/version";
import { unpackHop } from "./fit-hop";

const maxNodes = 1_000;

/** The parts of a run record that the migration reads or changes. */
interface Migrated {
  readonly hop?: BegunHop | undefined;
  readonly failure?: string | undefined;
  readonly step?: { readonly name: string } | undefined;
  readonly backupPoint?: BackupPoint | undefined;
  readonly target?: TargetVersions | undefined;
  readonly isTargetUnknown?: true | undefined;
  readonly rollouts?: readonly ConfigurationRollout[] | undefined;
}

/**
 * Converts a record of version 1. `record` has the fields that both versions share, and `stored` is its JSON.
 *
 * The entries of nodes must stay as they are, because the record finds their copies on the Nodes by digest.
 */
export function migrateFromVersion1<Parsed extends Migrated>(
  record: Parsed,
  stored: Fields,
): Parsed {
  const { hop, failure, step, backupPoint, target, rollouts = [] } = record;
  // Releases that recorded no hop recorded no `backupPoint` either.
  const wasUpgrading = backupPoint === undefined && upgradeSteps.includes(step?.name ?? "");
  const migrated = hop && migrateHop(hop, stored["hop"], failure !== undefined);
  // Release 0.3.0 activated staged configurations without recording their rollout.
  const lacksRollouts = rollouts.length === 0 && migrated?.nodes.some(({ staged }) => staged);
  return {
    ...record,
    ...(wasUpgrading && target === undefined && { isTargetUnknown: true }),
    ...(migrated && { hop: lacksRollouts ? { ...migrated, areRolloutsUnknown: true } : migrated }),
  };
}

/** The steps in which releases that recorded no hop changed versions. */
const upgradeSteps = ["upgrade-kubernetes", "upgrade-control-plane-nodes", "upgrade-workers"];

function migrateHop(shared: BegunHop, stored: unknown, hasRunFailed: boolean): BegunHop {
  const old = oldHopSchema.parse(fieldsOf(unpackHop(stored)));
  const regressions = old.nodes.flatMap(convertVerdicts);
  const hop = separateControlPlane({
    ...shared,
    nodes: old.patchedNodes?.slice(-maxNodes) ?? shared.nodes,
    tolerated: old.tolerated,
    ...(shared.failure?.checks && { failure: { checks: old.failure?.checks } }),
    ...(regressions.length > 0 && { regressions }),
  });
  return withFailure({ ...hop, upgrades: hop.upgrades ?? inferUpgrades(hop) }, old, hasRunFailed);
}

/** For a release that recorded only the last hop of an update. */
function inferUpgrades({ kind, from, to, nodes }: BegunHop): readonly BegunUpgrade[] {
  if (kind === "reboot") return [];
  const starts = new Set([from ?? to, ...nodes.map((node) => node.from)]);
  return [...starts]
    .filter((start) => isOlder(start, to))
    .map((start) => ({ kind, from: start, to }));
}

/** What 0.5.0 stored on a changed node instead of regressions. */
const verdictsSchema = z.object({
  node: word,
  fault: orAbsent(z.object({ template, isNodeBound: flag })),
  loss: orAbsent(z.object({ signal: z.enum(lossSignals), isGuilty: flag })),
});

/** Early releases stored a health check's index in the request, which an edit of the stack may have changed since. */
const checksSchema = validItems(
  z.union([z.string().max(64), z.number().transform(() => unidentifiedCheck)]),
);

/** The fields of a hop that version 2 lacks, or stores differently. */
const oldHopSchema = z.object({
  nodes: validItems(verdictsSchema),
  /** Held the entries in place of `nodes`, if they were patches. */
  patchedNodes: patchEntriesSchema.optional(),
  tolerated: checksSchema,
  /** Null if there was none. If it is absent, the release recorded only that the run failed. */
  failure: orAbsent(z.object({ checks: checksSchema.optional() }).nullable()),
  /** The failed hop that a rollback of 0.6.0 undoes. */
  reverts: orAbsent(
    z.object({
      kind: z.enum(components),
      failed: version,
      from: orAbsent(version),
      nodes: validItems(z.object({ from: version })),
    }),
  ),
});

function withFailure(
  { failure: parsed, ...hop }: BegunHop,
  { failure, reverts }: z.infer<typeof oldHopSchema>,
  hasRunFailed: boolean,
): BegunHop {
  if (reverts === undefined) {
    const known = failure === undefined && hasRunFailed ? {} : parsed;
    return known ? { ...hop, failure: known } : hop;
  }
  const starts = new Set([reverts, ...reverts.nodes].flatMap(({ from }) => from ?? []));
  const upgrades = [...starts].map((from) => ({ kind: reverts.kind, from, to: reverts.failed }));
  return { ...hop, upgrades, failure: parsed ?? { checks: [] } };
}

function convertVerdicts({
  node,
  fault,
  loss,
}: z.infer<typeof verdictsSchema>): readonly Regression[] {
  const guilty: Evidence = { withChange: "keeps-failing", withoutChange: "works" };
  const regressions: Regression[] = [];
  if (fault !== undefined)
    regressions.push({
      signal: "pods",
      subject: fault.template,
      nodes: [node],
      symptom: `a pod of ${fault.template} has failed`,
      impact: fault.isNodeBound ? "node" : "workload",
      evidence: guilty,
    });
  if (loss !== undefined)
    regressions.push({
      signal: loss.signal,
      subject: node,
      nodes: [node],
      symptom: `the node has lost its ${loss.signal}`,
      impact: "node",
      evidence: loss.isGuilty ? guilty : { ...guilty, withoutChange: "untested" },
    });
  return regressions;
}

/** Release 0.6.0 listed the patches of the control plane among the nodes, until the first kubelet changed. */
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
