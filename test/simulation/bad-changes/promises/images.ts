import { internalsOf } from "../../../../simulator/cluster/internals";
import { templateOf } from "../../../../simulator/cluster/kubernetes/pods";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";

export interface Image {
  /** `Talos`, a component of Kubernetes, or the name of a workload. */
  readonly name: string;
  readonly version: string;
}

/** By the name and its node. */
export type Images = ReadonlyMap<string, Image>;

export function tagOf(image = ""): string {
  return image.replace(/^.*:v?/, "");
}

/** What the nodes run, and the templates of the workloads in kube-system. */
export function readImages(sim: SimulatedCluster): Images {
  const images = new Map<string, Image>();
  const add = (name: string, where: string, image: string | undefined): void => {
    images.set(`${name} ${where}`, { name, version: tagOf(image) });
  };
  for (const node of sim.nodes.values()) {
    add("Talos", node.name, node.running.talosVersion);
    add("kubelet", node.name, node.kubelet.image);
    for (const [component, { image }] of node.staticPods) add(component, node.name, image);
  }
  for (const kind of ["DaemonSet", "Deployment"])
    for (const workload of internalsOf(sim).store.peekAll(kind, "kube-system"))
      add(workload.metadata.name, kind, templateOf(workload).spec?.containers?.[0]?.image);
  return images;
}

export function changedImages(before: Images, after: Images): Image[] {
  return [...after]
    .filter(([key, { version }]) => before.get(key)?.version !== version)
    .map(([, image]) => image);
}

const controlPlane = "control plane|Kubernetes";

/** What else a text may call each component. */
const aliases: Readonly<Record<string, string>> = {
  "kube-apiserver": `API server|${controlPlane}`,
  "kube-controller-manager": controlPlane,
  "kube-scheduler": controlPlane,
  kubelet: "Kubernetes",
  "kube-proxy": "Kubernetes",
  "kube-flannel": "Flannel",
};

/** The images that none of the statements names together with their version. */
export function unmentioned(images: readonly Image[], statements: readonly string[]): string[] {
  const missing = images.filter(({ name, version }) => {
    const names = new RegExp(`${name}|${aliases[name] ?? name}`, "i");
    const hasVersion = (text: string) => text.match(/\d+\.\d+\.\d+/g)?.includes(version);
    return !statements.some((text) => names.test(text) && hasVersion(text));
  });
  return [...new Set(missing.map(({ name, version }) => `${name} ${version}`))];
}
