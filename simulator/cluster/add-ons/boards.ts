import { stringify } from "yaml";
import type { CreateClusterOptions } from "../create-cluster";
import { findImage, publishCustomBuild } from "../factory/registry";
import { createSchematic, officialName } from "../factory/schematics";
import { setConfigurationValue } from "../machine-configuration/set-value";
import { changeAndConverge } from "../reconcile";
import { holdBoot, startExtensionService } from "../sequences/boot";
import type { ExtensionService, SimulatedCluster, SimulatedNode } from "../types";

/** A board overlay, as specified in a schematic. */
export interface Overlay {
  readonly name: string;
  readonly image: string;
}

/**
 * Turns the node into a board that runs a factory image with an overlay and its current extensions. It cannot boot
 * an image without that overlay (siderolabs/image-factory pkg/schematic/schematic.go, Overlay).
 */
export function useOverlay(
  sim: SimulatedCluster,
  node: SimulatedNode,
  overlay: Overlay = { name: "rpi_generic", image: "siderolabs/sbc-raspberrypi" },
): void {
  const { extensions, talosVersion, factory = "factory.talos.dev" } = node.running;
  const officialExtensions = extensions.map(({ name }) => officialName(name));
  const customization = { systemExtensions: { officialExtensions } };
  const { id } = createSchematic(sim, stringify({ overlay, customization }));
  const image = `${factory}/metal-installer/${id}:v${talosVersion}`;
  installAsFirstImage(sim, node, image);
  setConfigurationValue(node, ["machine", "install", "image"], image);
  node.board.overlay = overlay.name;
}

export interface CommunityBuildOptions {
  /** Appended to the version that the node reports. */
  readonly versionSuffix?: string;
  /** Appended to the release in the installer's tag; nothing by default. */
  readonly tagSuffix?: string;
  /** False leaves the official installer in `machine.install.image`, as `talosctl gen config` writes it. */
  readonly isConfigured?: boolean;
}

/** Where `useCommunityBuild` publishes its installers. */
export const communityInstaller = "ghcr.io/talos-rpi5/installer";

/**
 * Makes the node a Raspberry Pi 5 with a community build. The build patches Talos, so the node reports the output
 * of `git describe` while the installer is tagged with the release. The image contains the overlay `rpi5` and
 * extensions, but no schematic (talos-rpi5/talos-builder Makefile). All nodes of a cluster share one build.
 */
export function useCommunityBuild(
  sim: SimulatedCluster,
  node: SimulatedNode,
  {
    versionSuffix = "-1-g0123abcde-dirty",
    tagSuffix = "",
    isConfigured = true,
  }: CommunityBuildOptions = {},
): void {
  const extensions = [
    { name: "gvisor", version: "20250505.0" },
    { name: "iscsi-tools", version: "v0.2.0" },
  ];
  publishCustomBuild(sim, communityInstaller, {
    versionSuffix,
    tagSuffix,
    extensions,
    overlay: "rpi5",
  });
  const { talosVersion } = node.running;
  const image = `${communityInstaller}:v${talosVersion}${tagSuffix}`;
  installAsFirstImage(sim, node, image);
  const configured = isConfigured ? image : `ghcr.io/siderolabs/installer:v${talosVersion}`;
  setConfigurationValue(node, ["machine", "install", "image"], configured);
  node.board.overlay = "rpi5";
}

function installAsFirstImage(sim: SimulatedCluster, node: SimulatedNode, image: string): void {
  const found = findImage(sim, image);
  if (found?.kind !== "installer")
    throw new Error(`The simulated registry has no installer ${image}.`);
  changeAndConverge(sim, () => {
    node.running = { ...found.system, extraKernelArgs: node.running.extraKernelArgs };
    node.bootTarget = node.running;
  });
}

export interface ExtensionServiceOptions extends Partial<ExtensionService> {
  /** The node is already booting and waiting for it. By default the service runs until the next reboot. */
  readonly isWaiting?: boolean;
}

/**
 * Adds an extension service that every boot waits for, by default Tailscale with its environment file
 * (siderolabs/extensions network/tailscale/tailscale.yaml; siderolabs/talos v1.13.0
 * internal/app/machined/pkg/system/services/extension.go). Returns a function that provides what it waits for.
 */
export function addExtensionService(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { isWaiting = false, ...options }: ExtensionServiceOptions = {},
): () => void {
  const service: ExtensionService = {
    name: "tailscale",
    waitsFor: 'file "/var/etc/tailscale/auth.env" to exist',
    startsAfterMs: 90_000,
    ...options,
  };
  const id = `ext-${service.name}`;
  node.extensionServices.push(service);
  if (isWaiting) {
    startExtensionService(sim, node, service);
    holdBoot(sim, node);
  } else {
    const lastChange = sim.clock.now();
    node.services.set(id, {
      id,
      state: "Running",
      healthy: true,
      lastMessage: "Started task",
      lastChange,
    });
  }
  return () => {
    service.startsAfterMs = 0;
    if (node.isUp && node.services.get(id)?.state === "Waiting")
      startExtensionService(sim, node, service);
  };
}

/**
 * Gives the node another system UUID with every installer. On a board the bootloader generates the SMBIOS tables
 * (u-boot/u-boot lib/smbios.c), and the installer replaces it. Name, address and node ID stay (siderolabs/talos
 * v1.13.0 internal/app/machined/pkg/controllers/cluster/node_identity.go).
 */
export function changeUuidOnUpgrade(_sim: SimulatedCluster, node: SimulatedNode): void {
  node.board.changesUuid = true;
}

/** Lengthens every boot of the node, as an SD card does. The default is an assumption, not a measurement. */
export function bootSlowly(_sim: SimulatedCluster, node: SimulatedNode, extraMs = 240_000): void {
  node.board.extraBootMs = extraMs;
}

/** Options of the reference cluster "boards": SD cards make pulls and installations slow. */
export const boardsOptions: CreateClusterOptions = {
  controlPlanes: 3,
  workers: 2,
  bootloader: "grub",
  durations: { pullImage: 90_000, install: 120_000 },
};

/** Turns a cluster into the reference cluster "boards". Its last node runs the community build. */
export function addBoards(sim: SimulatedCluster, build: CommunityBuildOptions = {}): void {
  const nodes = [...sim.nodes.values()];
  for (const node of nodes) {
    if (node === nodes.at(-1)) useCommunityBuild(sim, node, build);
    else useOverlay(sim, node);
    addExtensionService(sim, node);
    changeUuidOnUpgrade(sim, node);
    bootSlowly(sim, node);
  }
}
