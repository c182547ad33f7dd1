// In layer 2 mode, MetalLB moves a Service's address to another node without its open connections. No upgrade can prevent that.
import type { Route } from "../../bench/requests/client-process";
import { collectLogLines } from "./pod-logs";

interface Handover {
  readonly address: string;
  /** In Unix milliseconds. */
  readonly at: number;
}

const windowMs = 500;
const announcement = /^(\S+) .*"event":"serviceAnnounced","ips":\["([\d.]+)"/gm;

export async function collectHandovers(
  directory: string,
  end: Promise<unknown>,
): Promise<readonly Handover[]> {
  const search = { pods: "metallb-system_speaker", line: announcement, intervalMs: 10_000 };
  const lines = await collectLogLines(directory, search, end);
  return lines.map(([, time = "", address = ""]) => ({ address, at: Date.parse(time) }));
}

/** Each handover accounts for one request at most, so an outage that it ends still counts. */
export function findLostInHandovers(
  route: Route,
  handovers: readonly Handover[],
): readonly number[] {
  const own = handovers.filter(({ address }) => address === new URL(route.url).host);
  const lost = own.flatMap(
    ({ at }) => route.failures.find((sentAt) => Math.abs(sentAt - at) <= windowMs) ?? [],
  );
  return [...new Set(lost)];
}

/** For failed requests that no handover accounts for. The speakers' logs are removed with the nodes. */
export function describeHandovers(
  { service, url }: Route,
  failures: readonly number[],
  handovers: readonly Handover[],
): string {
  const own = handovers.filter(({ address }) => address === new URL(url).host);
  const list = (times: readonly number[]): string =>
    times.map((at) => new Date(at).toISOString().slice(11, 23)).join();
  return `${service}: handovers at ${list(own.map(({ at }) => at))} do not explain ${list(failures.slice(0, 5))}`;
}
