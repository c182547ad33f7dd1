import { Document, parseAllDocuments } from "yaml";
import { copyJson, isJsonObject, type JsonObject } from "../json";

interface Replacement {
  /** The parts of the v1alpha1 document that Talos rejects next to this document. */
  readonly conflicts: readonly string[];
  /** Its fields that the simulator uses, each with the v1alpha1 field that it replaces. */
  readonly fields: Readonly<Record<string, string>>;
}

function component(section: string, fields: Replacement["fields"], ...conflicts: string[]) {
  return {
    conflicts: [section, ...conflicts],
    fields: { image: `${section}.image`, extraArgs: `${section}.extraArgs`, ...fields },
  };
}

/**
 * The documents of Talos 1.14 that replace parts of the v1alpha1 document (v1.14.0-rc.1 pkg/machinery/config/types/k8s
 * and runtime/unattended_install.go, V1Alpha1ConflictValidate). `enabled` is the opposite of the field that it replaces.
 */
const replacements = {
  KubeletConfig: component("machine.kubelet", { config: "machine.kubelet.extraConfig" }),
  KubeNodeConfig: {
    conflicts: ["machine.kubelet.skipNodeRegistration", "cluster.allowSchedulingOnControlPlanes"],
    fields: { skipNodeRegistration: "machine.kubelet.skipNodeRegistration" },
  },
  KubeAPIServerConfig: component("cluster.apiServer", {
    certExtraSANs: "cluster.apiServer.certSANs",
  }),
  KubeControllerManagerConfig: component(
    "cluster.controllerManager",
    { enabled: "machine.controlPlane.controllerManager.disabled" },
    "machine.controlPlane.controllerManager",
  ),
  KubeSchedulerConfig: component(
    "cluster.scheduler",
    { config: "cluster.scheduler.config", enabled: "machine.controlPlane.scheduler.disabled" },
    "machine.controlPlane.scheduler",
  ),
  KubeProxyConfig: component("cluster.proxy", { enabled: "cluster.proxy.disabled" }),
  UnattendedInstallConfig: {
    conflicts: ["machine.install"],
    fields: { "installer.image": "machine.install.image" },
  },
} satisfies Record<string, Replacement>;

export type DocumentKind = keyof typeof replacements;

/** All of them, as in a configuration that is generated for Talos 1.14. */
export const documentKinds = Object.keys(replacements) as readonly DocumentKind[];

export function isDocumentKind(kind: unknown): kind is DocumentKind {
  return documentKinds.some((each) => each === kind);
}

/** The key paths of a document's fields, each with its path in the v1alpha1 document. */
function fieldsOf(kind: unknown): (readonly [own: string[], main: string[]])[] {
  const fields: Replacement["fields"] = isDocumentKind(kind) ? replacements[kind].fields : {};
  return Object.entries(fields).map(([own, main]) => [own.split("."), main.split(".")]);
}

function converted([key]: readonly string[], value: unknown): unknown {
  return key === "enabled" ? value === false : value;
}

export function valueAt(root: unknown, path: readonly string[]): unknown {
  return path.reduce((parent, key) => (isJsonObject(parent) ? parent[key] : undefined), root);
}

function withValue(root: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const parent = isJsonObject(root) ? root : {};
  return { ...parent, [key]: withValue(parent[key], rest, value) };
}

/** The v1alpha1 document with the values of the other documents, so that readers need to know only one layout. */
export function foldDocuments(main: JsonObject, documents: readonly JsonObject[]): JsonObject {
  let folded = main;
  for (const document of documents)
    for (const [own, path] of fieldsOf(document.kind)) {
      const value = valueAt(document, own);
      if (value !== undefined)
        folded = withValue(folded, path, converted(own, value)) as JsonObject;
    }
  return folded;
}

/** Why Talos 1.14 rejects these documents. The messages are shorter than Talos' own. */
export function documentProblems(main: JsonObject, documents: readonly JsonObject[]): string[] {
  return documents.flatMap((document) => {
    const { kind } = document;
    if (!isDocumentKind(kind)) return [];
    const conflicts = replacements[kind].conflicts
      .filter((path) => (valueAt(main, path.split(".")) ?? undefined) !== undefined)
      .map((path) => `${kind} is already set in v1alpha1 config (.${path})`);
    const required = requiredField(kind, document);
    const isMissing = required !== undefined && !valueAt(document, required.split("."));
    return isMissing ? [...conflicts, `${kind}: ${required} is required`] : conflicts;
  });
}

function requiredField(kind: DocumentKind, { enabled }: JsonObject): string | undefined {
  if (kind === "UnattendedInstallConfig") return "provisioning.diskSelector.match";
  return kind === "KubeNodeConfig" || enabled === false ? undefined : "image";
}

function format(documents: readonly Document[]): string {
  return documents
    .map((each) => each.toString({ lineWidth: 0, indent: 4, directives: false }))
    .join("---\n");
}

/** Sets a field, given by its path in the v1alpha1 document, in whichever document holds it. */
export function withField(yaml: string, path: readonly string[], value: unknown): string {
  const documents = [...parseAllDocuments(yaml)];
  for (const document of documents)
    for (const [own, main] of fieldsOf(document.get("kind"))) {
      if (!main.every((key, index) => key === path[index])) continue;
      document.setIn([...own, ...path.slice(main.length)], converted(own, value));
      return format(documents);
    }
  documents.find((document) => document.get("version") === "v1alpha1")?.setIn(path, value);
  return format(documents);
}

/** Moves components from the v1alpha1 document into their own. Fields that the simulator does not use are dropped. */
export function moveToDocuments(yaml: string, kinds: readonly DocumentKind[]): string {
  if (kinds.length === 0) return yaml;
  const documents: Document[] = [...parseAllDocuments(yaml)];
  const main = documents.find((document) => document.get("version") === "v1alpha1");
  const before: unknown = main?.toJS();
  for (const kind of kinds) {
    const document = new Document({ apiVersion: "v1alpha1", kind });
    for (const [own, path] of fieldsOf(kind)) {
      const value = valueAt(before, path);
      if (value !== undefined) document.setIn(own, converted(own, copyJson(value)));
    }
    if (kind === "UnattendedInstallConfig") {
      const disk = JSON.stringify(valueAt(before, ["machine", "install", "disk"]));
      document.set("provisioning", { diskSelector: { match: `disk.dev_path == ${disk}` } });
    }
    const replaced = replacements[kind].conflicts.map((path) => path.split("."));
    for (const path of replaced) if (main?.hasIn(path)) main.deleteIn(path);
    // A worker has no control-plane components.
    if (kind === "KubeNodeConfig" || replaced.some((path) => valueAt(before, path) !== undefined))
      documents.push(document);
  }
  return format(documents);
}
