import { createHash } from "node:crypto";
import { storableImage } from "../errors/redact";
import { type Fields, fieldsOf, isFields, listOf, textIn } from "../model/fields";
import type { TemplateRevision } from "../model/unresolved";
import type { Version } from "../model/version";

/** The pod template of a workload, of a ReplicaSet, or of the `data` of a ControllerRevision. */
export function templateOf(object: Fields): Fields {
  return fieldsOf(fieldsOf(object["spec"])["template"]);
}

export function withTemplate(object: Fields, template: Fields): Fields {
  return { ...object, spec: { ...fieldsOf(object["spec"]), template } };
}

/** Identifies a template without its content, whose environment variables may be secret. */
export function revisionOf(template: Fields): TemplateRevision {
  const text = JSON.stringify(template, (_, value: unknown) => canonical(value));
  const { containers, initContainers } = fieldsOf(template["spec"]);
  const images = [...listOf(containers), ...listOf(initContainers)].map(({ image }) =>
    storableImage(String(image))
      .replace(/^.*\//, "")
      .replace(/(@sha\d+:\w{12})\w+$/, "$1"),
  );
  const digest = createHash("sha256").update(text).digest("hex").slice(0, 12);
  return { digest, images: [...new Set(images)] };
}

/** Before Kubernetes 1.34, a template has `creationTimestamp: null`. */
function canonical(value: unknown): unknown {
  if (!isFields(value)) return value ?? undefined;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** The template with another image for the container of this name. */
export function withImage(template: Fields, container: string, image: string): Fields {
  const spec = fieldsOf(template["spec"]);
  const containers = listOf(spec["containers"]).map((each) =>
    each["name"] === container ? { ...each, image } : each,
  );
  return { ...template, spec: { ...spec, containers } };
}

/** The names of the ConfigMaps that the pods need in order to start. */
export function mountedConfigMaps(template: Fields): readonly string[] {
  return listOf(fieldsOf(template["spec"])["volumes"])
    .map(({ configMap }) => fieldsOf(configMap))
    .filter(({ optional }) => optional !== true)
    .flatMap(({ name }) => textIn(name) ?? []);
}

/** An object or a pod template with these annotations added. */
export function withAddedAnnotations(object: Fields, added: Fields): Fields {
  const metadata = fieldsOf(object["metadata"]);
  const annotations = { ...fieldsOf(metadata["annotations"]), ...added };
  return { ...object, metadata: { ...metadata, annotations } };
}

/** Whether one of the images has this Kubernetes version as its tag. */
export function hasImageVersion({ images }: TemplateRevision, version: Version): boolean {
  return images.some((image) => image.replace(/@.*/, "").endsWith(`:v${version}`));
}
