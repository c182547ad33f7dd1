import { parseAllDocuments } from "yaml";
import { isAtLeastMinor } from "../../../provider/model/version";
import { imageVersion, validatesKubernetesImages, kubernetesProblem } from "../compatibility";
import { isJsonObject, isSameJson, type JsonObject } from "../json";
import type { ControlPlaneComponentName, SimulatedNode, AddedReleases } from "../types";
import { ClusterError } from "../cluster-error";
import { documentProblems, foldDocuments, generatedKinds, isDocumentKind, valueAt } from "./layout";

/** The setting that disables each component (v1.13.0 …/controllers/k8s/control_plane.go). */
export const disablingSettings = {
  "kube-controller-manager": {
    path: ["machine", "controlPlane", "controllerManager", "disabled"],
    value: true,
  },
  "kube-scheduler": { path: ["machine", "controlPlane", "scheduler", "disabled"], value: true },
  "kube-proxy": { path: ["cluster", "proxy", "disabled"], value: true },
  coredns: { path: ["cluster", "coreDNS", "disabled"], value: true },
  flannel: { path: ["cluster", "network", "cni", "name"], value: "none" },
} as const;

export type OptionalComponent = keyof typeof disablingSettings;

/** A machine configuration in the layout of the v1alpha1 document, whichever documents hold its values. */
interface Sections {
  readonly machine: JsonObject;
  readonly cluster: JsonObject;
  /** The kinds of the documents next to the v1alpha1 document. */
  readonly kinds?: readonly unknown[];
  /** Conflicts between the documents, and their missing fields. */
  readonly documentProblems?: readonly string[];
}

/** The parts of a machine configuration that the simulator uses. */
export interface Configuration extends Required<Sections> {
  readonly type: string | undefined;
  readonly kubeletImage: string | undefined;
  /** The kubelet runs static pods, but does not register a Node. */
  readonly skipsRegistration: boolean;
  /** Undefined on workers. */
  readonly componentImages: Readonly<Record<ControlPlaneComponentName, string | undefined>>;
  readonly proxyImage: string | undefined;
  /** Components that Talos does not deploy. */
  readonly disabled: readonly OptionalComponent[];
  readonly extraKernelArgs: readonly string[];
  readonly grubUseUkiCmdline: boolean;
}

/** The node's active configuration. */
export function configurationOf(node: SimulatedNode): Configuration {
  return readConfiguration(node.machineConfig);
}

/** Cached by text: configurations are read far more often than they change, and nodes share them. */
const known = new Map<string, Configuration>();

/** @throws ClusterError `invalid-argument` if the text is not a v1alpha1 configuration. */
export function readConfiguration(yaml: string): Configuration {
  return known.get(yaml) ?? addToCache(yaml, parseConfiguration(yaml));
}

/** More than the number of distinct configurations that one cluster has at a time. */
const cacheSize = 64;

function addToCache(yaml: string, configuration: Configuration): Configuration {
  if (known.size >= cacheSize) known.delete(known.keys().next().value ?? yaml);
  known.set(yaml, configuration);
  return configuration;
}

/** Caches a configuration that the simulator rendered itself, to avoid parsing it. */
export function cacheConfiguration(yaml: string, sections: Sections): void {
  addToCache(yaml, configurationWith(sections));
}

function configurationWith(sections: Sections): Configuration {
  const { machine, cluster } = sections;
  const install = sectionOf(machine, "install");
  const image = (component: string) => textOf(sectionOf(cluster, component).image);
  return {
    machine,
    cluster,
    kinds: sections.kinds ?? [],
    documentProblems: sections.documentProblems ?? [],
    type: textOf(machine.type),
    kubeletImage: textOf(sectionOf(machine, "kubelet").image),
    skipsRegistration: sectionOf(machine, "kubelet").skipNodeRegistration === true,
    componentImages: {
      "kube-apiserver": image("apiServer"),
      "kube-controller-manager": image("controllerManager"),
      "kube-scheduler": image("scheduler"),
    },
    proxyImage: image("proxy"),
    disabled: disabledIn({ machine, cluster }),
    extraKernelArgs: listOf(install.extraKernelArgs),
    grubUseUkiCmdline: install.grubUseUKICmdline === true,
  };
}

function disabledIn(sections: JsonObject): OptionalComponent[] {
  return (Object.keys(disablingSettings) as OptionalComponent[]).filter((component) => {
    const { path, value } = disablingSettings[component];
    return valueAt(sections, path) === value;
  });
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}

function listOf(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === "string") : [];
}

/** Like `readConfiguration`, but bypasses the cache. */
export function parseConfiguration(yaml: string): Configuration {
  const { main, others } = parseDocuments(yaml);
  const document = foldDocuments(main, others);
  return configurationWith({
    machine: sectionOf(document, "machine"),
    cluster: sectionOf(document, "cluster"),
    kinds: others.map(({ kind }) => kind),
    documentProblems: documentProblems(main, others),
  });
}

function parseDocuments(yaml: string): { main: JsonObject; others: JsonObject[] } {
  const documents = parseAllDocuments(yaml);
  const parsed = Array.isArray(documents) ? documents : [];
  const broken = parsed.flatMap(({ errors }) => errors)[0];
  if (broken !== undefined) throw new ClusterError("invalid-argument", `yaml: ${broken.message}`);
  const values: unknown[] = parsed.map((document) => document.toJS() as unknown);
  const found = values.find((value) => isJsonObject(value) && value.version === "v1alpha1");
  if (!isJsonObject(found))
    throw new ClusterError(
      "invalid-argument",
      "the applied machine configuration doesn't contain v1alpha1 config, did you mean to patch the machine config instead?",
    );
  return { main: found, others: values.filter(isJsonObject).filter((value) => value !== found) };
}

export function sectionOf(parent: JsonObject, key: string): JsonObject {
  const value = parent[key];
  return isJsonObject(value) ? value : {};
}

/** @throws ClusterError `invalid-argument` for a document of a later Talos (v1.13.9 pkg/machinery/config/internal/registry). */
export function requireKnownKinds({ kinds }: Configuration, talosVersion: string): void {
  const isTooNew = (kind: unknown): kind is string =>
    isDocumentKind(kind)
      ? !generatedKinds(talosVersion).includes(kind)
      : kind === "EtcFileConfig" && !isAtLeastMinor(talosVersion, 14);
  const added = kinds.find(isTooNew);
  if (added !== undefined)
    throw new ClusterError("invalid-argument", `"${added}" "v1alpha1": not registered`);
}

/** The node's validation errors for a configuration. */
export function configurationProblems(
  node: SimulatedNode,
  wanted: Configuration,
  releases?: AddedReleases,
): string[] {
  return [
    ...wanted.documentProblems,
    ...typeProblems(wanted),
    ...argumentProblems(wanted),
    ...imageProblems(node, wanted, releases),
  ];
}

function typeProblems({ type }: Configuration): string[] {
  if (type === "controlplane" || type === "worker" || type === "init") return [];
  return [`unknown machine type: "${type ?? ""}"`];
}

/** v1.12.0 …/v1alpha1_validation.go; before, the second key is unknown. */
function argumentProblems({ extraKernelArgs, grubUseUkiCmdline }: Configuration): string[] {
  if (extraKernelArgs.length === 0 || !grubUseUkiCmdline) return [];
  return ["install.extraKernelArgs and install.grubUseUKICmdline can't be used together"];
}

/** Since 1.11, every Kubernetes image must be compatible with the running Talos (…/v1alpha1_validation.go). */
function imageProblems(
  node: SimulatedNode,
  wanted: Configuration,
  releases?: AddedReleases,
): string[] {
  if (!validatesKubernetesImages(node.running.talosVersion)) return [];
  const images = { kubelet: wanted.kubeletImage, ...componentImages(node, wanted) };
  return Object.entries(images).flatMap(([name, image]) => {
    if (image === undefined) return [];
    const problem = imageProblem(node, image, releases);
    return problem === undefined ? [] : [`${name} image is not valid: ${problem}`];
  });
}

function componentImages(
  node: SimulatedNode,
  wanted: Configuration,
): Configuration["componentImages"] | undefined {
  return node.role === "controlplane" ? wanted.componentImages : undefined;
}

function imageProblem(
  node: SimulatedNode,
  image: string,
  releases?: AddedReleases,
): string | undefined {
  const version = imageVersion(image);
  if (version === undefined)
    return `failed to parse Kubernetes version from image reference "${image}": invalid image reference: "${image}"`;
  return kubernetesProblem(node.running.talosVersion, version, releases);
}

/** True when the change needs no reboot. */
export function appliesImmediately(node: SimulatedNode, wanted: Configuration): boolean {
  return isSameJson(rebootOnlySettings(configurationOf(node)), rebootOnlySettings(wanted));
}

/** Keys of `machine` that apply without a reboot (v1.12.0 …/v1alpha1_runtime.go CanApplyImmediate). */
const immediateKeys = new Set(
  (
    "ca acceptedCAs time certSANs install network sysfs sysctls logging controlPlane kubelet kernel registries " +
    "pods seccompProfiles nodeAnnotations nodeLabels nodeTaints features"
  ).split(" "),
);

function rebootOnlySettings({ machine }: Configuration): Record<string, unknown> {
  return Object.fromEntries(Object.entries(machine).filter(([key]) => !immediateKeys.has(key)));
}
