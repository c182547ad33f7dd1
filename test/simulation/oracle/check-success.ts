import assert from "node:assert/strict";
import { cordonedNodes } from "../node-objects";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { taintedNodes } from "../../../simulator/invariants/conduct";
import { cordonAnnotation } from "../../../provider/model/node";
import {
  attemptAnnotation,
  baselineAnnotation,
  fallbackAnnotation,
} from "../../../provider/model/fallback";
import {
  type Degradations,
  allDegradations,
  componentDegradations,
} from "../../../simulator/invariants/degradations";
import { currentExtensionName } from "../../../simulator/cluster/factory/schematics";
import { internalsOf } from "../../../simulator/cluster/internals";
import { platformOf } from "../../../simulator/cluster/node/hardware";
import type { InstalledSystem, SimulatedCluster } from "../../../simulator/cluster/types";
import { invariants } from "../../../simulator/invariants";
import type { Invariant, InvariantOptions } from "../../../simulator/invariants/invariant";
import { addedExtension, overrideFor } from "../scenario/generate-overrides";
import { detachedPods } from "../../../simulator/invariants/replacements";
import { allowedEntries } from "./allowed";

/** The requested versions. Undefined: that component is not upgraded. */
interface Goal {
  readonly talos: string | undefined;
  readonly kubernetes: string | undefined;
}

/** A run that reports success must have reached the requested versions in the simulated cluster. */
export function assertReached(
  sim: SimulatedCluster,
  request: Properties,
  nodes: readonly string[],
): void {
  const { talos, kubernetes } = goalOf(request);
  for (const { name, running, kubelet, staticPods } of sim.nodes.values()) {
    if (!nodes.includes(name)) continue;
    if (talos !== undefined) {
      const { talosVersion = talos } = overrideFor(request, name);
      assert.equal(`${name} ${running.talosVersion}`, `${name} ${talosVersion}`);
      assertKeepsSystem(sim, request, { name, running });
    }
    const images = [kubelet.image, ...[...staticPods.values()].map(({ image }) => image)];
    if (kubernetes === undefined) continue;
    for (const image of images) {
      assert.ok(image.endsWith(`:v${kubernetes}`), `${name} runs ${image}, not ${kubernetes}`);
    }
  }
}

/**
 * The node keeps its platform, its schematic unless the request changes it, and all extensions of that
 * schematic. A system that somebody else installed is not checked.
 */
function assertKeepsSystem(
  { options, schematics, log }: SimulatedCluster,
  request: Properties,
  { name, running }: { readonly name: string; readonly running: InstalledSystem },
): void {
  if (
    log.some(({ action, node, by }) => action === "installed" && node === name && by !== undefined)
  )
    return;
  if (request["installerImage"] === undefined) {
    assert.equal(`${name} ${platformOf({ options }, { running })}`, `${name} ${options.platform}`);
  }
  const created = options.schematic?.id;
  // The invariant `no-extension-lost` checks that no other extension is gone.
  if (droppedExtensions(request).length > 0) return;
  const { schematic } = overrideFor(request, name);
  const hasAdded = running.extensions.some((extension) => extension.name === addedExtension);
  assert.equal(
    `${name} ${hasAdded}`,
    `${name} ${schematic !== undefined}`,
    `${name}: ${addedExtension}`,
  );
  if (created !== undefined && (schematic ?? request["schematic"]) === undefined) {
    assert.equal(`${name} ${running.schematicId ?? "none"}`, `${name} ${created}`);
  }
  const held = schematics.get(running.schematicId ?? "") ?? [];
  const runs = running.extensions.map((extension) => currentExtensionName(extension.name));
  const lost = held
    .map((extension) => currentExtensionName(extension.name))
    .filter((each) => !runs.includes(each));
  assert.deepEqual(lost, [], `${name} has lost ${lost.join(", ")}`);
}

/** How long a problem must last for the final checks to have seen it, in milliseconds. */
const seenMs = 60_000;

/** After a successful run, the cluster must be healthy and our annotations and taints must be gone. */
export function assertSound(
  sim: SimulatedCluster,
  degradations: Degradations,
  nodes: readonly string[],
): void {
  assert.deepEqual(degradations.lasting(seenMs), [], "a run succeeded on a degraded cluster");
  assert.deepEqual(
    taintedNodes(sim).filter((name) => nodes.includes(name)),
    [],
    "a taint is left",
  );
  assert.deepEqual(detachedPods(sim), [], "a pod is left outside its ReplicaSet");
  for (const { metadata } of internalsOf(sim).store.peekAll("Node")) {
    const left = ourAnnotations.filter((key) => metadata.annotations?.[key] !== undefined);
    if (nodes.includes(metadata.name))
      assert.deepEqual(left, [], `${metadata.name} still has our annotations`);
  }
}

const ourAnnotations = [
  attemptAnnotation,
  baselineAnnotation,
  cordonAnnotation,
  fallbackAnnotation,
];

/** Once the faults are over, etcd, nodes and workloads must all be healthy. */
export function assertHealthy(sim: SimulatedCluster): void {
  for (const { node, isStarted, isLearner, alarms } of sim.etcd.members) {
    assert.ok(
      isStarted && !isLearner && alarms.length === 0,
      `etcd member of ${node} is unhealthy`,
    );
  }
  for (const { name, isUp, stage, ready } of sim.nodes.values()) {
    assert.ok(isUp && stage === "running" && ready, `${name} is not running and ready`);
  }
  if (!hasSchedulableNode(sim)) return;
  for (const { metadata, spec, status } of sim.kubernetes.list("Deployment")) {
    const { replicas = 1 } = (spec ?? {}) as { replicas?: number };
    const { readyReplicas = 0 } = (status ?? {}) as { readyReplicas?: number };
    assert.ok(readyReplicas >= replicas, `${metadata.name}: ${readyReplicas} of ${replicas} ready`);
  }
}

/** Whether workloads have a node to run on: people may have removed or cordoned all workers. */
function hasSchedulableNode(sim: SimulatedCluster): boolean {
  const cordoned = cordonedNodes(sim);
  return [...sim.nodes.values()].some(
    ({ name, role }) =>
      (role === "worker" || sim.options.workers === 0) && !cordoned.includes(name),
  );
}

function goalOf(request: Properties): Goal {
  const type = request["upgradeType"];
  return {
    talos: type === "k8s" ? undefined : String(request["talosVersion"]),
    kubernetes: type === "os" ? undefined : String(request["kubernetesVersion"]),
  };
}

/**
 * The invariants of a single run. An earlier run may leave a cordon, so cordons are checked only across an entire
 * scenario. Extensions may be lost if the operator allows it.
 */
export function invariantsOfOneRun(request: Properties): readonly Invariant[] {
  const others = [
    "cordon-state-restored",
    ...(overrulesDegradations(request) ? ["cluster-whole-before-next-node"] : []),
  ];
  return invariants.filter(({ name }) => !others.includes(name));
}

/** What must not last when a run succeeds. */
export function forbiddenDegradations(
  sim: SimulatedCluster,
  request: Properties,
): readonly string[] {
  const overruled = overrulesDegradations(request) ? componentDegradations(sim) : [];
  return allDegradations(sim).filter((each) => !overruled.includes(each));
}

/** Whether the operator overrules every check that `cluster-whole-before-next-node` requires. */
function overrulesDegradations(request: Properties): boolean {
  const allow = (request["allow"] ?? []) as readonly string[];
  return ["diagnostics", "kube-proxy", "coredns"].every((check) =>
    allow.some((entry) => entry.startsWith(`overrule:${check}@`)),
  );
}

function droppedExtensions(request: Properties): readonly string[] {
  return allowedEntries(request).flatMap((name) => /^generic-image:(.+)/.exec(name)?.[1] ?? []);
}

/** What the request allows. Parsed here independently of the code under test. */
export function invariantOptions(request: Properties): InvariantOptions {
  const allow = allowedEntries(request);
  return {
    workersDown: workersDown(request),
    wavesKeepToZone: (request["workers"] as Properties | undefined)?.["parallel"] === undefined,
    talosMinorsPerUpgrade: allow.includes("skip-talos-minor") ? 4 : 1,
    talosMayGoBack: allow.includes("downgrade"),
    talosMayLeave: allow.flatMap((name) => /^downgrade-from:(.+)/.exec(name)?.[1] ?? []),
    controlPlaneMayStop: allow.includes("control-plane-downtime"),
    forcedBudgets: allow.flatMap((name) => /^force-drain:(.+)/.exec(name)?.[1] ?? []),
    dataMayGo:
      (request["drain"] as Properties | undefined)?.["localData"] === "evict"
        ? "all"
        : allow.flatMap((name) => /^lose-data:(.+)/.exec(name)?.[1] ?? []),
    droppedExtensions: droppedExtensions(request),
    backupMayBeDamaged: allow.includes("unproven-backup"),
    retryFallback: allow.flatMap((name) =>
      name.startsWith("retry-fallback:") ? [name.slice("retry-fallback:".length)] : [],
    ),
    volumesWait: (request["storage"] ?? "wait") === "wait",
    replacesFirst: (request["drain"] as Properties | undefined)?.["surge"] !== false,
    mayUndo: request["rollbackOnFailure"] !== false,
    mayBeginAt: (at) => isWithin(request, at),
  };
}

/**
 * Whether a maintenance window is open, or none is set. Windows of scenarios are daily, in UTC, and end before
 * midnight.
 */
export function isWithin(request: Properties, at: number): boolean {
  const windows = (request["maintenanceWindows"] ?? []) as readonly Record<
    "start" | "end",
    string
  >[];
  const time = new Date(at).toISOString().slice(11, 16);
  return windows.length === 0 || windows.some(({ start, end }) => start <= time && time < end);
}

function defaultParallel(request: Properties): number | string {
  const { beforeNode = [], afterNode = [] } = (request["hooks"] ?? {}) as Record<string, object[]>;
  const { pauseSeconds = 0 } = (request["drain"] ?? {}) as { pauseSeconds?: number | string };
  const hasCommand = [...beforeNode, ...afterNode].some((hook) => "command" in hook);
  return hasCommand || pauseSeconds !== 0 || request["storage"] === "off" ? 1 : "25%";
}

function workersDown(request: Properties): Required<InvariantOptions>["workersDown"] {
  const { parallel = defaultParallel(request) } = (request["workers"] ?? {}) as {
    parallel?: number | string;
  };
  return typeof parallel === "number" ? parallel : { percent: Number(parallel.replace("%", "")) };
}

/** A scenario violated an invariant or an assertion. Its timeline shows how. */
export class ScenarioFailed extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "ScenarioFailed";
  }
}
