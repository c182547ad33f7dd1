import { type Fields, fieldsOf, listOf, textIn } from "./fields";

/** How the API server starts a rejection of the pod itself. RBAC and proxies reject the request, and name no pod. */
const rejection =
  /pods "[^"]*" is forbidden|Pod "[^"]*" is invalid|admission webhook "[^"]*" denied the request/;

export function isPodRejection(message: string): boolean {
  return rejection.test(message);
}

/** The rejections that do not show that a replacement would be rejected. Any other one is a denial. */
const noDenials: readonly RegExp[] = [
  // The old pod's eviction frees its share, also of a webhook's own quota.
  /^(?=.*quota)(?=.*exceed)/is,
  // These end by themselves.
  /status unknown for quota/,
  /not yet ready to handle request/,
  /failed calling webhook/,
  // The workload is being deleted.
  /because it is being terminated/,
  // These concern the requester.
  /User "[^"]*" cannot /,
  /cannot set (?:an ownerRef|blockOwnerDeletion)/,
  // A controller creates it again.
  /serviceaccount "default" not found/,
];

/** Whether a failure to create a pod would persist after the old pod's eviction. */
export function isAdmissionDenial(message: string): boolean {
  return isPodRejection(message) && !noDenials.some((pattern) => pattern.test(message));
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
