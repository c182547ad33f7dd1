import { unlessPortError } from "../../../ports";
import type { PodFacts } from "../../../workloads/pod";
import type { RunState } from "../../job/run-state";

/** Whether the pod's events show a pull that has begun and not succeeded. Throws PortError. */
export async function isPulling(
  { ports }: Pick<RunState, "ports">,
  pod: PodFacts,
): Promise<boolean> {
  if (pod.phase !== "Pending") return false;
  const { namespace, name } = pod;
  const selection = { apiVersion: "v1", kind: "Event", namespace, involvedName: name };
  const events = await unlessPortError(ports.kubernetes.objects(selection), "not-permitted");
  const count = (reason: string): number =>
    (events ?? []).filter((event) => event["reason"] === reason).length;
  return count("Pulling") > count("Pulled");
}
