import assert from "node:assert/strict";
import { baselineAnnotation } from "../../../provider/model/fallback";
import { taintedNodes } from "../../../simulator/invariants/conduct";
import { entryOf } from "../../../simulator/invariants/invariant";
import { attachChecker, invariants } from "../../../simulator/invariants";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { MemoryFiles } from "../../../simulator/in-process/memory-files";
import type { SimulatedCluster, SimulatedChange } from "../../../simulator/cluster/types";
import { codesOf, startUp, type Running, type StartUp } from "../runner/runs";
import { cordonedNodes } from "../node-objects";
import type { Fixture } from "../runner/fixture";
import {
  assertReached,
  assertHealthy,
  invariantOptions,
  ScenarioFailed,
} from "../oracle/check-success";

/** Watches all runs on one cluster, including concurrent ones, and checks the final state. */
export interface ScenarioWatch {
  /** Starts a `pulumi up` that is watched. */
  readonly start: (start: StartUp) => Running;
  /** Throws ScenarioFailed if anything is wrong after the request was reached. */
  readonly checkEnd: (lease: { readonly isKept: boolean }) => void;
}

export function watchScenario(fixture: Fixture): ScenarioWatch {
  const { sim } = fixture;
  const checker = attachChecker(sim, invariants, invariantOptions(fixture.request));
  const unwatch = watchDowns(sim);
  let previous: Running | undefined;
  return {
    start: (start) => {
      watchBackup(sim, start.files ?? fixture.files, { run: start.name, previous });
      previous = startUp(fixture, start);
      return previous;
    },
    checkEnd: ({ isKept }) => {
      checker.finish();
      unwatch();
      for (const { invariant, detail, at } of sim.violations)
        throw new ScenarioFailed(`${invariant} at ${at} ms: ${detail}`);
      assertReached(sim, fixture.request, [...sim.nodes.keys()]);
      assertHealthy(sim);
      assertSchedulable(sim);
      assertNothingLeft(sim, isKept ? ["holder", "record"] : []);
      assertUpgradedOnce(fixture);
    },
  };
}

/**
 * Apart from `mayStay`, nothing of ours may remain in the cluster: no holder or record on the Lease, and no
 * annotation or taint on a Node.
 */
export function assertNothingLeft(
  sim: SimulatedCluster,
  mayStay: readonly ("holder" | "record" | "baselines")[] = [],
): void {
  if (!mayStay.includes("holder")) assert.deepEqual(leaseHolders(sim), [], "a holder is left");
  const records = sim.kubernetes
    .list("Lease")
    .flatMap(({ metadata }) => Object.keys(metadata.annotations ?? {}).filter(isOurs));
  if (!mayStay.includes("record")) assert.deepEqual(records, [], "a record is left");
  const annotations = annotationsIn(sim).filter(
    (each) => !(mayStay.includes("baselines") && each.endsWith(baselineAnnotation)),
  );
  assert.deepEqual(annotations, [], "an annotation is left");
  assert.deepEqual(taintedNodes(sim), [], "a taint is left");
}

/** Only we cordon nodes in these scenarios, so any cordon is ours. */
export function assertSchedulable(sim: SimulatedCluster): void {
  assert.deepEqual(cordonedNodes(sim), [], "a cordon is left");
}

/** Holders of all leases. Works without an API server. */
export function leaseHolders(sim: SimulatedCluster): readonly string[] {
  return internalsOf(sim)
    .store.peekAll("Lease")
    .flatMap(({ spec }) => (spec as { readonly holderIdentity?: string }).holderIdentity ?? []);
}

function isOurs(name: string): boolean {
  return name.includes("talos-upgrade");
}

function annotationsIn(sim: SimulatedCluster): readonly string[] {
  return sim.kubernetes.list("Node").flatMap(({ metadata }) =>
    Object.keys(metadata.annotations ?? {})
      .filter(isOurs)
      .map((key) => `${metadata.name} ${key}`),
  );
}

/** Nodes go down only because of us in these scenarios, so two must never be down at once. */
function watchDowns(sim: SimulatedCluster): () => void {
  const onChange = (change: SimulatedChange): void => {
    if (entryOf(change)?.action !== "down") return;
    const down = [...sim.nodes.values()].filter(({ isUp }) => !isUp);
    if (down.length > 1)
      throw new ScenarioFailed(`${down.map(({ name }) => name).join(" and ")} are down`);
  };
  sim.listeners.add(onChange);
  return () => {
    sim.listeners.delete(onChange);
  };
}

/** A run that only verifies takes no backup, and still tests the network with pods of its own. */
const removalOfTemporaryPod = /^deletes kube-system\/pulumi-talos-upgrade-probe-\w+$/;

/**
 * The invariant checker only sees that a snapshot was taken. This also requires a verified backup on disk, under its
 * final name, before the run changes anything. Only the retry of a failed talosctl command may reuse one.
 */
function watchBackup(
  sim: SimulatedCluster,
  files: MemoryFiles,
  { run, previous }: { readonly run: string; readonly previous: Running | undefined },
): void {
  const failures = previous === undefined ? [] : codesOf(previous);
  const mayReuse = failures.some((code) => /_NOT_UPGRADED$|^NODE_BUSY$/.test(code));
  const earlier = mayReuse ? 0 : backupsIn(files.contents);
  sim.listeners.add((change) => {
    const entry = entryOf(change);
    if (entry?.action !== "acts" || entry.process !== run) return;
    if (backupsIn(files.contents) > earlier || removalOfTemporaryPod.test(entry.detail)) return;
    throw new ScenarioFailed(`${run} ${entry.detail} without a verified backup of its own`);
  });
}

function backupsIn(contents: ReadonlyMap<string, Uint8Array>): number {
  return [...contents.keys()].filter((path) => path.endsWith(".snapshot.age")).length;
}

/** A node boots each version on its way only once. */
function assertUpgradedOnce({ sim }: Fixture): void {
  const seen = new Set<string>();
  for (const { node = "", action, detail } of sim.log) {
    if (action !== "up") continue;
    const boot = `${node} ${detail}`;
    if (seen.has(boot)) throw new ScenarioFailed(`${boot} a second time`);
    seen.add(boot);
  }
}

/** A concurrent run finds the Lease held, or the only control-plane node unreachable. */
function isCausedByOtherRun(code: string, { nodes }: SimulatedCluster): boolean {
  if (code === "LEASE_HELD") return true;
  const controlPlane = [...nodes.values()].filter(({ role }) => role === "controlplane");
  return controlPlane.length === 1 && ["CLUSTER_UNREACHABLE", "CLUSTER_EMPTY"].includes(code);
}

/** A run that was not interrupted must succeed, or be refused because of another run. */
export function checkRun(run: Running, sim: SimulatedCluster): void {
  const codes = codesOf(run).filter((code) => !isCausedByOtherRun(code, sim));
  if (codes.length === 0) return;
  throw new ScenarioFailed(`${run.name} failed with ${codes.join(", ")}`);
}
