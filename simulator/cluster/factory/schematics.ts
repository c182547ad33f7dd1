import { createHash } from "node:crypto";
import semver from "semver";
import { Document, isScalar, parseDocument, Scalar, stringify, visit } from "yaml";
import { isExtensionMissing } from "../defects/passive-defects";
import { recordEvent } from "../record";
import type { SimulatedCluster, SimulatedExtension } from "../types";
import { ClusterError } from "../cluster-error";

const always = [7, 99] as const;

interface OfficialExtension extends SimulatedExtension {
  /** The range of Talos minors that have it. Chosen arbitrarily, so that some extensions are added and removed. */
  readonly minors: readonly [number, number];
}

/** A few of siderolabs/extensions, under the names of their images. */
const official: readonly OfficialExtension[] = [
  { name: "siderolabs/amd-ucode", version: "20250917", minors: always },
  { name: "siderolabs/amdgpu", version: "20250917", minors: [10, 99] },
  { name: "siderolabs/gvisor", version: "20250505.0", minors: always },
  { name: "siderolabs/i915", version: "20250917", minors: [10, 99] },
  { name: "siderolabs/i915-ucode", version: "20250211", minors: [7, 9] },
  { name: "siderolabs/intel-ucode", version: "20250812", minors: always },
  { name: "siderolabs/iscsi-tools", version: "v0.2.0", minors: always },
  { name: "siderolabs/netbird", version: "0.59.3", minors: [11, 99] },
  { name: "siderolabs/nonfree-kmod-nvidia-lts", version: "580.95.05", minors: [7, 14] },
  { name: "siderolabs/nvidia-open-gpu-kernel-modules-lts", version: "580.95.05", minors: always },
  { name: "siderolabs/qemu-guest-agent", version: "10.0.2", minors: always },
  { name: "siderolabs/util-linux-tools", version: "2.41.2", minors: always },
  { name: "siderolabs/xdma-driver", version: "v1.0.0", minors: [7, 12] },
  { name: "siderolabs/zfs", version: "2.3.3", minors: always },
];

/** The extensions available for a Talos version, sorted by name: the official ones and those of the initial nodes. */
export function officialExtensions(
  sim: SimulatedCluster,
  talosVersion: string,
): readonly SimulatedExtension[] {
  const minor = semver.minor(talosVersion);
  const present = official.filter(({ minors: [from, to] }) => minor >= from && minor <= to);
  const names = new Set(present.map(({ name }) => name));
  const first = [...sim.schematics]
    .filter(([id]) => !storedSchematics(sim).has(id))
    .flatMap(([, extensions]) => extensions)
    .map(({ name, version }) => ({ name: officialName(name), version }))
    .filter(({ name }) => !names.has(name) && replacementOf(name, talosVersion) === undefined);
  return [...present.map(({ name, version }) => ({ name, version })), ...first]
    .filter(({ name }) => !isExtensionMissing(sim, { extension: name, talosVersion }))
    .sort(byName);
}

/** What the factory builds in place of an extension, under the same schematic ID (siderolabs/extensions discussion 1365). */
export function replacementOf(name: string, talosVersion: string): string | undefined {
  const isReplaced =
    officialName(name) === "siderolabs/nonfree-kmod-nvidia-lts" && semver.minor(talosVersion) >= 15;
  return isReplaced ? "siderolabs/nvidia-open-gpu-kernel-modules-lts" : undefined;
}

function byName(left: SimulatedExtension, right: SimulatedExtension): number {
  return left.name < right.name ? -1 : 1;
}

/** Former names of extension images (image-factory internal/profile/profile.go, ExtensionNameAlias). */
const aliases: Readonly<Record<string, string>> = {
  "siderolabs/i915-ucode": "siderolabs/i915",
  "siderolabs/amdgpu-firmware": "siderolabs/amdgpu",
};

/** The extensions of a schematic as a node of that version reports them, or undefined if one cannot be built. */
export function builtExtensions(
  sim: SimulatedCluster,
  extensions: readonly string[],
  talosVersion: string,
): readonly SimulatedExtension[] | undefined {
  const present = new Map(
    officialExtensions(sim, talosVersion).map((extension) => [extension.name, extension]),
  );
  const built = extensions.map(
    (name) =>
      present.get(name) ?? present.get(replacementOf(name, talosVersion) ?? aliases[name] ?? ""),
  );
  if (!built.every((extension) => extension !== undefined)) return undefined;
  return built.map(({ name, version }) => ({ name: name.replace("siderolabs/", ""), version }));
}

/** The current name of an extension that may have been renamed. */
export function currentExtensionName(name: string): string {
  const owned = officialName(name);
  return (aliases[owned] ?? owned).replace("siderolabs/", "");
}

/** Nodes report a name without its owner. */
export function officialName(name: string): string {
  return name.includes("/") ? name : `siderolabs/${name}`;
}

/** `POST /schematics`: registers a schematic. @throws ClusterError `invalid-argument`. */
export function createSchematic(sim: SimulatedCluster, text: string): { id: string; yaml: string } {
  const { id, ...stored } = canonicalSchematic(text);
  const { yaml, extensions } = stored;
  if (!sim.schematics.has(id)) {
    storedSchematics(sim).set(id, stored);
    sim.schematics.set(
      id,
      extensions.map((name) => ({ name: name.replace("siderolabs/", ""), version: "" })),
    );
    recordEvent(sim, { node: undefined, action: "schematic-created", detail: id });
  }
  return { id, yaml };
}

/** `GET /schematics/<id>`. Returns undefined for an unknown ID. */
export function schematicText(sim: SimulatedCluster, id: string): string | undefined {
  const stored = storedSchematics(sim).get(id);
  if (stored !== undefined) return stored.yaml;
  const extensions = sim.schematics.get(id);
  return extensions === undefined ? undefined : textOf(extensions.map(({ name }) => name));
}

/** The initial schematics are defined by their extensions only. */
function textOf(extensions: readonly string[]): string {
  const names = extensions.map(officialName);
  const systemExtensions =
    names.length === 0 ? {} : { systemExtensions: { officialExtensions: names } };
  return stringify({ customization: systemExtensions }, { indent: 4, lineWidth: 0 });
}

interface CanonicalSchematic extends StoredSchematic {
  readonly id: string;
}

/** Fields in the order of the factory's structures (image-factory pkg/schematic/schematic.go); `true` for a value. */
const order = {
  overlay: { image: true, name: true, options: true },
  customization: {
    embeddedMachineConfiguration: true,
    extraKernelArgs: true,
    meta: true,
    systemExtensions: { officialExtensions: true },
    bootloader: true,
    secureboot: { enrollKeys: true, includeWellKnownCertificates: true },
    diskImage: { sectorSize: true },
  },
};

type Fields = Readonly<Record<string, unknown>>;

/**
 * A schematic as the factory stores it. Deliberately not shared with the provider, so that a bug there is detected.
 * Multi-line values are not supported. Throws ClusterError `invalid-argument`.
 */
export function canonicalSchematic(text: string): CanonicalSchematic {
  const document = parseDocument(text, { version: "1.1", merge: false });
  if (document.errors.length > 0 || document.contents === null) throw invalid("not valid YAML");
  const given = document.toJS() as unknown;
  const schematic = { customization: {}, ...inOrder(given, order, "") };
  const { overlay, ...rest } = schematic as { overlay?: Fields };
  const yaml = write({
    ...(overlay === undefined ? {} : { overlay: { image: "", name: "", ...overlay } }),
    ...rest,
  });
  return {
    id: createHash("sha256").update(yaml).digest("hex"),
    yaml,
    extensions: extensionsOf(schematic),
    ...(typeof overlay?.name === "string" ? { overlay: overlay.name } : {}),
  };
}

function invalid(problem: string): ClusterError {
  return new ClusterError("invalid-argument", `invalid schematic: ${problem}`);
}

/** The known fields in canonical order, without empty ones. */
function inOrder(value: unknown, known: object, path: string): Fields {
  if (value === null || value === undefined) return {};
  if (typeof value !== "object" || Array.isArray(value)) throw invalid(`${path} is not a mapping`);
  const fields = new Map<string, unknown>(Object.entries(value));
  for (const name of fields.keys())
    if (!(name in known)) throw invalid(`field ${name} not found in type schematic`);
  const kept = Object.entries(known).map(([name, part]: [string, unknown]) => {
    const field = fields.get(name);
    const isGroup = typeof part === "object" && part !== null;
    return [name, isGroup ? inOrder(field, part, name) : field] as const;
  });
  return Object.fromEntries(kept.filter(([, field]) => !isEmpty(field)));
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === "" || value === false || value === 0)
    return true;
  return typeof value === "object" && Object.keys(value).length === 0;
}

/** Uses plain scalars, double quotes for strings that YAML 1.1 reads as another type, and else single quotes. */
function write(schematic: Fields): string {
  const document = new Document(schematic, { version: "1.1", sortMapEntries: false });
  visit(document, {
    Scalar: (_, node) => {
      if (typeof node.value !== "string") return;
      if (node.value.includes("\n"))
        throw invalid("the simulator does not support multi-line values");
      if (needsSingleQuotes(node)) node.type = Scalar.QUOTE_SINGLE;
    },
  });
  return document.toString({ indent: 4, lineWidth: 0 });
}

function needsSingleQuotes({ value }: Scalar): boolean {
  const text = String(value);
  if (text === "") return false;
  const written = new Document(text, { version: "1.1" }).toString({ lineWidth: 0 }).trim();
  const read = parseDocument(text, { version: "1.1" });
  const isOnlyText = read.errors.length > 0 || !isScalar(read.contents);
  return written.startsWith('"') && !/[^\x20-\x7E]/.test(text) && (isOnlyText || isText(read));
}

function isText({ contents }: ReturnType<typeof parseDocument>): boolean {
  return isScalar(contents) && typeof contents.value === "string" && contents.value !== "";
}

function extensionsOf(schematic: Fields): string[] {
  const { customization } = schematic as {
    customization: { systemExtensions?: { officialExtensions?: unknown } };
  };
  const names = customization.systemExtensions?.officialExtensions ?? [];
  if (!Array.isArray(names) || names.some((name) => typeof name !== "string"))
    throw invalid("officialExtensions is not a list of names");
  return names as string[];
}

/** A schematic that was posted to the factory. */
interface StoredSchematic {
  readonly yaml: string;
  /** Such as `siderolabs/iscsi-tools`. */
  readonly extensions: readonly string[];
  /** Name of its board overlay; absent if it has none. */
  readonly overlay?: string;
}

/** Posted schematics by ID. Excludes the initial ones. */
export function storedSchematics(sim: SimulatedCluster): Map<string, StoredSchematic> {
  return stateOf(sim).schematics;
}

interface FactoryState {
  readonly schematics: Map<string, StoredSchematic>;
  readonly hosts: Set<string>;
}

const states = new WeakMap<SimulatedCluster, FactoryState>();

function stateOf(sim: SimulatedCluster): FactoryState {
  const state = states.get(sim) ?? { schematics: new Map(), hosts: new Set() };
  states.set(sim, state);
  return state;
}

/** All host names of the simulated factory. */
export function factoryHosts(sim: SimulatedCluster): ReadonlySet<string> {
  const own = sim.options.schematic?.factory;
  return new Set(["factory.talos.dev", ...(own === undefined ? [] : [own]), ...stateOf(sim).hosts]);
}

/** Adds a host name for the factory until the returned function is called. */
export function addFactoryHost(sim: SimulatedCluster, host: string): () => void {
  const { hosts } = stateOf(sim);
  hosts.add(host);
  return () => {
    hosts.delete(host);
  };
}
