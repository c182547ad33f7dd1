import type { Fields } from "./fields";
import type { ConfiguredComponent, Node } from "./node";

interface ConfigLocation {
  readonly section: "machine" | "cluster";
  readonly key: string;
  /** The kind of the component's own document. */
  readonly kind: string;
}

/** v1.13 pkg/machinery/config/types/v1alpha1/v1alpha1_types.go; v1.14.0-rc.1 pkg/machinery/config/types/k8s. */
export const componentLocations: Readonly<Record<ConfiguredComponent, ConfigLocation>> = {
  kubelet: { section: "machine", key: "kubelet", kind: "KubeletConfig" },
  "kube-apiserver": { section: "cluster", key: "apiServer", kind: "KubeAPIServerConfig" },
  "kube-controller-manager": {
    section: "cluster",
    key: "controllerManager",
    kind: "KubeControllerManagerConfig",
  },
  "kube-scheduler": { section: "cluster", key: "scheduler", kind: "KubeSchedulerConfig" },
  "kube-proxy": { section: "cluster", key: "proxy", kind: "KubeProxyConfig" },
};

/** The strategic merge patch that sets fields of a component in the document where the node has it. */
export function componentPatch(
  { configuration }: Pick<Node, "configuration">,
  component: ConfiguredComponent,
  fields: Fields,
): Fields {
  const { section, key, kind } = componentLocations[component];
  return configuration?.documentKinds.includes(kind) === true
    ? { apiVersion: "v1alpha1", kind, ...fields }
    : { [section]: { [key]: fields } };
}

export function imagePatch(
  node: Pick<Node, "configuration">,
  component: ConfiguredComponent,
  image: string,
): Fields {
  return componentPatch(node, component, { image });
}

/**
 * The patch that sets the installer. There is none for an UnattendedInstallConfig: every patch of that document replaces
 * its disk selector, even with an empty one, before Talos 1.14.5 (v1.14.4 pkg/machinery/cel/cel.go, Merge).
 */
export function installerPatch(
  { configuration }: Pick<Node, "configuration">,
  image: string,
): Fields | undefined {
  return configuration?.documentKinds.includes("UnattendedInstallConfig") === true
    ? undefined
    : { machine: { install: { image } } };
}

/** The patches as one text, which Talos applies as one change. Those of the main document are merged. */
export function joinPatches(patches: readonly Fields[]): string {
  const main = patches.filter((patch) => !("kind" in patch));
  const documents = [
    ...(main.length === 0 ? [] : [mergeSections(main)]),
    ...patches.filter((patch) => "kind" in patch),
  ];
  return documents.map((each) => JSON.stringify(each)).join("\n---\n");
}

function mergeSections(patches: readonly Fields[]): Fields {
  const sections = new Set(Object.values(componentLocations).map(({ section }) => section));
  return Object.fromEntries(
    [...sections].flatMap((section) => {
      const entries = patches.flatMap((patch) => Object.entries((patch[section] ?? {}) as Fields));
      return entries.length === 0 ? [] : [[section, Object.fromEntries(entries)]];
    }),
  );
}
