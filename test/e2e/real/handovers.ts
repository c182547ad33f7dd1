// In layer 2 mode, MetalLB moves a Service's address to another node without its open connections. No upgrade can prevent that.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Route } from "../../bench/requests/client-process";
import { nodeNames } from "../../bench/requests/services";

interface Handover {
  readonly address: string;
  /** In Unix milliseconds. */
  readonly at: number;
}

const windowMs = 500;
const announcement = /^(\S+) .*"event":"serviceAnnounced","ips":\["([\d.]+)"/gm;

/** Reads the speakers' logs repeatedly, because a reboot replaces their pods. */
export async function collectHandovers(
  directory: string,
  end: Promise<unknown>,
): Promise<readonly Handover[]> {
  const found = new Map<string, Handover>();
  const ended = Promise.allSettled([end]).then(() => true);
  let hasEnded = false;
  while (!hasEnded) {
    hasEnded = await Promise.race([ended, setTimeout(10_000, false)]);
    const logs = nodeNames.map((node) => readSpeakerLogs(directory, node).catch(() => ""));
    const text = (await Promise.all(logs)).join("\n");
    for (const [line, time = "", address = ""] of text.matchAll(announcement))
      found.set(line, { address, at: Date.parse(time) });
  }
  return [...found.values()];
}

async function readSpeakerLogs(directory: string, node: string): Promise<string> {
  const pods = join(directory, "nodes", node, "disk/var/log/pods");
  const files = await readdir(pods, { recursive: true });
  const logs = files.filter((file) => /^metallb-system_speaker.*\.log$/.test(file));
  return (await Promise.all(logs.map((file) => readFile(join(pods, file), "utf8")))).join("\n");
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
