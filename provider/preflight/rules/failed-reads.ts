import { allows } from "../../model/allow";
import { overrulingOf } from "../../model/overrulable";
import type { Finding } from "../../model/plan";
import { groupBy, listed } from "../../model/text";
import type { Facts, FailedRead } from "../facts";
import { areAllOnWayOut } from "../way-out";

type Reads = Pick<Facts, "unread" | "request" | "plan" | "repair" | "unresolved">;

/**
 * A read that could have found a blocker is one itself. Otherwise a scheduled job would retry a refusal until a timeout
 * lets it through. Identical failures on many nodes produce one finding.
 */
export function failedReads(facts: Reads): readonly Finding[] {
  const groups = groupBy(facts.unread, ({ what, kind, reason, finds }) =>
    JSON.stringify([what, kind, reason, finds]),
  );
  return [...groups.values()].map((group) => {
    const [{ what, kind, reason }] = group;
    const nodes = [...new Set(group.flatMap(({ node }) => node ?? []))].toSorted();
    const where = nodes.length === 0 ? "" : ` of ${listed(nodes)}`;
    const verdict = verdictOn(group[0], facts);
    const isBlocker = verdict.severity === "blocker";
    const effect = isBlocker ? " The upgrade does not start without this check." : "";
    return {
      ...verdict,
      node: nodes.length === 1 ? nodes[0] : undefined,
      message: `${what.charAt(0).toUpperCase()}${what.slice(1)}${where} could not be read: ${reason}.${effect}`,
      remedy: remedies[kind],
    };
  });
}

/** Whether a failed read refuses the upgrade. */
export function verdictOn(
  { kind, finds }: Pick<FailedRead, "kind" | "finds">,
  facts: Omit<Reads, "unread">,
): Pick<Finding, "code" | "severity"> {
  const { request } = facts;
  const isWayOut = areAllOnWayOut(facts);
  const open = finds.filter((code) => !isAccepted(code, request));
  const isVital = open.some(protectsCluster);
  const isAnswer = kind === "unsupported" || kind === "not-found";
  if (isAnswer || open.length === 0 || (isWayOut && !isVital))
    return { code: "not-rehearsed", severity: "note" };
  if (kind === "not-permitted") return { code: "permission-missing", severity: "blocker" };
  if (isVital) return { code: "safety-unverified", severity: "blocker" };
  return { code: "not-rehearsed", severity: "blocker" };
}

/** Whether `allow` would turn the blocker into a warning, whatever its object. */
function isAccepted(code: string, request: Reads["request"]): boolean {
  const overruling = overrulingOf(code);
  if (typeof overruling !== "object") return allows(request, "overrule", code);
  return overruling.ownEntry !== undefined && allows(request, overruling.ownEntry);
}

function protectsCluster(code: string): boolean {
  const overruling = overrulingOf(code);
  return (
    typeof overruling === "object" &&
    ["quorum", "data", "the way back"].includes(overruling.protects)
  );
}

const remedies: Readonly<Record<FailedRead["kind"], string>> = {
  "not-permitted":
    "Use a talosconfig or kubeconfig with permission to read it, or omit kubeconfig.",
  unsupported: "No action is needed: this version of the cluster does not offer it.",
  "not-found": "No action is needed.",
  unreachable: "Run the preview again.",
  conflict: "Run the preview again.",
  other: "Run the preview again. If it happens again, fix the cause in this message.",
};
