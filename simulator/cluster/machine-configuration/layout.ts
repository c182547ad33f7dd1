import { Document, parseAllDocuments } from "yaml";
import { isAtLeastMinor } from "../../../provider/model/version";
import { copyJson, isJsonObject, type JsonObject } from "../json";

interface Replacement {
  /** The parts of the v1alpha1 document that Talos rejects next to this document. */
  readonly conflicts: readonly string[];
  /** Its fields that the simulator uses, each with the v1alpha1 field that it replaces. */
  readonly fields: Readonly<Record<string, string>>;
  /** The field without which Talos rejects it, unless it is disabled. */
  readonly required?: string;
  /** The first Talos minor that has it. Default: 14. */
  readonly since?: number;
}

function component(section: string, fields: Replacement["fields"], ...conflicts: string[]) {
  return {
    conflicts: [section, ...conflicts],
    fields: { image: `${section}.image`, extraArgs: `${section}.extraArgs`, ...fields },
    required: "image",
  };
}

function authority(section: string): Replacement {
  const fields = { "issuingCA.cert": `${section}.crt`, "issuingCA.key": `${section}.key` };
  return { conflicts: [section], fields };
}

/**
 * The documents of Talos 1.14 that replace parts of the v1alpha1 document (v1.14.9 pkg/machinery/config/types/k8s
 * and runtime/unattended_install.go, V1Alpha1ConflictValidate). `enabled` is the opposite of the field that it replaces.
 */
const componentDocuments = {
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
    required: "provisioning.diskSelector.match",
  },
} satisfies Record<string, Replacement>;

/** Those with the cluster's identity and keys (v1.15.0 pkg/machinery/config/types/{cluster,k8s,etcd}). Keys are plain PEM. */
const identityDocuments = {
  DiscoveryIdentityConfig: {
    conflicts: ["cluster.id", "cluster.secret"],
    fields: { clusterID: "cluster.id", clusterSecret: "cluster.secret" },
  },
  KubeClusterConfig: {
    conflicts: ["cluster.clusterName", "cluster.controlPlane"],
    fields: { clusterName: "cluster.clusterName", endpoint: "cluster.controlPlane.endpoint" },
  },
  KubeAPIServerCAConfig: authority("cluster.ca"),
  KubeAggregatorCAConfig: authority("cluster.aggregatorCA"),
  KubeServiceAccountConfig: {
    conflicts: ["cluster.serviceAccount"],
    fields: { "issuer.privateKey": "cluster.serviceAccount.key" },
  },
  EtcdCAConfig: { ...authority("cluster.etcd.ca"), conflicts: ["cluster.etcd"], since: 15 },
  EtcdMemberConfig: {
    conflicts: ["cluster.etcd"],
    fields: { image: "cluster.etcd.image", extraArgs: "cluster.etcd.extraArgs" },
    since: 15,
  },
} satisfies Record<string, Replacement>;

export type DocumentKind = keyof typeof componentDocuments | keyof typeof identityDocuments;

const replacements: Readonly<Record<DocumentKind, Replacement>> = {
  ...componentDocuments,
  ...identityDocuments,
};

/** The documents of the components and of the installer. */
export const documentKinds = Object.keys(componentDocuments) as readonly DocumentKind[];

/** All documents that a release knows, which are also those that it generates (v1.15.0 pkg/machinery/config/generate). */
export function generatedKinds(talosVersion: string): readonly DocumentKind[] {
  return (Object.keys(replacements) as DocumentKind[]).filter((kind) =>
    isAtLeastMinor(talosVersion, replacements[kind].since ?? 14),
  );
}

export function isDocumentKind(kind: unknown): kind is DocumentKind {
  return typeof kind === "string" && Object.hasOwn(replacements, kind);
}

/** The key paths of a document's fields, each with its path in the v1alpha1 document. */
function fieldsOf(kind: unknown): (readonly [own: string[], main: string[]])[] {
  const fields: Replacement["fields"] = isDocumentKind(kind) ? replacements[kind].fields : {};
  return Object.entries(fields).map(([own, main]) => [own.split("."), main.split(".")]);
}

/** Converts the value of a document's field to or from that of the v1alpha1 document, which has PEM in base64. */
function converted([key]: readonly string[], value: unknown, to: "own" | "main"): unknown {
  if (key === "enabled") return value === false;
  if (typeof value !== "string" || (key !== "issuingCA" && key !== "issuer")) return value;
  return to === "own" ? atob(value) : btoa(value);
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
        folded = withValue(folded, path, converted(own, value, "main")) as JsonObject;
    }
  return folded;
}

/** Why Talos rejects these documents. The messages are shorter than Talos' own. */
export function documentProblems(main: JsonObject, documents: readonly JsonObject[]): string[] {
  return documents.flatMap((document) => {
    const { kind } = document;
    if (!isDocumentKind(kind)) return [];
    const conflicts = replacements[kind].conflicts
      .filter((path) => (valueAt(main, path.split(".")) ?? undefined) !== undefined)
      .map((path) => `${kind} is already set in v1alpha1 config (.${path})`);
    const required = document.enabled === false ? undefined : replacements[kind].required;
    const isMissing = required !== undefined && !valueAt(document, required.split("."));
    return isMissing ? [...conflicts, `${kind}: ${required} is required`] : conflicts;
  });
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
      document.setIn([...own, ...path.slice(main.length)], converted(own, value, "own"));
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
      if (value !== undefined) document.setIn(own, converted(own, copyJson(value), "own"));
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
