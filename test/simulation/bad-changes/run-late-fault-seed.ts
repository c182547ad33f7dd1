import assert from "node:assert/strict";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import { existingStack } from "../cases/existing-stack";
import { happens } from "../scenario/choose";
import { badVersion } from "./breakages";
import { type Arrange, changedNodes, guiltyChanges, innocentEvents } from "./late-faults";
import { guiltyLosses, innocentLosses } from "./node-losses";
import { watchSafety } from "./invariants";
import type { SeedOutcome } from "./run-drawn-seed";

const jobs = 3;

/** A seed first draws whether the failure shows in pods or on a node. */
const guilty: readonly Record<string, Arrange>[] = [guiltyChanges, guiltyLosses];
const innocent: readonly Record<string, Arrange>[] = [innocentEvents, innocentLosses];

/**
 * Hourly jobs meet a change that breaks pods or nodes later, or a failure that has another cause. The first job may be killed. The
 * seed knows which it is, so the product's own verdict plays no part.
 */
export async function runLateFaultSeed(seed: number): Promise<SeedOutcome> {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  const pick = <T>(items: readonly T[]): T => items[random.integer(items.length)] ?? assert.fail();
  const isGuilty = happens(random, 50);
  const [title, arrange] = pick(Object.entries(pick(isGuilty ? guilty : innocent)));
  const stack = await existingStack({ seed, controlPlanes: pick([1, 3]), workers: pick([3, 4]) });
  const request = {
    talosVersion: badVersion,
    allow: ["control-plane-downtime"],
    rollbackOnFailure: !isGuilty || happens(random, 50),
    workers: { parallel: pick([1, 1, 2]) },
    ...(happens(random, 60) && { nodes: stack.names.filter((name) => name.includes("worker")) }),
    ...arrange(stack),
  };
  await stack.wait(120_000);
  const checker = watchSafety(stack);
  let isFirstJob = true;
  if (happens(random, 30))
    stack.clock.after(random.integer(900_000), () => isFirstJob && stack.kill());

  const codes: (string | undefined)[] = [];
  for (let job = 0; job < jobs; job += 1) {
    codes.push((await stack.up(request)).code);
    isFirstJob = false;
    await stack.wait(3_600_000);
  }
  const scenario = `seed ${seed}, ${title}: ${codes.join(", ")}; changed: ${changedNodes(stack).join(" ")}`;
  assert.ok(!codes.includes("RUN_BROKE"), scenario);
  assert.deepEqual(checker.finish(), [], scenario);
  if (isGuilty) assert.ok(!codes.includes("done"), `A guilty change succeeded: ${scenario}`);
  else
    assert.deepEqual(
      stack.logged("rollback"),
      [],
      `An innocent change was rolled back: ${scenario}`,
    );
  return isGuilty ? "guilty, stopped" : "innocent, not rolled back";
}
