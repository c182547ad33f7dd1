// When a pod of CoreDNS has ended, a query whose source port still has a conntrack entry for that pod is lost, until
// kube-proxy removes those entries. That also happens with `kubectl drain` alone.
import type { Route } from "../../bench/requests/client-process";
import { collectLogLines } from "./pod-logs";

/** `lameduck` in Talos' Corefile: how long CoreDNS keeps serving after SIGTERM. */
const lameDuckMs = 5_000;
const windowMs = 5_000;

/** When the pods of CoreDNS have ended, in Unix milliseconds. */
export async function collectDnsExits(
  directory: string,
  end: Promise<unknown>,
): Promise<readonly number[]> {
  const search = {
    pods: "kube-system_coredns",
    line: /^(\S+) .*SIGTERM: Shutting down/gm,
    intervalMs: 2_000,
  };
  const lines = await collectLogLines(directory, search, end);
  return lines.map(([, time = ""]) => Date.parse(time) + lameDuckMs);
}

/** Only the front end resolves a name. A longer outage of DNS still counts. */
export function findLostInDnsExits(
  { service, failures }: Pick<Route, "service" | "failures">,
  exits: readonly number[],
): readonly number[] {
  if (service !== "front") return [];
  return failures.filter((sentAt) => exits.some((at) => sentAt >= at && sentAt <= at + windowMs));
}
