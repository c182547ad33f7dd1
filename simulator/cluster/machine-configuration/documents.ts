import { parseAllDocuments } from "yaml";
import { isJsonObject, type JsonObject } from "../json";

/** The documents of one kind next to the main document of a machine configuration. */
export function documentsOfKind(yaml: string, kind: string): JsonObject[] {
  if (!yaml.includes(kind)) return [];
  return [...parseAllDocuments(yaml)]
    .map((document): unknown => document.toJS())
    .filter(isJsonObject)
    .filter((document) => document.kind === kind);
}
