import assert from "node:assert/strict";
import type { PhaseStart } from "../../../../../../provider/model/timeline";
import { watchPauses } from "../../../../../../provider/run/cluster/drain/watch-pauses";
import { simulate } from "../../../../../simulation/simulate";
import type { EmitProgress } from "../../../../../../provider/model/progress-event";
import { allowing, withoutSurge } from "../../../../../support/request-builder";

describe("watchPauses", () => {
  it("reports the period in which a workload has no ready replica", async () => {
    const workloads = [
      { namespace: "shop", name: "checkout", replicas: 1, minAvailable: undefined },
      { namespace: "shop", name: "web", replicas: 3, minAvailable: 2 },
    ];
    const simulation = simulate({
      sim: { kubernetesVersion: "1.35.1", workloads },
      request: withoutSurge,
    });
    const { ports, upgrade } = simulation.start();
    const events: (PhaseStart & { readonly at: number })[] = [];
    const emit: EmitProgress = (phase) => {
      if (phase.kind === "phase-started" && phase.of === "workload")
        events.push({ ...phase, at: ports.clock.now() });
    };
    const run = {
      ...upgrade,
      ports: { ...ports, reporter: { ...ports.reporter, emit, recordsTimeline: true } },
    };
    const { runUpgrade } = await import("../../../../../../provider/run/run.js");
    await simulation.settle(runUpgrade(run));
    const changes = events.filter(({ does }, at) => does !== events[at - 1]?.does);
    const [begin, end] = changes.slice(changes.findIndex(({ does }) => does === "pauses"));
    assert.deepEqual(
      [...new Set(events.map(({ name }) => name))],
      ["shop/checkout"],
      "a PDB keeps the other one up",
    );
    assert.ok(begin && end && end.at - begin.at >= 4_000 && end.at - begin.at <= 30_000);
  });

  it("reports every workload of a single node, although the API server is down with them", async () => {
    const workloads = [{ namespace: "shop", name: "web", replicas: 3, minAvailable: 2 }];
    const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
    const simulation = simulate({
      sim: { ...versions, controlPlanes: 1, workers: 0, workloads },
      request: {
        talosVersion: "1.13.4",
        allow: allowing("control-plane-downtime", "unproven-backup"),
      },
    });
    const { ports, upgrade } = simulation.start();
    const paused = new Set<string>();
    const emit: EmitProgress = (event) => {
      if (event.kind === "phase-started" && event.does === "pauses") paused.add(event.name);
    };
    const run = {
      ...upgrade,
      ports: { ...ports, reporter: { ...ports.reporter, emit, recordsTimeline: true } },
    };
    const { runUpgrade } = await import("../../../../../../provider/run/run.js");
    assert.equal((await simulation.settle(runUpgrade(run))).kind, "done");
    assert.deepEqual([...paused].sort(), ["kube-system/coredns", "shop/web"]);
  });

  it("reports no pause while a pod serves that the workload's status does not count yet", async () => {
    const web = { namespace: "shop", name: "web" };
    const simulation = simulate({
      sim: { workloads: [{ ...web, replicas: 1, minAvailable: undefined }] },
    });
    const { ports, upgrade } = simulation.start();
    const phases: unknown[] = [];
    const emit: EmitProgress = (event) => {
      if (event.kind === "phase-started") phases.push(event.does);
    };
    const reporter = { ...ports.reporter, emit, recordsTimeline: true };
    const workload = () => Promise.resolve({ desired: 1, ready: 0 });
    const kubernetes = { ...ports.kubernetes, workload };
    const end = watchPauses({ ...upgrade, ports: { ...ports, kubernetes, reporter } }, [
      { kind: "Deployment", ...web },
    ]);
    await simulation.settle(ports.clock.sleep(5_000));
    assert.deepEqual([...new Set(phases)], [undefined]);
    end();
  });

  it("never rejects, since it is not awaited", async () => {
    const { ports, upgrade } = simulate().start();
    const failures: unknown[] = [];
    const progress = (error: unknown) => void failures.push(error);
    process.on("unhandledRejection", progress);
    const kubernetes = { ...ports.kubernetes, workload: () => Promise.reject(new Error("odd")) };
    const reporter = { ...ports.reporter, recordsTimeline: true };
    const workload = { kind: "ReplicaSet" as const, namespace: "shop", name: "web-5d" };
    watchPauses({ ...upgrade, ports: { ...ports, kubernetes, reporter } }, [workload])();
    await new Promise((resolve) => setImmediate(resolve));
    process.off("unhandledRejection", progress);
    assert.deepEqual(failures, []);
  });

  it("sends no requests without a listener", () => {
    const { ports, upgrade } = simulate().start();
    const kubernetes = { ...ports.kubernetes, workload: () => assert.fail("unexpected request") };
    const workload = { kind: "ReplicaSet" as const, namespace: "shop", name: "web-5d" };
    watchPauses({ ...upgrade, ports: { ...ports, kubernetes } }, [workload])();
  });
});
