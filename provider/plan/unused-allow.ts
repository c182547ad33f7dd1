import { configMergeCommand } from "../errors/commands";
import { msg } from "../errors/message";
import {
  allowEntries,
  coversDowngrade,
  downgradeEntry,
  lossEntry,
  overruleEntry,
  repairEntry,
} from "../model/allow";
import type { Finding, Planned } from "../model/plan";
import type { Hazard, Request, Overrule } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { BegunHop, Unresolved } from "../model/unresolved";
import { isOlder } from "../model/version";
import { talosDowngrades } from "./path/downgrades";
import { pathRequest } from "./requested";
import { isUpgradeInProgress } from "../model/concurrent-run";
import { activeOverrules } from "./overruled";

/** The hazards that are accepted for one occasion, and what a later run would do if they stayed. */
const oneTimeHazards: Partial<Readonly<Record<Hazard, string>>> = {
  downgrade: "undo any manual upgrade",
  "cluster-changed": "upgrade whichever cluster the talosconfig points to",
  "unproven-backup": "continue without a verified backup",
  "generic-image": "remove system extensions",
  "downgrade-manifests": "downgrade add-ons",
  "manual-step": "start an upgrade that needs a manual step",
};

interface PlannedRequest {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  readonly planned: Planned;
  readonly findings: readonly Finding[];
  readonly state?: { readonly unresolved: Unresolved };
  /** The cluster in Pulumi's state; undefined if there is none, or if it is not known. */
  readonly storedUid: string | undefined;
}

/** One warning for the entries of `allow` whose occasion has passed. */
export function unusedAllowFindings(input: PlannedRequest): readonly Finding[] {
  const { request, snapshot, planned } = input;
  // Such a plan may lack the change that needs the entry.
  if (planned.kind === "refused" || snapshot.unreadable.length > 0) return [];
  if (isUpgradeInProgress(input.findings)) return [];
  const risks = new Map<string, string>();
  for (const hazard of request.allow) {
    const risk = oneTimeHazards[hazard];
    if (risk !== undefined && !mayBeNeeded(hazard, input)) risks.set(hazard, risk);
  }
  for (const version of request.downgradeFrom ?? []) {
    const downgrades = talosDowngrades(pathRequest(snapshot, request));
    if (downgrades.some((each) => coversDowngrade(version, each))) continue;
    risks.set(downgradeEntry(version), `undo a manual upgrade to Talos ${version}`);
  }
  for (const version of request.repairFrom ?? []) {
    if (planned.plan.hops.some(({ repairs }) => repairs?.includes(version))) continue;
    risks.set(repairEntry(version), `upgrade an unhealthy cluster that runs ${version}`);
  }
  for (const overrule of unusedOverrules(input))
    risks.set(overruleEntry(overrule), `ignore ${overrule.name} with ${overrule.version}`);
  if (planned.plan.changes.length === 0) {
    for (const workload of request.loseWorkloads ?? [])
      risks.set(lossEntry(workload), `leave ${workload} down`);
    for (const entry of request.acceptedLosses ?? [])
      risks.set(entry, "spread a change that degrades nodes");
    for (const entry of request.resetManifests ?? [])
      risks.set(entry, "erase new edits of that object");
  }
  if (risks.size === 0) return [];
  const unused = [...risks.keys()];
  const names = unused.map((name) => `"${name}"`).join(", ");
  const command = configMergeCommand("allow", allowEntries(request), unused);
  return [
    {
      code: "allow-unused",
      severity: "warning",
      message: `allow has ${names}, which nothing needs now. A later run could ${[...risks.values()].join(", or ")}.`,
      remedy: msg`Remove ${unused.length === 1 ? "it" : "them"}: ${command}`,
    },
  ];
}

function unusedOverrules({
  request,
  planned: { plan },
  state,
}: PlannedRequest): readonly Overrule[] {
  const unresolved = state?.unresolved;
  const isIdle = plan.changes.length === 0 && unresolved?.isUnverified !== true;
  const active = isIdle ? [] : activeOverrules({ request, plan, unresolved });
  return request.overrules?.filter((each) => !active.includes(each)) ?? [];
}

function mayBeNeeded(hazard: Hazard, { snapshot, planned, storedUid }: PlannedRequest): boolean {
  if (hazard === "cluster-changed") return storedUid !== snapshot.clusterUid;
  if (hazard === "downgrade") return planned.plan.hazards.includes(hazard);
  // Only the preflight checks or the run find out whether a change needs the others.
  return planned.plan.changes.length > 0;
}

/**
 * The request without the `downgrade-from` entries of versions that no node runs. Such an entry covers the minors below
 * it only for a downgrade that has begun, which may have a Kubernetes hop between its Talos hops.
 */
export function withCurrentDowngrades(
  request: Request,
  { nodes }: ClusterSnapshot,
  lastHop: BegunHop | undefined,
): Request {
  const isDowngrading =
    lastHop?.kind === "kubernetes" ||
    lastHop?.nodes.some(({ from }) => isOlder(lastHop.to, from)) === true;
  if (request.downgradeFrom === undefined || isDowngrading) return request;
  const running = new Set(nodes.map(({ talosVersion }) => talosVersion));
  return {
    ...request,
    downgradeFrom: request.downgradeFrom.filter((version) => running.has(version)),
  };
}
