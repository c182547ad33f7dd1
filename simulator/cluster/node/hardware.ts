import { isAtLeastMinor } from "../../../provider/model/version";
import { bootPartitionBytesOf } from "../defects/passive-defects";
import { documentsOfKind } from "../machine-configuration/documents";
import { readConfiguration } from "../machine-configuration/read";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { initialInstallerImage } from "./create-node";

/** A partition of the system disk. */
export interface Partition {
  /** `EFI`, `BIOS`, `BOOT`, `META`, `STATE` or `EPHEMERAL`. */
  readonly label: string;
  /** Starts at 1. */
  readonly index: number;
  readonly offsetBytes: number;
  readonly sizeBytes: number;
  /** `vfat`, `xfs`, `talosmeta`; empty where there is none. */
  readonly content: string;
}

const mebibyte = 1024 ** 2;

/** Size of the EPHEMERAL partition on every node. */
const ephemeralBytes = 40 * 1024 * mebibyte;

/**
 * The partitions that the node's initial Talos version created. Upgrades keep them. Sizes: v1.9.5
 * internal/pkg/partition/constants.go, v1.13.0 pkg/machinery/imager/quirks (PartitionSizes).
 */
export function partitionsOf(sim: SimulatedCluster, node: SimulatedNode): Partition[] {
  const { talosVersion } = sim.options;
  const usualBoot = (isAtLeastMinor(talosVersion, 11) ? 2000 : 1000) * mebibyte;
  const override = bootPartitionBytesOf(sim, node.name);
  const boot =
    sim.options.bootloader === "systemd-boot"
      ? [{ label: "EFI", sizeBytes: override ?? usualBoot + 101 * mebibyte, content: "vfat" }]
      : [
          { label: "EFI", sizeBytes: 100 * mebibyte, content: "vfat" },
          { label: "BIOS", sizeBytes: mebibyte, content: "" },
          { label: "BOOT", sizeBytes: override ?? usualBoot, content: "xfs" },
        ];
  const data = [
    { label: "META", sizeBytes: mebibyte, content: "talosmeta" },
    { label: "STATE", sizeBytes: 100 * mebibyte, content: "xfs" },
    { label: "EPHEMERAL", sizeBytes: ephemeralBytes, content: "xfs" },
  ];
  return inOrder([...boot, ...data]);
}

/** Lays the partitions out consecutively after the partition table. */
function inOrder(
  partitions: readonly Pick<Partition, "label" | "sizeBytes" | "content">[],
): Partition[] {
  let offsetBytes = mebibyte;
  return partitions.map((partition, position) => {
    const placed = { ...partition, index: position + 1, offsetBytes };
    offsetBytes += partition.sizeBytes;
    return placed;
  });
}

/**
 * The platform that a node booted as. Since Talos 1.10, a unified kernel image determines it: `metal` for the
 * public installer and the factory's short name (v1.10.0 pkg/imager/profile/default.go). It is unchanged on the
 * initial disk image, and with GRUB unless GRUB uses the image's command line.
 */
export function platformOf(
  { options }: Pick<SimulatedCluster, "options">,
  {
    running,
    machineConfig,
  }: Pick<SimulatedNode, "running"> & Partial<Pick<SimulatedNode, "machineConfig">>,
): string {
  const isUnified =
    options.bootloader === "systemd-boot"
      ? isAtLeastMinor(running.talosVersion, 10)
      : isAtLeastMinor(running.talosVersion, 14) &&
        machineConfig !== undefined &&
        hasNoLegacyInstall(machineConfig);
  if (!isUnified || running.image === initialInstallerImage(options)) return options.platform;
  return /\/([A-Za-z-]+)-installer(?:-secureboot)?\//.exec(running.image)?.[1] ?? "metal";
}

/** The installer then gives GRUB the command line of the image (v1.14 cmd/installer/cmd/installer/install.go). */
function hasNoLegacyInstall(yaml: string): boolean {
  return (
    readConfiguration(yaml).machine.install === undefined ||
    documentsOfKind(yaml, "UnattendedInstallConfig").length > 0
  );
}

/** What Talos reports about how a node booted. */
interface SimulatedSecurityState {
  /** The firmware starts only signed images: false in setup mode. */
  readonly secureBoot: boolean;
  /** Undefined on Talos versions that do not report it. */
  readonly bootedWithUki: boolean | undefined;
  /** Empty unless a signed unified kernel image has booted. */
  readonly pcrSigningKeyFingerprint: string;
}

/** `bootedWithUKI` was added in Talos 1.10. Every version reports the key of a signed image. */
export function securityStateOf(
  { options }: Pick<SimulatedCluster, "options">,
  { running }: Pick<SimulatedNode, "running">,
): SimulatedSecurityState {
  const isSigned = running.image.includes("-secureboot/");
  return {
    secureBoot: options.secureBoot && options.secureBootEnforced,
    bootedWithUki: isAtLeastMinor(running.talosVersion, 10)
      ? options.bootloader === "systemd-boot"
      : undefined,
    pcrSigningKeyFingerprint: isSigned ? "0C:1E:5A:27" : "",
  };
}
