import { type Fields, fieldsOf, listOf, textIn } from "./fields";

/**
 * How the API server reports a denial by a webhook, an admission policy, Pod Security and a LimitRange. A status code
 * would not do: RBAC, a ResourceQuota and an authenticating proxy respond with 403 too.
 */
const denials = [
  /admission webhook "[^"]*" denied the request/,
  /AdmissionPolicy '[^']*' (?:with binding '[^']*' )?denied request/,
  /violates PodSecurity/,
  /(?:usage|limit to request ratio) per (?:Container|Pod) is/,
];

/** Whether a failure to create a pod would persist after the old pod's eviction. That of a webhook's own quota may not. */
export function isAdmissionDenial(message: string): boolean {
  const isOverQuota = /quota/i.test(message) && /exceed/i.test(message);
  return !isOverQuota && denials.some((pattern) => pattern.test(message));
}

const maxQuoteLength = 500;

/** The server's message as one clause. The diff of a refused update is left out, since it can show environment variables. */
export function quoteDenial(message: string): string {
  const clause = message
    .replace(/^pods "[^"]*" is forbidden: /, "")
    .replace(/(pod updates may not change) fields.*/s, "$1 immutable fields")
    .replace(/\s+/g, " ")
    .trim()
    .replace(/\.$/, "");
  return clause.length > maxQuoteLength ? `${clause.slice(0, maxQuoteLength)}…` : clause;
}

/** The denial in the status of a Deployment or a ReplicaSet. It appears only once a creation has failed. */
export function reportedDenial({ status }: Fields): string | undefined {
  const conditions = listOf(fieldsOf(status)["conditions"]);
  const failure = conditions.find(({ type }) => type === "ReplicaFailure");
  const message = textIn(failure?.["message"]) ?? "";
  return isAdmissionDenial(message) ? quoteDenial(message) : undefined;
}
