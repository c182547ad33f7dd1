import type { UpgradeError } from "../../../errors/upgrade-error";
import { lastStartedAt, type PodFacts } from "../../../workloads/pod";

/** A node that may take the connection with it while it reboots. */
export interface SilentReboot {
  readonly node: string;
  /** Such as `the reboot of cp-1 into Talos 1.13.4`. */
  readonly description: string;
  /** Only for the only control-plane node, whose silence is expected. */
  readonly expected?:
    | {
        readonly report: () => void;
        /** The error if it does not end. Default: CONNECTION_LOST. */
        readonly toError?: (() => UpgradeError) | undefined;
      }
    | undefined;
}

interface StaticPodRestart {
  /** When the newest container of a static pod had started before the reboot, by the node's clock. */
  readonly lastStart: number;
  /** When Kubernetes was first seen ahead of Talos after it. */
  lagsSince?: number;
}

/** The observation period of a new kubelet. */
interface KubeletWatch {
  readonly node: string;
  readonly pods: readonly PodFacts[];
  readonly until: number;
}

/** Twice the interval at which Talos reads the status of static pods. A longer disagreement is no lag. */
const maxLagMs = 30_000;

/**
 * What lasts only while nodes are being changed.
 *
 * Stored: nothing. No job stops in between, and after a kill the Nodes and pods show it.
 */
export class WorkInFlight {
  /** By node: the probe pods that have not started yet. */
  readonly #startingProbePods = new Map<string, string>();
  #hasCreatedProbePods = false;
  readonly #awaitedNodes = new Set<string>();
  readonly #reboots = new Set<SilentReboot>();
  /** By control-plane node. */
  readonly #staticPods = new Map<string, StaticPodRestart>();
  readonly #kubeletWatches = new Map<string, KubeletWatch>();
  readonly #strandedPods = new Set<string>();
  /** By Deployment. */
  readonly #replacements = new Map<string, readonly PodFacts[]>();
  /** By application. */
  readonly #primaries = new Map<string, readonly PodFacts[]>();
  readonly #protectedWorkers = new Set<string>();

  /** Whether the job has restarted the node's system or API server, and has not seen it come back. */
  isAwaited(node: string): boolean {
    return this.#awaitedNodes.has(node);
  }

  noteRestart(node: string): void {
    this.#awaitedNodes.add(node);
  }

  noteReturn(node: string): void {
    this.#awaitedNodes.delete(node);
  }

  get reboots(): readonly SilentReboot[] {
    return [...this.#reboots];
  }

  /** If the wait fails, the reboot is over but the node stays awaited. */
  async duringReboot<T>(reboot: SilentReboot, wait: () => Promise<T>): Promise<T> {
    this.#reboots.add(reboot);
    this.noteRestart(reboot.node);
    const result = await wait().finally(() => this.#reboots.delete(reboot));
    this.noteReturn(reboot.node);
    return result;
  }

  /** Call just before a control-plane node reboots. */
  noteStaticPods(node: string, pods: readonly PodFacts[]): void {
    const starts = pods.map((pod) => lastStartedAt(pod) ?? Infinity);
    this.#staticPods.set(node, { lastStart: starts.length === 0 ? Infinity : Math.max(...starts) });
  }

  hasStaticPods(node: string): boolean {
    return this.#staticPods.has(node);
  }

  /**
   * Whether to believe these mirror pods that they are ready, although Talos does not report that yet. A mirror pod keeps
   * its status through a reboot until the kubelet updates it, so all must have started since.
   */
  isTalosLagging(node: string, pods: readonly PodFacts[], now: number): boolean {
    const restart = this.#staticPods.get(node);
    if (restart === undefined || pods.length === 0) return false;
    const isNew = (pod: PodFacts): boolean =>
      pod.ready && (lastStartedAt(pod) ?? 0) > restart.lastStart;
    return pods.every(isNew) && now - (restart.lagsSince ??= now) <= maxLagMs;
  }

  /** The periods that have not ended, oldest first. One that is closed during the iteration is skipped. */
  kubeletWatches(): Iterable<KubeletWatch> {
    return this.#kubeletWatches.values();
  }

  openKubeletWatch(watch: KubeletWatch): void {
    this.#kubeletWatches.set(watch.node, watch);
  }

  closeKubeletWatch(node: string): void {
    this.#kubeletWatches.delete(node);
  }

  /** The UIDs of the pods that drains leave in place right now. */
  get strandedPods(): ReadonlySet<string> {
    return this.#strandedPods;
  }

  /** Returns a function that ends it. */
  strand(pods: readonly Pick<PodFacts, "uid">[]): () => void {
    for (const { uid } of pods) this.#strandedPods.add(uid);
    return () => {
      for (const { uid } of pods) this.#strandedPods.delete(uid);
    };
  }

  /** The new pods, as unfinished surges have last seen them. */
  get replacements(): readonly PodFacts[] {
    return [...this.#replacements.values()].flat();
  }

  noteReplacements(deployment: string, pods: readonly PodFacts[]): void {
    this.#replacements.set(deployment, pods);
  }

  /** The pods that were last seen as the primaries of each application. */
  get primaries(): ReadonlyMap<string, readonly PodFacts[]> {
    return this.#primaries;
  }

  /** Returns whether that is a switchover. During one, an application can have no primary or two, so only a new one counts. */
  notePrimaries(application: string, pods: readonly PodFacts[]): boolean {
    if (pods.length === 0) return false;
    const before = (this.#primaries.get(application) ?? pods).map(({ name }) => name);
    this.#primaries.set(application, pods);
    return pods.some(({ name }) => !before.includes(name));
  }

  /** Whether a worker has returned to service with its protection from autoscalers, and still has it. */
  get hasProtectedWorkers(): boolean {
    return this.#protectedWorkers.size > 0;
  }

  protectWorker(node: string): void {
    this.#protectedWorkers.add(node);
  }

  releaseWorker(node: string): void {
    this.#protectedWorkers.delete(node);
  }

  forgetProtectedWorkers(): void {
    this.#protectedWorkers.clear();
  }

  noteProbePod(): void {
    this.#hasCreatedProbePods = true;
  }

  get hasCreatedProbePods(): boolean {
    return this.#hasCreatedProbePods;
  }

  keepProbePod({ node, name }: PodFacts): void {
    this.#startingProbePods.set(node, name);
  }

  /** Only one probe at a time may use a pod, because it deletes it. */
  takeProbePod(node: string): string | undefined {
    const name = this.#startingProbePods.get(node);
    this.#startingProbePods.delete(node);
    return name;
  }
}
