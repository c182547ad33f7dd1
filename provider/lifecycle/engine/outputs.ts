import { z } from "zod";
import type { Fallback } from "../../model/fallback";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { LastUpgrade, LiveState, NodeState, UpgradeReport } from "../../model/state";
import { lowestVersion, parseVersion } from "../../model/version";
import { lowestVersions, toLiveState } from "../../observe/summary";
import type { LeaseRecord } from "../../lease/lease-record";
import { readReport } from "../../report/report";
import type { RunFacts } from "../../run/run-result";
import { toWire, type WireValue } from "../../adapters/system/to-wire";
import { UpgradeError } from "../../errors/upgrade-error";
import { argumentNames } from "../../inputs/arguments-schema";
import type { unknownValue } from "../../inputs/unknown-values";
import { textIn } from "../../model/fields";
import { isDeeperThan } from "../../model/parse-yaml";
import type { Request } from "../../model/request";
import { readFallback, standingFallbacks } from "../../lease/fallbacks";

interface SeenCluster {
  readonly snapshot: ClusterSnapshot;
  /** Pending steps. */
  readonly plan: readonly string[];
  readonly lastUpgrade: LiveState["lastUpgrade"];
  readonly talosctl: LiveState["talosctl"];
  /** Fallbacks that were recorded, beside those that the nodes' annotations tell. */
  readonly fallbacks: readonly Fallback[];
  readonly report?: UpgradeReport | undefined;
}

/** All outputs: the inputs, with live versions in place of the requested ones, and the request beside them. */
export function outputsFor(inputs: Properties, seen: SeenCluster): Record<string, unknown> {
  const live: LiveState = {
    schemaVersion,
    ...toLiveState(seen.snapshot),
    plan: [...seen.plan],
    lastUpgrade: seen.lastUpgrade,
    talosctl: seen.talosctl,
    fallbacks: [...standingFallbacks(seen.snapshot, { stored: seen.fallbacks })],
    ...(seen.report && { report: seen.report }),
  };
  const outputs = { ...withoutComputed(inputs), requested: requestedOf(inputs), ...live };
  return toWire(outputs) as Record<string, unknown>;
}

/** The outputs after a run, finished or not. `unfinished` are the runs that it went on from. */
export function outputsAfterRun(
  inputs: Properties,
  facts: RunFacts & Pick<SeenCluster, "report">,
  stored: StoredState | undefined,
  unfinished: readonly Pick<LeaseRecord, "startedAt">[] = [],
): Record<string, unknown> {
  const last = stored?.lastUpgrade ?? null;
  // What ended before such a run began was another upgrade.
  const isPart = unfinished.some(({ startedAt }) => startedAt <= Date.parse(last?.finished ?? ""));
  return outputsFor(inputs, {
    snapshot: facts.snapshot,
    plan: facts.pending,
    lastUpgrade: lastUpgradeOf(facts, isPart ? last : null) ?? last,
    talosctl: facts.talosctl ?? stored?.talosctl ?? null,
    fallbacks: fallbacksAfter(facts, stored?.fallbacks ?? []),
    report: facts.report ?? stored?.report,
  });
}

function fallbacksAfter(
  { fallbacks, cleared }: RunFacts,
  before: readonly Fallback[],
): readonly Fallback[] {
  return [...before.filter(({ node }) => !cleared.includes(node)), ...fallbacks];
}

/** The whole upgrade, with the part that ended early. Undefined for a run that took no backup and changed nothing. */
function lastUpgradeOf(
  facts: RunFacts & Pick<SeenCluster, "report">,
  begun: LastUpgrade | null,
): LastUpgrade | undefined {
  const { report } = facts;
  const backups = report?.backups ?? [];
  const isIdle = facts.backup === undefined && facts.changed.length === 0;
  if (isIdle && backups.length === 0) return undefined;
  const start = begun ?? startOfKilledRun(report);
  return {
    from: start?.from ?? lowestVersions(facts.before),
    to: lowestVersions(facts.snapshot),
    started: start?.started ?? new Date(facts.started).toISOString(),
    finished: new Date(facts.finished).toISOString(),
    backup: facts.backup ?? report?.backup ?? null,
    ...(backups.length > 0 && { backups }),
    durations: isIdle ? (begun?.durations ?? {}) : facts.durations,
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

interface Reached {
  readonly id: string;
  readonly outputs: Properties;
  readonly provider: unknown;
  readonly cause: Error;
}

/**
 * A failure after which Pulumi stores what was reached and calls `update` again with the next `pulumi up`. Without
 * `__provider` among the properties no later call would find its way here, and one value that JSON does not know would
 * keep the engine waiting for ever (pulumi/pulumi sdk/nodejs/cmd/dynamic-provider, grpcResponseFromError).
 */
export class PartialFailure extends Error {
  declare readonly id: string;
  declare readonly properties: Properties;
  declare readonly reasons: readonly string[];

  constructor({ id, outputs, provider, cause }: Reached) {
    super(cause.message, { cause });
    this.name = "PartialFailure";
    this.id = id;
    this.properties = toWire({ ...outputs, __provider: provider }) as Properties;
    this.reasons = [cause.message];
  }
}

/**
 * The failure with as much of what was reached as fits into it. In a large cluster the report, which also lies beside
 * the backups, and some nodes are left out until the next `pulumi up` or `pulumi refresh`. Where the arguments alone are
 * too large, it is the cause alone, and Pulumi keeps the state that it had.
 */
export function failureAfter(reached: Reached): Error {
  const whole = new PartialFailure(reached);
  if (sizeOf(whole) <= largestFailure) return whole;
  const { report, ...outputs } = reached.outputs;
  if (report !== undefined) return failureAfter({ ...reached, outputs });
  const withNodes = (nodes: readonly WireValue[]) =>
    new PartialFailure({ ...reached, outputs: { ...reached.outputs, systemUuids: [], nodes } });
  let room = largestFailure - sizeOf(withNodes([]));
  if (room < 0) return reached.cause;
  const nodes = (whole.properties["nodes"] ?? []) as readonly WireValue[];
  return withNodes(nodes.filter((node) => (room -= sizeOnWire(node)) >= 0));
}

/**
 * The server of dynamic providers packs a failure into one header of HTTP/2, in base64. Node.js silently sends
 * none above 64 KiB (nghttp2, NGHTTP2_HD_MAX_NV), and the engine would wait for ever.
 */
const largestFailure = 48_000;

function sizeOf({ id, message, properties, reasons }: PartialFailure): number {
  return sizeOnWire([id, message, properties, reasons] as WireValue);
}

/** Bytes that a value takes as google.protobuf.Value, and rather more than less. */
function sizeOnWire(value: WireValue): number {
  if (typeof value === "string") return Buffer.byteLength(value) + 8;
  if (typeof value !== "object" || value === null) return 10;
  const entries = Object.entries(value) as readonly (readonly [string, WireValue])[];
  const names = Array.isArray(value)
    ? 0
    : entries.length * 12 + Buffer.byteLength(entries.map(([name]) => name).join(""));
  return entries.reduce((sum, [, each]) => sum + sizeOnWire(each), names + 8);
}

/** The shape of the outputs that this version writes and reads. */
const schemaVersion = 1;

/** What older outputs tell. Each part is undefined where they do not have it. */
export interface StoredState {
  readonly clusterUid: string | undefined;
  readonly nodes: readonly NodeState[] | undefined;
  readonly kubernetesVersion: string | undefined;
  readonly plan: readonly string[] | undefined;
  readonly lastUpgrade: LiveState["lastUpgrade"];
  readonly talosctl: LiveState["talosctl"];
  /** Nodes that fell back; none in state that an older version wrote. */
  readonly fallbacks: readonly Fallback[];
  readonly report: UpgradeReport | undefined;
}

/**
 * Reads outputs of this version and all before it. A value of another shape counts as absent, but a fallback never
 * does: its node is to be left alone. Throws STATE_TOO_NEW for outputs of a later version.
 */
export function readStoredState(outputs: Properties): StoredState {
  const found = outputs["schemaVersion"];
  if (typeof found === "number" && found > schemaVersion) {
    throw new UpgradeError("STATE_TOO_NEW", { values: { found, known: schemaVersion } });
  }
  return {
    clusterUid: textIn(outputs["clusterUid"]),
    nodes: nodes.safeParse(outputs["nodes"]).data,
    kubernetesVersion: textIn(outputs["kubernetesVersion"]),
    plan: plan.safeParse(outputs["plan"]).data,
    lastUpgrade: (whole(lastUpgrade, outputs["lastUpgrade"]) ?? null) as LiveState["lastUpgrade"],
    talosctl: (whole(talosctl, outputs["talosctl"]) ?? null) as LiveState["talosctl"],
    fallbacks: fallbacksIn(outputs["fallbacks"]),
    report: readReport(outputs["report"]),
  };
}

const versions = z.looseObject({ talosVersion: z.string(), kubernetesVersion: z.string() });

const nodes = z.array(
  z.looseObject({
    name: z.string(),
    address: z.string(),
    role: z.enum(["controlplane", "worker"]),
    talosVersion: z.string(),
    kubeletVersion: z.string(),
    schematic: z.string(),
  }),
);

const plan = z.array(z.string());

const lastUpgrade = z.looseObject({
  from: versions,
  to: versions,
  started: z.string(),
  finished: z.string(),
});

const talosctl = z.looseObject({ path: z.string(), version: z.string(), advice: z.string() });

/** More than any record has; a later version may add to one. */
const deepest = 10;

/** The record with all that it holds, also what only later versions know. */
function whole(schema: z.ZodType, value: unknown): unknown {
  const isRecord = !isDeeperThan(deepest, value) && schema.safeParse(value).success;
  return isRecord ? value : undefined;
}

function fallbacksIn(value: unknown): readonly Fallback[] {
  const listed: readonly unknown[] = Array.isArray(value) ? value : [];
  return listed.flatMap((each) => {
    if (typeof each !== "object" || each === null || isDeeperThan(deepest, each)) return [];
    const node = "node" in each ? textIn(each.node) : undefined;
    return node === undefined ? [] : (readFallback(node, JSON.stringify(each)) ?? []);
  });
}

/** Whether the request asks for anything that state does not tell as reached. For clusters that cannot be asked. */
export function differsFromState(request: Request, state: StoredState): boolean {
  const { talosVersion, kubernetesVersion, schematicId } = request;
  if (state.nodes === undefined || state.plan === undefined || state.plan.length > 0) return true;
  const isElsewhere = state.nodes
    .filter((node) => isAskedFor(node, request))
    .some(
      (node) =>
        (talosVersion !== undefined && node.talosVersion !== talosVersion) ||
        (schematicId !== undefined && node.schematic !== schematicId),
    );
  return (
    isElsewhere ||
    (kubernetesVersion !== undefined && state.kubernetesVersion !== kubernetesVersion)
  );
}

/**
 * Whether the request was reached without state knowing it, by a run that could not answer or by hand. That is
 * worth an update which changes only state.
 */
export function isOutdated(
  request: Request,
  state: StoredState,
  live: Pick<LiveState, "nodes" | "kubernetesVersion">,
): boolean {
  if (!differsFromState(request, state)) return false;
  const known = new Map((state.nodes ?? []).map((node) => [node.name, node]));
  return (
    state.kubernetesVersion !== live.kubernetesVersion ||
    live.nodes.some((node) => !runsTheSame(node, known.get(node.name)))
  );
}

function runsTheSame(node: NodeState, told: NodeState | undefined): boolean {
  return (
    node.talosVersion === told?.talosVersion &&
    node.kubeletVersion === told.kubeletVersion &&
    node.schematic === told.schematic
  );
}

function isAskedFor(node: NodeState, { nodes }: Request): boolean {
  return nodes === undefined || nodes.includes(node.name) || nodes.includes(node.address);
}

/** Inputs or outputs of the resource as they come from the engine. */
export type Properties = Readonly<Record<string, unknown>>;

/** What `check` adds to the inputs. It is not the user's, and is worked out anew each time. */
export interface ComputedInputs {
  /** Pending steps of the live cluster. */
  readonly plan: readonly string[] | typeof unknownValue;
  /** The cluster's identity. In the inputs, since `check` is told nothing else of the state. */
  readonly clusterUid: string | undefined;
}

/** The inputs as the user gave them, with what belongs to the engine. */
export function withoutComputed(inputs: Properties): Properties {
  return Object.fromEntries(Object.entries(inputs).filter(([name]) => !isComputed(name)));
}

function isComputed(name: string): boolean {
  return name === "plan" || name === "clusterUid";
}

/** Arguments that share their name with an output: what was requested is kept aside in the outputs. */
const shadowed = ["talosVersion", "kubernetesVersion", "nodes"] as const;

/** What was requested by the arguments whose names the outputs take. */
export function requestedOf(inputs: Properties): Properties {
  return pick(inputs, shadowed);
}

/** The inputs again, from outputs: `read` and `delete` are told nothing else. */
export function inputsOf(outputs: Properties): Properties {
  const names = (argumentNames[""] ?? []).filter((name) => !isShadowed(name));
  const requested = outputs["requested"];
  return {
    ...pick(outputs, [...names, "__urn"]),
    ...(typeof requested === "object" ? requested : {}),
  };
}

function isShadowed(name: string): boolean {
  return shadowed.some((each) => each === name);
}

function pick(properties: Properties, names: readonly string[]): Properties {
  return Object.fromEntries(
    names.flatMap((name) => (properties[name] === undefined ? [] : [[name, properties[name]]])),
  );
}
