import assert from "node:assert/strict";
import type { ContainerStart } from "../../../simulator/cluster/kubernetes/container-programs";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import { happens } from "../scenario/choose";
import { type ApplicationStack, hourMs, smallShapes, stackWithApplications } from "./applications";
import { badVersion } from "./breakages";
import { guiltySymptoms, innocentSymptoms, type Pick, workloadKinds } from "./drawn-faults";
import { watchSafety } from "./invariants";

export type SeedOutcome =
  | "guilty, stopped"
  | "guilty, first shown after the run"
  | "innocent, not rolled back"
  | "innocent, finished after a rollback as the counter-test";

const [alsoBadVersion, fixedVersion] = ["1.13.5", "1.13.6"];

/**
 * Draws the cluster, its workloads and PDBs, their symptom and its delay, the settings and the following jobs independently.
 * The seed knows whether the release is guilty, and the simulator when that has shown.
 */
export async function runDrawnSeed(seed: number): Promise<SeedOutcome> {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  const pick: Pick = (items) => items[random.integer(items.length)] ?? assert.fail();
  const isGuilty = happens(random, 50);
  const shape = pick(smallShapes);
  const settings = {
    rollbackOnFailure: !isGuilty || happens(random, 50),
    drain: { surge: happens(random, 30) },
  };
  const stack = await stackWithApplications(shape, settings, seed);
  const fault = trackFault(stack);
  const apps = ["app", "wiki", "mail"].slice(0, pick([1, 1, 2, 3]));
  const drawn = apps.map((app) => {
    const [kind, add] = pick(Object.entries(workloadKinds));
    const seconds = pick([2, 20, 60, 90, 240]);
    const hasPdb = kind !== "DaemonSet" && happens(random, 30);
    const [guilty, toProgram] = pick(Object.entries(guiltySymptoms));
    const [innocent, arrange] = pick(Object.entries(innocentSymptoms));
    add(stack, app, pick);
    if (hasPdb) stack.addPdb(app);
    if (isGuilty) stack.program(app, toProgram(fault.strikes, seconds));
    else arrange({ stack, app, seconds, pick });
    return `${kind}${hasPdb ? " with a PDB" : ""} ${isGuilty ? guilty : innocent} (${seconds} s)`;
  });
  const codes: (string | undefined)[] = [];
  if (happens(random, 25))
    stack.clock.after(hourMs + random.integer(900_000), () => codes.length === 0 && stack.kill());
  const last = isGuilty ? pick([badVersion, alsoBadVersion, fixedVersion]) : badVersion;
  const scenario = (): string =>
    `seed ${seed}, ${shape}, ${JSON.stringify(settings)}, ${drawn.join("; ")}, then ${last}: ${codes.join(", ")}`;

  const checker = watchSafety(stack);
  let installed: string | undefined;
  for (const talosVersion of [badVersion, badVersion, last, ...(isGuilty ? [] : [last])]) {
    if (talosVersion !== badVersion) stack.allowUnhealthyEvictions();
    const { code } = await stack.nextJob({ talosVersion });
    codes.push(code);
    if (code !== "done") continue;
    installed = talosVersion;
    break;
  }
  assert.ok(!codes.includes("RUN_BROKE"), scenario());
  assert.deepEqual(checker.finish(), [], scenario());
  if (!isGuilty) {
    assert.ok(installed, `An innocent change was not installed: ${scenario()}`);
    if (stack.logged("rollback").length === 0) return "innocent, not rolled back";
    return "innocent, finished after a rollback as the counter-test";
  }
  if (installed === undefined)
    assert.ok(last !== fixedVersion, `The fixed release was not installed: ${scenario()}`);
  if (installed === undefined || installed === fixedVersion) return "guilty, stopped";
  assert.ok(!fault.hasShown(), `A guilty change succeeded: ${scenario()}`);
  return "guilty, first shown after the run";
}

function trackFault({ clock, pods }: ApplicationStack) {
  let hasShown = false;
  const strikes = ({ pod: { metadata }, node }: ContainerStart, seconds: number): boolean => {
    if (![badVersion, alsoBadVersion].includes(node.running.talosVersion)) return false;
    clock.after(seconds * 1_000, () => {
      hasShown ||= pods(metadata.labels?.app).some((pod) => pod.metadata.uid === metadata.uid);
    });
    return true;
  };
  return { strikes, hasShown: () => hasShown };
}
