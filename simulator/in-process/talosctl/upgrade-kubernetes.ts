import semver from "semver";
import type { UpgradeKubernetesCommand } from "../../../provider/ports";
import { kubernetesProblem } from "../../cluster/compatibility";
import { bootstrapManifests } from "../../cluster/kubernetes/bootstrap-manifests";
import { addressesIn, hasCondition } from "../../cluster/kubernetes/read-objects";
import { effectiveImage } from "../../cluster/machine-configuration/default-images";
import { withField } from "../../cluster/machine-configuration/layout";
import {
  configurationOf,
  cacheConfiguration,
  sectionOf,
} from "../../cluster/machine-configuration/read";
import { pullImage } from "../../cluster/node/install";
import { controlPlanesOf } from "../../cluster/nodes";
import type { KubernetesObject } from "../../cluster/object-store";
import { applyConfiguration } from "../../cluster/operations/apply-configuration";
import {
  type ControlPlaneComponentName,
  controlPlaneComponents,
  type SimulatedCluster,
  type SimulatedNode,
} from "../../cluster/types";
import {
  CommandFailure,
  during,
  kubernetesStore,
  nodeAt,
  poll,
  type RunningCommand,
} from "./command";
import { applyManifest, pruneManifests } from "./apply-manifests";
import { defectsOfKind } from "../../cluster/defects/passive-defects";
import { awaitRollouts, workloadGenerations } from "./await-rollouts";

interface KubernetesTask extends UpgradeKubernetesCommand {
  readonly clientVersion: string;
}

type Part = ControlPlaneComponentName | "kube-proxy" | "kubelet";

type ImageOf = (part: Part) => string;

/** `talosctl upgrade-k8s`, in its order (pkg/cluster/kubernetes/talos_managed.go, v1.11 to v1.14). */
export async function upgradeKubernetes(
  command: RunningCommand,
  {
    node,
    to,
    from,
    endpoint,
    images,
    clientVersion,
    prune,
    skipsKubelets = false,
    isDryRun,
  }: KubernetesTask,
): Promise<void> {
  const { sim, stdout } = command;
  nodeAt(sim, node);
  requireResolved(sim, endpoint);
  const lowest = from ?? lowestRunning(command, clientVersion);
  if (from === undefined) stdout(`automatically detected the lowest Kubernetes version ${lowest}`);
  requirePath(lowest, to);
  requireMachines(command);
  const imageOf: ImageOf = (part) => `${images?.[part] ?? defaultRepository(part)}:v${to}`;
  const nodes = [...sim.nodes.values()];
  const controlPlane = controlPlanesOf(sim);
  const workers = skipsKubelets ? [] : nodes.filter(({ role }) => role === "worker");
  const inOrder = [...controlPlane, ...workers];
  const kubelets = skipsKubelets ? [] : inOrder;
  stdout(
    `discovered controlplane nodes ["${controlPlane.map(({ address }) => address).join('" "')}"]`,
  );
  for (const target of inOrder) requireTalos(command, { node: target, to });
  if (isDryRun === true) {
    for (const component of controlPlaneComponents)
      stdout(`updating "${component}" to version "${to}"`);
    return;
  }
  await prePull(command, { controlPlane, kubelets, imageOf });
  for (const component of controlPlaneComponents) {
    stdout(`updating "${component}" to version "${to}"`);
    for (const target of controlPlane)
      await updateStaticPod(command, { node: target, to, imageOf }, component);
  }
  const isRenderedLate = skipsKubelets && defectsOfKind(sim, "stale-proxy-manifest").length > 0;
  const stale = isRenderedLate ? bootstrapManifests(sim, nodeAt(sim, node)) : undefined;
  stdout(`updating kube-proxy to version "${to}"`);
  for (const target of controlPlane) setImage(sim, target, "proxy", imageOf("kube-proxy"));
  if (!skipsKubelets) stdout(`updating kubelet to version "${to}"`);
  for (const target of kubelets) await updateKubelet(command, { node: target, to, imageOf });
  await syncManifests(command, nodeAt(sim, node), { prune, stale });
}

/** It uses the kubeconfig from Talos, unless `--endpoint` is given (v1.13.0 pkg/cluster/kubernetes.go). */
function requireResolved({ options }: SimulatedCluster, endpoint: string | undefined): void {
  if (options.namedEndpoint === undefined || endpoint !== undefined) return;
  const { host, hostname } = new URL(options.namedEndpoint);
  throw new CommandFailure(
    `error detecting the lowest Kubernetes version Get "https://${host}/api/v1/namespaces/kube-system/pods": dial tcp: lookup ${hostname}: no such host`,
  );
}

/** Uses only pod images, so a run that was interrupted during the kubelet updates can resume (detect.go). */
function lowestRunning({ sim }: RunningCommand, clientVersion: string): string {
  const versions = kubernetesStore(sim)
    .peekAll("Pod", "kube-system")
    .filter(({ metadata }) => isVersioned(metadata.labels?.["k8s-app"]))
    .flatMap(({ spec }) => (spec as { containers: { image: string }[] }).containers)
    .flatMap(({ image }) => versionSeenBy(clientVersion, image) ?? []);
  const lowest = semver.sort(versions)[0];
  if (lowest === undefined)
    throw new CommandFailure(
      "error detecting the lowest Kubernetes version failed to detect lowest Kubernetes version",
    );
  return lowest;
}

function isVersioned(app: string | undefined): boolean {
  return [...controlPlaneComponents, "kube-proxy"].some((name) => name === app);
}

/**
 * The version that talosctl parses from an image. Up to 1.12.4 it reads what follows the last colon, which may be a
 * digest, and up to 1.13 what follows the first, which may be a port (pkg/cluster/kubernetes/detect.go at each tag).
 */
function versionSeenBy(clientVersion: string, image: string): string | undefined {
  const cutsDigest = semver.gte(clientVersion, "1.12.5");
  const named = cutsDigest ? (image.split("@")[0] ?? "") : image;
  const takesFirst = cutsDigest && semver.lt(clientVersion, "1.14.0-0");
  const colon = takesFirst ? named.indexOf(":") : named.lastIndexOf(":");
  return semver.valid(named.slice(colon + 1)) ?? undefined;
}

function requirePath(from: string, to: string): void {
  const distance = semver.minor(to) - semver.minor(from);
  if (distance === 0 || distance === 1) return;
  const path = `1.${semver.minor(from)}->1.${semver.minor(to)}`;
  throw new CommandFailure(`unsupported upgrade path ${path} (from "${from}" to "${to}")`);
}

/** talosctl assumes that every Node is a Talos machine (pkg/kubernetes/kubernetes.go, NodeIPs). */
function requireMachines({ sim }: RunningCommand): void {
  const nodes = kubernetesStore(sim).peekAll("Node");
  if (!nodes.some(({ metadata }) => sim.nodes.get(metadata.name)?.role === "controlplane"))
    throw new CommandFailure("no controlplane nodes discovered");
  for (const node of nodes)
    for (const address of addressesIn(node).slice(0, 1)) nodeAt(sim, address);
}

function defaultRepository(part: Part): string {
  return part === "kubelet" ? "ghcr.io/siderolabs/kubelet" : `registry.k8s.io/${part}`;
}

/** A node to patch, and its target version. */
interface Target {
  readonly node: SimulatedNode;
  readonly to: string;
  readonly imageOf: ImageOf;
}

function requireTalos({ sim }: RunningCommand, { node, to }: Omit<Target, "imageOf">): void {
  const { talosVersion } = nodeAt(sim, node.address).running;
  const problem = kubernetesProblem(talosVersion, to, sim.options.releases);
  if (problem !== undefined) throw new CommandFailure(problem);
}

async function prePull(
  command: RunningCommand,
  plan: { readonly controlPlane: SimulatedNode[]; readonly kubelets: SimulatedNode[] } & Pick<
    Target,
    "imageOf"
  >,
): Promise<void> {
  const pull = async (node: SimulatedNode, image: string): Promise<void> => {
    command.stdout(` > "${node.address}": pre-pulling ${image}`);
    const request = { namespace: "cri", image } as const;
    await during(
      command,
      pullImage(command.sim, nodeAt(command.sim, node.address), request, () => undefined),
    );
  };
  for (const component of controlPlaneComponents) {
    for (const node of plan.controlPlane) await pull(node, plan.imageOf(component));
  }
  for (const node of plan.kubelets) await pull(node, plan.imageOf("kubelet"));
}

async function updateStaticPod(
  command: RunningCommand,
  { node, to, imageOf }: Target,
  component: ControlPlaneComponentName,
): Promise<void> {
  const { sim, stdout } = command;
  stdout(` > "${node.address}": starting update`);
  if (!setImage(sim, nodeAt(sim, node.address), component, imageOf(component))) {
    stdout(` > "${node.address}": already at version ${to}`);
  }
  await poll(command, {
    intervalMs: 1_000,
    limitMs: 300_000,
    problem: () => staticPodProblem(command, node, component),
    onProblem: (problem) => {
      stdout(` > "${node.address}": ${problem}`);
    },
  });
  stdout(` < "${node.address}": successfully updated`);
}

function staticPodProblem(
  { sim }: RunningCommand,
  node: SimulatedNode,
  component: ControlPlaneComponentName,
): string | undefined {
  const pod = kubernetesStore(sim).peek("Pod", "kube-system", `${component}-${node.name}`);
  const version = pod?.metadata.annotations?.["talos.dev/config-version"];
  if (pod === undefined || version !== String(node.componentVersions[component])) {
    return `waiting for ${component} to be updated`;
  }
  return hasCondition(pod, "Ready") ? undefined : `waiting for ${component} to be ready`;
}

async function updateKubelet(
  command: RunningCommand,
  { node, to, imageOf }: Target,
): Promise<void> {
  const { sim, stdout } = command;
  stdout(` > "${node.address}": starting update`);
  const isPatched = setImage(sim, nodeAt(sim, node.address), "kubelet", imageOf("kubelet"));
  const limitMs = 180_000;
  if (isPatched) await command.wait(2_000);
  await poll(command, {
    intervalMs: 10_000,
    limitMs,
    problem: () => kubeletProblem(command, { node, to }),
    onProblem: (problem) => {
      stdout(` > "${node.address}": ${problem}`);
    },
  });
  stdout(` < "${node.address}": successfully updated`);
}

function kubeletProblem(
  { sim }: RunningCommand,
  { node, to }: Omit<Target, "imageOf">,
): string | undefined {
  const object = kubernetesStore(sim).peek("Node", undefined, node.name);
  const status = object?.status as { nodeInfo?: { kubeletVersion?: string } } | undefined;
  if (object === undefined || status?.nodeInfo?.kubeletVersion !== `v${to}`) {
    return "waiting for kubelet to be updated";
  }
  return hasCondition(object, "Ready") ? undefined : "waiting for node to be ready";
}

/** How long it takes to read and compare the manifests' objects, in milliseconds. */
const readingTime = 1_000;

/** Applies the target node's manifests, and waits for the workloads that this has changed. */
async function syncManifests(
  command: RunningCommand,
  node: SimulatedNode,
  {
    prune,
    stale,
  }: Pick<KubernetesTask, "prune"> & { readonly stale: KubernetesObject[] | undefined },
): Promise<void> {
  const { sim, stdout } = command;
  stdout("updating manifests");
  // It reads the inventory and every object before it writes the first (go-kubernetes v0.2.36 kubernetes/ssa/apply.go).
  await command.wait(readingTime);
  const manifests = stale ?? bootstrapManifests(sim, node);
  const before = workloadGenerations(sim, manifests);
  for (const wanted of manifests) applyManifest(sim, wanted);
  if (prune) pruneManifests(sim, manifests);
  stdout("waiting for all manifests to be applied");
  await awaitRollouts(command, before);
}

/** What `upgrade-k8s` patches, by the path of its image in the machine configuration. */
export const imagePaths = {
  "kube-apiserver": ["cluster", "apiServer"],
  "kube-controller-manager": ["cluster", "controllerManager"],
  "kube-scheduler": ["cluster", "scheduler"],
  proxy: ["cluster", "proxy"],
  kubelet: ["machine", "kubelet"],
} as const satisfies Record<ControlPlaneComponentName | "proxy" | "kubelet", readonly string[]>;

/** Applies the machine configuration with another image. Returns false if the node already uses it, even by default. */
export function setImage(
  sim: SimulatedCluster,
  node: SimulatedNode,
  part: keyof typeof imagePaths,
  to: string,
): boolean {
  const path = imagePaths[part];
  const [section, component] = path;
  const from = sectionOf(configurationOf(node)[section], component).image;
  if ((part === "proxy" ? from : effectiveImage(node, part)) === to) return false;
  const yaml = withImage(node, path, to);
  applyConfiguration(sim, node, { yaml, mode: "no-reboot", dryRun: false });
  return true;
}

interface ImageChange {
  readonly path: readonly ["cluster" | "machine", string];
  readonly from: unknown;
  readonly to: string;
}

/** The node's machine configuration with another image. */
export function withImage(node: SimulatedNode, path: ImageChange["path"], to: string): string {
  const [section, component] = path;
  const from = sectionOf(configurationOf(node)[section], component).image;
  return (
    replaceImage(node, { path, from, to }) ?? withField(node.machineConfig, [...path, "image"], to)
  );
}

/** Fast path that replaces the image line without parsing YAML. Returns undefined if the line is not unique. */
function replaceImage(node: SimulatedNode, { path, from, to }: ImageChange): string | undefined {
  const [before, after, ...others] = node.machineConfig.split(`image: ${String(from)}\n`);
  if (before === undefined || after === undefined || others.length > 0) return undefined;
  const yaml = `${before}image: ${to}\n${after}`;
  const [section, component] = path;
  const configuration = configurationOf(node);
  const { [section]: sections } = configuration;
  const changed = { ...sections, [component]: { ...sectionOf(sections, component), image: to } };
  cacheConfiguration(yaml, { ...configuration, [section]: changed });
  return yaml;
}
