import { configMergeCommand } from "../errors/commands";
import { msg } from "../errors/message";
import { allowEntries, coversDowngrade, forThisUpgrade } from "../model/allow";
import type { Finding, Planned } from "../model/plan";
import type { AllowEntry, Request, ScopedRequest } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { BegunHop, Unresolved } from "../model/unresolved";
import { isOlder } from "../model/version";
import { talosDowngrades } from "./path/downgrades";
import { pathRequest } from "./requested";
import { isUpgradeInProgress } from "../model/concurrent-run";
import {
  describeEntries,
  describeRisks,
  lacksVersion,
  splitEntry,
  missingPart,
} from "../errors/allow-entries";

interface PlannedRequest {
  readonly request: ScopedRequest;
  readonly snapshot: ClusterSnapshot;
  readonly planned: Planned;
  readonly findings: readonly Finding[];
  readonly state?: { readonly unresolved: Unresolved };
  /** The cluster in Pulumi's state; undefined if there is none, or if it is not known. */
  readonly storedUid: string | undefined;
}

/** The entries of `allow` whose occasion has passed, and what those in force permit in the pending upgrade. */
export function allowFindings(input: PlannedRequest): readonly Finding[] {
  const { request, snapshot, planned } = input;
  // Such a plan may lack the change that needs the entry.
  if (planned.kind === "refused" || snapshot.unreadable.length > 0) return [];
  if (isUpgradeInProgress(input.findings)) return [];
  const unused = request.allow.filter((entry) => isUnused(entry, input)).map(({ text }) => text);
  const inForce = allowEntries(request).filter(
    (entry) => !unused.includes(entry) && !missingPart(entry),
  );
  return [
    ...(unused.length === 0 ? [] : [unusedFinding(unused, request)]),
    ...(planned.plan.hops.length === 0 ? [] : inForceFindings(inForce, request)),
  ];
}

function isUnused(entry: AllowEntry, input: PlannedRequest): boolean {
  const { name, subject, version } = entry;
  const { request, snapshot, planned, state } = input;
  const { hops, changes } = planned.plan;
  // With a pending hop, the preflight checks report it.
  if (missingPart(entry.text) !== undefined) return hops.length === 0;
  if (version !== undefined) {
    if (changes.length > 0 || state?.unresolved.isUnverified === true) return !entry.isInForce;
    return name !== "cluster-changed" || input.storedUid === snapshot.clusterUid;
  }
  if (name === "downgrade-from") {
    const downgrades = talosDowngrades(pathRequest(snapshot, request));
    return !downgrades.some((each) => coversDowngrade(subject, each));
  }
  if (name === "repair-from") return !hops.some(({ repairs }) => repairs?.includes(subject));
  // Only the preflight checks know whether a workload exists.
  if (["retry-fallback", "retry-configuration", "lose-data"].includes(name)) return false;
  return subject !== "" && changes.length === 0;
}

function unusedFinding(unused: readonly string[], request: Request): Finding {
  const permitted = unused.flatMap((entry) => {
    const { kind, subject, version } = splitEntry(entry);
    return (version === undefined && !missingPart(entry) && kind?.permits(subject)) || [];
  });
  const later = permitted.length === 0 ? "" : ` A later run could ${permitted.join(", or ")}.`;
  const command = configMergeCommand("allow", allowEntries(request), unused);
  return {
    code: "allow-unused",
    severity: "warning",
    message: `allow has ${quoted(unused)}, which nothing needs now.${later}`,
    remedy: msg`Remove ${unused.length === 1 ? "it" : "them"}: ${command}`,
  };
}

/** The plan or another finding shows the other entries wherever they apply. These act only during the run. */
function inForceFindings(entries: readonly string[], request: Request): readonly Finding[] {
  const silent = entries.filter((entry) => {
    const { name, kind } = splitEntry(entry);
    return kind?.lifetime === "way-back" || name === "unproven-backup" || name === "accept-loss";
  });
  if (silent.length === 0) return [];
  const lasting = silent.filter(lacksVersion);
  const limited = [...allowEntries(request), ...forThisUpgrade(request, lasting)];
  return [
    {
      code: "allow-in-force",
      severity: lasting.length === 0 ? "note" : "warning",
      message: `allow has ${quoted(silent)}, which lets a run ${describeEntries(silent)}. ${describeRisks(silent)}`,
      summary: `allow lets a run ${describeEntries(silent, 3)}. ${describeRisks(silent)}`,
      remedy:
        lasting.length === 0
          ? "No action is needed."
          : msg`Remove what an earlier upgrade has left. To limit the rest to this upgrade: ${configMergeCommand("allow", limited, lasting)}`,
    },
  ];
}

function quoted(entries: readonly string[]): string {
  return entries.map((entry) => `"${entry}"`).join(", ");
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
  if (isDowngrading) return request;
  const running = new Set(nodes.map(({ talosVersion }) => talosVersion));
  const isLeftOver = ({ name, subject }: AllowEntry): boolean =>
    name === "downgrade-from" && !running.has(subject);
  const allow = request.allow.map((each) =>
    isLeftOver(each) ? { ...each, isInForce: false } : each,
  );
  return { ...request, allow };
}
