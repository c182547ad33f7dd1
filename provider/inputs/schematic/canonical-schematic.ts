import { createHash } from "node:crypto";
import type { SchematicCustomization } from "../../model/request";
import { type Field, openField, readTree, type Tree, type TreeEntry } from "./schematic-tree";
import {
  compareKeys,
  goFloat,
  type GoValue,
  goYaml,
  hasUnwritableCharacters,
  resolvePlainScalar,
} from "./go-yaml";

/**
 * Parses a schematic from YAML text or an object as strictly as the Image Factory does, and computes the ID that the
 * factory will assign: the SHA-256 of its Go YAML encoding (image-factory pkg/schematic/schematic.go). If it is
 * invalid, returns the reason, which quotes no values because they may be secret.
 */
export function parseSchematic(value: unknown): SchematicCustomization | string {
  const tree = readTree(value);
  if (typeof tree === "string") return tree;
  const { fields, problems } = readSchematicFields(tree);
  if (problems.length > 0) return problems.join("; ");
  const canonicalYaml = canonicalSchematic(fields);
  return {
    id: createHash("sha256").update(canonicalYaml).digest("hex"),
    canonicalYaml,
    extensions: fields.customization.officialExtensions,
  };
}

/** The fields of a schematic (image-factory pkg/schematic/schematic.go). Omitted and empty are equivalent. */
interface SchematicFields {
  readonly owner: string;
  readonly overlay: {
    readonly image: string;
    readonly name: string;
    readonly options: readonly (readonly [string, GoValue])[];
  };
  readonly customization: CustomizationFields;
}

interface CustomizationFields {
  readonly embeddedMachineConfiguration: string;
  readonly extraKernelArgs: readonly string[];
  readonly meta: readonly { readonly key: number; readonly value: string }[];
  readonly officialExtensions: readonly string[];
  /** Empty for `none`, which is the same as omitting it. */
  readonly bootloader: string;
  readonly enrollKeys: string;
  readonly includeWellKnownCertificates: boolean;
  readonly sectorSize: bigint;
}

interface ReadSchematic {
  readonly fields: SchematicFields;
  /** Every validation error as a clause with the field path and no values. */
  readonly problems: readonly string[];
}

/** imager/imageropts of Talos v1.13.0; `none` is the empty value. */
const bootloaders = ["none", "dual-boot", "sd-boot", "grub"];

function readSchematicFields(tree: Tree): ReadSchematic {
  const problems: string[] = [];
  const root = openField(tree, "", (problem) => problems.push(problem));
  const parts = root.group(["owner", "overlay", "customization"]);
  const overlay = parts("overlay").group(["image", "name", "options"]);
  const owner = parts("owner").text();
  if (owner !== "") parts("owner").report("works only with the enterprise edition of the factory");
  const fields: SchematicFields = {
    owner,
    overlay: {
      image: overlay("image").text(),
      name: overlay("name").text(),
      options: readOptions(overlay("options")),
    },
    customization: readCustomization(parts("customization")),
  };
  return { fields, problems };
}

function readCustomization(customization: Field): CustomizationFields {
  const parts = customization.group([
    "embeddedMachineConfiguration",
    "extraKernelArgs",
    "meta",
    "systemExtensions",
    "bootloader",
    "secureboot",
    "diskImage",
  ]);
  const secureBoot = parts("secureboot").group(["enrollKeys", "includeWellKnownCertificates"]);
  return {
    embeddedMachineConfiguration: parts("embeddedMachineConfiguration").text(),
    extraKernelArgs: parts("extraKernelArgs").list((item) => item.text()),
    meta: parts("meta").list(readMetaValue),
    officialExtensions: parts("systemExtensions")
      .group(["officialExtensions"])("officialExtensions")
      .list((item) => item.text()),
    bootloader: readBootloader(parts("bootloader")),
    enrollKeys: secureBoot("enrollKeys").text(),
    includeWellKnownCertificates: secureBoot("includeWellKnownCertificates").boolean(),
    sectorSize: parts("diskImage")
      .group(["sectorSize"])("sectorSize")
      .integer(2n ** 64n - 1n),
  };
}

function readMetaValue(item: Field): { key: number; value: string } {
  const parts = item.group(["key", "value"]);
  return { key: Number(parts("key").integer(255n)), value: parts("value").text() };
}

function readBootloader(field: Field): string {
  const name = field.text().toLowerCase();
  if (name !== "" && !bootloaders.includes(name)) {
    field.report(`must be one of ${bootloaders.join(", ")}`);
  }
  return name === "none" ? "" : name;
}

/** `checkSimpleKey` of Go's YAML: longer keys need another form, which is not supported. */
const maxKeyBytes = 128;

type Report = (problem: string) => void;

/**
 * The options of a board overlay. They can be any YAML, so the resolved type of a plain scalar decides its encoding.
 */
function readOptions(field: Field): readonly (readonly [string, GoValue])[] {
  const { tree } = field;
  const report: Report = (problem) => {
    field.report(problem);
  };
  if (tree === undefined) return [];
  if (tree.kind === "map") return readEntries(tree.entries, report);
  report("must be a map of options");
  return [];
}

/** Maps have no order in Go: their keys are sorted. */
function readEntries(
  entries: readonly TreeEntry[],
  report: Report,
): (readonly [string, GoValue])[] {
  if (entries.some((entry) => !isWritableKey(entry))) {
    report("has a key that must be quoted, is too long or spans several lines");
  }
  return entries
    .map(({ key, value }) => [key, readValue(value, report)] as const)
    .sort(([left], [right]) => compareKeys(left, right));
}

function isWritableKey({ key, isQuoted }: TreeEntry): boolean {
  if (/[\r\n]/.test(key) || hasUnwritableCharacters(key)) return false;
  if (Buffer.byteLength(key) > maxKeyBytes) return false;
  return isQuoted || resolvePlainScalar(key).kind === "text";
}

function readValue(tree: Tree, report: Report): GoValue {
  switch (tree.kind) {
    case "list":
      return { kind: "list", items: tree.items.map((item) => readValue(item, report)) };
    case "map":
      return { kind: "map", entries: readEntries(tree.entries, report) };
    case "text":
      return readText(tree.text, report);
    case "plain":
      return readPlain(tree.text, report);
  }
}

function readText(text: string, report: Report): GoValue {
  if (hasUnwritableCharacters(text)) report("has a character that YAML does not allow");
  return { kind: "text", text };
}

function readPlain(text: string, report: Report): GoValue {
  const meaning = resolvePlainScalar(text);
  switch (meaning.kind) {
    case "text":
      return readText(text, report);
    case "null":
      return { kind: "verbatim", text: "null" };
    case "boolean":
    case "integer":
      return { kind: "verbatim", text: String(meaning.value) };
    case "float":
      return { kind: "verbatim", text: goFloat(meaning.value) };
    case "timestamp":
    case "merge":
      report("contains a date or << that must be quoted");
      return { kind: "text", text };
  }
}

/**
 * Encodes the schematic as the factory does: fields in Go struct order, with empty ones omitted, except `customization`
 * and an overlay's name and image (image-factory pkg/schematic/schematic.go).
 */
function canonicalSchematic({ owner, overlay, customization }: SchematicFields): string {
  const hasOverlay = overlay.image !== "" || overlay.name !== "" || overlay.options.length > 0;
  return goYaml({
    kind: "map",
    entries: [
      ...textEntry("owner", owner),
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
      listEntry("officialExtensions", fields.officialExtensions.map(textValue)),
    ),
    ...textEntry("bootloader", fields.bootloader),
    ...groupEntry("secureboot", [
      ...textEntry("enrollKeys", fields.enrollKeys),
      ...verbatimEntry("includeWellKnownCertificates", fields.includeWellKnownCertificates),
    ]),
    ...groupEntry("diskImage", verbatimEntry("sectorSize", fields.sectorSize)),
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
