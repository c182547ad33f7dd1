import { type Fields, fieldsOf, listOf } from "../../model/fields";
import type { ChangedNode } from "../../model/unresolved";
import { unlessPortError } from "../../ports";
import { evaluateNetwork, type NetworkEvidence } from "../../verify/pod-network";
import type { RunState } from "../run-state";
import { earlierControls, probeControls } from "./network-paths";
import { describeProbe, isNetworkUnproven, type NodeLoss } from "./node-losses";
import { isSelected } from "../../model/kubernetes-objects";
import type { PodFacts } from "../../workloads/pod";
import { unchangedNodes } from "./changed-nodes";

export type Blame =
  /** `evidence` is a clause. */
  | { readonly kind: "guilty"; readonly evidence: string }
  | { readonly kind: "innocent" | "unknown" };

/** Finds out whether a node's change has caused a loss that has lasted. */
export async function blameLoss(
  run: RunState,
  changed: ChangedNode,
  loss: NodeLoss,
): Promise<Blame> {
  if (changed.loss?.isGuilty && changed.loss.signal === loss.signal)
    return { kind: "guilty", evidence: "an earlier run has traced it to the change" };
  if (loss.network !== undefined) return blameNetwork(run, changed, loss.network);
  // A link that worked after the boot and fails later looks the same as a pulled cable.
  const isSinceBoot = changed.verified === undefined && run.progress.upgraded.has(changed.node);
  if (!isSinceBoot) return { kind: "unknown" };
  return { kind: "guilty", evidence: "it began with the reboot" };
}

async function blameNetwork(
  run: RunState,
  changed: ChangedNode,
  { direction, failed }: Pick<NetworkEvidence, "direction" | "failed">,
): Promise<Blame> {
  const { node, verified } = changed;
  const isFirstTest = run.progress.upgraded.has(node)
    ? isNetworkUnproven(run, changed)
    : verified === undefined;
  const unchanged = isFirstTest ? undefined : unchangedNodes(run);
  const policies = await Promise.all(failed.map(({ pod }) => readPolicies(run, pod)));
  let controls = await unlessPortError(probeControls(run, node, direction, failed));
  if (controls === undefined) return { kind: "unknown" };
  if (controls.length === 0 && direction === "inbound" && policies.includes("unchanged"))
    controls = earlierControls(run, node, failed);
  const verdict = evaluateNetwork({ direction, failed, controls, policies, unchanged });
  if (verdict.kind !== "guilty") return verdict;
  const evidence = verdict.witness
    ? describeProbe(verdict.witness)
    : "it reaches the pods of no other node, and no NetworkPolicy has changed";
  return { kind: "guilty", evidence };
}

async function readPolicies(
  { ports, progress }: RunState,
  { namespace, labels }: PodFacts,
): Promise<NetworkEvidence["policies"][number]> {
  const selection = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", namespace };
  const policies = await unlessPortError(ports.kubernetes.objects(selection));
  if (policies === undefined) return "unreadable";
  const hopStart = Math.min(
    ...(progress.hop?.nodes.flatMap(({ before }) => before?.at ?? []) ?? []),
  );
  const selecting = policies.filter(({ spec }) =>
    isSelected(fieldsOf(fieldsOf(spec)["podSelector"]), labels),
  );
  return selecting.flatMap(writeTimes).some((time) => time >= hopStart) ? "changed" : "unchanged";
}

function writeTimes({ metadata }: Fields): readonly number[] {
  const { creationTimestamp, managedFields } = fieldsOf(metadata);
  const times = [creationTimestamp, ...listOf(managedFields).map(({ time }) => time)];
  return times.map((time) => Date.parse(String(time)));
}
