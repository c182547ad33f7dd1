import type { ErrorCode } from "../../../errors/catalogue";
import { withAddresses } from "../../../errors/commands";
import { joinMessages } from "../../../errors/message";
import type { Message } from "../../../errors/message-parts";
import { allChanges, ownChanges } from "../../../model/changes/hop-changes";
import { describeParts } from "../../../model/changes/part-traits";
import { listed } from "../../../model/text";
import type { BegunHop } from "../../../model/unresolved";
import { isOlder } from "../../../model/version";
import type { FailureFacts } from "./failure-facts";
import { revertKubernetes } from "./kubernetes-reverts";
import { restoreConfigurations } from "./previous-configurations";
import { restoreSystems } from "./previous-systems";

/** The cluster has not responded to a run that ends with one of these. */
const silentCodes: readonly string[] = [
  "CONNECTION_LOST",
  "CLUSTER_CALL_FAILED",
  "CLUSTER_NOT_OBSERVABLE",
  "CLUSTER_UNREACHABLE",
  "LEASE_UNPROVEN",
  "KUBERNETES_NOT_UPGRADED",
] satisfies ErrorCode[];

/**
 * Names the last change and its way back, if the cluster or a changed node has fallen silent since. A release can cut the
 * network as well as a cable can. Undefined for any other failure.
 */
export function explainSilence(facts: FailureFacts): Message | undefined {
  const { hop, diagnosis, snapshot, isUnreachable = false } = facts;
  if (hop === undefined || !silentCodes.includes(diagnosis.code)) return undefined;
  const changed = allChanges(hop).map(({ node }) => node);
  const isSilent = isUnreachable || snapshot.unreadable.some(({ name }) => changed.includes(name));
  const change = isSilent ? describeLastChange(hop) : undefined;
  if (change === undefined) return undefined;
  const lines = [
    `If the network is fine, the last change may be the cause: ${change}.`,
    ...wayBack({ ...facts, isUnreachable: true }, hop).filter((line) => line !== undefined),
  ];
  return withAddresses(joinMessages(lines, "\n"), [...snapshot.nodes, ...snapshot.unreadable]);
}

/** Undefined for a rollback, and for reboots that change nothing. */
function describeLastChange(hop: BegunHop): string | undefined {
  const nodes = hop.kind === "kubernetes" ? allChanges(hop) : ownChanges(hop);
  const where = listed([...new Set(nodes.map(({ node }) => node))]);
  if (hop.kind === "kubernetes")
    return hop.isUpgrade && nodes.length > 0 ? `Kubernetes ${hop.to} on ${where}` : undefined;
  const last = nodes.at(-1);
  const parts = last === undefined || isOlder(last.to, last.from) ? [] : last.parts;
  return parts.length === 0 ? undefined : `${describeParts(parts)} on ${where}`;
}

function wayBack(facts: FailureFacts, hop: BegunHop): readonly (Message | undefined)[] {
  if (hop.kind === "kubernetes") return revertKubernetes(facts, []);
  // Only these can have silenced the APIs. The run that follows their return takes back the rest.
  const members = ownChanges(hop).filter(({ isControlPlane }) => isControlPlane);
  const names = [...new Set([...members, ...ownChanges(hop).slice(-1)])].map(({ node }) => node);
  return [
    restoreConfigurations(names, facts),
    hop.kind === "talos" ? restoreSystems(names, { ...facts, failedNow: names }) : undefined,
  ];
}
