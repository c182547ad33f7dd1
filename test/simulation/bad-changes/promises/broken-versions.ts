// What the running version has broken before a declared repair. The requested version cures it.
import { pauseImage } from "../../../../simulator/cluster/add-ons/install-objects";
import { effectiveImage } from "../../../../simulator/cluster/machine-configuration/default-images";
import {
  type ComponentStart,
  programComponents,
} from "../../../../simulator/cluster/node/component-programs";
import { updateMachineStatus } from "../../../../simulator/cluster/node/services";
import { controlPlanesOf } from "../../../../simulator/cluster/nodes";
import { runStaticPods } from "../../../../simulator/cluster/sequences/configuration-work";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { type ApplicationStack, crash, minuteMs } from "../applications";
import { tagOf } from "./images";
import { brokenVersion } from "./requests";
import type { Row } from "./row";

export async function breakRunningVersion(stack: ApplicationStack, row: Row): Promise<void> {
  const version = brokenVersion(row);
  if (version === undefined || row.repair === "nothing") return;
  if (row.repair === "schedulers") return crashSchedulers(stack, row);
  const readinessProbe = { httpGet: { path: "/", port: 8080 } };
  const pod = { containers: [{ name: "app", image: pauseImage, readinessProbe }] };
  stack.add("Deployment", "victim", 3, pod);
  await stack.wait(minuteMs);
  const spared = row.repair === "new pods" ? stack.pods("victim") : [];
  const isBroken = (node: SimulatedNode): boolean =>
    [node.running.talosVersion, tagOf(effectiveImage(node, "kubelet"))].includes(version);
  stack.program("victim", {
    behave: ({ node, pod: { metadata } }) =>
      isBroken(node) && !spared.some((each) => each.metadata.uid === metadata.uid) ? crash : {},
  });
}

function crashSchedulers({ sim }: ApplicationStack, row: Row): void {
  programComponents(sim, (start) => (isBrokenScheduler(row, start) ? 0 : Infinity));
  for (const node of controlPlanesOf(sim)) {
    runStaticPods(sim, node);
    updateMachineStatus(sim, node);
  }
}

export function isBrokenScheduler(row: Row, { node, component, image }: ComponentStart): boolean {
  if (row.repair !== "schedulers" || component !== "kube-scheduler") return false;
  return [node.running.talosVersion, tagOf(image)].some((each) => each === brokenVersion(row));
}
