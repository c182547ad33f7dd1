import assert from "node:assert/strict";
import { installObjects } from "../../../simulator/cluster/add-ons/install-objects";
import { isNodeCordoned } from "../../../simulator/cluster/add-ons/stateful-operators";
import { armFault } from "../../../simulator/cluster/faults";
import { nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import { addOperator } from "../../../simulator/cluster/reconcile";
import { adoptedStack } from "../screens/adopted-stack";
import { recreatedApp, surgingApp } from "../screens/home-lab";

const named = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => ({ namespace: "apps", name: `${prefix}-${index}` }));

describe("the pulls before a drain", () => {
  it("serve a workload that will be down before those that surge", async () => {
    const { sim, up } = await adoptedStack({ controlPlanes: 3, workers: 2, workloads: [] });
    const wiki = recreatedApp({ namespace: "apps", name: "wiki" });
    installObjects(sim, [...named("api", 12).map(surgingApp), wiki]);
    const pods = sim.kubernetes.list("Pod", "apps");
    const home = nodeNameOf(pods.find(({ metadata }) => metadata.name.startsWith("wiki")) ?? wiki);
    let pulled: readonly string[] | undefined;
    addOperator(sim, () => {
      if (!isNodeCordoned(sim, home)) return;
      const others = [...sim.nodes.values()].filter(({ name }) => name !== home);
      pulled ??= others.flatMap(({ images }) => [...images.cri]);
    });
    const drain = { surge: true, timeoutSeconds: 60 };
    assert.match(await up({ talosVersion: "1.13.14", nodes: [home], drain }), /^Done in/m);
    const ofApps = pulled?.filter((image) => image.includes("/example/")) ?? [];
    assert.ok(ofApps.includes("docker.io/example/wiki:1") && ofApps.length < 6, ofApps.join());
  });

  for (const [outageMs, ending] of [
    [90_000, /^Done in/m],
    [3_600_000, /^Code: POD_CANNOT_RESTART/m],
  ] as const)
    it(`are retried on Talos 1.14, during an outage of ${outageMs / 1000} s`, async () => {
      const versions = { talosVersion: "1.14.7", kubernetesVersion: "1.36.8" };
      const { sim, up } = await adoptedStack({ ...versions, workers: 2, workloads: [] });
      installObjects(sim, [recreatedApp({ namespace: "apps", name: "wiki" })]);
      const [home] = sim.kubernetes.list("Pod", "apps").map(nodeNameOf);
      const other = home === "demo-worker-1" ? "demo-worker-2" : "demo-worker-1";
      sim.clock.after(outageMs, armFault(sim, { kind: "pull-fails", node: other }));
      assert.match(await up({ ...versions, talosVersion: "1.14.8", nodes: [home] }), ending);
    });

  it("are part of the estimate, which is then within 30 % of the run", async () => {
    const { sim, up } = await adoptedStack({ controlPlanes: 3, workers: 0, workloads: [] });
    installObjects(sim, named("app", 45).map(recreatedApp));
    const screen = await up({ talosVersion: "1.13.14" });
    const [planned, actual] = [/^Plan: .*~(\d+) min/m, /^Done in (\d+) min/m].map((pattern) =>
      Number(pattern.exec(screen)?.[1]),
    );
    assert.ok(Math.abs(Number(planned) / Number(actual) - 1) <= 0.3, screen);
    // The table of effects has said which workloads pause.
    assert.doesNotMatch(screen, /^warning: demo-/m);
  });
});
