import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { projectRoot } from "../../../scripts/project-root";
import { injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { Stack } from "./existing-stack";

/** Deploys `stacks/network-probe.yaml`. */
export async function addProbe({ sim, wait }: Stack): Promise<void> {
  const text = readFileSync(join(projectRoot(), "stacks/network-probe.yaml"), "utf8");
  injectObjects(sim, [parse(text) as KubernetesObject]);
  await wait(600_000);
}
