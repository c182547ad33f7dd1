import { getOrCreate } from "../../../model/memoize";
import type { Node } from "../../../model/node";
import type { NodeBaseline } from "../../../model/unresolved";
import type { Probe } from "../../../verify/pod-network";
import { PathTests } from "./path-tests";

type Baseline = Pick<NodeBaseline, "bootId">;

/**
 * How far each changed node has been compared with its baseline. A baseline's `bootId` differs in each hop. Times are from
 * the run's clock.
 *
 * Stored: nothing. The hop has the baselines, and the next job compares every changed node before it changes another.
 */
export class NodeComparisons {
  /** What was measured before the latest drain. */
  latestProbes: readonly Probe[] = [];
  /** The nodes on which a probe pod responded just before their kubelet changed. */
  readonly probedKubelets = new Set<string>();
  /** A clause: why the last temporary pod that was to be a target did not start. */
  probeObstacle: string | undefined;
  readonly paths = new PathTests();
  /** The boot of each node when this job began its current hop, or the last one that it has waited for since. */
  readonly boots = new Map<string, string>();
  /** The nodes whose boot this job has observed at least once. */
  readonly observedBoots = new Set<string>();
  /** The Talos version of each node when this job began its current hop. */
  readonly talosAtStart = new Map<string, string>();
  readonly #comparedAt = new Map<string, number>();
  readonly #firstComparedAt = new Map<string, number>();
  readonly #intact = { network: new Set<string>(), inventory: new Set<string>() };
  readonly #pressureMs = new Map<string, number>();

  startHop(nodes: readonly Node[]): void {
    for (const { name, talosVersion, bootId, kubeletBootId = bootId } of nodes) {
      this.boots.set(name, kubeletBootId);
      this.talosAtStart.set(name, talosVersion);
    }
  }

  noteComparison(node: string, { bootId }: Baseline, now: number): void {
    getOrCreate(this.#firstComparedAt, bootId, () => now);
    this.#comparedAt.set(node, now);
  }

  lastComparedAt(node: string): number | undefined {
    return this.#comparedAt.get(node);
  }

  /** That follows the boot, if this job has changed the node. */
  firstComparedAt({ bootId }: Baseline): number | undefined {
    return this.#firstComparedAt.get(bootId);
  }

  noteIntact(part: "network" | "inventory", { bootId }: Baseline): void {
    this.#intact[part].add(bootId);
  }

  wasIntact(part: "network" | "inventory", baseline: Baseline | undefined): boolean {
    return baseline !== undefined && this.#intact[part].has(baseline.bootId);
  }

  /** Evictions relieve a node, so its pressure may come and go. */
  addPressure({ bootId }: Baseline, ms: number): void {
    this.#pressureMs.set(bootId, this.pressureMs({ bootId }) + ms);
  }

  /** How long the job has waited for the pressure of this boot to end. */
  pressureMs({ bootId }: Baseline): number {
    return this.#pressureMs.get(bootId) ?? 0;
  }
}
