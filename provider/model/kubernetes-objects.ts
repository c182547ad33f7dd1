import { type Fields, fieldsOf, textIn } from "./fields";

/** Powers of ten and of two that a suffix stands for (Kubernetes: apimachinery pkg/api/resource/suffix.go). */
const tens: ReadonlyMap<string, number> = new Map([
  ["n", -9],
  ["u", -6],
  ["m", -3],
  ["k", 3],
  ["M", 6],
  ["G", 9],
  ["T", 12],
  ["P", 15],
  ["E", 18],
]);
const twos: ReadonlyMap<string, number> = new Map([
  ["Ki", 10],
  ["Mi", 20],
  ["Gi", 30],
  ["Ti", 40],
  ["Pi", 50],
  ["Ei", 60],
]);

/** A Kubernetes quantity such as `250m`, `1.5Gi` or `1e3` as a number; undefined for anything else. */
export function parseQuantity(text: string): number | undefined {
  const match = /^([+-]?(?:\d+(?:\.\d*)?|\.\d+))(?:[eE]([+-]?\d+)|([numkMGTPE]?|[KMGTPE]i))$/.exec(
    text.trim(),
  );
  if (match === null) return undefined;
  const [, digits = "", exponent, suffix = ""] = match;
  const ten = exponent ?? String(tens.get(suffix) ?? 0);
  return Number(`${digits}e${ten}`) * 2 ** (twos.get(suffix) ?? 0);
}

type Labels = Readonly<Record<string, string>>;

/** Kubernetes' LabelSelector. */
export interface LabelSelector {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly LabelExpression[];
}

interface LabelExpression {
  readonly key: string;
  /** `In`, `NotIn`, `Exists` or `DoesNotExist`; any other is never met. */
  readonly operator: string;
  readonly values?: readonly string[];
}

/**
 * Whether a selector matches these labels. An absent selector matches nothing, an empty one everything
 * (Kubernetes: apimachinery pkg/apis/meta/v1, LabelSelector; policy/v1).
 */
export function isSelected(selector: LabelSelector | undefined, labels: Labels): boolean {
  if (selector === undefined) return false;
  const wanted = Object.entries(selector.matchLabels ?? {});
  return (
    wanted.every(([key, value]) => labelOf(labels, key) === value) &&
    (selector.matchExpressions ?? []).every((expression) => isMet(expression, labels))
  );
}

/** Ignores inherited properties, since a label may be named `constructor`. */
function labelOf(labels: Labels, key: string): string | undefined {
  return Object.hasOwn(labels, key) ? labels[key] : undefined;
}

function isMet({ key, operator, values }: LabelExpression, labels: Labels): boolean {
  const value = labelOf(labels, key);
  const listed = values ?? [];
  switch (operator) {
    case "In":
      return value !== undefined && listed.includes(value);
    case "NotIn":
      return value === undefined || !listed.includes(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    default:
      return false;
  }
}

type ParsedSelector =
  | { readonly kind: "selector"; readonly selector: LabelSelector }
  /** Each error is a clause without a full stop. */
  | { readonly kind: "invalid"; readonly validationErrors: readonly string[] };

/** Maximum selector length, in characters. One key and value have at most 380 together. */
const maxSelectorLength = 5_000;

/** The requirement, or its errors. */
type ParsedRequirement = LabelExpression | string[];

/**
 * Reads a label selector as kubectl's `-l` does, except for `>` and `<` (Kubernetes: apimachinery
 * pkg/labels/selector.go).
 */
export function parseLabelSelector(text: string): ParsedSelector {
  if (text.length > maxSelectorLength)
    return invalid([`is longer than ${maxSelectorLength} characters`]);
  // Only commas outside parentheses separate requirements.
  const parsed = text.split(/,(?![^()]*\))/).map((part) => parseRequirement(part.trim()));
  const errors = parsed.filter((one) => Array.isArray(one)).flat();
  if (errors.length > 0) return invalid(errors);
  return { kind: "selector", selector: { matchExpressions: parsed.filter((one) => "key" in one) } };
}

function invalid(validationErrors: readonly string[]): ParsedSelector {
  return { kind: "invalid", validationErrors };
}

function parseRequirement(text: string): ParsedRequirement {
  if (text === "") return ["has an empty requirement: remove a comma"];
  if (/[<>]/.test(text)) return [`"${text}" compares numbers, which is not supported`];
  const absent = /^!\s*([^\s=!()]+)$/.exec(text);
  if (absent !== null) return checked({ key: absent[1] ?? "", operator: "DoesNotExist" });
  const set = /^([^\s=!()]+)\s+(in|notin)\s*\(([^()]*)\)$/.exec(text);
  if (set !== null) return setRequirement(set[1] ?? "", set[2] ?? "", set[3] ?? "");
  const equal = /^([^\s=!()]+)\s*(==|=|!=)\s*([^\s=!()]*)$/.exec(text);
  if (equal !== null) {
    const operator = equal[2] === "!=" ? "NotIn" : "In";
    return checked({ key: equal[1] ?? "", operator, values: [equal[3] ?? ""] });
  }
  if (/^[^\s=!()]+$/.test(text)) return checked({ key: text, operator: "Exists" });
  return [`"${text}" is not a requirement: ${forms}`];
}

const forms =
  'write "key=value", "key!=value", "key in (a, b)", "key notin (a, b)", "key" or "!key"';

function setRequirement(key: string, word: string, list: string): ParsedRequirement {
  const operator = word === "in" ? "In" : "NotIn";
  if (list.trim() === "") return [`"${key} ${word} ()" lists no value`];
  return checked({ key, operator, values: list.split(",").map((value) => value.trim()) });
}

function checked(expression: LabelExpression): ParsedRequirement {
  const wrong = (expression.values ?? []).filter((value) => !isLabelValue(value));
  const validationErrors = [
    ...(isLabelKey(expression.key) ? [] : [`"${expression.key}" is not a valid label key`]),
    ...wrong.map((value) => `"${value}" is not a valid label value`),
  ];
  return validationErrors.length === 0 ? expression : validationErrors;
}

const name = /^[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const prefix = /^[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*$/;
const maxPrefixLength = 253;

/** Kubernetes: apimachinery pkg/util/validation, IsQualifiedName. */
export function isLabelKey(key: string): boolean {
  const [first = "", second, ...more] = key.split("/");
  if (second === undefined) return name.test(first);
  const isPrefix = first.length <= maxPrefixLength && prefix.test(first);
  return more.length === 0 && isPrefix && name.test(second);
}

/** Kubernetes: apimachinery pkg/util/validation, IsValidLabelValue. */
export function isLabelValue(value: string): boolean {
  return value === "" || name.test(value);
}

/** A pod volume, as in the Kubernetes API. */
interface PodVolume {
  readonly name: string;
  readonly ephemeral?: object;
  readonly persistentVolumeClaim?: { readonly claimName: string };
}

/**
 * Names of the claims that a pod uses. Ephemeral volumes have one named for pod and volume (Kubernetes:
 * pkg/controller/volume/ephemeral).
 */
export function claimsOf(pod: string, volumes: readonly PodVolume[]): string[] {
  return volumes.flatMap(({ name, ephemeral, persistentVolumeClaim }) =>
    ephemeral === undefined ? (persistentVolumeClaim?.claimName ?? []) : `${pod}-${name}`,
  );
}

export interface Replicas {
  readonly desired: number;
  readonly ready: number;
}

/** For a workload of `apps/v1`. */
export function replicaCounts(kind: string, { spec, status }: Fields): Replicas {
  const { desiredNumberScheduled = 0, numberReady = 0, readyReplicas = 0 } = fieldsOf(status);
  return kind === "DaemonSet"
    ? { desired: Number(desiredNumberScheduled), ready: Number(numberReady) }
    : { desired: Number(fieldsOf(spec)["replicas"] ?? 1), ready: Number(readyReplicas) };
}

export function metadataOf({ metadata }: Fields, field: "namespace" | "name" | "uid"): string {
  return textIn(fieldsOf(metadata)[field]) ?? "";
}

/** Whether the object was deleted, and waits for its finalizers. */
export function isDeleted({ metadata }: Fields): boolean {
  return fieldsOf(metadata)["deletionTimestamp"] !== undefined;
}

/** The workloads that replace their pods when their template changes. */
export const rolloutKinds = ["DaemonSet", "Deployment", "StatefulSet"] as const;
