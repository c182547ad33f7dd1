// Before 1.35, a kubelet that restarts reports its pods as unready until it has probed them (kubernetes/kubernetes#100277).
// That also happens with `talosctl service kubelet restart`, and only a drain prevents it.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { readNodeNames } from "./node-addresses";

const windowMs = 10_000;
/** The period of the services' readiness probes. */
const probeMs = 2_000;
const kubeletStart = /(\S+ \S+) service\[kubelet\]\(Running\): Started task/g;

/** When a kubelet started without a reboot, in Unix milliseconds. */
export async function readKubeletRestarts(directory: string): Promise<readonly number[]> {
  const consoles = await Promise.all(
    readNodeNames(directory).map((node) => readFile(join(directory, "log", node), "latin1")),
  );
  const boots = consoles.flatMap((text) => text.split("the node has ended"));
  const restarts = boots.flatMap((boot) => [...boot.matchAll(kubeletStart)].slice(1));
  return restarts.map(([, time = ""]) => Date.parse(`${time} UTC`));
}

/** Each restart accounts for one probe period of a route's failures, so a longer outage still counts. */
export function findLostInRestarts(
  failures: readonly number[],
  restarts: readonly number[],
): readonly number[] {
  return restarts.flatMap((at) => {
    const following = failures.filter((sentAt) => sentAt >= at && sentAt <= at + windowMs);
    return following.filter((sentAt) => sentAt <= Math.min(...following) + probeMs);
  });
}
