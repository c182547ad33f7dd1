import type { Message } from "../errors/message";
import { clusterCommand } from "../errors/shell-commands";
import { shellQuote } from "../errors/shell-quote";
import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import type { WorkloadRef } from "./workload";

/** Exempts a custom resource from the health comparison if its value is `true`. */
export const ignoreHealthAnnotation = "talos-upgrade.pulumi.com/ignore-health";

export function isHealthIgnored({ metadata }: Fields): boolean {
  return fieldsOf(fieldsOf(metadata)["annotations"])[ignoreHealthAnnotation] === "true";
}

export function apiGroup({ apiVersion = "" }: WorkloadRef): string {
  return apiVersion.split("/")[0] ?? "";
}

/** The command that sets `ignoreHealthAnnotation`. */
export function exemptCommand(resource: WorkloadRef): Message {
  const { kind, namespace, name } = resource;
  const scope = namespace === "" ? [] : ["--namespace", namespace];
  const words = [`${kind.toLowerCase()}.${apiGroup(resource)}`, name, ...scope];
  return clusterCommand`kubectl annotate ${words.map(shellQuote).join(" ")} ${ignoreHealthAnnotation}=true`;
}

/** One indicator of health in the status of a custom resource. */
interface Signal {
  /** Such as `condition Ready` or `status.phase`. Baselines store these names. */
  readonly name: string;
  readonly value: string;
  readonly verdict: "good" | "bad" | "unknown";
  /** It describes a part of the resource, which may be switched off or absent. */
  readonly isPartial?: boolean;
}

/**
 * The names of the signals that show a custom resource to be healthy. Undefined if it is unhealthy, or if its status
 * follows none of the conventions (kubernetes/community contributors/devel/sig-architecture/api-conventions.md).
 */
export function healthBaseline(resource: Fields): readonly string[] | undefined {
  const signals = readSignals(resource);
  if (signals.length === 0 || signals.some(isFailing)) return undefined;
  return [...signals, ...readGeneration(resource)]
    .filter(({ verdict }) => verdict === "good")
    .map(({ name }) => name);
}

/** How the resource is less healthy than at its baseline, as clauses; empty if it has recovered. */
export function healthRegressions(
  baseline: readonly string[],
  resource: Fields,
): readonly string[] {
  const signals = [...readSignals(resource), ...readGeneration(resource)];
  const worse = signals.filter(
    (signal) => isFailing(signal) || (signal.verdict !== "good" && baseline.includes(signal.name)),
  );
  const missing = baseline
    .filter((name) => !signals.some((signal) => signal.name === name))
    .filter((name) => signals.length === 0 || isRequired(name));
  return [
    ...worse.map(({ name, value }) => `${name} is ${value}`),
    ...missing.map((name) => `${name} is missing`),
  ];
}

function isFailing({ verdict, isPartial }: Signal): boolean {
  return verdict === "bad" && isPartial !== true;
}

/** Strimzi replaces the condition Ready with another one, and Go omits a count of zero. */
function isRequired(name: string): boolean {
  return name === readyCount || overallCondition.test(name.replace(/^condition /, ""));
}

function readSignals(resource: Fields): readonly Signal[] {
  const status = fieldsOf(resource["status"]);
  return [
    ...listOf(status["conditions"]).flatMap(readCondition),
    ...Object.entries(status).flatMap(([key, value]) => readState(key, value)),
    ...readCounts(status, fieldsOf(resource["spec"])),
  ];
}

const overallCondition = /^(?:All[A-Z]\w*|Cluster)?(?:Ready|Available|Healthy)$/;
const partialCondition = /(?<!Not|Un)(?:Ready|Available|Healthy)$/;
const negativeCondition =
  /^(?:Cluster)?(?:Degraded|NotReady|Unhealthy|Unavailable|Recovering|Rebalancing|Stalled|Failed|Error|HasErrors)$/;

/** Fields and conditions that change on a schedule, or that describe an intent or the past. */
const unrelated =
  /backup|snapshot|upgrade|update|version|licen[sc]e|certificate|^(?:last|previous|desired|target)/i;

function readCondition({ type, status }: Fields): readonly Signal[] {
  const kind = textIn(type) ?? "";
  const signal = { name: `condition ${kind}`, value: String(status) };
  const isTrue = status === "True" || status === true;
  if (negativeCondition.test(kind)) return [{ ...signal, verdict: isTrue ? "bad" : "good" }];
  if (!partialCondition.test(kind) || unrelated.test(kind)) return [];
  return [{ ...signal, verdict: isTrue ? "good" : "bad", isPartial: !overallCondition.test(kind) }];
}

const overallState = /^(?:(?:current|cluster|overall|\w+Cluster)?(?:phase|state|status|health))$/i;
const partialState = /(?:Phase|State|Status|Health)$/;
const goodState =
  /^(?:ready|running|healthy|green|(?:health_)?ok|available|active|online|up|completed?|succeeded|success(?:ful)?|created|initialized|deployed|reconciled|synced|stable|normal|operational|serving|replicating|streaming|leading|following)$|\bhealthy state$/i;
/** The user has asked for these, or a schedule has. */
const harmlessState = /^(?:paused|suspended|hibernated|backing.?up)$/i;
const badState =
  /error|fail|degrad|invalid|unhealthy|unavailable|offline|not.?ready|progress|recover|warn|_err|^(?:yellow|red|down)$|^(?!running)[a-z]+ing/i;

/** Reads a field such as `phase`, or the `health` of a component such as `ceph`. */
function readState(key: string, field: unknown): readonly Signal[] {
  if (unrelated.test(key)) return [];
  const nested = textIn(fieldsOf(field)["health"]);
  const value =
    nested ?? (overallState.test(key) || partialState.test(key) ? textIn(field) : undefined);
  if (value === undefined) return [];
  const name = `status.${key}${nested === undefined ? "" : ".health"}`;
  const isGood = goodState.test(value) || harmlessState.test(value);
  const verdict = isGood ? "good" : badState.test(value) ? "bad" : "unknown";
  return [{ name, value, verdict, isPartial: !overallState.test(key) }];
}

const readyCount = "the ready count";

function readCounts(status: Fields, spec: Fields): readonly Signal[] {
  const { readyReplicas, readyInstances, readyMembers, availableReplicas } = status;
  const ready = firstNumber([
    readyReplicas,
    readyInstances,
    readyMembers,
    availableReplicas,
    status["ready"],
  ]);
  const desired = firstNumber([
    spec["replicas"],
    spec["instances"],
    status["size"],
    status["replicas"],
  ]);
  if (ready === undefined || desired === undefined) return [];
  return [
    {
      name: readyCount,
      value: `${ready} of ${desired}`,
      verdict: ready >= desired ? "good" : "bad",
    },
  ];
}

function firstNumber(values: readonly unknown[]): number | undefined {
  return values.find((value) => typeof value === "number");
}

/** A status that predates the latest spec is stale. Some operators never catch up, so that alone is not unhealthy. */
function readGeneration({ metadata, status }: Fields): readonly Signal[] {
  const { generation } = fieldsOf(metadata);
  const { observedGeneration } = fieldsOf(status);
  if (typeof generation !== "number" || typeof observedGeneration !== "number") return [];
  const verdict = observedGeneration >= generation ? "good" : "unknown";
  const value = `${observedGeneration}, not ${generation}`;
  return [{ name: "status.observedGeneration", value, verdict }];
}
