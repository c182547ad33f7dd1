import assert from "node:assert/strict";
import { entryOf } from "../../../simulator/invariants/invariant";
import { appointReferee, invariants } from "../../../simulator/invariants";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { MemoryFiles } from "../../../simulator/in-process/memory-files";
import type { World, WorldChange } from "../../../simulator/cluster/types";
import { codesOf, startUp, type Running, type StartUp } from "../runner/runs";
import { cordonedNodes } from "../node-objects";
import type { Stage } from "../runner/stage";
import { assertReached, assertWhole, refereeOptions, StoryFailed } from "../oracle/check-success";

/** Watches all runs on one cluster, including parallel ones, and judges what they leave behind. */
export interface StoryWatch {
  /** Starts a `pulumi up` that is watched. */
  readonly start: (start: StartUp) => Running;
  /** Throws StoryFailed if anything is wrong after the request was reached. */
  readonly judgeEnd: (lease: { readonly isKept: boolean }) => void;
}

/** Begins to watch. */
export function watchStory(stage: Stage): StoryWatch {
  const { world } = stage;
  const referee = appointReferee(world, invariants, refereeOptions(stage.request));
  const unwatch = watchDowns(world);
  return {
    start: (start) => {
      watchBackup(world, start.files ?? stage.files, start.name);
      return startUp(stage, start);
    },
    judgeEnd: ({ isKept }) => {
      referee.finish();
      unwatch();
      for (const { invariant, detail, at } of world.violations)
        throw new StoryFailed(`${invariant} at ${at} ms: ${detail}`);
      assertReached(world, stage.request, [...world.nodes.keys()]);
      assertWhole(world);
      assertSchedulable(world);
      assertNothingLeft(world, isKept ? ["holder", "record"] : []);
      assertUpgradedOnce(stage);
    },
  };
}

/**
 * Nothing of ours may be left in the cluster, except for `mayStay`: no holder or record on the lease, no mark on
 * a Node.
 */
export function assertNothingLeft(
  world: World,
  mayStay: readonly ("holder" | "record")[] = [],
): void {
  if (!mayStay.includes("holder")) assert.deepEqual(leaseHolders(world), [], "a holder is left");
  const records = world.kubernetes
    .list("Lease")
    .flatMap(({ metadata }) => Object.keys(metadata.annotations ?? {}).filter(isOurs));
  if (!mayStay.includes("record")) assert.deepEqual(records, [], "a record is left");
  assert.deepEqual(marksIn(world), [], "a mark is left");
}

/** Only we cordon nodes in these stories, so any cordon is ours. */
export function assertSchedulable(world: World): void {
  assert.deepEqual(cordonedNodes(world), [], "a cordon is left");
}

/** Holders of all leases. Works without an API server. */
export function leaseHolders(world: World): readonly string[] {
  return internalsOf(world)
    .store.peekAll("Lease")
    .flatMap(({ spec }) => (spec as { readonly holderIdentity?: string }).holderIdentity ?? []);
}

function isOurs(name: string): boolean {
  return name.includes("talos-upgrade");
}

function marksIn(world: World): readonly string[] {
  return world.kubernetes.list("Node").flatMap(({ metadata }) =>
    Object.keys(metadata.annotations ?? {})
      .filter(isOurs)
      .map((key) => `${metadata.name} ${key}`),
  );
}

/** Nodes go down only because of us in these stories, so two must never be down at once. */
function watchDowns(world: World): () => void {
  const onChange = (change: WorldChange): void => {
    if (entryOf(change)?.action !== "down") return;
    const down = [...world.nodes.values()].filter(({ isUp }) => !isUp);
    if (down.length > 1)
      throw new StoryFailed(`${down.map(({ name }) => name).join(" and ")} are down`);
  };
  world.listeners.add(onChange);
  return () => {
    world.listeners.delete(onChange);
  };
}

/**
 * The referee only sees that a snapshot was taken. Here a proven backup, under its final name, must be on disk
 * before the run changes anything.
 */
function watchBackup(world: World, files: MemoryFiles, run: string): void {
  const earlier = backupsIn(files.contents);
  world.listeners.add((change) => {
    const entry = entryOf(change);
    if (entry?.action !== "acts" || entry.process !== run) return;
    if (backupsIn(files.contents) > earlier) return;
    throw new StoryFailed(`${run} ${entry.detail} without a proven backup of its own`);
  });
}

function backupsIn(contents: ReadonlyMap<string, Uint8Array>): number {
  return [...contents.keys()].filter((path) => path.endsWith(".snapshot")).length;
}

/** A node boots each version on its way only once. */
function assertUpgradedOnce({ world }: Stage): void {
  const seen = new Set<string>();
  for (const { node = "", action, detail } of world.log) {
    if (action !== "up") continue;
    const boot = `${node} ${detail}`;
    if (seen.has(boot)) throw new StoryFailed(`${boot} a second time`);
    seen.add(boot);
  }
}

/** A second run is told that another one is working, or finds that a lone control plane does not answer. */
function isRefusedForWork(code: string, { nodes }: World): boolean {
  if (code === "LEASE_HELD") return true;
  const controlPlane = [...nodes.values()].filter(({ role }) => role === "controlplane");
  return controlPlane.length === 1 && ["CLUSTER_UNREACHABLE", "CLUSTER_EMPTY"].includes(code);
}

/** A run that was not interrupted must succeed, or say that another run is or was working. */
export function judgeRun(run: Running, world: World): void {
  const codes = codesOf(run).filter((code) => !isRefusedForWork(code, world));
  if (codes.length === 0) return;
  throw new StoryFailed(`${run.name} gives as its reason ${codes.join(", ")}`);
}
