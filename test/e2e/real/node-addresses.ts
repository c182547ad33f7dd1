import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The addresses of the nodes in this directory by name, control-plane nodes first. */
export function readNodeAddresses(directory: string): ReadonlyMap<string, string> {
  const text = readFileSync(join(directory, "cluster.json"), "utf8");
  const { controlPlanes, workers } = JSON.parse(text) as Record<
    "controlPlanes" | "workers",
    readonly string[]
  >;
  return new Map([
    ...controlPlanes.map((address, index) => [`controlplane-${index + 1}`, address] as const),
    ...workers.map((address, index) => [`worker-${index + 1}`, address] as const),
  ]);
}

export function readNodeNames(directory: string): readonly string[] {
  return [...readNodeAddresses(directory).keys()];
}
