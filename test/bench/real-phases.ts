import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The parts of an upgrade that the nodes' consoles show, whichever procedure performs it. */
export const phases = [
  "until the first shutdown",
  "shutdowns of control-plane nodes",
  "shutdowns of workers",
  "from a boot to the next shutdown",
  "after the last boot",
] as const;

export type Phase = (typeof phases)[number];

const intervalMs = 250;
const transitions = /reboot sequence: \d+ phase|the node has ended/g;

/** Runs an upgrade that takes one node at a time, and returns the seconds of each phase. */
export async function timePhases(
  logs: { readonly directory: string; readonly nodes: readonly string[] },
  upgrade: () => Promise<void>,
): Promise<Record<Phase, number>> {
  const countOn = (node: string): number =>
    readFileSync(join(logs.directory, "log", node), "latin1").match(transitions)?.length ?? 0;
  const counts = new Map(logs.nodes.map((node) => [node, countOn(node)]));
  const seconds = Object.fromEntries(phases.map((phase) => [phase, 0])) as Record<Phase, number>;
  let [since, seen] = [performance.now(), 0];
  const end = (phase: Phase): void => {
    seconds[phase] += (performance.now() - since) / 1_000;
    since = performance.now();
  };
  const timer = setInterval(() => {
    for (const [node, count] of counts) {
      if (countOn(node) === count) continue;
      counts.set(node, count + 1);
      const role = node.startsWith("worker") ? "workers" : "control-plane nodes";
      if (seen % 2 === 1) end(`shutdowns of ${role}`);
      else end(seen === 0 ? "until the first shutdown" : "from a boot to the next shutdown");
      seen += 1;
    }
  }, intervalMs);
  await upgrade().finally(() => clearInterval(timer));
  end("after the last boot");
  if (seen !== 2 * logs.nodes.length)
    throw new Error(`The consoles show ${seen / 2} reboots of ${logs.nodes.length} nodes.`);
  return seconds;
}
