import { parseAllDocuments } from "yaml";
import { isJsonObject, type JsonObject } from "../json";
import type { KubernetesObject } from "../object-store";

/** An entry of `cluster.inlineManifests`. */
export interface InlineManifest {
  readonly name: string;
  /** One or more YAML documents. */
  readonly contents: string;
}

export function inlineManifestsOf(cluster: JsonObject): readonly InlineManifest[] {
  const entries: unknown[] = Array.isArray(cluster.inlineManifests) ? cluster.inlineManifests : [];
  return entries
    .filter(isJsonObject)
    .flatMap(({ name, contents }) =>
      typeof name === "string" && typeof contents === "string" ? [{ name, contents }] : [],
    );
}

/** Their objects, which Talos lists after its own (v1.12.0 internal/app/machined/pkg/controllers/k8s/control_plane.go). */
export function inlineObjects(cluster: JsonObject): KubernetesObject[] {
  return inlineManifestsOf(cluster)
    .flatMap(({ contents }) => [...parseAllDocuments(contents)])
    .flatMap((document) => (document.toJS() as KubernetesObject | null) ?? []);
}
