import type { KubernetesObject } from "../object-store";

interface Requirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

export interface LabelSelector {
  readonly matchLabels?: Readonly<Record<string, string>>;
  readonly matchExpressions?: readonly Requirement[];
}

type Labels = Readonly<Record<string, string>>;

/** An empty selector matches everything, as in policy/v1. */
export function matchesSelector(selector: LabelSelector, labels: Labels): boolean {
  const { matchLabels, matchExpressions } = selector;
  for (const key in matchLabels) if (labels[key] !== matchLabels[key]) return false;
  return matchExpressions?.every((expression) => matches(expression, labels)) ?? true;
}

function matches({ key, operator, values }: Requirement, labels: Labels): boolean {
  const value = labels[key];
  switch (operator) {
    case "In":
      return value !== undefined && (values ?? []).includes(value);
    case "NotIn":
      return value === undefined || !(values ?? []).includes(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    default:
      return false;
  }
}

/** The required node affinity of a pod or a PersistentVolume. */
export interface NodeSelector {
  readonly nodeSelectorTerms?: readonly {
    readonly matchExpressions?: readonly Requirement[];
    readonly matchFields?: readonly Requirement[];
  }[];
}

/** A Node must match one of the terms. Without terms every Node matches. */
export function matchesNode(selector: NodeSelector | undefined, node: KubernetesObject): boolean {
  const { name, labels = {} } = node.metadata;
  return (
    selector?.nodeSelectorTerms?.some(
      ({ matchExpressions = [], matchFields = [] }) =>
        matchExpressions.every((expression) => matches(expression, labels)) &&
        matchFields.every((field) => matches(field, { "metadata.name": name })),
    ) ?? true
  );
}
