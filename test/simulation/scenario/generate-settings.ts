import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import description from "../../support/invented-add-on.json";
import { happens } from "./choose";
import type { Scenario } from "./scenario";
import { overrulableNames } from "../../../provider/model/overrulable";

// Keeps these random numbers apart from the others. With this value, no regression seed in seeds.test.ts gets a setting.
const streamOffset = 11_000_053;

/** Sets `workers.soakSeconds` in some scenarios, and `drain.leave` in some. */
export function withSoakAndLeftPods(scenario: Scenario): Scenario {
  const random = seededRandom(Math.imul(scenario.seed + streamOffset, 0x9e3779b1));
  const [soaks, leaves] = [happens(random, 10), happens(random, 15)];
  const workers = scenario.request["workers"] as Properties | undefined;
  const drain = scenario.request["drain"] as Properties | undefined;
  // Pods that are left go down with their node, whatever their PDB allows and whichever other workers are down.
  const isExpendable =
    workers?.["parallel"] === 1 &&
    scenario.actions?.every(({ action }) => action.kind !== "budget");
  const left = scenario.sim.workloads?.find(({ minAvailable }) => minAvailable === undefined);
  const request = {
    ...scenario.request,
    ...(soaks && { workers: { ...workers, soakSeconds: 30 + random.integer(300) } }),
    ...(leaves && isExpendable && left && { drain: { ...drain, leave: `app=${left.name}` } }),
  };
  return { ...scenario, request };
}

/** Sets `drain.interrupt` in some of the scenarios that have CronJobs. */
export function withInterruptedWork(scenario: Scenario): Scenario {
  const random = seededRandom(Math.imul(scenario.seed + 7 * streamOffset, 0x9e3779b1));
  if (scenario.addOns?.includes("cron-jobs") !== true || !happens(random, 30)) return scenario;
  const drain = {
    ...(scenario.request["drain"] as Properties | undefined),
    interrupt: ["CronJob batch/report-1"],
  };
  return { ...scenario, request: { ...scenario.request, drain } };
}

/** Adds an operator and its entry in `addOns` to some of the scenarios that have add-ons. */
export function withDescribedOperator(scenario: Scenario): Scenario {
  const random = seededRandom(Math.imul(scenario.seed + 2 * streamOffset, 0x9e3779b1));
  if (scenario.addOns === undefined || !happens(random, 30)) return scenario;
  const request = { ...scenario.request, addOns: [description] };
  return { ...scenario, addOns: [...scenario.addOns, "described"], request };
}

/** Adds a Deployment that needs a surge to some scenarios. */
export function withSurge(scenario: Scenario): Scenario {
  const random = seededRandom(Math.imul(scenario.seed + 17 * streamOffset, 0x9e3779b1));
  if (!happens(random, 20)) return scenario;
  const single = {
    namespace: "default",
    name: "single",
    replicas: 1,
    minAvailable: undefined,
    // A slow start makes it likely that a kill or a fault falls into the wait.
    readinessDelaySeconds: random.integer(90),
  };
  const sim = { ...scenario.sim, workloads: [...(scenario.sim.workloads ?? []), single] };
  return { ...scenario, sim };
}

/** Sets `drain.kubelets` in one scenario of five. It draws nothing, so that every seed keeps its other settings. */
export function withKubeletDrains(scenario: Scenario): Scenario {
  const kubelets = ["never", "always"][(scenario.seed + 3) % 10];
  if (kubelets === undefined) return scenario;
  const drain = { ...(scenario.request["drain"] as Properties | undefined), kubelets };
  return { ...scenario, request: { ...scenario.request, drain } };
}

/** Adds every `overrule` entry, for both requested versions. */
export function withEverythingOverruled(scenario: Scenario): Scenario {
  const { talosVersion, kubernetesVersion, allow = [] } = scenario.request;
  const entries = [talosVersion, kubernetesVersion]
    .filter((version) => typeof version === "string")
    .flatMap((version) => overrulableNames.map((name) => `overrule:${name}@${version}`));
  return {
    ...scenario,
    request: { ...scenario.request, allow: [...(allow as string[]), ...entries] },
  };
}

/** Gives one scenario of ten a pod with data on its node. It draws nothing, like `withKubeletDrains`. */
export function withLocalData(scenario: Scenario, nodes: readonly string[]): Scenario {
  const volume = (["emptyDir", "hostPath"] as const)[[13, 15].indexOf(scenario.seed % 20)];
  const node = nodes.at(-1);
  if (volume === undefined || node === undefined) return scenario;
  return { ...scenario, defects: [...scenario.defects, { kind: "data-on-node", node, volume }] };
}
