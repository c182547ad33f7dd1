import { fieldsOf } from "../../../../provider/model/fields";
import { workloadObject } from "../../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../../../simulator/cluster/defects/workload-defects";
import { requestReconcile } from "../../../../simulator/cluster/internals";
import { imagesOf, nodeNameOf } from "../../../../simulator/cluster/kubernetes/read-objects";
import {
  type AddOnTags,
  shipAddOns,
} from "../../../../simulator/cluster/kubernetes/shipped-add-ons";
import { effectiveImage } from "../../../../simulator/cluster/machine-configuration/default-images";
import { setConfigurationValue } from "../../../../simulator/cluster/machine-configuration/set-value";
import { controlPlanesOf } from "../../../../simulator/cluster/nodes";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";
import type { ControlPlaneComponentName, SimulatedNode } from "../../../../simulator/cluster/types";
import { type ApplicationStack, everywhere, minuteMs } from "../applications";
import { changedImages, readImages, tagOf } from "./images";
import { onLaterNodes } from "./later-nodes";
import { fixedVersions, requestedVersions, type Versions } from "./requests";
import type { Row } from "./row";
import { install, ship } from "../../cases/shipped-objects";

/** What fails if the culprit itself never starts or crashes. */
type Process =
  | {
      readonly kind: "component";
      readonly name: ControlPlaneComponentName | "kubelet";
      readonly isFaultyOn: (node: SimulatedNode) => boolean;
      /** The time until it fails on such a node. Default: 0. */
      readonly worksForMs?: (node: SimulatedNode) => number;
    }
  | {
      readonly kind: "pods";
      readonly selects: (pod: KubernetesObject) => boolean;
      /** Default: on every node. */
      readonly failsOn?: (node: SimulatedNode) => boolean;
    };

export interface Culprit {
  /** Whether the pods of this node are exposed to the fault now. */
  readonly affects: (node: SimulatedNode) => boolean;
  /** The same, now or after the row's delay. Default: `affects`. */
  readonly willAffect?: (node: SimulatedNode) => boolean;
  readonly process: Process;
  /** Whether the node runs the guilty version, if that does not fail on every node. */
  readonly isInstalledOn?: (node: SimulatedNode) => boolean;
  /** The version that a fixed release raises. */
  readonly fixedIn?: keyof Versions;
  /** What the owner of the machine configuration does along with the next commit. */
  readonly configure?: (to: "previous" | "fixed") => void;
}

/** Whether the culprit has reached the node. */
export function hasCulprit(
  { isInstalledOn, process, affects }: Culprit,
  node: SimulatedNode,
): boolean {
  if (isInstalledOn !== undefined) return isInstalledOn(node);
  return process.kind === "component" ? process.isFaultyOn(node) : affects(node);
}

type Arrange = (stack: ApplicationStack, row: Row) => Culprit;

/** A node's system fails through its kubelet, so Talos still responds. */
function ofNode(affects: Culprit["affects"]): Culprit {
  return { affects, process: { kind: "component", name: "kubelet", isFaultyOn: affects } };
}

function nodeVersion(fixedIn: keyof Versions, versionOf: (node: SimulatedNode) => string): Arrange {
  return (stack, row) => {
    const guilty = requestedVersions(row)[fixedIn];
    const isInstalledOn = (node: SimulatedNode): boolean => versionOf(node) === guilty;
    return { ...ofNode(onLaterNodes(stack, row, isInstalledOn)), isInstalledOn, fixedIn };
  };
}

/** A DaemonSet's pod affects its own node, and any other pod the whole cluster. */
function ofPods(
  { store }: ApplicationStack,
  imageSuffix: string,
  scope: "node" | "cluster",
): Culprit {
  const selects = (pod: KubernetesObject): boolean =>
    imagesOf(pod).some((image) => image.endsWith(imageSuffix));
  const affects: Culprit["affects"] = ({ name }) =>
    store
      .peekAll("Pod", "kube-system")
      .filter(({ status }) => fieldsOf(status)["phase"] !== "Failed")
      .some((pod) => (scope === "cluster" || nodeNameOf(pod) === name) && selects(pod));
  return { affects, process: { kind: "pods", selects } };
}

function controlPlane(name: ControlPlaneComponentName): Arrange {
  return ({ sim }, row) => {
    const { kubernetesVersion } = requestedVersions(row);
    const isFaultyOn = (node: SimulatedNode): boolean =>
      tagOf(node.staticPods.get(name)?.image) === kubernetesVersion;
    return {
      affects: () => controlPlanesOf(sim).some(isFaultyOn),
      process: { kind: "component", name, isFaultyOn },
      fixedIn: "kubernetesVersion",
    };
  };
}

const tags = { previous: "v7.0.0", faulty: "v7.1.0", fixed: "v7.1.1" };

/** An earlier upgrade of Talos has changed the manifest, which the next Kubernetes hop applies. */
function addOn(name: keyof AddOnTags, scope: "node" | "cluster"): Arrange {
  return (stack, row) => {
    const { talosVersion } = fixedVersions(row);
    shipAddOns(stack.sim, (version) => ({
      [name]: version === talosVersion ? tags.fixed : tags.faulty,
    }));
    return { ...ofPods(stack, `${name}:${tags.faulty}`, scope), fixedIn: "talosVersion" };
  };
}

const bootstrapManifest: Arrange = (stack) => {
  const name = "network-agent";
  const manifest = (release: keyof typeof tags) =>
    workloadObject("DaemonSet", {
      namespace: "kube-system",
      name,
      image: `quay.io/example/${name}:${tags[release]}`,
      pod: everywhere,
    });
  const configure = (release: keyof typeof tags): void => ship(stack.sim, [manifest(release)]);
  install(stack.sim, [manifest("previous")]);
  configure("faulty");
  return { ...ofPods(stack, `${name}:${tags.faulty}`, "node"), configure };
};

const stagedConfiguration: Arrange = ({ sim, stage, names }) => {
  const path = ["machine", "env", "MODE"];
  for (const node of sim.nodes.values()) setConfigurationValue(node, path, "previous");
  stage(names, path, "faulty");
  return {
    ...ofNode(({ machineConfig }) => machineConfig.includes("MODE: faulty")),
    configure: (to) => stage(names, path, to),
  };
};

/** An outage during the upgrade. What never starts or crashes is the user's own release, which is then taken back. */
function coincidence(fixedIn: keyof Versions): Arrange {
  return (stack, { symptom, onsetSeconds, outageMinutes }) => {
    const { sim, clock } = stack;
    const isRelease = symptom === "never starts" || symptom === "crashes later";
    const before = readImages(sim);
    let isOngoing = false;
    const toggle = (): void => {
      isOngoing = !isOngoing;
      if (isRelease) stack.store.update(ownRelease(isOngoing ? tags.faulty : tags.previous));
      requestReconcile(sim);
    };
    const awaitFirstChange = (): void => {
      if (changedImages(before, readImages(sim)).length === 0) return;
      sim.listeners.delete(awaitFirstChange);
      clock.after(onsetSeconds * 1_000, toggle);
      clock.after(onsetSeconds * 1_000 + outageMinutes * minuteMs, toggle);
    };
    sim.listeners.add(awaitFirstChange);
    if (isRelease) injectObjects(sim, [ownRelease(tags.previous)]);
    return {
      ...ofPods(stack, `shop:${tags.faulty}`, "cluster"),
      affects: () => isOngoing,
      fixedIn,
    };
  };
}

function ownRelease(tag: string): KubernetesObject {
  const image = `quay.io/example/shop:${tag}`;
  const object = workloadObject("Deployment", { namespace: "default", name: "shop", image });
  return { ...object, spec: { ...(object.spec as object), strategy: { type: "Recreate" } } };
}

/** Each entry prepares the cluster, so that the row's request delivers the fault. */
export const culprits: Readonly<Record<Row["culprit"], Arrange>> = {
  Talos: nodeVersion("talosVersion", ({ running }) => running.talosVersion),
  "staged configuration": stagedConfiguration,
  "kube-apiserver": controlPlane("kube-apiserver"),
  "kube-controller-manager": controlPlane("kube-controller-manager"),
  "kube-scheduler": controlPlane("kube-scheduler"),
  kubelet: nodeVersion("kubernetesVersion", (node) => tagOf(effectiveImage(node, "kubelet"))),
  "kube-proxy": (stack, row) => ({
    ...ofPods(stack, `kube-proxy:v${requestedVersions(row).kubernetesVersion}`, "node"),
    fixedIn: "kubernetesVersion",
  }),
  CoreDNS: addOn("coredns", "cluster"),
  CNI: addOn("flannel", "node"),
  "bootstrap manifest": bootstrapManifest,
  "coincidence with Talos": coincidence("talosVersion"),
  "coincidence with Kubernetes": coincidence("kubernetesVersion"),
};
