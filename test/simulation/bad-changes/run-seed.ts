import assert from "node:assert/strict";
import { internalsOf } from "../../../simulator/cluster/internals";
import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import { existingStack, type Stack } from "../cases/existing-stack";
import { happens } from "../scenario/choose";
import { assertRestored, type Breakage, breakages, cordonedNodes, triesOf } from "./breakages";
import { watchSafety } from "./invariants";

const hourMs = 3_600_000;
const jobs = 4;

/**
 * An hourly job meets a change that breaks nodes, with or without `rollbackOnFailure`, and is killed at random moments.
 * Returns what happened, so that a spec can require each outcome.
 */
export async function runSeed(seed: number): Promise<string> {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  const pick = <T>(items: readonly T[]): T => items[random.integer(items.length)] ?? assert.fail();
  const breakage = pick<Breakage>(Object.values(breakages));
  const running = { talosVersion: pick(["1.12.6", "1.13.0"]) };
  const size = { controlPlanes: pick([3, 3, 5]), workers: pick([2, 3]) };
  const workloads = [{ namespace: "default", name: "web", replicas: 3, minAvailable: 1 }];
  const stack = await existingStack({ seed, ...running, ...size, workloads }, running);
  const rollbackOnFailure = happens(random, 80);
  const request: Record<string, unknown> = {
    ...running,
    ...breakage.arrange(stack),
    rollbackOnFailure,
    workers: { parallel: pick([1, 2]) },
    timeouts: { verifySeconds: 180, recoverySeconds: 60, healthSeconds: 60, nodeSeconds: 600 },
  };
  // Otherwise a control-plane node is always the first to fail.
  if (!request["rebootIfStaged"] && running.talosVersion === "1.13.0" && happens(random, 70))
    request["nodes"] = stack.names.filter((name) => name.includes("worker"));
  await stack.wait(60_000);

  const checker = watchSafety(stack);
  const truth = watchTruth(stack, breakage);
  const codes: (string | undefined)[] = [];
  let text = "";
  for (let job = 0; job < jobs; job += 1) {
    const isKilled = job < 2 && happens(random, 60);
    const disarm = isKilled ? armKill(stack, random, job === 0 && happens(random, 80)) : undefined;
    const result = await stack.up(request);
    disarm?.();
    codes.push(result.code);
    text = result.text;
    if (result.code === "ROLLED_BACK") assertRestored(stack, breakage);
    await stack.wait(pick([150_000, hourMs]));
    replacePod(stack);
  }

  const context = `seed ${seed}: ${codes.join(", ")}\n${text}`;
  assert.ok(!codes.includes("done") && !codes.includes("RUN_BROKE"), context);
  const hasBegun = truth.hasBegunRollback();
  const tries = truth.changed.length;
  assert.ok(tries >= 1 && tries <= (hasBegun ? triesOf(breakage) : 1), context);
  // A health check is not blamed on the change of a killed run, which may be the second try.
  const isLeft = tries === 2 && codes[1] === "killed" && codes.at(-1) === "HEALTH_CHECK_CLOSED";
  const isRestored = hasBegun && !isLeft;
  assert.equal(truth.reverted.length, isRestored ? tries : tries - 1, context);
  assert.ok(stack.logged("rollback").length <= tries, context);
  if (!rollbackOnFailure || !codes.includes("killed"))
    assert.equal(hasBegun, rollbackOnFailure, context);
  if (isRestored) assertRestored(stack, breakage);
  else if (breakage.breaksNode) assert.deepEqual(cordonedNodes(stack), truth.changed, context);
  if (isRestored && happens(random, 40)) await acceptByName(stack, request);
  assert.deepEqual(truth.misplaced, [], context);
  assert.deepEqual(checker.finish(), [], context);
  if (!hasBegun) return "not rolled back";
  return codes[0] === "killed" ? "rolled back despite a kill" : "rolled back";
}

/** The entry stays in `allow`. It lets the change be tried once more, and not every hour. */
async function acceptByName(stack: Stack, request: object): Promise<void> {
  const { text } = await stack.up({ ...request });
  const allow = [...new Set(text.match(/retry-(fallback|configuration):[\w-]+/g))];
  for (let job = 0; job < jobs; job += 1) {
    const before = stack.logged("down").length;
    await stack.up({ ...request, allow });
    assert.equal(stack.logged("down").length > before, job === 0, `reboots in job ${job}`);
    await stack.wait(hourMs);
  }
}

/** Kills the job after some changes of the cluster, counted from now or from the start of a rollback. */
function armKill(stack: Stack, random: Random, waitsForRollback: boolean): () => void {
  let left = 1 + random.integer(waitsForRollback ? 120 : 250);
  const listener = (): void => {
    if (waitsForRollback && !isRollbackRecorded(stack)) return;
    left -= 1;
    if (left === 0) stack.kill();
  };
  stack.sim.listeners.add(listener);
  return () => stack.sim.listeners.delete(listener);
}

function isRollbackRecorded({ sim }: Stack): boolean {
  const lease = internalsOf(sim).store.peek("Lease", "kube-system", "pulumi-talos-upgrade");
  return (
    lease?.metadata.annotations?.["talos-upgrade.pulumi.com/run"]?.includes('"rollback":') === true
  );
}

/** The scheduler prefers the emptiest node, which is the one that has failed. */
function replacePod({ sim }: Stack): void {
  const [pod] = internalsOf(sim).store.peekAll("Pod", "default");
  if (pod !== undefined) sim.kubernetes.delete("Pod", "default", pod.metadata.name);
}

function watchTruth(stack: Stack, { affects, breaksNode }: Breakage) {
  const { sim } = stack;
  const changed: string[] = [];
  const reverted: string[] = [];
  const misplaced: string[] = [];
  const affected = new Set<string>();
  let hasBegun = false;
  sim.listeners.add(() => {
    hasBegun ||= isRollbackRecorded(stack);
    for (const node of sim.nodes.values()) {
      if (affects(node) === affected.has(node.name)) continue;
      if (affected.delete(node.name)) reverted.push(node.name);
      else {
        affected.add(node.name);
        changed.push(node.name);
      }
    }
  });
  internalsOf(sim).store.watch(({ type, object: { kind, metadata, spec } }) => {
    if (type === "DELETED" || kind !== "Pod" || metadata.namespace !== "default") return;
    const node = sim.nodes.get((spec as { nodeName?: string }).nodeName ?? "");
    if (node !== undefined && breaksNode && affects(node) && reverted.length === 0)
      misplaced.push(metadata.name);
  });
  return { changed, reverted, misplaced, hasBegunRollback: () => hasBegun };
}
