import { singleLine } from "../../model/text";
import { X509Certificate } from "node:crypto";
// `toLegacyObject` breaks node:tls for the whole process unless that is loaded before (Node.js 26.15).
import "node:tls";
import { isScalar } from "yaml";
import { type Fields, isFields, textIn, fieldsOf } from "../../model/fields";
import {
  fromYaml,
  maxResponseLength,
  maxFileLength,
  rejectCircular,
  yamlDocuments,
  yamlValue,
} from "../../model/parse-yaml";
import type { EtcdMember } from "../../model/snapshot";
import { parseBuildVersion } from "../../model/version";
import {
  type DiscoveredMember,
  type EtcdStatusFacts,
  type ExtensionFacts,
  type MachineStatusFacts,
  PortError,
  type ServiceFacts,
  type TalosVersionFacts,
} from "../../ports";
import type { AccessFacts, ManifestFacts } from "../../ports/inspection";
import { type Role, machineStages } from "../../model/node";
import type { EtcdAlarms, EtcdMembers, EtcdStatus, ServiceList, Version } from "./messages";
import { memoize } from "../../model/memoize";
import { digestSecret } from "../../model/managed-fields";

/** Throws PortError if the node does not report a full version. */
export function versionFacts(message: Version): TalosVersionFacts {
  const tag = message.version?.tag ?? "";
  const build = parseBuildVersion(tag);
  if (build === undefined) {
    throw new PortError({ kind: "other", message: `"${tag}" is not a valid Talos version` });
  }
  return {
    talosVersion: build.release,
    ...(build.suffix === "" ? {} : { buildSuffix: build.suffix }),
    platform: message.platform?.name ?? "",
    mode: message.platform?.mode ?? "",
  };
}

/**
 * Talos appends the last output of a service that has exited, which may quote any secret of the machine configuration
 * (v1.13.0 internal/app/machined/pkg/system/runner, containerd.go and process.go).
 */
const serviceOutput = / \(last log "[^]*/;

/**
 * A service without a health check counts as healthy, as it does in Talos (v1.13
 * controllers/runtime/machine_status.go). States: v1.13 internal/app/machined/pkg/system/events.
 */
export function serviceFacts(service: ServiceList["services"][number]): ServiceFacts {
  const health = service.health;
  const event = service.events?.events.at(-1);
  return {
    id: service.id,
    state: service.state,
    lastEvent: singleLine(event?.msg.replace(serviceOutput, "") ?? ""),
    lastEventAt: event?.ts === undefined ? undefined : Number(event.ts.seconds) * 1_000,
    running: service.state === "Running",
    healthy: health !== undefined && (health.healthy || health.unknown),
  };
}

/**
 * Errors about alarms and a missing leader, which other fields already report. Their text varies by version and by
 * builds (etcd v3.7 server/etcdserver/api/v3rpc/maintenance.go, Status; google.golang.org/protobuf
 * internal/detrand).
 */
const reportedElsewhere = /\balarm:|^etcdserver: no leader$/;

export function etcdStatusFacts(status: NonNullable<EtcdStatus["memberStatus"]>): EtcdStatusFacts {
  return {
    memberId: memberIdText(status.memberId),
    // Despite its name, this is the server's version (v1.13.9 …/server/v1alpha1/v1alpha1_server.go, EtcdStatus).
    version: status.protocolVersion,
    leaderId: memberIdText(status.leader),
    raftTerm: Number(status.raftTerm),
    raftIndex: Number(status.raftIndex),
    raftAppliedIndex: Number(status.raftAppliedIndex),
    isLearner: status.isLearner,
    errors: status.errors.filter((error) => !reportedElsewhere.test(error)),
    databaseSizeBytes: Number(status.dbSize),
  };
}

/** `hostname` is etcd's name of the member, empty while it has not started. */
export function etcdMemberFacts(member: EtcdMembers["members"][number]): EtcdMember {
  return {
    id: memberIdText(member.id),
    name: member.hostname,
    isLearner: member.isLearner,
    peerUrls: member.peerUrls,
  };
}

/** NONE is not an alarm, so it has no name. */
const alarmNames: readonly string[] = ["", "NOSPACE", "CORRUPT"];

/** Such as `NOSPACE 8e9e05c52164694d`. Numbers: api/machine/machine.proto, EtcdMemberAlarm.AlarmType, NONE is 0. */
export function alarmLines(alarm: EtcdAlarms): string[] {
  return alarm.memberAlarms.flatMap(({ alarm: kind, memberId }) => {
    const name = alarmNames[kind] ?? "UNRECOGNIZED";
    return name === "" ? [] : [`${name} ${memberIdText(memberId)}`];
  });
}

/** etcd prints ids as 16 hexadecimal digits. */
export function memberIdText(id: bigint): string {
  return id.toString(16).padStart(16, "0");
}

/**
 * The roles and expiry of a client certificate (PEM). Talos uses the subject's organizations as roles (v1.13.0
 * pkg/grpc/middleware/authz/injector.go).
 */
export function accessFacts(certificate: string): AccessFacts {
  const { subject, valid_to: validTo } = new X509Certificate(certificate).toLegacyObject();
  const expiresAt = Date.parse(validTo);
  return {
    // Node returns one organization as a string, several as an array, and no subject for an empty one.
    roles: [(subject as { O?: string | string[] } | undefined)?.O ?? []].flat(),
    expiresAt: Number.isNaN(expiresAt) ? undefined : expiresAt,
  };
}

/**
 * The objects in `yaml_spec` of one resource Manifests.kubernetes.talos.dev, which is a list (v1.13.0
 * pkg/machinery/resources/k8s/manifest.go). Secret data is removed, because it includes the bootstrap token.
 * Throws if the YAML is invalid or too long.
 */
export function manifestFacts(yaml: string): ManifestFacts[] {
  const read = fromYaml(yaml, maxResponseLength, (text) => rejectCircular(yamlValue(text)));
  if (read.kind === "problem") throw new Error(read.problem);
  const items = read.value;
  return (Array.isArray(items) ? items : []).filter(isFields).map(factsOf);
}

function factsOf(object: Fields): ManifestFacts {
  const metadata = fieldsOf(object.metadata);
  const { data: _data, stringData: _stringData, ...withoutSecrets } = object;
  const kind = textIn(object.kind) ?? "";
  return {
    apiVersion: textIn(object.apiVersion) ?? "",
    kind,
    namespace: textIn(metadata.namespace) ?? "",
    name: textIn(metadata.name) ?? "",
    object: kind === "Secret" ? withoutSecrets : object,
    ...(kind === "Secret" && { secretDigests: digestSecret(object) }),
  };
}

/** A resource spec parsed from YAML. All scalars are strings. */
export type SpecValue = string | readonly SpecValue[] | { readonly [key: string]: SpecValue };

/** The type and namespace of a COSI resource (Talos v1.14 pkg/machinery/resources). */
export interface ResourceKind {
  readonly type: string;
  readonly namespace: string;
  /** A regular expression with which the node filters a list. */
  readonly idPattern?: string;
}

export const resourceKinds = {
  members: { type: "Members.cluster.talos.dev", namespace: "cluster" },
  identities: { type: "Identities.cluster.talos.dev", namespace: "cluster" },
  machineStatuses: { type: "MachineStatuses.runtime.talos.dev", namespace: "runtime" },
  extensions: { type: "ExtensionStatuses.runtime.talos.dev", namespace: "runtime" },
  diagnostics: { type: "Diagnostics.runtime.talos.dev", namespace: "runtime" },
  /** Named without `runtime`: v1.9 to v1.14 resources/runtime/security_status.go. */
  securityStates: { type: "SecurityStates.talos.dev", namespace: "runtime" },
  machineConfigs: { type: "MachineConfigs.config.talos.dev", namespace: "config" },
  etcdMemberships: { type: "EtcdMembershipStatuses.etcd.talos.dev", namespace: "etcd" },
  nodenames: { type: "Nodenames.kubernetes.talos.dev", namespace: "k8s" },
  discoveredVolumes: { type: "DiscoveredVolumes.block.talos.dev", namespace: "runtime" },
  manifests: { type: "Manifests.kubernetes.talos.dev", namespace: "controlplane" },
  links: { type: "LinkStatuses.net.talos.dev", namespace: "network" },
  linkSpecs: { type: "LinkSpecs.net.talos.dev", namespace: "network" },
  addressSpecs: { type: "AddressSpecs.net.talos.dev", namespace: "network" },
  operatorSpecs: { type: "OperatorSpecs.net.talos.dev", namespace: "network" },
  /**
   * Routes of the main table that lack a gateway or a destination. A CNI adds one with both for every other node. An ID is
   * `[table/][link/]family/gateway/destination/priority` (v1.8.0 to v1.14 resources/network/network.go, RouteID).
   */
  ownRoutes: {
    type: "RouteStatuses.net.talos.dev",
    namespace: "network",
    idPattern: "^(inet4|[^/]*/inet6)/(/|[^/]+//)",
  },
  resolvers: { type: "ResolverStatuses.net.talos.dev", namespace: "network" },
  pciDevices: { type: "PCIDevices.hardware.talos.dev", namespace: "hardware" },
} as const satisfies Record<string, ResourceKind>;

/** A discovered cluster member. The resource `id` is the name of its Kubernetes node. */
export function memberFacts(id: string, spec: SpecValue): DiscoveredMember {
  const nodeId = textAt(spec, "nodeId");
  return {
    name: id,
    addresses: listAt(spec, "addresses").map((address) => textAt({ address }, "address")),
    role: roleOf(textAt(spec, "machineType")),
    ...(nodeId === "" ? {} : { nodeId }),
  };
}

/** `init` is the older name of the first control-plane node (v1.14 pkg/machinery/config/machine). */
function roleOf(machineType: string): Role {
  return machineType === "controlplane" || machineType === "init" ? "controlplane" : "worker";
}

export function machineStatusFacts(spec: SpecValue): MachineStatusFacts {
  const stage = textAt(spec, "stage");
  return {
    stage: machineStages.find((each) => each === stage) ?? "unknown",
    ready: flagAt(spec, "status", "ready"),
    unmetConditions: listAt(spec, "status", "unmetConditions").map(
      (condition) => `${textAt(condition, "name")}: ${textAt(condition, "reason")}`,
    ),
  };
}

export function extensionFacts(spec: SpecValue): ExtensionFacts {
  return {
    name: textAt(spec, "metadata", "name"),
    version: textAt(spec, "metadata", "version"),
    author: textAt(spec, "metadata", "author"),
  };
}

/** One line: the message, then its details. */
export function diagnosticLine(spec: SpecValue): string {
  const details = listAt(spec, "details").map((detail) => textAt({ detail }, "detail"));
  const message = textAt(spec, "message");
  return details.length === 0 ? message : `${message}: ${details.join(", ")}`;
}

/**
 * Reads `yaml_spec`. No scalar is interpreted, so that an extension version `1.10` stays as it is.
 * Throws if the YAML is invalid or too long.
 */
export function parseSpec(yaml: string): SpecValue {
  const read = fromYaml(
    yaml,
    maxFileLength,
    (text) => yamlValue(text, { schema: "failsafe" }) as SpecValue | null,
  );
  if (read.kind === "problem") throw new Error(read.problem);
  return read.value ?? "";
}

/** A caching `parseSpec`, because most nodes return identical specs. */
export function specParser(): (yaml: string) => SpecValue {
  return memoize(1_000, parseSpec);
}

/** The string at this path, or an empty string. */
export function textAt(spec: SpecValue, ...keys: readonly string[]): string {
  const value = valueAt(spec, keys);
  return typeof value === "string" ? value : "";
}

/** The list at this path, or an empty list. */
export function listAt(spec: SpecValue, ...keys: readonly string[]): readonly SpecValue[] {
  const value = valueAt(spec, keys);
  return Array.isArray(value) ? (value as readonly SpecValue[]) : [];
}

/** Whether the value at this path is `true`. */
export function flagAt(spec: SpecValue, ...keys: readonly string[]): boolean {
  return textAt(spec, ...keys) === "true";
}

function valueAt(spec: SpecValue, keys: readonly string[]): SpecValue | undefined {
  let value: SpecValue | undefined = spec;
  for (const key of keys) {
    if (typeof value !== "object" || Array.isArray(value)) return undefined;
    value = (value as Readonly<Record<string, SpecValue>>)[key];
  }
  return value;
}

/**
 * The machine configuration in `yaml_spec`. From Talos 1.12, nodes wrap it in one YAML string; older ones return
 * the raw, possibly multi-document text (annotation `talos.dev/yaml-spec`: v1.12
 * pkg/machinery/resources/config/machine_config.go).
 */
export function unwrapMachineConfiguration(yaml: string): string {
  // Fast path: input that starts with a mapping key is not a single scalar and needs no parsing.
  if (/^(?:\s*#.*\n)*\s*(?:---[ \t]*\n\s*)?[A-Za-z][\w.-]*:(?:\s|$)/.test(yaml)) return yaml;
  const literal = unwrapLiteral(yaml);
  if (literal !== undefined) return literal;
  const read = fromYaml(yaml, maxResponseLength, (text) => yamlDocuments(text));
  const documents = read.kind === "value" ? read.value : [];
  const [only] = documents.length === 1 ? documents : [];
  const contents = only?.errors.length === 0 ? only.contents : undefined;
  return isScalar(contents) && typeof contents.value === "string" ? contents.value : yaml;
}

/**
 * The content of a literal block scalar, which is how Go's YAML encoder writes multi-line strings (YAML 1.2.2, 8.1.2).
 * Undefined unless the entire input is such a scalar.
 */
function unwrapLiteral(yaml: string): string | undefined {
  const [, chomping, indent] = /^\|([+-]?)\n\n*( +)(?=[^ \n])/.exec(yaml) ?? [];
  if (chomping === undefined || indent === undefined) return undefined;
  const lines = yaml.slice(yaml.indexOf("\n") + 1).split("\n");
  if (lines.some((line) => line !== "" && !line.startsWith(indent))) return undefined;
  const text = lines.map((line) => line.slice(indent.length)).join("\n");
  if (chomping === "+") return text;
  const bare = trimTrailingNewlines(text);
  return chomping === "-" || bare.length === text.length ? bare : `${bare}\n`;
}

/** A regular expression would take quadratic time on input with many newlines. */
function trimTrailingNewlines(text: string): string {
  let end = text.length;
  while (text[end - 1] === "\n") end -= 1;
  return text.slice(0, end);
}
