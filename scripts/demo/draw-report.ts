import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ClusterCopy } from "../../cli/rehearse/cluster-copy";
import { runScenario } from "../../cli/rehearse/run-scenario";
import { titleOf } from "../../cli/report/describe-report";
import { html } from "../../cli/report/html";
import { chartOf } from "../../cli/report/chart";
import { drawChart, style } from "../../cli/report/report-page";
import { projectRoot } from "../project-root";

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
  cluster: "production",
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
  const picture = chartOf(report);
  const height = 135 + 31 * picture.rows.length;
  const { markup } = html`<svg
    xmlns="http://www.w3.org/2000/svg"
    width="1000"
    height="${height}"
    role="img"
  >
    <foreignObject width="1000" height="${height}">
      <main xmlns="http://www.w3.org/1999/xhtml" class="drawn">
        <style>
          ${style} .drawn {
            font:
              15px/1.5 system-ui,
              sans-serif;
            color: var(--ink);
            background: light-dark(#fff, #171c23);
            padding: 1rem 1.25rem;
          }
        </style>
        <h1>${titleOf(report)}</h1>
        ${drawChart(picture, picture.length, report)}
      </main>
    </foreignObject>
  </svg> `;
  await writeFile(join(projectRoot(), "docs", "report.svg"), markup);
}

void drawReport();
