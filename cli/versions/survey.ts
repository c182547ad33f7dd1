import type { Message } from "../../provider/errors/message";
import { render } from "../../provider/errors/render";
import {
  type Component,
  type ComponentVersion,
  componentNames,
  components,
  isSameVersion,
} from "../../provider/model/gate";
import type { Planned, Refusal, Severity, VersionPair } from "../../provider/model/plan";
import type { Hazard, ScopedRequest } from "../../provider/model/request";
import { kubernetesVersionsOf, talosVersionsOf } from "../../provider/model/snapshot";
import type { StepDurations } from "../../provider/model/state";
import { groupBy, listed } from "../../provider/model/text";
import type { BegunHop } from "../../provider/model/unresolved";
import {
  compareVersions,
  highestVersion,
  isOlder,
  type Version,
} from "../../provider/model/version";
import { describeHold, findHolds, type Hold, lockSetting } from "../../provider/plan/held-nodes";
import { planDuration } from "../../provider/plan/lines/estimate";
import { sortHazards } from "../../provider/plan/refusal";
import type { AdvisoryMatch } from "../../provider/releases/advisories";
import { kubernetesMinorOf, talosMinorOf } from "../../provider/releases/matrix";
import { describeUnreviewed, findUnreviewed } from "../../provider/releases/review";
import {
  type Cluster,
  describeUnsupported,
  findTarget,
  type Level,
  levels,
  limitsOf,
  requestFor,
  runningVersions,
} from "./targets";
import { allowEntries } from "../../provider/model/allow";
import { withAllowScope } from "../../provider/plan/allow-scope";

/** A live or hypothetical cluster, with the ways to plan for it. */
export interface Subject extends Cluster {
  /** False for `--from`, whose nodes are made up. */
  readonly isLive: boolean;
  readonly durations: StepDurations;
  /** Talos versions that an image factory marks as broken. */
  readonly broken: readonly Version[];
  /** Whether an image factory has listed its versions. */
  readonly hasCheckedFactory: boolean;
  readonly failed: readonly ComponentVersion[];
  /** The last hop of an unfinished run. */
  readonly lastHop?: BegunHop | undefined;
  readonly notes: readonly string[];
  readonly plan: (request: ScopedRequest) => Promise<Planned>;
  readonly advisories: (
    planned: Planned,
    request: ScopedRequest,
  ) => Promise<readonly AdvisoryMatch[]>;
}

/** A pair of versions, and the plan that leads to it. */
export interface Option extends VersionPair {
  readonly kind: "option";
  readonly level: Level;
  /** The components whose version has failed on this cluster. */
  readonly failed: readonly Component[];
  /** The nodes that a setting or a lock keeps from this Talos version. */
  readonly held: readonly string[];
  /** That applies to every node. */
  readonly isHeld: boolean;
  /** 0 if every node that is not held runs the pair. */
  readonly hops: number;
  readonly reboots: number;
  readonly durationMs: number;
  /** What `plan` refuses for this pair, missing hazards included. */
  readonly refusals: readonly Refusal[];
  readonly advisories: readonly AdvisoryMatch[];
  /** The Talos versions on the path whose release notes were not reviewed for advisories. */
  readonly unreviewed: readonly Version[];
  /** The hazards that `allow` lacks. */
  readonly needsAllow: readonly Hazard[];
  /** The versions that an entry of `allow` can name for this upgrade. */
  readonly installs: readonly Version[];
  /** True if `plan` refuses it for more than missing hazards. */
  readonly isBlocked: boolean;
}

export type Row =
  Option | { readonly kind: "none"; readonly level: Level; readonly reason: Message };

/** The versions that a cluster can be upgraded to. */
export interface Survey {
  readonly isLive: boolean;
  /** False if a node could not be read. */
  readonly isComplete: boolean;
  readonly hasCheckedFactory: boolean;
  /** Each version once, in ascending order. */
  readonly running: Readonly<Record<keyof VersionPair, readonly Version[]>>;
  readonly allowed: readonly string[];
  /** One for each level. */
  readonly rows: readonly Row[];
  /** Why newer stable releases are in no row. */
  readonly notYet: readonly Message[];
  readonly notes: readonly string[];
  /** The releases whose advisories may be missing. */
  readonly reviewNotes: readonly string[];
  /** The date of the release data. */
  readonly updated: string;
}

export async function surveyVersions(subject: Subject): Promise<Survey> {
  const { snapshot, request, matrix } = subject;
  const rows = await Promise.all(levels.map((level) => planRow(level, subject)));
  const newest = rows.at(-1);
  return {
    isLive: subject.isLive,
    hasCheckedFactory: subject.hasCheckedFactory,
    isComplete: snapshot.unreadable.length === 0,
    running: {
      talos: distinct(talosVersionsOf(snapshot)),
      kubernetes: distinct(kubernetesVersionsOf(snapshot)),
    },
    allowed: allowEntries(request),
    rows,
    notYet: newest?.kind === "option" ? limitsOf(newest, subject) : [],
    notes: [
      ...failureNotes(rows, subject),
      ...scopeNotes(subject),
      ...holdNotes(newest, subject),
      ...runningNotes(subject),
      ...subject.notes,
    ],
    reviewNotes: reviewNotes(rows, subject),
    updated: matrix.updated,
  };
}

async function planRow(level: Level, subject: Subject): Promise<Row> {
  const target = findTarget(level, subject);
  if (target.kind === "none") return { ...target, level };
  const request = requestFor(subject.request, target.pair);
  const scoped = withAllowScope(request, subject.snapshot, subject.lastHop);
  const planned = await subject.plan(scoped);
  const { hops } = planned.plan;
  const changes = hops.flatMap((hop) => hop.changes);
  const refusals = planned.kind === "refused" ? planned.refusals : [];
  const advisories = await subject.advisories(planned, scoped);
  // A live cluster whose configuration cannot be checked is refused, too.
  const blockers = advisories
    .filter(
      ({ advisory, isCertain }) => advisory.severity === "blocker" && (isCertain || subject.isLive),
    )
    .map(({ advisory }) => advisory);
  const held = talosHolds(target.pair, subject).flatMap(({ nodes }) => nodes);
  const failed = components.filter((component) =>
    subject.failed.some(isSameVersion({ component, version: target.pair[component] })),
  );
  const obstacles = [...refusals, ...blockers];
  return {
    kind: "option",
    level,
    ...target.pair,
    failed,
    held,
    isHeld: subject.snapshot.nodes.every(({ name }) => held.includes(name)),
    hops: hops.length,
    reboots: changes.filter(({ kind }) => kind !== "upgrade-kubernetes").length,
    durationMs: planDuration(planned.plan, subject),
    refusals,
    advisories,
    unreviewed: findUnreviewed(hops, subject.matrix),
    needsAllow: sortHazards(obstacles.flatMap(({ hazard }) => hazard ?? [])),
    installs: scoped.allowScope,
    isBlocked: obstacles.some(({ hazard }) => hazard === undefined),
  };
}

/** A row shows the running version of a component that `upgradeType` leaves out, so that is no hold. */
function talosHolds(pair: VersionPair, { snapshot, request }: Cluster): readonly Hold[] {
  const holds = findHolds(snapshot, requestFor(request, pair));
  return holds.filter(({ setting }) => setting !== "upgradeType");
}

/** `scopeNotes` has those of `nodes` and of locks. */
function holdNotes(row: Row | undefined, cluster: Cluster): readonly string[] {
  if (row?.kind !== "option") return [];
  return talosHolds(row, cluster)
    .filter(({ setting }) => setting !== "nodes" && setting !== lockSetting)
    .map((hold) => `${describeHold(hold)}.`);
}

/** Whether `plan` refuses the option with the current settings. */
export function isRefused({ isBlocked, needsAllow }: Option): boolean {
  return isBlocked || needsAllow.length > 0;
}

const severities: readonly Severity[] = ["blocker", "warning", "note"];

interface MergedAdvisory extends AdvisoryMatch {
  readonly levels: readonly Level[];
}

/** Each advisory once, with the rows that it applies to. Blockers come first. */
export function mergeAdvisories(options: readonly Option[]): readonly MergedAdvisory[] {
  const all = options.flatMap(({ level, advisories }) =>
    advisories.map((match) => ({ ...match, level })),
  );
  const rank = ({ advisory }: AdvisoryMatch): number => severities.indexOf(advisory.severity);
  return [...groupBy(all, ({ advisory }) => `${advisory.code} ${advisory.message}`).values()]
    .flatMap((same) => {
      const match = same.findLast(({ isCertain }) => isCertain) ?? same.at(-1);
      return match === undefined ? [] : { ...match, levels: same.map(({ level }) => level) };
    })
    .sort((left, right) => rank(left) - rank(right));
}

function distinct(versions: readonly Version[]): readonly Version[] {
  return [...new Set(versions)].sort(compareVersions);
}

function reviewNotes(rows: readonly Row[], { matrix }: Cluster): readonly string[] {
  const versions = distinct(rows.flatMap((row) => (row.kind === "option" ? row.unreviewed : [])));
  return versions.length === 0 ? [] : [describeUnreviewed(versions, matrix)];
}

/** A row that has a failed version says so itself. */
function failureNotes(rows: readonly Row[], cluster: Subject): readonly string[] {
  const notes = cluster.failed.flatMap(({ component, version }) => {
    const isInRow = rows.some((row) => row.kind === "option" && row[component] === version);
    const isAhead = runningVersions(component, cluster).every((each) => isOlder(each, version));
    if (isInRow || !isAhead) return [];
    return `${componentNames[component]} ${version} was rolled back or has failed on this cluster, so no row offers it.`;
  });
  return [...new Set(notes)];
}

function scopeNotes({ request: { upgradeType, nodes }, snapshot }: Cluster): readonly string[] {
  const locked = snapshot.nodes.filter(({ lock }) => lock !== undefined).map(({ name }) => name);
  if (upgradeType === "k8s") return ["upgradeType is k8s, so Talos stays as it is."];
  return [
    ...(upgradeType === "os" ? ["upgradeType is os, so Kubernetes stays as it is."] : []),
    ...(nodes === undefined ? [] : [`Talos is upgraded only on ${listed(nodes)}.`]),
    ...(locked.length === 0 ? [] : [`Talos is not upgraded on locked nodes: ${listed(locked)}.`]),
  ];
}

function runningNotes(cluster: Subject): readonly string[] {
  const talos = runningVersions("talos", cluster);
  const kubernetes = runningVersions("kubernetes", cluster);
  const newer = (
    name: string,
    versions: readonly Version[],
    entryOf: typeof kubernetesMinorOf | typeof talosMinorOf,
  ): string[] => {
    const running = highestVersion(versions);
    const latest = running && entryOf(cluster.matrix, running)?.latest;
    return running && latest && isOlder(latest, running)
      ? [`${name} ${running} is newer than ${latest}, the newest known good release of its minor.`]
      : [];
  };
  const isMixed = [talos, kubernetes].some((versions) => new Set(versions).size > 1);
  const unsupported = describeUnsupported(cluster);
  return [
    ...(unsupported === undefined ? [] : [render(unsupported)]),
    ...(isMixed
      ? ["The nodes run different versions. The rows start from the newest of them."]
      : []),
    ...distinct(talos)
      .filter((version) => cluster.broken.includes(version))
      .map((version) => `The image factory marks the running Talos ${version} as broken.`),
    ...newer("Talos", talos, talosMinorOf),
    ...newer("Kubernetes", kubernetes, kubernetesMinorOf),
  ];
}
