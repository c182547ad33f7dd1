import { fieldsOf, listOf, textIn } from "../model/fields";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import { minorOf } from "../model/version";

/** Fires while components run different minors of Kubernetes (kubernetes-mixin: alerts/system_alerts.libsonnet). */
const skewAlert = "KubeVersionMismatch";

/**
 * Whether the alert on version skew is due to an unfinished upgrade, which only finishing it can end. The alert outlasts the
 * skew by a few minutes, so a run also passes the snapshot from its start.
 */
export function hasVersionSkew(...snapshots: readonly ClusterSnapshot[]): boolean {
  return new Set(snapshots.flatMap(kubernetesVersionsOf).map(minorOf)).size > 1;
}

/** A string literal, or a selector of alerts up to its opening brace. */
const selectors =
  /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|(?<![\w:])(ALERTS(?:_FOR_STATE)?)(?![\w:])(\s*\{)?/g;

/** Changes the query instead of only its result, because an aggregation such as `count` drops the alert's name. */
export function withoutSkewAlert(query: string): string {
  const matcher = `alertname!="${skewAlert}"`;
  return query.replace(selectors, (text, metric?: string, brace?: string) => {
    if (metric === undefined) return text;
    return `${metric}{${matcher}${brace === undefined ? "}" : ","}`;
  });
}

export function isSkewAlert(sample: unknown): boolean {
  return alertNameOf(sample) === skewAlert;
}

/** The names of the alerts among the samples of a vector, sorted. */
export function alertNamesIn(samples: unknown): readonly string[] {
  return [...new Set(listOf(samples).flatMap((sample) => alertNameOf(sample) ?? []))].toSorted();
}

function alertNameOf(sample: unknown): string | undefined {
  return textIn(fieldsOf(fieldsOf(sample)["metric"])["alertname"]);
}
