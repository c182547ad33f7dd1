import type { UpgradeNode } from "../../../model/plan";
import { lineOf } from "../../../model/text";
import type { Ports } from "../../../ports";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import { findNode, throwIfDeleted } from "../../cluster/cordon/cordon";
import { followNode } from "../../job/connection/follow-node";
import { failedComponentMs } from "../../job/owners/crash-loops";
import type { RunState } from "../../job/run-state";
import { findFailedComponent } from "../../cluster/control-plane/failed-components";

type Target = Pick<UpgradeNode, "kind" | "node" | "address" | "to">;

/** Why a kubelet does not work. */
export interface KubeletProblem {
  readonly reason: string;
  /** False if the node or Kubernetes could not be read, which accuses nobody. */
  readonly isObserved: boolean;
}

/** Waits until the node's kubelet runs the version. Returns undefined if it does. */
export async function awaitKubelet(
  run: RunState,
  target: Target,
): Promise<KubeletProblem | undefined> {
  const { ports, request } = run;
  const { verifyMs } = request.timeouts;
  let isObserved = false;
  const poll = async (): Promise<PollResult<KubeletProblem | undefined>> => {
    isObserved = false;
    const reason = await findKubeletProblem(ports, target).catch(async (error: unknown) => {
      await throwIfDeleted(ports.kubernetes, target);
      throw error;
    });
    isObserved = true;
    if (reason === undefined) return { kind: "passed", value: undefined };
    const failure = await findFailedComponent(run);
    return failure === undefined
      ? { kind: "waiting", reason }
      : { kind: "passed", value: { reason: failure, isObserved } };
  };
  const result = await waitFor(ports, {
    node: target.node,
    what: `its kubelet to run ${target.to}`,
    awaitsResponse: true,
    deadlineMs: request.rollbackOnFailure ? Math.min(verifyMs, failedComponentMs) : verifyMs,
    intervalMs: 2_000,
    poll,
  });
  return result.kind === "passed" ? result.value : { reason: result.lastReason, isObserved };
}

/** A Node stays Ready for a while without its kubelet, so the version and Talos' service count too. Throws PortError. */
export async function findKubeletProblem(
  ports: Ports,
  target: Omit<Target, "kind">,
): Promise<string | undefined> {
  const { node, to, address } = await followNode(ports, target);
  const service = (await ports.talos.services(address)).find(({ id }) => id === "kubelet");
  if (service?.running !== true || !service.healthy) {
    const event = service?.lastEvent ? ` (${service.state}: ${lineOf(service.lastEvent)})` : "";
    return `kubelet on ${node} is not healthy${event}`;
  }
  const facts = await findNode(ports.kubernetes, node);
  if (facts === undefined) return `${node} has left the cluster`;
  if (facts.kubeletVersion !== to) return `${node} runs kubelet ${facts.kubeletVersion}, not ${to}`;
  return facts.ready ? undefined : `${node} is not Ready`;
}
