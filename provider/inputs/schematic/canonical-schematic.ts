import { createHash } from "node:crypto";
// Not through `z.core`, which would keep all of zod's translations in the bundle.
import { type $ZodIssue, toDotPath } from "zod/v4/core";
import { isDeeperThan } from "../../model/parse-yaml";
import type { SchematicCustomization } from "../../model/request";
import { type GoValue, goYaml } from "./go-yaml";
import { type SchematicFields, schematicSchema } from "./schematic-schema";
import { readSchematicYaml } from "./schematic-yaml";

const maxDepth = 32;

/**
 * Parses a schematic from YAML text or an object as strictly as the Image Factory does, and computes the ID that the
 * factory will assign: the SHA-256 of its Go YAML encoding (image-factory pkg/schematic/schematic.go). If it is
 * invalid, returns the reason, which quotes no values because they may be secret.
 */
export function parseSchematic(value: unknown): SchematicCustomization | string {
  if (typeof value !== "string" && typeof value !== "object")
    return "must be YAML text or an object";
  const read = typeof value === "string" ? readSchematicYaml(value) : { value };
  if ("problem" in read) return read.problem;
  if (isDeeperThan(maxDepth, read.value)) return "is nested too deeply";
  const { data: fields, error } = schematicSchema.safeParse(read.value);
  if (fields === undefined) return error.issues.map(describeIssue).join("; ");
  const canonicalYaml = canonicalSchematic(fields);
  return {
    id: createHash("sha256").update(canonicalYaml).digest("hex"),
    canonicalYaml,
    extensions: fields.customization.systemExtensions.officialExtensions,
  };
}

function describeIssue({ path, message }: $ZodIssue): string {
  return `${toDotPath(path)} ${message}`.trimStart();
}

type CustomizationFields = SchematicFields["customization"];

/**
 * Encodes the schematic as the factory does: fields in Go struct order, with empty ones omitted, except `customization`
 * and an overlay's name and image (image-factory pkg/schematic/schematic.go).
 */
function canonicalSchematic({ overlay, customization }: SchematicFields): string {
  const hasOverlay = overlay.image !== "" || overlay.name !== "" || overlay.options.length > 0;
  return goYaml({
    kind: "map",
    entries: [
      ...(hasOverlay ? [overlayEntry(overlay)] : []),
      ["customization", { kind: "map", entries: customizationEntries(customization) }],
    ],
  });
}

type Entry = readonly [string, GoValue];

function overlayEntry({ image, name, options }: SchematicFields["overlay"]): Entry {
  const entries: Entry[] = [
    ["image", { kind: "text", text: image }],
    ["name", { kind: "text", text: name }],
    ...groupEntry("options", options),
  ];
  return ["overlay", { kind: "map", entries }];
}

function customizationEntries(fields: CustomizationFields): Entry[] {
  return [
    ...textEntry("embeddedMachineConfiguration", fields.embeddedMachineConfiguration),
    ...listEntry("extraKernelArgs", fields.extraKernelArgs.map(textValue)),
    ...listEntry("meta", fields.meta.map(metaValue)),
    ...groupEntry(
      "systemExtensions",
      listEntry("officialExtensions", fields.systemExtensions.officialExtensions.map(textValue)),
    ),
    ...textEntry("bootloader", fields.bootloader),
    ...groupEntry("secureboot", [
      ...textEntry("enrollKeys", fields.secureboot.enrollKeys),
      ...verbatimEntry(
        "includeWellKnownCertificates",
        fields.secureboot.includeWellKnownCertificates,
      ),
    ]),
    ...groupEntry("diskImage", verbatimEntry("sectorSize", fields.diskImage.sectorSize)),
  ];
}

function metaValue({ key, value }: CustomizationFields["meta"][number]): GoValue {
  return {
    kind: "map",
    entries: [
      ["key", { kind: "verbatim", text: String(key) }],
      ["value", textValue(value)],
    ],
  };
}

function textValue(text: string): GoValue {
  return { kind: "text", text };
}

function textEntry(name: string, text: string): Entry[] {
  return text === "" ? [] : [[name, textValue(text)]];
}

function verbatimEntry(name: string, value: boolean | bigint): Entry[] {
  return value === false || value === 0n ? [] : [[name, { kind: "verbatim", text: String(value) }]];
}

function listEntry(name: string, items: readonly GoValue[]): Entry[] {
  return items.length === 0 ? [] : [[name, { kind: "list", items }]];
}

function groupEntry(name: string, entries: readonly Entry[]): Entry[] {
  return entries.length === 0 ? [] : [[name, { kind: "map", entries }]];
}
