import assert from "node:assert/strict";
import { installObjects } from "../../../simulator/cluster/add-ons/install-objects";
import {
  isNodeCordoned,
  workloadObject,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import { armFault } from "../../../simulator/cluster/faults";
import { nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import { addOperator } from "../../../simulator/cluster/reconcile";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { adoptedStack } from "../screens/adopted-stack";
import { recreatedApp, surgingApp } from "../screens/home-lab";

const named = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => ({ namespace: "apps", name: `${prefix}-${index}` }));

const wiki = recreatedApp({ namespace: "apps", name: "wiki" });
const wikiImage = "docker.io/example/wiki:1";

function nodesOfWiki(sim: SimulatedCluster): { home: string; other: string } {
  const [home = ""] = sim.kubernetes.list("Pod", "apps").map(nodeNameOf);
  return { home, other: home === "demo-worker-1" ? "demo-worker-2" : "demo-worker-1" };
}

describe("the pulls before a drain", () => {
  it("serve a workload that will be down before those that surge", async () => {
    const { sim, up } = await adoptedStack({ controlPlanes: 3, workers: 2, workloads: [] });
    installObjects(sim, [...named("api", 12).map(surgingApp), wiki]);
    const pods = sim.kubernetes.list("Pod", "apps");
    const home = nodeNameOf(pods.find(({ metadata }) => metadata.name.startsWith("wiki")) ?? wiki);
    let pulled: readonly string[] | undefined;
    addOperator(sim, () => {
      if (!isNodeCordoned(sim, home)) return;
      const others = [...sim.nodes.values()].filter(({ name }) => name !== home);
      pulled ??= others.flatMap(({ images }) => [...images.cri]);
    });
    const drain = { surge: true, timeoutSeconds: 30 };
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
      installObjects(sim, [wiki]);
      const { home, other } = nodesOfWiki(sim);
      sim.clock.after(outageMs, armFault(sim, { kind: "pull-fails", node: other }));
      assert.match(await up({ ...versions, talosVersion: "1.14.8", nodes: [home] }), ending);
    });

  for (const { title, hasSpegel, ending } of [
    { title: "stop the run", hasSpegel: false, ending: /^Code: POD_CANNOT_RESTART/m },
    { title: "do not stop the run with Spegel", hasSpegel: true, ending: /^Done in/m },
  ])
    it(`that a registry refuses ${title}`, async () => {
      const cluster = { talosVersion: "1.14.7", kubernetesVersion: "1.36.8" };
      const { sim, up } = await adoptedStack({ ...cluster, workers: 2, workloads: [] });
      const spegel = {
        namespace: "spegel",
        name: "spegel",
        image: "ghcr.io/spegel-org/spegel:v0.7.0",
      };
      installObjects(sim, [wiki, ...(hasSpegel ? [workloadObject("DaemonSet", spegel)] : [])]);
      const { home, other } = nodesOfWiki(sim);
      armFault(sim, { kind: "pull-fails", node: other });
      assert.match(await up({ ...cluster, talosVersion: "1.14.8", nodes: [home] }), ending);
    });

  it("are retried if the image seems to be missing for a moment, as behind a mirror", async () => {
    const { sim, up } = await adoptedStack({ workers: 2, workloads: [] });
    installObjects(sim, [wiki]);
    const { home, other } = nodesOfWiki(sim);
    sim.nodes.get(home)?.images.cri.add(wikiImage);
    const clear = armFault(sim, { kind: "image-missing", reference: wikiImage });
    let isPulling = false;
    // The pulls begin once the node has its installer.
    sim.listeners.add(() => {
      if (isPulling || sim.nodes.get(home)?.images.system.size === 0) return;
      isPulling = true;
      sim.clock.after(15_000, clear);
    });
    assert.match(await up({ talosVersion: "1.13.14", nodes: [home] }), /^Done in/m);
    assert.ok(sim.nodes.get(other)?.images.cri.has(wikiImage));
  });

  it("of 45 applications take less time than the rest of the run", async () => {
    const minutes = [];
    for (const count of [0, 45]) {
      const { sim, up } = await adoptedStack({ controlPlanes: 3, workers: 0, workloads: [] });
      installObjects(sim, named("app", count).map(recreatedApp));
      const started = sim.clock.now();
      assert.match(await up({ talosVersion: "1.13.14" }), /^Done in/m);
      minutes.push((sim.clock.now() - started) / 60_000);
    }
    assert.ok(Number(minutes[1]) < 2 * Number(minutes[0]), minutes.join());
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
