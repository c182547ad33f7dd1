import assert from "node:assert/strict";
import { cordonAnnotation } from "../../../../provider/model/node";
import type { Candidate } from "../../../../provider/observe/find-candidates";
import {
  type Focus,
  type MachineReading,
  recallReading,
  rememberReading,
} from "../../../../provider/observe/settled-workers";
import {
  type KubernetesNodeFacts,
  type MachineStatusFacts,
  PortError,
} from "../../../../provider/ports";

const minute = 60_000;
const healthy: MachineStatusFacts = { stage: "running", ready: true, unmetConditions: [] };
const safetyCheck = { isSafetyCheck: true };

function candidate(changes: Partial<KubernetesNodeFacts> = {}): Candidate {
  const kubernetes: KubernetesNodeFacts = {
    ...{ name: "w", addresses: ["10.5.0.5"], role: "worker", ready: true, unschedulable: false },
    ...{ kubeletVersion: "1.35.0", systemUuid: "u", bootId: "b", osImage: "Talos (v1.13.0)" },
    ...{ labels: {}, annotations: {}, times: { created: 0, readyChanged: 0 }, ...changes },
  };
  const { name, role } = kubernetes;
  return {
    name,
    role,
    address: "10.5.0.5",
    kubernetes,
    problem: undefined,
    isOnlyDiscovered: false,
  };
}

interface Situation {
  /** Its Node when it was first read, when it was last read, and now. Each defaults to the one before. */
  readonly first?: Partial<KubernetesNodeFacts>;
  readonly last?: Partial<KubernetesNodeFacts>;
  readonly now?: Partial<KubernetesNodeFacts>;
  readonly lastStatus?: Partial<MachineStatusFacts> | "unreadable";
  readonly status?: Partial<MachineStatusFacts> | "unreachable";
  readonly respondedAs?: string;
  readonly afterMs?: number;
  readonly focus?: Focus;
}

const cases: readonly [string, Situation, isReused: boolean][] = [
  ["an unchanged worker", {}, true],
  ["a worker with a new label", { now: { labels: { team: "a" } } }, true],
  ["a control-plane node", { first: { role: "controlplane" } }, false],
  ["a worker in focus", { focus: { nodes: ["w"] } }, false],
  ["a worker that is still NotReady", { first: { ready: false } }, false],
  ["a worker that has rebooted", { now: { bootId: "c" } }, false],
  ["another machine", { now: { systemUuid: "v" } }, false],
  ["another Node at the address", { now: { name: "x" } }, false],
  ["a worker with another Talos", { now: { osImage: "Talos (v1.13.4)" } }, false],
  ["a worker with another kubelet", { now: { kubeletVersion: "1.35.1" } }, false],
  [
    "a worker that was NotReady in between",
    { now: { times: { created: 0, readyChanged: 9 } } },
    false,
  ],
  [
    "a worker that a run has cordoned",
    { now: { annotations: { [cordonAnnotation]: "false" } } },
    false,
  ],
  ["a worker that rebooted 4 minutes ago", { last: { bootId: "c" }, afterMs: 4 * minute }, false],
  ["a worker that rebooted 5 minutes ago", { last: { bootId: "c" }, afterMs: 5 * minute }, true],
  ["a worker for which another machine responded", { respondedAs: "x" }, false],
  ["a worker that was unreadable", { lastStatus: "unreadable" }, false],
  ["a worker that was not ready", { lastStatus: { ready: false } }, false],
  ["a worker that was rebooting", { lastStatus: { stage: "rebooting" } }, false],
  ["a healthy worker in a safety check", { focus: safetyCheck }, true],
  ["an unreachable worker in a safety check", { focus: safetyCheck, status: "unreachable" }, false],
  ["an unready worker in a safety check", { focus: safetyCheck, status: { ready: false } }, false],
  [
    "an upgrading worker in a safety check",
    { focus: safetyCheck, status: { stage: "upgrading" } },
    false,
  ],
];

describe("recallReading", () => {
  for (const [title, situation, isReused] of cases)
    it(`${isReused ? "reuses" : "does not reuse"} the reading of ${title}`, async () => {
      const {
        first,
        last = first,
        now = last,
        lastStatus,
        status,
        afterMs = 0,
        focus = {},
      } = situation;
      let time = 0;
      const machineStatus = () =>
        status === "unreachable"
          ? Promise.reject(new PortError({ kind: "unreachable", message: "no route" }))
          : Promise.resolve({ ...healthy, ...status });
      const ports = { talos: { machineStatus }, clock: { now: () => time } };
      const reading =
        lastStatus === "unreadable"
          ? undefined
          : ({
              facts: { status: { ...healthy, ...lastStatus } },
              identity: { nodename: situation.respondedAs ?? "w" },
            } as MachineReading);
      rememberReading(ports, candidate(first), { facts: { status: healthy } } as MachineReading);
      rememberReading(ports, candidate(last), reading);
      time += afterMs;
      assert.equal(
        await recallReading(ports, candidate(now), focus),
        isReused ? reading : undefined,
      );
    });
});
