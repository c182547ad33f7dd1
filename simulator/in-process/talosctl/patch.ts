import { isAtLeastMinor } from "../../../provider/model/version";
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
export function patchImages(
  sim: SimulatedCluster,
  node: SimulatedNode,
  patch: string,
  clientVersion = node.running.talosVersion,
): void {
  const [first, ...others] = imagesIn(patch);
  if (first === undefined) throw new CommandFailure("only patches of images are simulated");
  const patched = others.reduce(setImage, withImage(node, first.path, first.image));
  const yaml = readsOneDocument(clientVersion, node) ? firstDocument(patched) : patched;
  applyConfiguration(sim, node, { yaml, mode: "no-reboot", dryRun: false });
}

/** `talosctl machineconfig patch`, which contacts no node. */
export function patchText(text: string, patch: string): string {
  return imagesIn(patch).reduce(setImage, text);
}

interface PatchedImage {
  readonly path: (typeof imagePaths)[keyof typeof imagePaths];
  readonly image: string;
}

function imagesIn(patch: string): readonly PatchedImage[] {
  const documents = patch.split("\n---\n").map((text) => JSON.parse(text) as JsonObject);
  const fields = foldDocuments(documents.find((each) => !("kind" in each)) ?? {}, documents);
  return Object.values(imagePaths).flatMap((path) => {
    const image = valueAt(fields, [...path, "image"]);
    return typeof image === "string" ? { path, image } : [];
  });
}

function setImage(yaml: string, { path, image }: PatchedImage): string {
  return withField(yaml, [...path, "image"], image);
}

/** v1.12.4 cmd/talosctl/cmd/talos/patch.go, extractMachineConfigBody; siderolabs/talos#12787. */
function readsOneDocument(clientVersion: string, { running }: SimulatedNode): boolean {
  return /^1\.12\.[0-4]$/.test(clientVersion) && !isAtLeastMinor(running.talosVersion, 12);
}

function firstDocument(yaml: string): string {
  return yaml.split(/^---\n/m).find((document) => document !== "") ?? yaml;
}
