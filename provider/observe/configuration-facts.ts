import { createHash } from "node:crypto";
import type {
  ComponentSettings,
  ConfigurationFacts,
  ConfiguredComponent,
  InstallConfiguration,
  OptionalComponent,
  Role,
} from "../model/node";
import { componentLocations } from "../model/configuration-patch";
import { type Fields, isFields } from "../model/fields";

/** The facts extracted from a node's machine configuration. */
export interface ConfigurationReading {
  /** From `machine.type`. Undefined if that is not set. */
  readonly role: Role | undefined;
  readonly install: InstallConfiguration;
  readonly configuration: ConfigurationFacts;
}

export function extractFacts(documents: readonly Fields[]): ConfigurationReading {
  return {
    role: readRole(documents),
    install: readInstallConfiguration(documents),
    configuration: readConfigurationFacts(documents),
  };
}

function readRole(documents: readonly Fields[]): Role | undefined {
  const type = textIn(mainSection(documents, "machine"), "type");
  if (type === undefined) return undefined;
  return type === "worker" ? "worker" : "controlplane";
}

/** Extracts what a plan needs. The machine configuration is secret, so the result has only images and names. */
function readConfigurationFacts(documents: readonly Fields[]): ConfigurationFacts {
  const machine = mainSection(documents, "machine");
  const extensions = objectIn(machine, "install")?.["extensions"];
  // Talos 1.15 has a document for it (v1.15.0 pkg/machinery/config/types/etcd/member.go).
  const etcdMember = documents.find((document) => document["kind"] === "EtcdMemberConfig");
  const etcd = etcdMember ?? objectIn(mainSection(documents, "cluster"), "etcd");
  const etcdImage = textIn(etcd, "image");
  const disabled = readDisabledComponents(documents);
  return {
    images: Object.fromEntries(
      componentKinds.flatMap((component) => {
        const image = textIn(componentSection(documents, component), "image");
        return image === undefined ? [] : [[component, image]];
      }),
    ),
    ...(etcdImage === undefined ? {} : { etcdImage }),
    documentKinds: documents.flatMap((document) => textIn(document, "kind") ?? []),
    settings: readComponentSettings(documents).filter(
      ({ component }) => !disabled.some((name) => name === component),
    ),
    ...(disabled.length === 0 ? {} : { disabled }),
    installsExtensions: Array.isArray(extensions) && extensions.length > 0,
    ...(skipsRegistration(documents) ? { skipsRegistration: true } : {}),
    shape: createHash("sha256").update(shapeOf(documents)).digest("hex"),
  };
}

/**
 * `disabled: true` in the main document (v1.13.0 pkg/machinery/config/types/v1alpha1/v1alpha1_types.go), or
 * `enabled: false` in the component's own from Talos 1.14 on (pkg/machinery/config/types/k8s).
 */
function readDisabledComponents(documents: readonly Fields[]): readonly OptionalComponent[] {
  const cluster = mainSection(documents, "cluster");
  const controlPlane = objectIn(mainSection(documents, "machine"), "controlPlane");
  const switches = [
    [
      "kube-controller-manager",
      objectIn(controlPlane, "controllerManager"),
      "KubeControllerManagerConfig",
    ],
    ["kube-scheduler", objectIn(controlPlane, "scheduler"), "KubeSchedulerConfig"],
    ["kube-proxy", objectIn(cluster, "proxy"), "KubeProxyConfig"],
    ["coredns", objectIn(cluster, "coreDNS"), "KubeCoreDNSConfig"],
  ] as const;
  return switches.flatMap(([component, section, kind]) => {
    const own = documents.find((document) => document["kind"] === kind);
    return isTrue(section?.["disabled"]) || isFalse(own?.["enabled"]) ? [component] : [];
  });
}

/** Go's YAML decoder also accepts the YAML 1.1 spellings for a boolean field. */
function isTrue(value: unknown): boolean {
  return value === true || (typeof value === "string" && /^(?:y|yes|on)$/i.test(value));
}

function isFalse(value: unknown): boolean {
  return value === false || (typeof value === "string" && /^(?:n|no|off)$/i.test(value));
}

/** Since Talos 1.14 this is in a separate document (v1.14.0-rc.1 pkg/machinery/config/types/k8s/node.go). */
function skipsRegistration(documents: readonly Fields[]): boolean {
  const kubelet = objectIn(mainSection(documents, "machine"), "kubelet");
  const node = documents.find((document) => document["kind"] === "KubeNodeConfig");
  return [kubelet, node].some((section) => section?.["skipNodeRegistration"] === true);
}

/** The sorted keys with the type of each value. List entries of the same shape count once. */
function shapeOf(value: unknown): string {
  if (Array.isArray(value)) return `[${[...new Set(value.map(shapeOf))].sort().join()}]`;
  if (!isFields(value)) return value === null ? "null" : typeof value;
  const keys = Object.keys(value).sort();
  return `{${keys.map((key) => `${JSON.stringify(key)}:${shapeOf(value[key])}`).join()}}`;
}

const componentKinds: readonly ConfiguredComponent[] = [
  "kubelet",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kube-proxy",
];

/**
 * Names of the flags, feature gates and admission plugins that a machine configuration adds; never values, which
 * are secret.
 */
function readComponentSettings(documents: readonly Fields[]): readonly ComponentSettings[] {
  return componentKinds
    .map((component) => settingsIn(component, componentSection(documents, component)))
    .filter(({ flags, featureGates }) => flags.length > 0 || featureGates.length > 0);
}

function settingsIn(
  component: ConfiguredComponent,
  section: Fields | undefined,
): ComponentSettings {
  const flags = objectIn(section, "extraArgs") ?? {};
  // The kubelet and kube-proxy also have a configuration file, which is called `config` in their own documents.
  const configuration = objectIn(section, "extraConfig") ?? objectIn(section, "config");
  const gates = objectIn(configuration, "featureGates") ?? {};
  const disabledGates = [...entriesIn(flags["feature-gates"]), ...Object.entries(gates)]
    // The spellings of Go's strconv.ParseBool.
    .filter(([, value]) => /^(?:false|f|0)$/i.test(String(value)))
    .map(([name]) => name);
  const apis = namesIn(flags["runtime-config"]).map((name) => name.split("/", 2).join("/"));
  return {
    ...(disabledGates.length > 0 && { disabledGates }),
    ...(apis.length > 0 && { apis }),
    component,
    flags: Object.keys(flags).sort(),
    featureGates: [...namesIn(flags["feature-gates"]), ...Object.keys(gates)].sort(),
    admissionPlugins: namesIn(flags["enable-admission-plugins"]).sort(),
  };
}

/** Parses `A=true,B=false` or `A,B` from a string or a list of strings (v1.13 pkg/machinery/meta, ArgValue). */
function entriesIn(value: unknown): (readonly [name: string, value: string])[] {
  const texts: unknown[] = Array.isArray(value) ? value : [value];
  return texts
    .flatMap((text) => (typeof text === "string" ? text.split(",") : []))
    .map((part) => part.split("=").map((word) => word.trim()))
    .flatMap(([name = "", setting = ""]) => (name === "" ? [] : [[name, setting] as const]));
}

function namesIn(value: unknown): string[] {
  return entriesIn(value).map(([name]) => name);
}

/** A component's configuration, from the main document or, as Talos 1.14 generates it, from its own document. */
function componentSection(
  documents: readonly Fields[],
  component: ConfiguredComponent,
): Fields | undefined {
  const { section, key, kind } = componentLocations[component];
  return (
    objectIn(mainSection(documents, section), key) ??
    documents.find((document) => document["kind"] === kind)
  );
}

/**
 * The install settings: `.machine.install` of the main document and, since Talos 1.14, the image of an
 * UnattendedInstallConfig (v1.14.0-rc.1 pkg/machinery/config/types/runtime/unattended_install.go). The configuration is
 * secret, so the result contains nothing else from it.
 */
function readInstallConfiguration(documents: readonly Fields[]): InstallConfiguration {
  const install = objectIn(mainSection(documents, "machine"), "install");
  const unattended = documents.find((document) => document["kind"] === "UnattendedInstallConfig");
  const args = install?.["extraKernelArgs"];
  return {
    image: textIn(objectIn(unattended, "installer"), "image") ?? textIn(install, "image"),
    extraKernelArgs: Array.isArray(args) ? args.filter((arg) => typeof arg === "string") : [],
    grubUseUkiCmdline: install?.["grubUseUKICmdline"] === true,
    ...(unattended !== undefined || install === undefined ? { impliesUkiCmdline: true } : {}),
  };
}

/** A section of the main document, which is the only document that has one. */
function mainSection(
  documents: readonly Fields[],
  name: "machine" | "cluster",
): Fields | undefined {
  return documents.map((document) => objectIn(document, name)).find((section) => section);
}

function objectIn(parent: Fields | undefined, key: string): Fields | undefined {
  const value = parent?.[key];
  return isFields(value) ? value : undefined;
}

/** Undefined unless the value is a non-empty string. */
function textIn(parent: Fields | undefined, key: string): string | undefined {
  const value = parent?.[key];
  return typeof value === "string" && value !== "" ? value : undefined;
}
