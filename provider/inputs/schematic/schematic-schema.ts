// The fields of a schematic (image-factory pkg/schematic/schematic.go). Absent, null and empty are equivalent.
import { z } from "zod";
import { closestName, nameOfKey } from "../validation-error";
import {
  compareKeys,
  goFloat,
  type GoValue,
  hasUnwritableCharacters,
  resolvePlainScalar,
} from "./go-yaml";
import { Unquoted } from "./schematic-yaml";

/** The text of a number or a boolean, from YAML or from an object. */
const unquoted = z.union([
  z.instanceof(Unquoted).transform(({ text }) => text),
  z.union([z.number(), z.boolean()]).transform(String),
]);

const unwritable = "has a character that YAML does not allow";

const text = z
  .union([z.string(), unquoted], "must be text")
  .nullish()
  .transform((value) => value ?? "")
  .refine((value) => !hasUnwritableCharacters(value), unwritable);

/** Go also accepts the booleans of YAML 1.1. */
const flag = text.pipe(
  z.stringbool({
    truthy: ["true", "y", "yes", "on"],
    falsy: ["false", "n", "no", "off", ""],
    error: "must be true or false",
  }),
);

function integer(largest: bigint): z.ZodType<bigint> {
  const error = `must be a whole number from 0 to ${String(largest)}, unquoted`;
  return z
    .unknown()
    .optional()
    .transform((value) => {
      const resolved = resolvePlainScalar(unquoted.safeParse(value ?? 0).data ?? "");
      return resolved.kind === "integer" ? resolved.value : -1n;
    })
    .refine((value) => value >= 0n && value <= largest, error);
}

/** Go's decoder leaves out items that are null. */
function list<Item>(item: z.ZodType<Item>): z.ZodType<Item[]> {
  return z
    .array(z.unknown(), "must be a list")
    .nullish()
    .transform((items): unknown[] => (items ?? []).filter((each) => each !== null))
    .pipe(z.array(item));
}

function group<Shape extends z.ZodRawShape>(shape: Shape) {
  const names = Object.keys(shape);
  const error: z.core.$ZodErrorMap = (issue) =>
    issue.code === "unrecognized_keys"
      ? issue.keys.map((key) => unknownField(key, names)).join("; ")
      : `must be a map with fields such as ${names.at(-1) ?? ""}`;
  return z
    .unknown()
    .optional()
    .transform((value) => (value instanceof Unquoted ? value.text : (value ?? {})))
    .pipe(z.strictObject(shape, { error }));
}

function unknownField(key: string, names: readonly string[]): string {
  const suggestion = closestName(key, names);
  const hint =
    suggestion === undefined
      ? `the known fields are ${names.join(", ")}`
      : `did you mean ${suggestion}?`;
  return `has the unknown field ${nameOfKey(key)}: ${hint}`;
}

/** `checkSimpleKey` of Go's YAML: longer keys need another form, which is not supported. */
const maxKeyBytes = 128;

/** The options of a board overlay can be any YAML, so the type of an unquoted value decides its encoding. */
function optionValue(value: unknown, report: (problem: string) => void): GoValue {
  if (value === null) return { kind: "verbatim", text: "null" };
  const plain = unquoted.safeParse(value).data;
  if (plain !== undefined) return unquotedOption(plain, report);
  if (Array.isArray(value))
    return { kind: "list", items: value.map((item) => optionValue(item, report)) };
  if (typeof value === "object") return { kind: "map", entries: optionEntries(value, report) };
  if (typeof value !== "string" || hasUnwritableCharacters(value)) report(unwritable);
  return { kind: "text", text: typeof value === "string" ? value : "" };
}

function unquotedOption(plain: string, report: (problem: string) => void): GoValue {
  const resolved = resolvePlainScalar(plain);
  if (resolved.kind === "float") return { kind: "verbatim", text: goFloat(resolved.value) };
  if ("value" in resolved) return { kind: "verbatim", text: String(resolved.value) };
  report("contains a date or << that must be quoted");
  return { kind: "text", text: plain };
}

/** Maps have no order in Go: their keys are sorted. */
function optionEntries(map: object, report: (problem: string) => void): [string, GoValue][] {
  const entries = Object.entries(map).filter(([, value]) => value !== undefined);
  if (entries.some(([key]) => !isWritableKey(key)))
    report("has a key that is too long or spans several lines");
  return entries
    .map(([key, value]): [string, GoValue] => [key, optionValue(value, report)])
    .sort(([left], [right]) => compareKeys(left, right));
}

function isWritableKey(key: string): boolean {
  return (
    !/[\r\n]/.test(key) && !hasUnwritableCharacters(key) && Buffer.byteLength(key) <= maxKeyBytes
  );
}

const options = z
  .record(z.string(), z.unknown(), "must be a map of options")
  .nullish()
  .transform((map, context) =>
    optionEntries(map ?? {}, (problem) => {
      context.addIssue(problem);
    }),
  );

/** imager/imageropts of Talos v1.13.0; `none` is the empty value. */
const bootloaders = ["none", "dual-boot", "sd-boot", "grub"];

const bootloader = text
  .transform((name) => name.toLowerCase().replace(/^none$/, ""))
  .refine(
    (name) => name === "" || bootloaders.includes(name),
    `must be one of ${bootloaders.join(", ")}`,
  );

export const schematicSchema = group({
  owner: text.refine(
    (owner) => owner === "",
    "works only with the enterprise edition of the factory",
  ),
  overlay: group({ image: text, options, name: text }),
  customization: group({
    embeddedMachineConfiguration: text,
    extraKernelArgs: list(text),
    meta: list(group({ key: integer(255n), value: text })),
    bootloader,
    secureboot: group({ enrollKeys: text, includeWellKnownCertificates: flag }),
    diskImage: group({ sectorSize: integer(2n ** 64n - 1n) }),
    systemExtensions: group({ officialExtensions: list(text) }),
  }),
});

export type SchematicFields = z.output<typeof schematicSchema>;
