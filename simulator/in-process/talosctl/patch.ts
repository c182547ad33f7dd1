import type { JsonObject } from "../../cluster/json";
import { foldDocuments, valueAt, withField } from "../../cluster/machine-configuration/layout";
import { applyConfiguration } from "../../cluster/operations/apply-configuration";
import type { SimulatedCluster, SimulatedNode } from "../../cluster/types";
import { CommandFailure } from "./command";
import { imagePaths, withImage } from "./upgrade-kubernetes";

/**
 * `talosctl patch machineconfig --mode no-reboot`, for JSON documents that set Kubernetes images. It applies the result
 * even if nothing has changed (v1.13.0 cmd/talosctl/cmd/talos/patch.go).
 */
export function patchImages(sim: SimulatedCluster, node: SimulatedNode, patch: string): void {
  const documents = patch.split("\n---\n").map((text) => JSON.parse(text) as JsonObject);
  const fields = foldDocuments(documents.find((each) => !("kind" in each)) ?? {}, documents);
  let yaml: string | undefined;
  for (const path of Object.values(imagePaths)) {
    const image = valueAt(fields, [...path, "image"]);
    if (typeof image !== "string") continue;
    yaml =
      yaml === undefined
        ? withImage(node, path, image)
        : withField(yaml, [...path, "image"], image);
  }
  if (yaml === undefined) throw new CommandFailure("only patches of images are simulated");
  applyConfiguration(sim, node, { yaml, mode: "no-reboot", dryRun: false });
}
