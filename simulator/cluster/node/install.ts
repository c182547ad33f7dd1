import { isAtLeastMinor } from "../../../provider/model/version";
import {
  hostProblem,
  imageVersion,
  validatesKubernetesImages,
  kubernetesProblem,
} from "../compatibility";
import { emptySchematic, findImage, pinned, withoutDigest } from "../factory/registry";
import { armedOn, countFiredOnce, triggerFaultOn } from "../faults/armed";
import { pullTimeout } from "../faults/install-faults";
import { configurationOf } from "../machine-configuration/read";
import { runRequest, requireUp, type Procedure } from "../procedure";
import { notifyListeners, recordEvent, recordMutation } from "../record";
import type { InstalledSystem, SimulatedCluster, SimulatedNode } from "../types";
import { hasLayers } from "./image-layers";
import { versionTagOf } from "./version-tag";
import { ClusterError } from "../cluster-error";

interface InstallRequest {
  readonly image: string;
  /** By `MachineService.Upgrade` or by `LifecycleService.Upgrade`. */
  readonly path: "legacy" | "lifecycle";
}

/** Runs an installer and returns its exit code (v1.13.0 cmd/installer/pkg/install/{preflight,install}.go). */
export function* runInstaller(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: InstallRequest,
  onLine: (line: string) => void,
): Procedure<number> {
  const { install } = sim.options.durations;
  onLine("running pre-flight checks");
  onLine(`host Talos version: ${versionTagOf(node)}`);
  yield install / 10;
  const prepared = prepareInstall(sim, node, request);
  if (prepared.kind === "refused") {
    onLine(`error: ${prepared.line}`);
    recordEvent(sim, { node: node.name, action: "installer-failed", detail: prepared.line });
    return prepared.exitCode;
  }
  onLine("all pre-flight checks successful");
  yield (install * 9) / 10;
  const fail = (line: string): number => {
    onLine(`error: ${line}`);
    recordEvent(sim, { node: node.name, action: "installer-failed", detail: line });
    return 1;
  };
  if (triggerFaultOn(sim, "installer-fails", node.name) !== undefined)
    return fail("error copying reader -> /boot/B/vmlinuz: input/output error");
  if (triggerFaultOn(sim, "upgrade-exits-without-doing", node.name) === undefined)
    installSystem(sim, node, prepared.system);
  if (triggerFaultOn(sim, "installer-fails-late", node.name) !== undefined)
    return fail("failed to sync the disk: input/output error");
  onLine(`installation of v${prepared.system.talosVersion} complete`);
  return 0;
}

type PreparedInstall =
  | { readonly kind: "ready"; readonly system: InstalledSystem }
  /** The lines it prints and the code it exits with. */
  | { readonly kind: "refused"; readonly line: string; readonly exitCode: number };

/** What the image would install, or why its installer refuses to. */
export function prepareInstall(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { image, path }: InstallRequest,
): PreparedInstall {
  const found = findImage(sim, image);
  if (found?.kind !== "installer")
    return { kind: "refused", line: `${image} is not an installer image`, exitCode: 1 };
  const target = found.system.talosVersion;
  // The installer gets the active configuration, also if another one is staged (v1.13.0 internal/app/lifecycle).
  const configuration = configurationOf(node);
  if (configuration.grubUseUkiCmdline && configuration.extraKernelArgs.length > 0) {
    const line =
      "machine configuration is invalid: extraKernelArgs conflicts with grubUseUKICmdline";
    return { kind: "refused", line, exitCode: 1 };
  }
  const problem =
    hostProblem(node.running.talosVersion, target, sim.options.releases) ??
    oldInstallerKubernetesProblem(node, target);
  if (problem !== undefined)
    return {
      kind: "refused",
      line: `pre-flight checks failed: ${problem}`,
      // v1.14.0-rc.1 pkg/machinery/constants: 4 is an environment error; before there was only 1.
      exitCode: isAtLeastMinor(target, 14) ? 4 : 1,
    };
  const extraKernelArgs = kernelArguments(sim, node, path);
  return { kind: "ready", system: { ...found.system, extraKernelArgs } };
}

/** Installers up to 1.10 check the kubelet and control-plane image versions (v1.10.0 …/preflight.go). */
function oldInstallerKubernetesProblem(node: SimulatedNode, target: string): string | undefined {
  if (validatesKubernetesImages(target)) return undefined;
  const components = [...node.staticPods].map(([name, { image }]) => ({ name, image }));
  for (const { name, image } of [{ name: "kubelet", image: node.kubelet.image }, ...components]) {
    const version = imageVersion(image);
    const problem = version === undefined ? undefined : kubernetesProblem(target, version);
    if (problem !== undefined) return `component ${name} version issue: ${problem}`;
  }
  return undefined;
}

/**
 * GRUB boots with `.machine.install.extraKernelArgs`, which the lifecycle API does not pass on (talos#13967). With
 * systemd-boot, or GRUB that takes its command line from the unified image, they come from the schematic.
 */
function kernelArguments(
  sim: SimulatedCluster,
  node: SimulatedNode,
  path: InstallRequest["path"],
): readonly string[] {
  const { extraKernelArgs, grubUseUkiCmdline } = configurationOf(node);
  if (sim.options.bootloader !== "grub" || grubUseUkiCmdline) return [];
  return path === "legacy" ? extraKernelArgs : [];
}

/**
 * Keeps the default boot entry, overwrites the other slot, and makes that the default. A second installation in one
 * boot therefore deletes the running system (v1.13.9 …/bootloader/sdboot/sdboot.go and grub/upgrade.go, Upgrade).
 */
export function installSystem(
  sim: SimulatedCluster,
  node: SimulatedNode,
  system: InstalledSystem,
): void {
  node.fallback = node.bootTarget;
  node.bootTarget = asServed(sim, node, system);
  node.upgradeTag = true;
  if (node.board.changesUuid === true) node.board.nextUuid = sim.random.uuid();
  recordEvent(sim, { node: node.name, action: "installed", detail: system.image });
  notifyListeners(sim, { kind: "node", node: node.name });
}

/** Makes the other slot the default boot entry, if it holds a system. */
export function revertBootEntry(node: SimulatedNode): void {
  if (node.fallback !== undefined)
    [node.bootTarget, node.fallback] = [node.fallback, node.bootTarget];
  node.upgradeTag = false;
}

/** What a registry serves to this node under the name of the image. */
function asServed(
  sim: SimulatedCluster,
  node: SimulatedNode,
  system: InstalledSystem,
): InstalledSystem {
  if (
    system.schematicId !== undefined &&
    triggerFaultOn(sim, "another-schematic", node.name) !== undefined
  )
    return { ...system, schematicId: emptySchematic, extensions: [] };
  if (
    system.extensions.length > 0 &&
    triggerFaultOn(sim, "extensions-lost", node.name) !== undefined
  )
    return { ...system, extensions: [] };
  return system;
}

export interface PullRequest {
  readonly namespace: "system" | "cri" | "inmem";
  readonly image: string;
}

export interface PullProgress {
  readonly layer: string;
  readonly offset: number;
  readonly total: number;
  readonly isComplete: boolean;
}

/**
 * `ImageService.Pull` and `MachineService.ImagePull`. Resolves with the digest-pinned reference. ClusterErrors:
 * `unavailable`, `invalid-argument` for a namespace that this Talos lacks, `not-found` for a missing image.
 */
export function pullImage(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: PullRequest,
  onProgress: (progress: PullProgress) => void,
): Promise<{ name: string }> {
  return runRequest(sim, node, pull(sim, node, request, onProgress));
}

/** Pulls an image unless it is already present. */
function* pull(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { namespace, image }: PullRequest,
  onProgress: (progress: PullProgress) => void,
): Procedure<{ name: string }> {
  requireUp(node);
  // `inmem` was added in 1.13.
  if (namespace === "inmem" && !isAtLeastMinor(node.running.talosVersion, 13))
    throw new ClusterError("invalid-argument", `unsupported containerd namespace inmem`);
  const stored = () => storedImage(node, { namespace, image });
  if (stored() === undefined) yield* download(sim, node, image, onProgress);
  if (stored() === undefined) storeImage(sim, node, { namespace, image });
  return { name: pinned(stored() ?? image) };
}

/** Two layers are enough to see progress. */
const layers = [
  { layer: "layer-sha256:0", total: 64_000_000 },
  { layer: "layer-sha256:1", total: 96_000_000 },
];

function* download(
  sim: SimulatedCluster,
  node: SimulatedNode,
  image: string,
  onProgress: (progress: PullProgress) => void,
): Procedure {
  const { pullImage: duration } = sim.options.durations;
  if (findImage(sim, image) === undefined) {
    // The registry reports a missing image quickly.
    yield duration / 20;
    throw new ClusterError(
      "not-found",
      `error pulling image: 1 error(s) occurred:\n\tfailed to pull image "${image}": failed to resolve reference "${image}": ${image}: not found`,
    );
  }
  yield* awaitRegistry(sim, node, image);
  if (hasLayers(node, image)) return;
  for (const { layer, total } of layers)
    for (const part of [1, 2, 3, 4]) {
      yield* stall(sim, node, image);
      yield* sharingBandwidth(node, duration / (layers.length * 4));
      onProgress({ layer, offset: (total * part) / 4, total, isComplete: part === 4 });
    }
  if (!node.isUp) requireUp(node);
}

/** An assumption: a pull spends this part of its time on the network, and the rest on resolving and unpacking. */
const transferShare = 0.5;

const activePulls = new WeakMap<SimulatedNode, number>();

/** A part of a pull that takes `aloneMs` on an idle node. The pulls of a node divide its bandwidth equally. */
function* sharingBandwidth(node: SimulatedNode, aloneMs: number): Procedure {
  const others = activePulls.get(node) ?? 0;
  activePulls.set(node, others + 1);
  try {
    yield aloneMs * (1 + transferShare * others);
  } finally {
    activePulls.set(node, (activePulls.get(node) ?? 1) - 1);
  }
}

/**
 * Up to 1.13, Talos repeats a failed pull until its timeout (v1.13.9 internal/pkg/containers/image/image.go). From 1.14, it
 * returns the first error (v1.14.0-rc.1 internal/pkg/containers/image/pull.go).
 */
function* awaitRegistry(sim: SimulatedCluster, node: SimulatedNode, image: string): Procedure {
  if (triggerFaultOn(sim, "pull-fails", node.name) === undefined) return;
  const retriesFor = isAtLeastMinor(node.running.talosVersion, 14) ? 0 : pullTimeout;
  for (let waited = 0; waited < retriesFor; waited += stallStep) {
    yield stallStep;
    if (armedOn(sim, "pull-fails", node.name) === undefined) return;
  }
  throw new ClusterError(
    "unknown",
    `failed to pull image "${image}": unexpected status from HEAD request: 503 Service Unavailable`,
  );
}

/** How often a stalled pull checks whether it can continue, in milliseconds. */
const stallStep = 5_000;

/** Makes no progress while the fault is armed, until the pull times out. */
function* stall(sim: SimulatedCluster, node: SimulatedNode, image: string): Procedure {
  for (let waited = 0; waited < pullTimeout; waited += stallStep) {
    const fault = armedOn(sim, "pull-stalls", node.name);
    if (fault === undefined) return;
    countFiredOnce(sim, fault);
    yield stallStep;
  }
  throw new ClusterError("unknown", `failed to pull image "${image}": context deadline exceeded`);
}

function storeImage(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { namespace, image }: PullRequest,
): void {
  node.images[namespace].add(withoutDigest(image));
  recordMutation(sim, { node: node.name, action: "pull-image", detail: `${namespace} ${image}` });
  notifyListeners(sim, { kind: "node", node: node.name });
}

/** The tagged reference, if the image is in that containerd namespace. Matches by tag, digest or both. */
export function storedImage(
  node: SimulatedNode,
  { namespace, image }: PullRequest,
): string | undefined {
  const stored = node.images[namespace];
  if (stored.has(withoutDigest(image))) return withoutDigest(image);
  return [...stored].find((tagged) => pinned(tagged) === image);
}
