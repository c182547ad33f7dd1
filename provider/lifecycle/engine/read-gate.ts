import { isDeepStrictEqual } from "node:util";
import { cliCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { textValue, UpgradeError } from "../../errors/upgrade-error";
import { readEarlierStacks } from "../../gate/earlier-stacks";
import { evaluateGate, type GateQuery } from "../../gate/evaluate-gate";
import { finishable, needsGate, withoutGatedHops } from "../../gate/held-plan";
import { readStackState, type StoredCluster } from "../../gate/stack-state";
import {
  describeTarget,
  highestOf,
  isUpgrade,
  runningVersions,
  targetOf,
} from "../../model/target-versions";
import {
  describeAwaited,
  describeGateState,
  withPassingVersions,
  type Gate,
  gateClosed,
  openGate,
  type Pause,
  paused,
} from "../../model/gate";
import { type Finding, isRebootOnly, type Plan } from "../../model/plan";
import { counted, listed } from "../../model/text";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { Unresolved } from "../../model/unresolved";
import { isOlder, type Version } from "../../model/version";
import { toLiveState } from "../../observe/summary";
import { timeOfDay } from "../../ports";
import type { Dependencies } from "../connect/dependencies";

export interface PendingUpgrade {
  readonly request: Pick<Request, "after" | "programDirectory" | "urn">;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly unresolved: Pick<Unresolved, "begun" | "pause">;
}

const gateNote = "gate-note";

type GateDependencies = Pick<Dependencies, "exportStack" | "readUpdates" | "clock">;

/**
 * Evaluates the pause and `after`; undefined without either. Other stacks are read only if a hop installs a newer
 * version. Never throws.
 */
export async function readGate(
  pending: PendingUpgrade,
  dependencies: GateDependencies,
): Promise<Gate | undefined> {
  const { request, snapshot, plan, unresolved } = pending;
  const { begun, pause } = unresolved;
  if (pause !== undefined) return pausedGate(pause);
  if (request.after === undefined) return undefined;
  const upgrades = plan.hops.filter(({ changes }) => changes.some(isUpgrade));
  if (upgrades.length === 0) return openGate();
  const hops = upgrades.filter((hop) => needsGate(hop, { snapshot, begun }));
  const isContinued = upgrades.some((hop) => hop.kind === "talos" && !hops.includes(hop));
  const halt = begun.talos ? await readHalt(begun.talos, pending, dependencies) : undefined;
  if (halt !== undefined && isContinued) return halt;
  if (hops.length === 0) return openGate();
  const gate = await evaluate({ target: targetOf({ hops }), hops }, pending, dependencies);
  return halt !== undefined && isClosed(gate) ? { ...gate, haltsHop: true } : gate;
}

export function pausedGate(pause: Pause): Gate {
  return { ...openGate(), state: "waiting", pause };
}

/** The gate that replaces the error of a closed maintenance window, if `onClosedWindow` says so. */
export function windowGate(
  { code, values }: UpgradeError,
  { onClosedWindow }: Pick<Request, "onClosedWindow">,
): Gate | undefined {
  const isWindow = code === "RUN_STOPPED" && values["cause"] === "window-closed";
  if (!isWindow || onClosedWindow !== "wait") return undefined;
  return { ...openGate(), state: "waiting", window: textValue(values, "reason") };
}

/** The closed gate, if a hop to this Talos version must not go on. A stack that cannot be read halts none. */
export async function readHalt(
  to: Version,
  pending: PendingUpgrade,
  dependencies: GateDependencies,
): Promise<Gate | undefined> {
  const gate = await evaluate({ target: {}, hops: [{ kind: "talos", to }] }, pending, dependencies);
  return isClosed(gate) ? { ...gate, haltsHop: true } : undefined;
}

async function evaluate(
  { target, hops }: Required<Pick<GateQuery, "target" | "hops">>,
  pending: PendingUpgrade,
  { clock, exportStack, readUpdates }: GateDependencies,
): Promise<Gate | undefined> {
  const { after, programDirectory } = pending.request;
  if (after === undefined) return undefined;
  const running = highestOf((component) => runningVersions(pending.snapshot, component));
  const earlier = await readEarlierStacks(
    { after, target, hops, running },
    {
      state: async (stack) =>
        exportStack && readStackState(await exportStack(stack, programDirectory)),
      updates: async (stack, since) => readUpdates?.(stack, programDirectory, since),
    },
  );
  const isSelf = (cluster: StoredCluster): boolean => isSameResource(cluster, pending);
  return evaluateGate({ ...earlier, after, target, hops, running, now: timeOfDay(clock), isSelf });
}

/** A cluster that was restored from another's backup has the same UID, but other machines. The CLI knows no URN. */
function isSameResource({ urn, outputs }: StoredCluster, { request, snapshot }: PendingUpgrade) {
  if (outputs["clusterUid"] !== snapshot.clusterUid) return false;
  if (request.urn !== undefined) return request.urn === urn;
  return isDeepStrictEqual(outputs["systemUuids"], toLiveState(snapshot).systemUuids);
}

export function isClosed(gate: Gate | undefined): gate is Gate {
  return gate !== undefined && gate.state !== "open";
}

/** The error of a `pulumi up` at a closed gate; undefined if waiting is all that is needed. */
export function gateError(
  gate: Gate,
  { snapshot, plan, unresolved }: PendingUpgrade,
): UpgradeError | undefined {
  if (gate.state === "open" || gate.pause !== undefined) return undefined;
  const stacks = describeAwaited(gate);
  if (gate.state === "unreadable") {
    const stack = gate.waitingFor[0]?.stack ?? "";
    return new UpgradeError("GATE_UNREADABLE", { values: { stacks, stack } });
  }
  const abandoned = highestOf((component) => {
    const [version, running] = [
      finishable(unresolved.begun, gate)[component],
      runningVersions(snapshot, component),
    ];
    const hop = plan.hops.find(({ kind }) => kind === component);
    if (version === undefined || hop === undefined || !isOlder(version, hop.to)) return [];
    return running.includes(version) && isOlder(hop.from, version) ? [version] : [];
  });
  const begun = describeTarget(abandoned);
  return begun === "" ? undefined : new UpgradeError("GATE_CLOSED", { values: { stacks, begun } });
}

/** A warning if the gate is closed, since a preview must still show the plan, or the notes of an open one. */
export function gateFindings(gate: Gate | undefined, pending: PendingUpgrade): readonly Finding[] {
  const severity = "warning" as const;
  const notes = (gate?.notes ?? []).map((message) => ({
    code: gateNote,
    severity,
    message,
    remedy: "To install only what has soaked, request the versions that the earlier stacks run.",
  }));
  if (!isClosed(gate)) return [...notes, ...ungatedImages(pending.plan, pending)];
  const message = describeGateState(gate);
  if (gate.pause !== undefined) {
    const remedy = msg`pulumi up succeeds without changing the cluster until you run: ${cliCommand("resume")}`;
    return [{ code: paused, severity, message, remedy }];
  }
  const error = gateError(gate, pending);
  const remedy =
    error === undefined
      ? "Until the gate opens, pulumi up installs no newer version; for an urgent upgrade, remove after."
      : `Until the gate opens, pulumi up fails with ${error.code}.`;
  const { plan, snapshot, unresolved } = pending;
  const passing = withoutGatedHops(plan, { snapshot, begun: finishable(unresolved.begun, gate) });
  return [
    { code: gateClosed, severity, message, remedy: withPassingVersions(gate, remedy) },
    ...ungatedImages(passing, pending),
  ];
}

/** The earlier stacks record only versions, so a hop that changes nothing but images passes the gate unchecked. */
function ungatedImages({ hops }: Plan, { request: { after } }: PendingUpgrade): readonly Finding[] {
  const nodes = hops
    .filter(({ kind, changes }) => kind === "talos" && !changes.some(isUpgrade))
    .flatMap(({ changes }) => changes)
    .filter((change) => change.from === change.to && !isRebootOnly(change));
  if (after === undefined || nodes.length === 0) return [];
  return [
    {
      code: gateNote,
      severity: "warning",
      message: `pulumi up installs a new image on ${counted(nodes.length, "node")} without waiting for ${listed(after.stacks)}, because the gate compares only versions.`,
      remedy: "Change the schematic here only after it has run there for long enough.",
    },
  ];
}
