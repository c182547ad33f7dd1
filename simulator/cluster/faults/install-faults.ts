import { releaseBoot } from "../internals";
import type { SimulatedCluster, SimulatedNode } from "../types";
import {
  armedOf,
  drawNode,
  type FaultEntry,
  nodeFault,
  countFired,
  plainFault,
  triggerFaultOn,
  triggerFault,
} from "./armed";

/** A held machine boots when its fault is cleared. */
const arm =
  (sim: SimulatedCluster, { node }: { readonly node: string }) =>
  () => {
    releaseBoot(sim, node);
  };

/** Faults of the installer, the boot process and images. */
export const installFaults: readonly FaultEntry[] = [
  // v1.13.0 cmd/installer/pkg/install/install.go: it exits with 1 when the boot assets cannot be written.
  nodeFault("installer-fails", "The installer fails before it has written the other slot"),
  // The same file: META is written and the disk synchronised after the boot loader. The legacy sequence reverts then
  // (v1.12.0 …/revert.go); on the lifecycle path the switched slot stays (v1.13.0 internal/app/lifecycle/lifecycle.go).
  nodeFault("installer-fails-late", "The installer fails after it has switched the slot"),
  // Neither the exit code nor the stream proves what will boot (v1.13.9 cmd/talosctl/cmd/talos/upgrade.go).
  nodeFault("upgrade-exits-without-doing", "An upgrade reports success and installs nothing"),
  // A registry that serves a different image under the same name.
  nodeFault("extensions-lost", "The installed system has none of its extensions"),
  nodeFault("another-schematic", "The installed system was built from the empty schematic"),
  // The previous boot entry is kept as a fallback (v1.14.0-rc.1 cmd/installer/pkg/install/install.go, handleMeta).
  nodeFault(
    "boot-fallback",
    "The new system fails to boot, and the node falls back to the old slot",
  ),
  // A slow firmware memory test, or a file system check.
  {
    kind: "boot-slow",
    title: "A boot takes minutes longer",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      if (node === undefined) return undefined;
      return { kind: "boot-slow", node, ms: 60_000 * (1 + random.integer(20)) };
    },
  },
  nodeFault("node-stays-down", "A node that goes down stays down", { arm }),
  // It serves only the maintenance service, with a certificate that no talosconfig trusts (v1.12.0
  // internal/app/maintenance/server.go).
  nodeFault("maintenance-mode", "A node comes back without its configuration", { arm }),
  nodeFault("pull-stalls", "An image pull stops making progress"),
  nodeFault("pull-fails", "The registry rejects the node's image pulls"),
  // The reference depends on the upgrade request, so this fault cannot be generated from the cluster alone.
  {
    kind: "image-missing",
    title: "The registry does not have an image",
    draw: () => undefined,
  },
  plainFault("factory-unreachable", "The upgrader cannot reach the factory or the registries"),
];

/** How much longer this boot of the node takes, in milliseconds. */
export function bootDelayOf(sim: SimulatedCluster, node: string): number {
  return triggerFaultOn(sim, "boot-slow", node)?.ms ?? 0;
}

/** Go's TLS error for a node in maintenance mode, or undefined for other nodes. */
export function maintenanceTlsError({ stage }: SimulatedNode): string | undefined {
  if (stage !== "maintenance") return undefined;
  return "authentication handshake failed: tls: failed to verify certificate: x509: certificate signed by unknown authority";
}

export function isImageMissing(sim: SimulatedCluster, reference: string): boolean {
  for (const fault of armedOf(sim, "image-missing")) {
    if (fault.reference !== reference) continue;
    countFired(sim, fault);
    return true;
  }
  return false;
}

/** Whether a request to the factory or a registry fails now. */
export function isFactoryUnreachable(sim: SimulatedCluster): boolean {
  return triggerFault(sim, "factory-unreachable") !== undefined;
}

/** Talos' image pull timeout, in milliseconds (v1.13.0 internal/pkg/containers/image/image.go). */
export const pullTimeout = 1_200_000;
