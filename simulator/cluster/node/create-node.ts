import type { Role } from "../../../provider/model/node";
import { isAtLeastMinor } from "../../../provider/model/version";
import {
  type ClusterSecrets,
  kubernetesImage,
  renderConfiguration,
} from "../machine-configuration/render";
import type { Random } from "../seeded-random";
import {
  type ControlPlaneComponentName,
  controlPlaneComponents,
  type InstalledSystem,
  type SimulatedNode,
  type ClusterOptions,
  type SimulatedStaticPod,
} from "../types";
import { runningService, serviceIdsOf } from "./services";

interface NodeOptions {
  readonly sim: ClusterOptions;
  readonly role: Role;
  readonly name: string;
  readonly address: string;
  readonly endpoint: string;
  readonly secrets: ClusterSecrets;
}

/** Creates a machine that is running and ready. */
export function createNode(options: NodeOptions, random: Random): SimulatedNode {
  const { sim, role } = options;
  const bootId = random.uuid();
  const running = initialSystem(sim);
  const node: SimulatedNode = {
    name: options.name,
    address: options.address,
    publicAddress: undefined,
    gpuUnknownTo: undefined,
    role,
    uuid: random.uuid(),
    nodeId: base62(random, 44),
    board: {},
    extensionServices: [],
    isUp: true,
    stage: "running",
    ready: true,
    unmet: [],
    bootId,
    bootCount: 1,
    readyBootId: bootId,
    reportsStaticPods: true,
    lastDownAt: undefined,
    lastUpAt: 0,
    running,
    fallback: undefined,
    bootTarget: running,
    upgradeTag: false,
    sequence: undefined,
    isInstalling: false,
    images: { system: new Set(), cri: new Set(), inmem: new Set() },
    machineConfig: renderConfiguration({ ...options, installImage: running.image }),
    machineConfigVersion: 1,
    componentVersions: { "kube-apiserver": 1, "kube-controller-manager": 1, "kube-scheduler": 1 },
    kubeletSpecVersion: 1,
    kubelet: {
      image: kubernetesImage(sim, "ghcr.io/siderolabs/kubelet"),
      isReporting: true,
      silentSince: undefined,
    },
    staticPods: initialStaticPods(sim, role),
    stagedImage: undefined,
    services: new Map(),
    events: [],
    memoryKiB: 8 * 1024 * 1024,
    diagnostics: [],
  };
  for (const id of serviceIdsOf(node)) node.services.set(id, runningService(id, 0));
  return node;
}

function initialSystem(sim: ClusterOptions): InstalledSystem {
  return {
    image: initialInstallerImage(sim),
    talosVersion: sim.talosVersion,
    schematicId: sim.schematic?.id,
    factory: sim.schematic?.factory,
    extensions: sim.schematic?.extensions ?? [],
    // With systemd-boot the arguments are part of the unified kernel image (v1.10.0 hack/release.toml).
    extraKernelArgs: sim.bootloader === "grub" ? [...sim.extraKernelArgs] : [],
  };
}

function base62(random: Random, length: number): string {
  const letters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  return Array.from({ length }, () => letters.charAt(random.integer(letters.length))).join("");
}

function initialStaticPods(
  sim: ClusterOptions,
  role: Role,
): Map<ControlPlaneComponentName, SimulatedStaticPod> {
  if (role === "worker") return new Map();
  return new Map(
    controlPlaneComponents.map((component) => [
      component,
      {
        image: kubernetesImage(sim, `registry.k8s.io/${component}`),
        configVersion: 1,
        isReady: true,
      },
    ]),
  );
}

/** A node's initial installer image. Since 1.10 its name includes the platform (v1.10.0 hack/release.toml). */
export function initialInstallerImage(options: ClusterOptions): string {
  const { schematic, talosVersion, platform, secureBoot } = options;
  if (schematic === undefined) return `ghcr.io/siderolabs/installer:v${talosVersion}`;
  const prefix = isAtLeastMinor(talosVersion, 10) ? `${platform}-` : "";
  const suffix = secureBoot ? "-secureboot" : "";
  return `${schematic.factory}/${prefix}installer${suffix}/${schematic.id}:v${talosVersion}`;
}
