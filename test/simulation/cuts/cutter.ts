import type { Step } from "../../../provider/run/job/run-state";
import { steps } from "../../../provider/run/upgrade/steps";
import type { ReportedLine } from "../../../simulator/in-process";
import type { JobResult } from "../simulated-stack";

/** What a cutter needs of a stack. */
interface CutStack {
  /** Requests a stop that lets the current change finish, as a closing window does. */
  readonly stop: () => void;
  readonly wait: (ms: number) => Promise<void>;
}

/** Longer than any confirmation that a run may reuse, and short enough to keep the simulation quick. */
const pauseMs = 10 * 60_000;

/** An autoscaler can replace an upgraded node with one of the old version after each job, without end. */
const maxNewNodes = 10;

export class EndlessUpgrade extends Error {}

const titles = new Set(
  Object.values(steps)
    .flat()
    .flatMap(({ title, rebootTitle = title }: Step) => [`${title}.`, `${rebootTitle}.`]),
);
const nodeUpgraded = /^\S+: runs (Talos|kubelet|control plane) [\d.]+$/;

/** Splits an upgrade into jobs. Each job stops at the first step or node at which no earlier one has stopped. */
export function createCutter({ stop, wait }: CutStack, nodesPerJob = 1) {
  const visited = new Set<string>();
  let hop = "";
  let isCut = false;
  let isRunning = false;
  let nodes = 0;
  const newNodes = () => [...visited].filter((each) => each.startsWith("demo-scaled-")).length;
  return {
    cuts: () => visited.size,
    onLine: ({ text }: ReportedLine): void => {
      hop = /^Hop \d+ of \d+: .*?([\d.]+) \(/.exec(text)?.[1] ?? hop;
      const boundary = titles.has(text) ? `${hop} ${text}` : nodeUpgraded.exec(text)?.[0];
      if (!isRunning || isCut || boundary === undefined || visited.has(boundary)) return;
      visited.add(boundary);
      if (!titles.has(text) && (nodes += 1) % nodesPerJob !== 0) return;
      isCut = true;
      stop();
    },
    /** Runs jobs until one ends for another reason than a cut. */
    run: async (job: () => Promise<JobResult>): Promise<JobResult> => {
      for (;;) {
        [hop, isCut, isRunning] = ["", false, true];
        const result = await job();
        isRunning = false;
        if (!isCut || result.code !== "RUN_STOPPED") return result;
        if (newNodes() > maxNewNodes) throw new EndlessUpgrade("every job finds another new node");
        await wait(pauseMs);
      }
    },
  };
}
