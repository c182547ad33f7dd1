import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import {
  hourMs,
  kubeletStack,
  type KubeletStack,
  minor,
  old,
  patch,
  workloadKinds,
} from "./kubelet-stack";

/** In the first two, the new kubelet is guilty. */
export const causes = [
  "running-pods",
  "new-pods",
  "none",
  "short-outage",
  "broken-before",
] as const;

function draw(seed: number) {
  const random = seededRandom(seed);
  const pick = <T>(values: readonly T[]): T => values[random.integer(values.length)] as T;
  const cause = pick(causes);
  // Only a drain that moves a pod to a changed node can show a fault of new pods.
  const needsMove = cause === "new-pods";
  const shapes = [
    [1, 2],
    [3, 0],
    [3, 3],
    [1, 0],
    [3, 1],
  ] as const;
  const [controlPlanes, workers] = pick(needsMove ? shapes.slice(0, 3) : shapes);
  const kind = pick(needsMove ? workloadKinds.slice(0, 2) : workloadKinds);
  const kubelets = needsMove ? "always" : pick(["never", "minor", "always"]);
  return {
    cause,
    cluster: { seed, controlPlanes, workers, kind, replicas: pick([1, 2, 4]) },
    afterSeconds: pick([0, 10, 30]),
    killAfterMs: pick([undefined, random.integer(150_000)]),
    request: {
      kubernetesVersion: pick([patch, minor]),
      rollbackOnFailure: pick([true, true, false]),
      drain: { kubelets, surge: pick([true, false]) },
      workers: { parallel: pick([1, 2]) },
    },
  };
}

type Scenario = ReturnType<typeof draw>;

/** Runs three hourly jobs with a kubelet that is guilty or innocent, and returns the cause that was drawn. */
export async function runKubeletSeed(seed: number): Promise<Scenario["cause"]> {
  const scenario = draw(seed);
  const { cause, request, killAfterMs } = scenario;
  const version = request.kubernetesVersion;
  const stack = await kubeletStack(scenario.cluster);
  await injectCause(stack, scenario);
  if (killAfterMs !== undefined)
    stack.onApplied("kubelet", version, 1, () => stack.clock.after(killAfterMs, stack.kill));
  const codes: (string | undefined)[] = [];
  for (let job = 0; job < 3; job += 1) {
    codes.push((await stack.up(request)).code);
    await stack.wait(hourMs);
  }

  const context = JSON.stringify({ ...scenario, codes });
  const changed = stack.applied("kubelet", version).map(({ node }) => node);
  // A recovery that merely follows a rollback earns the version one more try.
  const maxTries = codes.includes("ROLLED_BACK") ? 2 : 1;
  for (const node of changed) {
    const tries = changed.filter((each) => each === node).length;
    assert.ok(tries <= maxTries, `the kubelet of ${node} was changed ${tries} times: ${context}`);
  }
  if (cause !== "running-pods" && cause !== "new-pods") {
    assert.ok(
      codes.every((code) => code === "killed" || code === "done" || code === "same"),
      context,
    );
    assert.deepEqual(stack.kubelets(), [version], context);
    return cause;
  }
  assert.ok(!codes.includes("done") && !codes.includes("same"), context);
  if (request.rollbackOnFailure) {
    assert.deepEqual(stack.kubelets(), [old], context);
    stack.assertInService();
  } else if (stack.nodes.length > 1) {
    assert.ok(stack.kubelets().includes(old), context);
  }
  return cause;
}

async function injectCause(
  stack: KubeletStack,
  { cause, request, afterSeconds }: Scenario,
): Promise<void> {
  const { kubernetesVersion } = request;
  switch (cause) {
    case "running-pods":
    case "new-pods":
      stack.breakPods({
        kubernetesVersion,
        afterSeconds,
        pods: cause === "new-pods" ? "new" : "all",
      });
      return;
    case "short-outage": {
      const end = stack.breakPods({ kubernetesVersion });
      stack.onApplied("kubelet", kubernetesVersion, 1, () => stack.clock.after(35_000, end));
      return;
    }
    case "broken-before":
      injectDefect(stack.sim, { kind: "pods-crash", app: "shop" });
      await stack.wait(hourMs);
      return;
    case "none":
      return;
  }
}
