import type { Fallback } from "../../model/fallback";
import type { Gate, VersionHistory } from "../../model/gate";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { LastUpgrade, LiveState, UpgradeReport } from "../../model/state";
import { lowestVersion, parseVersion } from "../../model/version";
import { lowestVersions, toLiveState } from "../../observe/summary";
import type { LeaseRecord } from "../../state/run-record";
import type { RunFacts } from "../../run/job/run-result";
import { toWire } from "../../adapters/system/to-wire";
import { storableImage, withoutSecretValues } from "../../errors/redact";
import { type FallbackChanges, fallbacksToStore } from "../../state/fallbacks";
import { schemaVersion, type StoredState } from "./stored-state";
import { type Properties, withoutComputed, requestedOf } from "./properties";

interface ObservedCluster {
  readonly snapshot: ClusterSnapshot;
  /** Pending steps. */
  readonly plan: readonly string[];
  readonly lastUpgrade: LiveState["lastUpgrade"];
  readonly talosctl: LiveState["talosctl"];
  /** Recorded fallbacks, in addition to those in the nodes' annotations. */
  readonly fallbacks: readonly Fallback[];
  readonly run?: FallbackChanges;
  readonly report?: UpgradeReport | undefined;
  readonly versionHistory?: VersionHistory | undefined;
  /** The closed gate that left the plan pending. */
  readonly gate?: Gate | undefined;
}

/** The outputs: the inputs with live versions instead of the requested ones, which move to `requested`. */
export function outputsFor(inputs: Properties, observed: ObservedCluster): Record<string, unknown> {
  const live: LiveState = {
    schemaVersion,
    ...toLiveState(observed.snapshot),
    plan: [...observed.plan],
    lastUpgrade: observed.lastUpgrade,
    talosctl: observed.talosctl,
    fallbacks: [...fallbacksToStore(observed.snapshot, observed.fallbacks, observed.run)],
    ...(observed.report && { report: observed.report }),
    ...(observed.versionHistory && { versionHistory: observed.versionHistory }),
    ...(observed.gate && { gate: observed.gate }),
  };
  const { plan, lastUpgrade, report, gate } = live;
  const outputs = {
    ...withoutComputed(inputs),
    requested: requestedOf(inputs),
    ...live,
    ...withoutSecretValues({ plan, lastUpgrade, report, gate }),
    fallbacks: live.fallbacks?.map((each) => ({ ...each, image: storableImage(each.image) })),
  };
  return toWire(outputs) as Record<string, unknown>;
}

/** The outputs after a run, successful or not. `unfinished` lists the runs that it resumed. */
export function outputsAfterRun(
  inputs: Properties,
  facts: RunFacts & Pick<ObservedCluster, "report" | "versionHistory" | "gate">,
  stored: StoredState | undefined,
  unfinished: readonly Pick<LeaseRecord, "startedAt">[] = [],
): Record<string, unknown> {
  const last = stored?.lastUpgrade ?? null;
  // A run that finished before these started belongs to another upgrade.
  const isPart = unfinished.some(({ startedAt }) => startedAt <= Date.parse(last?.finished ?? ""));
  return outputsFor(inputs, {
    snapshot: facts.snapshot,
    plan: facts.pending,
    lastUpgrade: lastUpgradeOf(facts, isPart ? last : null) ?? last,
    talosctl: facts.talosctl ?? stored?.talosctl ?? null,
    fallbacks: stored?.fallbacks ?? [],
    run: facts,
    report: facts.report ?? stored?.report,
    versionHistory: facts.versionHistory,
    gate: facts.gate,
  });
}

/** The whole upgrade, including interrupted runs. Undefined for a run that took no backup and changed nothing. */
function lastUpgradeOf(
  facts: RunFacts & Pick<ObservedCluster, "report">,
  earlier: LastUpgrade | null,
): LastUpgrade | undefined {
  const { report } = facts;
  const backups = report?.backups ?? [];
  const isIdle = facts.backup === undefined && facts.changed.length === 0;
  if (isIdle && backups.length === 0) return undefined;
  const start = earlier ?? startOfKilledRun(report);
  return {
    from: start?.from ?? lowestVersions(facts.before),
    to: lowestVersions(facts.snapshot),
    started: start?.started ?? new Date(facts.started).toISOString(),
    finished: new Date(facts.finished).toISOString(),
    backup: facts.backup ?? report?.backup ?? null,
    ...(backups.length > 0 && { backups }),
    durations: isIdle ? (earlier?.durations ?? {}) : facts.durations,
  };
}

/** A killed run stores no state: only the report knows where the upgrade started. */
function startOfKilledRun(
  report: UpgradeReport | undefined,
): Pick<LastUpgrade, "from" | "started"> | undefined {
  const [first, second] = report?.runs ?? [];
  const before = report?.nodes.map((node) => node.before) ?? [];
  const lowest = (key: "talosVersion" | "kubeletVersion") =>
    lowestVersion(before.flatMap((system) => parseVersion(system[key]) ?? []));
  const [talosVersion, kubernetesVersion] = [lowest("talosVersion"), lowest("kubeletVersion")];
  if (!first || !second || !talosVersion || !kubernetesVersion) return undefined;
  return {
    from: { talosVersion, kubernetesVersion },
    started: new Date(first.began).toISOString(),
  };
}
