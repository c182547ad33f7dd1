import type { UpgradeNode } from "../../model/plan";
import type { Ports } from "../../ports";
import { type PollResult, waitFor } from "../../verify/wait-for";
import { findNode, throwIfDeleted } from "../drain/cordon";
import { followNode } from "../follow-node";
import type { RunState } from "../run-state";

type Target = Pick<UpgradeNode, "kind" | "node" | "address" | "to">;

/** Kubernetes evicts the pods of a node that has not been Ready for five minutes. A rollback must come before that. */
const rollbackAfterMs = 120_000;

/** Why a kubelet does not work. */
export interface KubeletProblem {
  readonly reason: string;
  /** False if the node or Kubernetes could not be read, which accuses nobody. */
  readonly isObserved: boolean;
}

/** Waits until the node's kubelet runs the version. Returns undefined if it does. */
export async function awaitKubelet(
  { ports, request }: RunState,
  target: Target,
): Promise<KubeletProblem | undefined> {
  const { verifyMs } = request.timeouts;
  let isObserved = false;
  const poll = async (): Promise<PollResult<undefined>> => {
    isObserved = false;
    const reason = await findKubeletProblem(ports, target).catch(async (error: unknown) => {
      await throwIfDeleted(ports.kubernetes, target);
      throw error;
    });
    isObserved = true;
    return reason === undefined
      ? { kind: "passed", value: undefined }
      : { kind: "waiting", reason };
  };
  const result = await waitFor(ports, {
    node: target.node,
    what: `its kubelet to run ${target.to}`,
    deadlineMs: request.rollbackOnFailure ? Math.min(verifyMs, rollbackAfterMs) : verifyMs,
    intervalMs: 2_000,
    poll,
  });
  return result.kind === "passed" ? undefined : { reason: result.lastReason, isObserved };
}

/** A Node stays Ready for a while without its kubelet, so the version and Talos' service count too. Throws PortError. */
export async function findKubeletProblem(
  ports: Ports,
  target: Omit<Target, "kind">,
): Promise<string | undefined> {
  const { node, to, address } = await followNode(ports, target);
  const service = (await ports.talos.services(address)).find(({ id }) => id === "kubelet");
  if (service?.running !== true || !service.healthy) return `kubelet on ${node} is not healthy`;
  const facts = await findNode(ports.kubernetes, node);
  if (facts === undefined) return `${node} has left the cluster`;
  if (facts.kubeletVersion !== to) return `${node} runs kubelet ${facts.kubeletVersion}, not ${to}`;
  return facts.ready ? undefined : `${node} is not Ready`;
}
