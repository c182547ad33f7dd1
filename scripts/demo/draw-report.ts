import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ClusterCopy } from "../../cli/rehearse/cluster-copy";
import { runScenario } from "../../cli/rehearse/run-scenario";
import { rowNotes, titleOf } from "../../cli/report/describe-report";
import { chartOf } from "../../cli/report/chart";
import { projectRoot } from "../project-root";
import { drawChartAsSvg } from "./draw-chart";

const node = (name: string, role: "controlplane" | "worker"): ClusterCopy["nodes"][number] => ({
  ...{
    name,
    role,
    labels: {},
    unschedulable: false,
    platform: "metal",
    bootloader: "systemd-boot",
  },
  ...{ talosVersion: "1.12.4", kubernetesVersion: "1.34.2" },
});

const cluster: ClusterCopy = {
  version: 1,
  cluster: "demo",
  arguments: { talosVersion: "1.13.9", kubernetesVersion: "1.35.5" },
  nodes: [
    ...["cp-1", "cp-2", "cp-3"].map((name) => node(name, "controlplane")),
    ...["worker-1", "worker-2", "worker-3"].map((name) => node(name, "worker")),
  ],
  workloads: [
    { kind: "Deployment", namespace: "shop", name: "checkout", replicas: 1 },
    { kind: "Deployment", namespace: "shop", name: "web", replicas: 4, minAvailable: 3 },
    {
      kind: "StatefulSet",
      namespace: "monitoring",
      name: "prometheus",
      replicas: 1,
      node: "worker-3",
    },
  ],
  plan: [],
  durations: {},
};

/** Draws docs/report.svg: the picture that `rehearse` and `report` show, of a simulated upgrade. */
async function drawReport(): Promise<void> {
  const { report } = await runScenario(cluster, { seed: 0, faults: [] });
  const labels = { title: `${titleOf(report)} (simulated)`, noteOf: rowNotes(report) };
  const markup = drawChartAsSvg(chartOf(report), labels);
  await writeFile(join(projectRoot(), "docs", "report.svg"), markup);
}

void drawReport();
