import assert from "node:assert/strict";
import { injectDefect } from "../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../simulator/cluster/faults";
import { goDown } from "../../simulator/cluster/sequences/shutdown";
import type { SimulatedCluster, SimulatedNode } from "../../simulator/cluster/types";
import { attachChecker, invariants } from "../../simulator/invariants";
import { assertRuns } from "./assertions";
import { simulatedStack } from "./simulated-stack";
import { existingStack } from "./cases/existing-stack";
import { nodeNameOf } from "../../simulator/cluster/kubernetes/read-objects";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
const request = {
  ...versions,
  talosVersion: "1.13.4",
  allow: ["control-plane-downtime"],
  timeouts: { verifySeconds: 120 },
};
const [first, second, last] = ["demo-worker-1", "demo-worker-2", "demo-worker-3"];

type Harm = (sim: SimulatedCluster) => unknown;

const watchStates: Readonly<Record<string, Harm>> = {
  work: () => undefined,
  ...Object.fromEntries(
    (["broken", "silent", "stale", "expired"] as const).map((how): [string, Harm] => [
      `are ${how}`,
      (sim) => armFault(sim, { kind: "kubernetes-watch-fails", how }),
    ]),
  ),
  "are forbidden": (sim) => {
    for (const resource of ["nodes", "pods", "poddisruptionbudgets"])
      injectDefect(sim, { kind: "missing-permission", verb: "watch", resource });
  },
};

function openStack(controlPlanes = 1) {
  const workloads = [{ namespace: "default", name: "web", replicas: 3, minAvailable: 2 }];
  const stack = simulatedStack({ ...versions, controlPlanes, workers: 3, workloads });
  const { sim, clock } = stack;
  const once = (action: string, node: string, act: () => unknown): void => {
    let isDue = true;
    sim.listeners.add((change) => {
      if (change.kind !== "log" || change.entry.action !== action || change.entry.node !== node)
        return;
      if (isDue) clock.after(0, () => void act());
      isDue = false;
    });
  };
  const did = (action: string, node: string): boolean =>
    sim.log.some((entry) => entry.action === action && entry.node === node);
  return { ...stack, once, did };
}

function nodeNamed(sim: SimulatedCluster, name: string): SimulatedNode {
  const node = sim.nodes.get(name);
  assert.ok(node);
  return node;
}

/** Its Node stays Ready for most of a minute, so no watch reports it. */
const powerOff: Harm = (sim) => {
  armFault(sim, { kind: "node-stays-down", node: last });
  goDown(sim, nodeNamed(sim, last), "power failure");
};

for (const [state, harmWatches] of Object.entries(watchStates))
  describe(`an upgrade whose watches ${state}`, () => {
    it("completes, and restores every cordon", async () => {
      const { sim, job, once } = openStack();
      const checker = attachChecker(sim, invariants, { controlPlaneMayStop: true });
      once("cordon", first, () => harmWatches(sim));
      assert.deepEqual(await job(request), { code: "done", text: "" });
      checker.finish();
      assert.deepEqual(sim.violations, []);
      assertRuns(sim, request);
      assert.equal((await job(request)).code, "same");
    });

    const failures: Readonly<Record<string, Harm>> = {
      "loses power": powerOff,
      "becomes NotReady": (sim) => armFault(sim, { kind: "kubelet-not-ready", node: last }),
    };
    for (const [failure, harm] of Object.entries(failures))
      it(`does not reboot a drained worker when another ${failure}`, async () => {
        const { sim, job, once, did } = openStack();
        once("cordon", second, () => [harmWatches(sim), harm(sim)]);
        const { code, text } = await job(request);
        assert.deepEqual([code, did("down", second)], ["CHECKS_FAILED", false]);
        assert.match(text, new RegExp(last));
      });
  });

describe("an upgrade whose watches become stale", () => {
  const moments = [
    ["static pods are starting", "uncordon", "demo-control-plane-1"],
    ["a PDB allows no disruption", "cordon", first],
  ] as const;
  for (const [moment, action, node] of moments)
    it(`completes if that happens while ${moment}`, async () => {
      const { sim, job, once, clock } = openStack(3);
      const fault = { kind: "kubernetes-watch-fails", how: "stale" } as const;
      once(action, node, () => clock.after(1_000, () => void armFault(sim, fault)));
      assert.deepEqual(await job(request), { code: "done", text: "" });
    });
});

describe("a worker that an upgrade has not read for a while", () => {
  it("stops the next drain when it loses power", async () => {
    const { sim, job, once, did, clock } = openStack();
    // After the verification of the first worker.
    once("uncordon", first, () => clock.after(2_000, () => void powerOff(sim)));
    const { code } = await job({ ...request, drain: { pauseSeconds: 5 } });
    assert.deepEqual([code, did("cordon", second)], ["CHECKS_FAILED", false]);
  });

  it("stops the next drain when it has a diagnostic", async () => {
    const { sim, job, once, did } = openStack();
    const diagnostic = {
      message: "host and Kubernetes pod/service CIDR addresses overlap",
      details: [],
    };
    once("down", first, () => nodeNamed(sim, last).diagnostics.push(diagnostic));
    const { code, text } = await job(request);
    assert.deepEqual([code, did("cordon", second)], ["CHECKS_FAILED", false]);
    assert.match(text, /diagnostics: demo-worker-3/);
  });
});

describe("a PDB whose watch is stale", () => {
  it("still makes a node wait for a replica that is recovering", async () => {
    const db = {
      kind: "StatefulSet",
      namespace: "default",
      name: "db",
      replicas: 3,
      minAvailable: 2,
      readinessDelaySeconds: 1_200,
    } as const;
    const { sim, clock, up, at, wait, logged } = await existingStack({
      workers: 3,
      workloads: [db],
    });
    await wait(4_000_000);
    at("cordon", 1, () =>
      clock.after(0, () => void armFault(sim, { kind: "kubernetes-watch-fails", how: "stale" })),
    );
    at("uncordon", 1, () =>
      clock.after(0, () => {
        const pod = sim.kubernetes.list("Pod", "default").find((each) => nodeNameOf(each) === last);
        sim.kubernetes.delete("Pod", "default", pod?.metadata.name ?? assert.fail());
      }),
    );
    const { code } = await up({
      talosVersion: "1.13.4",
      nodes: ["demo-control-plane-2", first],
      allow: ["force-drain:default/db"],
      timeouts: { recoverySeconds: 1_800 },
    });
    assert.equal(code, "done");
    assert.ok((logged("cordon")[1]?.at ?? 0) - (logged("uncordon")[0]?.at ?? NaN) >= 1_200_000);
  });
});
