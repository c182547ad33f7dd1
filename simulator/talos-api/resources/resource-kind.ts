import { create } from "@bufbuild/protobuf";
import { timestampFromDate } from "@bufbuild/protobuf/wkt";
import { stringify } from "yaml";
import { type Resource, ResourceSchema } from "../../proto/generated/cosi_pb";
import { MachineStatusEvent_MachineStage as Stage } from "../../proto/generated/machine_pb";
import { type ResourceDefinition, ResourceDefinitionSchema } from "../../proto/generated/specs_pb";
import { encode } from "../../proto/grpc";
import type { SimulatedCluster, SimulatedNode } from "../../cluster/types";
import { runsSince } from "../router/node-call";

/** One COSI resource of a node, without the metadata that ResourceHistory adds. */
export interface NodeResource {
  readonly id: string;
  /** The version, if the simulated node tracks it. Otherwise it is incremented on each change. */
  readonly version?: number;
  readonly annotations?: Readonly<Record<string, string>>;
  /** What `talosctl get` prints: a value that becomes YAML, or ready YAML text. */
  readonly yaml: { readonly value: unknown } | { readonly text: string };
  /** The encoded message that talosctl's own logic decodes. */
  readonly proto: Uint8Array;
}

/** A COSI resource type, and how its resources are derived from the simulated cluster. */
export interface ResourceKind {
  /** Such as `Members.cluster.talos.dev`. */
  readonly type: string;
  /** The type's name in the singular, such as `Member`. */
  readonly singular: string;
  readonly namespace: string;
  /** Aliases in addition to those that COSI derives. */
  readonly aliases: readonly string[];
  readonly owner: string;
  readonly printColumns: readonly { readonly name: string; readonly jsonPath: string }[];
  /** Only os:admin may read it. */
  readonly isSensitive: boolean;
  /** First Talos version that has the type; undefined for all. */
  readonly since: string | undefined;
  readonly list: (sim: SimulatedCluster, node: SimulatedNode) => NodeResource[];
}

/** Applies the defaults: available in every Talos version and readable by every role. */
export function resourceKind(
  kind: Pick<ResourceKind, "type" | "singular" | "namespace" | "list"> & Partial<ResourceKind>,
): ResourceKind {
  return {
    aliases: [],
    owner: `${kind.singular}Controller`,
    printColumns: [],
    isSensitive: false,
    since: undefined,
    ...kind,
  };
}

/** The definitions with which talosctl resolves the argument of `get`. */
export function resourceDefinitions(kinds: readonly ResourceKind[]): ResourceKind {
  const definitions: ResourceKind = resourceKind({
    type: "ResourceDefinitions.meta.cosi.dev",
    singular: "ResourceDefinition",
    namespace: "meta",
    aliases: ["api-resources"],
    owner: "",
    printColumns: [{ name: "Aliases", jsonPath: "{.aliases[:]}" }],
    list: (_sim, node) =>
      [...kinds, definitions]
        .filter(({ since }) => since === undefined || runsSince(node, since))
        .map((kind) => {
          const spec = definitionOf(kind);
          return {
            id: kind.type.toLowerCase(),
            yaml: {
              value: {
                type: spec.resourceType,
                displayType: spec.displayType,
                aliases: spec.aliases,
                allAliases: spec.allAliases,
                printColumns: spec.printColumns,
                defaultNamespace: spec.defaultNamespace,
                ...(kind.isSensitive ? { sensitivity: "sensitive" } : {}),
              },
            },
            proto: encode(ResourceDefinitionSchema, spec),
          };
        }),
  });
  return definitions;
}

/** With the aliases that COSI derives (cosi-project/runtime v1.14.1 meta/spec/resource_definition.go Fill). */
export function definitionOf(kind: ResourceKind): ResourceDefinition {
  const [name = "", ...suffix] = kind.type.split(".");
  const plural = name.toLowerCase();
  const capitals = name.replace(/[^A-Z]/g, "");
  const initials = capitals.length > 1 ? initialAliases(capitals) : [];
  const aliases = [...kind.aliases, kind.singular.toLowerCase(), ...initials];
  const partial = suffix
    .slice(0, -1)
    .map((_, end) => [plural, ...suffix.slice(0, end + 1)].join("."));
  return create(ResourceDefinitionSchema, {
    resourceType: kind.type,
    displayType: kind.singular,
    defaultNamespace: kind.namespace,
    aliases,
    allAliases: [plural, ...partial, ...aliases],
    printColumns: kind.printColumns.map((column) => ({ ...column })),
    sensitivity: kind.isSensitive ? 1 : 0,
  });
}

function initialAliases(capitals: string): string[] {
  const initials = capitals.toLowerCase();
  return initials.endsWith("s") ? [initials] : [initials, `${initials}s`];
}

/** The four bytes of an IPv4 address, as common.NetIP carries it. */
export function ipBytes(address: string): Buffer {
  return Buffer.from(address.split(".").map(Number));
}

const numbers: Record<SimulatedNode["stage"], Stage> = {
  unknown: Stage.UNKNOWN,
  booting: Stage.BOOTING,
  installing: Stage.INSTALLING,
  maintenance: Stage.MAINTENANCE,
  running: Stage.RUNNING,
  rebooting: Stage.REBOOTING,
  "shutting down": Stage.SHUTTING_DOWN,
  resetting: Stage.RESETTING,
  upgrading: Stage.UPGRADING,
};

/** The number of a machine stage, the same in events and in the MachineStatus resource. */
export function stageNumber(stage: SimulatedNode["stage"]): Stage {
  return numbers[stage];
}

/** The nodes' COSI resources, with versions that increase on each change and reset on each boot. */
export interface ResourceHistory {
  /** All of a kind, or the one with this id. */
  list(node: SimulatedNode, kind: ResourceKind, id?: string): Resource[];
}

interface Seen {
  readonly content: string;
  readonly version: number;
  readonly created: Date;
  readonly updated: Date;
}

/** `calendar` converts simulated milliseconds to a date. */
export function createResourceHistory(
  sim: SimulatedCluster,
  calendar: (simulatedTime: number) => Date,
): ResourceHistory {
  const seen = new Map<string, Seen>();
  const yamlOf = yamlWriter();
  const observe = (key: string, resource: NodeResource, spec: Seen["content"]): Seen => {
    const before = seen.get(key);
    if (before?.content === spec) return before;
    const now = calendar(sim.clock.now());
    const after = {
      content: spec,
      version: resource.version ?? (before?.version ?? 0) + 1,
      created: before?.created ?? now,
      updated: now,
    };
    seen.set(key, after);
    return after;
  };
  return {
    list: (node, kind, id) => {
      if (kind.since !== undefined && !runsSince(node, kind.since)) return [];
      const resources = kind
        .list(sim, node)
        .filter((resource) => id === undefined || resource.id === id)
        .sort((a, b) => (a.id < b.id ? -1 : 1));
      return resources.map((resource) => {
        const yamlSpec = yamlOf(resource);
        const key = [node.name, node.bootId, kind.type, resource.id].join("\n");
        const content = `${resource.version ?? ""}\n${yamlSpec}`;
        return toResource({ kind, resource, yamlSpec, seen: observe(key, resource, content) });
      });
    },
  };
}

/** Caches serialized values, because most nodes have the same ones. The cache is cleared when it is full. */
function yamlWriter(): (resource: NodeResource) => string {
  const written = new Map<string, string>();
  return ({ yaml }) => {
    if ("text" in yaml) return yaml.text;
    const key = JSON.stringify(yaml.value);
    const known = written.get(key);
    if (known !== undefined) return known;
    const text = stringify(yaml.value, { indent: 4, lineWidth: 0 });
    if (written.size >= 5_000) written.clear();
    written.set(key, text);
    return text;
  };
}

function toResource(parts: {
  kind: ResourceKind;
  resource: NodeResource;
  yamlSpec: string;
  seen: Seen;
}): Resource {
  const { kind, resource, yamlSpec, seen } = parts;
  return create(ResourceSchema, {
    metadata: {
      namespace: kind.namespace,
      type: kind.type,
      id: resource.id,
      version: String(seen.version),
      owner: kind.owner,
      phase: "running",
      created: timestampFromDate(seen.created),
      updated: timestampFromDate(seen.updated),
      finalizers: [],
      labels: {},
      annotations: { ...resource.annotations },
    },
    spec: { protoSpec: resource.proto, yamlSpec },
  });
}
