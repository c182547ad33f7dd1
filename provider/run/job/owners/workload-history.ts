import { begunRollouts, isSameWorkload } from "../../../model/changes/kubernetes-change";
import { getOrCreate } from "../../../model/memoize";
import { isTestableTemplate, type UnsteadyTemplate } from "../../../model/regression";
import { groupBy } from "../../../model/text";
import type { BegunHop } from "../../../model/unresolved";
import { isCrashLooping } from "../../../workloads/failing-pods";
import { exitsAsBefore, findUnsteadiness, isUnreadySince } from "../../../workloads/past-failures";
import {
  isActive,
  isServing,
  lastRunMsOf,
  lastStartedAt,
  type PodFacts,
  restartCount,
} from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import {
  controllerOf,
  isSystemTemplate,
  templateKey,
  workloadKey,
  workloadName,
  workloadOf,
} from "../../../workloads/workload";
import type { Standing, TemplateStanding } from "./excuse";
import type { HopRecord } from "./hop-record";

type Stored = Pick<BegunHop, "upgradeBeganAt" | "failingTemplates" | "unsteadyTemplates">;

/** What this job has seen of a template. The next one derives it from the cluster again. */
interface Seen {
  /** How many pods were ready when one was first seen working. */
  readyCount?: number;
  /** For one that fails when a hop is resumed: whether it worked before that hop. */
  workedEarlier?: boolean;
  /** A pod has failed without the change. */
  isUnhealthy?: true;
  hasExpiredPod?: true;
  /** It had pods before this job first changed Kubernetes. */
  predatesKubernetes?: true;
}

type Siblings = readonly [PodFacts, ...PodFacts[]];

/** The kubelet resets the backoff of a container that has run this long. */
const maxCrashIntervalMs = 600_000;

/**
 * How each pod template and workload has behaved without the change. All times are the cluster's.
 *
 * Stored: `stored()`. The rest is derived from the pods at the start of each job.
 */
export class WorkloadHistory {
  readonly #hop: HopRecord;
  readonly #unsteady: Map<string, UnsteadyTemplate>;
  readonly #seen = new Map<string, Seen>();
  readonly #expiredPods = new Set<string>();
  /** The UIDs of the pods that this job has seen ready. */
  readonly #readyPods = new Set<string>();
  readonly #lateWorkloads = new Set<string>();
  /** By workload, the shortest time that a pod took from its start until it was ready. */
  readonly #startTimes = new Map<string, number>();
  /** The controllers whose pod a counter-test has replaced before the job's first change. */
  readonly #replaced = new Set<string>();
  /** The controllers that had a pod in a crash loop when the job began; undefined until it has read them. */
  #crashing: ReadonlySet<string> | undefined;
  #beganAt: number | undefined;
  #failingTemplates: readonly string[] | undefined;
  #hasStarted = false;

  constructor(hop: HopRecord) {
    this.#hop = hop;
    this.#unsteady = new Map(hop.current?.unsteadyTemplates?.map((each) => [each.template, each]));
  }

  stored(): Stored {
    return {
      upgradeBeganAt: this.#hop.current?.upgradeBeganAt ?? this.#beganAt,
      failingTemplates: this.#failingTemplates,
      unsteadyTemplates: this.#unsteady.size === 0 ? undefined : [...this.#unsteady.values()],
    };
  }

  /**
   * Call with the job's first list of pods, without those on nodes that have the change. Once an upgrade has changed
   * something, that may be what their status shows, so only its first job looks for unsteady ones.
   */
  start(pods: readonly PodFacts[], now: number): void {
    this.#hasStarted = true;
    this.#noteReady(pods);
    if (this.#hop.current !== undefined) return;
    this.#beganAt = Math.round(now);
    for (const neighbours of groupBy(pods.filter(isActive), ({ node }) => node).values()) {
      for (const pod of neighbours) {
        const unsteadiness = findUnsteadiness(pod, neighbours, now);
        if (unsteadiness !== undefined && !isSystemTemplate(templateKey(pod)))
          this.store(pod, unsteadiness);
      }
    }
  }

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** Adds to what all jobs and hops of the upgrade know of the pod's template. */
  store(pod: PodFacts, facts: Omit<UnsteadyTemplate, "template">): void {
    const template = templateKey(pod);
    this.#unsteady.set(template, { ...this.#unsteady.get(template), ...facts, template });
    this.#hop.amend({ unsteadyTemplates: [...this.#unsteady.values()] });
  }

  storedFor(template: string): UnsteadyTemplate | undefined {
    return this.#unsteady.get(template);
  }

  /** Call with the active pods of one template. Returns whether this is the first time that one works steadily. */
  observe(
    siblings: Siblings,
    now: number,
    { hasChangedKubernetes }: { readonly hasChangedKubernetes: boolean },
  ): boolean {
    this.#noteReady(siblings);
    const seen = this.#of(templateKey(siblings[0]));
    if (!hasChangedKubernetes) seen.predatesKubernetes = true;
    if (seen.readyCount !== undefined || !siblings.some((pod) => worksSteadily(pod, now)))
      return false;
    seen.readyCount = siblings.filter(isServing).length;
    return true;
  }

  /** Whether nothing says yet if the template has ever worked. */
  isUnknown(template: string): boolean {
    const { readyCount, workedEarlier } = this.#of(template);
    return (readyCount ?? workedEarlier) === undefined;
  }

  presume(template: string, workedEarlier: boolean): void {
    this.#of(template).workedEarlier = workedEarlier;
  }

  /** Records that the template also fails without the change, so that a failure with it proves nothing. */
  noteUnhealthy(template: string): void {
    this.#of(template).isUnhealthy = true;
  }

  unhealthyTemplates(): readonly string[] {
    return [...this.#seen].flatMap(([template, { isUnhealthy }]) => (isUnhealthy ? template : []));
  }

  /** Call with all templates that do not work without the change. A later job may presume that the others have worked. */
  noteFailingTemplates(templates: readonly string[]): void {
    this.#failingTemplates = templates;
  }

  /** The workload began to fail hours after the last job, so a stored baseline no longer applies to it. */
  noteLateWorkload(workload: string): void {
    this.#lateWorkloads.add(workload);
  }

  isLateWorkload(workload: string): boolean {
    return this.#lateWorkloads.has(workload);
  }

  /** The pod counts as broken before. Its working siblings are still observed. */
  expire(pod: PodFacts): void {
    this.#expiredPods.add(pod.uid);
    this.#of(templateKey(pod)).hasExpiredPod = true;
  }

  standingOf(pod: PodFacts, now: number): Standing {
    const { runMs } = this.storedFor(templateKey(pod)) ?? {};
    return {
      exitsAsBefore: runMs !== undefined && exitsAsBefore(pod, runMs, now),
      isExpired: this.#expiredPods.has(pod.uid),
      predatesUpgrade: this.predatesUpgrade(pod),
      template: this.templateOf(pod),
    };
  }

  templateOf(pod: PodFacts): TemplateStanding {
    const template = templateKey(pod);
    const { readyCount, workedEarlier, isUnhealthy, hasExpiredPod, predatesKubernetes } =
      this.#of(template);
    const { wasBroken, failsWithoutChange } = this.storedFor(template) ?? {};
    const earlier = workedEarlier === true ? "earlier" : "never";
    const isOfManifests = (): boolean =>
      begunRollouts(this.#hop.current?.kubernetes).some((each) =>
        isSameWorkload(each, workloadOf(pod)),
      );
    return {
      worked: readyCount === undefined ? earlier : "now",
      hasExpiredPod: hasExpiredPod === true,
      wasBroken: wasBroken === true,
      failsWithoutChange: (failsWithoutChange ?? isUnhealthy) === true,
      isUsersRollout: predatesKubernetes !== true && !isOfManifests(),
    };
  }

  /** Whether the pod's own condition shows that it was failing before the upgrade. */
  predatesUpgrade(pod: PodFacts): boolean {
    // The condition's time is from the node's clock, which may be behind.
    if (this.#readyPods.has(pod.uid)) return false;
    const { upgradeBeganAt, kubernetes } = this.#hop.current ?? {};
    return isUnreadySince(pod, upgradeBeganAt ?? kubernetes?.at ?? -Infinity);
  }

  /** Whether a rollback may test a failure of the pod. */
  isTestable(pod: PodFacts): boolean {
    return isTestableTemplate(this.storedFor(templateKey(pod)));
  }

  /** Whether the pod's template has failed late, and is under observation. A rollback does not test it. */
  hasFailedLate(pod: PodFacts): boolean {
    return this.storedFor(templateKey(pod))?.hasFailedLate === true;
  }

  /** How many pods of the template were ready when one was first seen working. */
  readyCount(template: string): number | undefined {
    return this.#of(template).readyCount;
  }

  /** Call with all pods, before the job's first change. */
  noteCrashing(pods: readonly PodFacts[], now: number): void {
    this.#crashing = new Set(pods.filter((pod) => isCrashLooping(pod, now)).map(controllerKey));
  }

  wasCrashing(pod: PodFacts): boolean {
    return this.#crashing?.has(controllerKey(pod)) === true;
  }

  /** Call if the pod's replacement fails too, before the job's first change. It has not crashed often enough yet to show its loop. */
  noteFailingReplacement(pod: PodFacts): void {
    this.#replaced.add(controllerKey(pod));
  }

  /** Whether the pod is in a crash loop that the job has not caused. It may be Ready between two crashes. */
  isStillCrashing(
    pod: PodFacts,
    now: number,
    { hasChanged }: { readonly hasChanged: boolean },
  ): boolean {
    const key = controllerKey(pod);
    const wasBroken = this.#replaced.has(key) || this.storedFor(templateKey(pod))?.wasBroken;
    if (wasBroken && hasJustCrashed(pod, now)) return true;
    return (this.#crashing?.has(key) ?? !hasChanged) && isCrashLooping(pod, now);
  }

  /** A pod that seems to have taken longer than `limitMs` has probably been unready in between. */
  noteStartTime(pod: PodFacts, limitMs: number): void {
    const [startedAt, readyAt] = [lastStartedAt(pod), pod.readyChangedAt];
    if (!pod.ready || startedAt === undefined || readyAt === undefined) return;
    const ms = Math.max(0, readyAt - startedAt);
    const workload = workloadName(pod);
    if (ms <= limitMs)
      this.#startTimes.set(workload, Math.min(ms, this.#startTimes.get(workload) ?? Infinity));
  }

  /** How long the pod's predecessors took to become ready; 0 if that is unknown. */
  knownStartMs(pod: PodFacts): number {
    return this.#startTimes.get(workloadName(pod)) ?? 0;
  }

  #noteReady(pods: readonly PodFacts[]): void {
    for (const { uid, ready } of pods) if (ready) this.#readyPods.add(uid);
  }

  #of(template: string): Seen {
    return getOrCreate(this.#seen, template, (): Seen => ({}));
  }
}

/** A pod that moves gets a new UID, and keeps crashing. */
function controllerKey(pod: PodFacts): string {
  return workloadKey(controllerOf(pod));
}

/** A pod without a probe is also Ready in the moments between its crashes. */
function worksSteadily(pod: PodFacts, now: number): boolean {
  const runningMs = now - (lastStartedAt(pod) ?? -Infinity);
  return isServing(pod) && !isCrashLooping(pod, now) && runningMs >= minSteadyMs;
}

/** Restarts that a reboot or an old outage explain do not count. */
function hasJustCrashed(pod: PodFacts, now: number): boolean {
  const runningMs = now - (lastStartedAt(pod) ?? Infinity);
  return restartCount(pod) > 0 && Math.max(runningMs, lastRunMsOf(pod)) < maxCrashIntervalMs;
}
