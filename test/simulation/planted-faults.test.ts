import assert from "node:assert/strict";
import type { Fault } from "../../simulator/cluster/fault";
import { runScenario } from "./runner/run-scenario";
import {
  scenarioOf,
  type ExternalAction,
  type Trigger,
  type PlannedFault,
} from "./scenario/scenario";

/** Short, because every timeout that runs out costs simulation time. */
const timeouts = {
  healthSeconds: 60,
  nodeSeconds: 600,
  verifySeconds: 240,
  kubernetesSeconds: 1_200,
};

/** What is upgraded, on three members and two workers. */
const clusters = {
  "Talos 1.12": upgradeOf("os", "1.12.0/1.34.1", "1.13.0/1.34.1"),
  "Talos 1.13": upgradeOf("os", "1.13.0/1.34.1", "1.13.9/1.34.1"),
  Kubernetes: upgradeOf("k8s", "1.13.0/1.34.1", "1.13.0/1.35.1"),
};

function upgradeOf(upgradeType: string, ...fromTo: [string, string]) {
  const [sim, request] = fromTo.map((pair) => {
    const [talosVersion = "", kubernetesVersion = ""] = pair.split("/");
    return { talosVersion, kubernetesVersion };
  });
  return { sim: { ...sim }, request: { ...request, upgradeType, timeouts } };
}

const member = "demo-control-plane-2";
const worker = "demo-worker-1";
const lastMemberIsDrained = longDrain("demo-control-plane-3", cordon(3));
const firstWorkerIsDrained = longDrain(worker, cordon(4));

interface Moment {
  readonly begins: Trigger;
  readonly drained?: PlannedFault;
}

const moments = {
  "all the time": { begins: { kind: "time", ms: 0 } },
  "after the backup": { begins: { kind: "log", action: "etcd-snapshot", times: 1 } },
  "after the first cordon": { begins: cordon(1) },
  "while the last member is drained": { begins: cordon(3), drained: lastMemberIsDrained },
  "while the first worker is drained": { begins: cordon(4), drained: firstWorkerIsDrained },
  "each time the first worker is drained": {
    begins: { kind: "time", ms: 0 },
    drained: firstWorkerIsDrained,
  },
} satisfies Record<string, Moment>;

function cordon(times: number): Trigger {
  return { kind: "log", action: "cordon", times };
}

/** A drain so long that earlier checks are out of date when the node is about to reboot. */
function longDrain(node: string, begins: Trigger): PlannedFault {
  return { fault: { kind: "eviction-refused", node }, begins, lastsMs: 200_000 };
}

interface Problem {
  readonly fault?: Fault;
  readonly action?: ExternalAction;
}

const problems = {
  "nothing is wrong": {},
  "etcd raises an alarm": { fault: { kind: "etcd-alarm", node: member } },
  "members report different lists": { fault: { kind: "etcd-lists-differ", node: member } },
  "a member lags behind": { fault: { kind: "etcd-lagging", node: member, entries: 20_000 } },
  "a member becomes a learner": { fault: { kind: "etcd-learner", node: member } },
  "a kubelet is not ready": { fault: { kind: "kubelet-not-ready", node: member } },
  "a node is rebooted": { fault: { kind: "second-upgrader", node: member, act: "reboot" } },
  "talosctl wrongly reports success": {
    fault: { kind: "talosctl-exits-without-doing", command: "upgrade-k8s" },
  },
  "a service is unhealthy": { action: { kind: "sick-service", node: member, service: "cri" } },
  "an operator locks it": { action: { kind: "lock", node: worker, reason: "a long job" } },
  "an operator objects": {
    action: { kind: "keep-node", node: worker, by: "lock", afterMs: 2_000 },
  },
  "a machine reports a problem": { action: { kind: "diagnostic", node: member } },
  "CoreDNS is not ready": { action: { kind: "unready-pods", prefix: "coredns-" } },
  "kube-proxy is not ready": { action: { kind: "unready-pods", prefix: "kube-proxy-" } },
} satisfies Record<string, Problem>;

type Row = readonly [keyof typeof clusters, keyof typeof problems, keyof typeof moments];

/** Each scenario has one problem, at a moment at which only one check of the engine can notice it. */
const planted: readonly Row[] = [
  ["Talos 1.12", "nothing is wrong", "all the time"],
  ["Talos 1.13", "nothing is wrong", "all the time"],
  ["Kubernetes", "nothing is wrong", "all the time"],
  ["Talos 1.12", "etcd raises an alarm", "while the last member is drained"],
  ["Talos 1.13", "members report different lists", "while the last member is drained"],
  ["Talos 1.13", "a member lags behind", "while the last member is drained"],
  ["Talos 1.13", "a member becomes a learner", "while the last member is drained"],
  ["Talos 1.13", "a kubelet is not ready", "while the last member is drained"],
  ["Talos 1.13", "a kubelet is not ready", "while the first worker is drained"],
  ["Talos 1.13", "a service is unhealthy", "while the first worker is drained"],
  ["Talos 1.12", "an operator locks it", "while the first worker is drained"],
  ["Talos 1.12", "an operator objects", "each time the first worker is drained"],
  ["Talos 1.12", "a node is rebooted", "after the backup"],
  ["Talos 1.12", "a machine reports a problem", "after the first cordon"],
  ["Kubernetes", "a machine reports a problem", "after the backup"],
  ["Talos 1.12", "CoreDNS is not ready", "after the first cordon"],
  ["Talos 1.12", "kube-proxy is not ready", "after the first cordon"],
  ["Talos 1.12", "kube-proxy is not ready", "all the time"],
  ["Kubernetes", "talosctl wrongly reports success", "all the time"],
];

describe("one problem in a quiet cluster delays the upgrade, but does not break it", () => {
  for (const [cluster, problem, moment] of planted) {
    it(`${cluster}: ${problem} ${moment}`, async () => {
      const { begins, drained }: Moment = moments[moment];
      const { fault, action }: Problem = problems[problem];
      const scenario = scenarioOf({
        seed: 1,
        ...clusters[cluster],
        faults: [...(drained ? [drained] : []), ...(fault ? [{ fault, begins }] : [])],
        actions: action ? [{ action, begins }] : [],
      });
      const { fired, ends } = await runScenario(scenario);
      if (fault) assert.ok(fault.kind in fired, "the fault never fired");
      assert.equal(ends.at(-1)?.kind, "done");
    });
  }

  it("etcd has two members, neither of which may be missing", async () => {
    const sim = { controlPlanes: 2, workers: 1, talosVersion: "1.13.0" } as const;
    const request = { talosVersion: "1.13.9", kubernetesVersion: "1.34.1", upgradeType: "os" };
    await runScenario(
      scenarioOf({ seed: 1, sim: { ...sim, kubernetesVersion: "1.34.1" }, request }),
    );
  });
});
