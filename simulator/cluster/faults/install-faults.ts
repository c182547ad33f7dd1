import { releaseBoot } from "../internals";
import type { SimulatedCluster, SimulatedNode } from "../types";
import {
  armedOf,
  drawNode,
  type FaultEntry,
  nodeFault,
  noteFired,
  plainFault,
  strikes,
  strikesAnywhere,
} from "./armed";

/** A held machine boots when its fault is lifted. */
const arm =
  (sim: SimulatedCluster, { node }: { readonly node: string }) =>
  () => {
    releaseBoot(sim, node);
  };

/** What goes wrong with installer, boot and images. */
export const installFaults: readonly FaultEntry[] = [
  // v1.13.0 cmd/installer/pkg/install/install.go: it exits with 1 when the boot assets cannot be written.
  nodeFault("installer-fails", "The installer fails before it has written the other slot"),
  // The same file: META is written and the disk synchronised after the boot loader. The legacy sequence reverts then
  // (v1.12.0 …/revert.go); on the lifecycle path the switched slot stays (v1.13.0 internal/app/lifecycle/lifecycle.go).
  nodeFault("installer-fails-late", "The installer fails after it has switched the slot"),
  // talos.md §0.5 and §2.2: neither exit code nor stream say what will boot.
  nodeFault("upgrade-exits-without-doing", "An upgrade reports success and installs nothing"),
  // A registry that serves another image under the same name (image-factory docs/api.md; talos.md §9.3).
  nodeFault("extensions-lost", "What is installed has none of its extensions"),
  nodeFault("another-schematic", "What is installed was built from the empty schematic"),
  // talos.md §2.4: the boot loader tries the new entry once.
  nodeFault("boot-fallback", "A freshly installed system does not boot, and the old slot does"),
  // Firmware that checks its memory for minutes, or a disk that is checked.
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
  // It serves the maintenance service only, with a certificate that no talosconfig knows (v1.12.0
  // internal/app/maintenance/server.go).
  nodeFault("maintenance-mode", "A node comes back without its configuration", { arm }),
  nodeFault("pull-stalls", "A pull makes no progress any more"),
  // v1.13.0 internal/pkg/containers/image/image.go: what the registry answers ends the pull.
  nodeFault("pull-fails", "The registry refuses the node what it pulls"),
  // Its reference is that of a request, so it cannot be drawn from the world alone.
  {
    kind: "image-missing",
    title: "The registry does not know a reference",
    draw: () => undefined,
  },
  plainFault("factory-unreachable", "Factory and registries cannot be reached from where we run"),
];

/** How much longer this boot of the node takes, in milliseconds. */
export function bootDelayOf(sim: SimulatedCluster, node: string): number {
  return strikes(sim, "boot-slow", node)?.ms ?? 0;
}

/** What Go's TLS says of a node in maintenance; undefined for others. */
export function strangeCertificateOf({ stage }: SimulatedNode): string | undefined {
  if (stage !== "maintenance") return undefined;
  return "authentication handshake failed: tls: failed to verify certificate: x509: certificate signed by unknown authority";
}

export function isImageMissing(sim: SimulatedCluster, reference: string): boolean {
  for (const fault of armedOf(sim, "image-missing")) {
    if (fault.reference !== reference) continue;
    noteFired(sim, fault);
    return true;
  }
  return false;
}

/** True when the caller who asks a factory or a registry now gets no answer. */
export function isFactoryUnreachable(sim: SimulatedCluster): boolean {
  return strikesAnywhere(sim, "factory-unreachable") !== undefined;
}

/** When Talos gives a pull up, in milliseconds (v1.13.0 internal/pkg/containers/image/image.go). */
export const pullTimeout = 1_200_000;
