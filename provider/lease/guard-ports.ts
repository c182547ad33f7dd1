import { UpgradeError } from "../errors/upgrade-error";
import { attemptAnnotation, fallbackAnnotation } from "../model/fallback";
import { cordonAnnotation } from "../model/node";
import {
  isPortError,
  type Clock,
  type KubernetesApi,
  type Ports,
  type Reporter,
  type Talosctl,
  type TalosApi,
  type CommandOptions,
} from "../ports";
import { withRetry } from "../verify/wait-for";
import type { HeldLease } from "./hold-lease";
import type { AnnotationChanges } from "../state/next-record";

/** Evictions and annotations come in bursts. A Lease renewed this recently is not renewed again for them. */
const freshMs = 5_000;
/** How long to wait for the Kubernetes API before a command that does not itself need it. */
const apiTimeoutMs = 600_000;

/**
 * Called with the Node annotations that the run record must include: before they are set, and after they are removed.
 */
export type RecordAnnotations = (node: string, changes: AnnotationChanges) => void;

/**
 * Wraps the ports of a run that holds the Lease. Before each mutation it verifies that the Lease is still held and
 * carries the current run record. Reads and Events are not affected.
 *
 * In addition to their own errors, mutations throw UpgradeError LEASE_LOST, and talosctl commands LEASE_UNPROVEN.
 */
export function guardPorts(
  ports: Ports,
  heldLease: HeldLease,
  recordAnnotations: RecordAnnotations,
): Ports {
  return {
    ...ports,
    kubernetes: guardKubernetes(ports.kubernetes, heldLease, recordAnnotations),
    talos: guardTalos(ports.talos, heldLease),
    talosctl: guardTalosctl(ports, heldLease),
  };
}

function guardKubernetes(
  kubernetes: KubernetesApi,
  heldLease: HeldLease,
  recordAnnotations: RecordAnnotations,
): KubernetesApi {
  const { operations } = heldLease;
  const tainted = new Set<string>();
  // A request without a response may still take effect.
  const guarded = async <T>(
    what: string,
    freshness: number,
    send: () => Promise<T>,
  ): Promise<T> => {
    await heldLease.verify(freshness);
    heldLease.unconfirmed.add(what);
    try {
      return await send();
    } finally {
      heldLease.unconfirmed.delete(what);
    }
  };
  const withRecordedAnnotations = async (
    node: string,
    annotations: Annotations,
    write: () => Promise<void>,
  ): Promise<void> => {
    const changes = trackedChanges(annotations);
    recordAnnotations(node, changes.set);
    await write().catch((error: unknown) => {
      // The record holds the version of a removed node for as long as it has that node's fallback.
      if (isPortError(error, "not-found") && "fallback" in changes.removed)
        recordAnnotations(node, { fallback: undefined });
      throw error;
    });
    recordAnnotations(node, changes.removed);
    if (annotations[cordonAnnotation] === null) settle(heldLease, node);
  };
  return {
    ...kubernetes,
    patchNode: (node, patch) =>
      withRecordedAnnotations(node, patch.annotations, async () => {
        if (typeof patch.annotations[cordonAnnotation] === "string") operations.add(node);
        await guarded(`a change of ${node}`, 0, () => kubernetes.patchNode(node, patch));
      }),
    annotateNode: (node, annotations, labels) =>
      withRecordedAnnotations(node, annotations, () =>
        guarded(`a change of ${node}`, freshMs, () =>
          kubernetes.annotateNode(node, annotations, labels),
        ),
      ),
    setNodeTaint: async (node, taint, state) => {
      tainted.add(node);
      recordAnnotations(node, { hasTaints: true });
      await guarded(`a change of the taints of ${node}`, freshMs, () =>
        kubernetes.setNodeTaint(node, taint, state),
      );
      if (state === "absent") tainted.delete(node);
      recordAnnotations(node, { hasTaints: tainted.size > 0 });
    },
    replaceObject: (object, manager) =>
      guarded(`a change of a ${String(object["kind"])}`, freshMs, () =>
        kubernetes.replaceObject(object, manager),
      ),
    applyAsTalos: (object) =>
      guarded(`a change of a ${String(object["kind"])}`, freshMs, () =>
        kubernetes.applyAsTalos(object),
      ),
    evict: (pod) =>
      guarded(`the eviction of ${pod.namespace}/${pod.name}`, freshMs, () => kubernetes.evict(pod)),
    setPodDetached: (pod, isDetached) =>
      guarded(`a change of ${pod.namespace}/${pod.name}`, freshMs, () =>
        kubernetes.setPodDetached(pod, isDetached),
      ),
    createProbePod: (pod) =>
      guarded(`the creation of a pod on ${pod.node}`, freshMs, () =>
        kubernetes.createProbePod(pod),
      ),
    deletePod: (pod) =>
      guarded(`the deletion of ${pod.namespace}/${pod.name}`, freshMs, () =>
        kubernetes.deletePod(pod),
      ),
  };
}

type Annotations = Readonly<Record<string, string | null>>;

const names = [
  ["cordon", cordonAnnotation],
  ["attempt", attemptAnnotation],
  ["fallback", fallbackAnnotation],
] as const;

function trackedChanges(annotations: Annotations): Record<"set" | "removed", AnnotationChanges> {
  const set: Record<string, string> = {};
  const removed: Record<string, undefined> = {};
  for (const [name, key] of names) {
    const value = annotations[key];
    if (value === null) removed[name] = undefined;
    else if (value !== undefined) set[name] = value;
  }
  return { set, removed };
}

/**
 * A node is done once its cordon is removed. Reboots are tracked by address, so they are cleared when all nodes are
 * done.
 */
function settle({ operations, unconfirmed }: HeldLease, node: string): void {
  operations.delete(node);
  if (operations.size === 0) unconfirmed.clear();
}

function guardTalos(talos: TalosApi, heldLease: HeldLease): TalosApi {
  return {
    ...talos,
    install: async (node, image, options) => {
      await heldLease.verify(0);
      // The installer continues if the call ends early.
      heldLease.unconfirmed.add(`Talos on ${node}`);
      return talos.install(node, image, options);
    },
  };
}

function guardTalosctl(ports: Ports, heldLease: HeldLease): Talosctl {
  const { talosctl } = ports;
  const guarded = async <T>(
    what: string,
    run: () => Promise<T>,
    { withoutLease = false }: Pick<CommandOptions, "withoutLease"> = {},
  ): Promise<T> => {
    heldLease.operations.add(what);
    try {
      if (!withoutLease) await verifyLeaseOrWait(ports, heldLease);
      heldLease.unconfirmed.add(what);
      return await run();
    } finally {
      heldLease.operations.delete(what);
      heldLease.unconfirmed.delete(what);
    }
  };
  return {
    ...talosctl,
    upgrade: (command, options) =>
      guarded(`Talos on ${command.node}`, () => {
        // The boot continues after talosctl has exited.
        heldLease.unconfirmed.add(`the boot of ${command.node}`);
        return talosctl.upgrade(command, options);
      }),
    reboot: (command, options) =>
      guarded(
        `the reboot of ${command.node}`,
        () => {
          heldLease.unconfirmed.add(`the boot of ${command.node}`);
          return talosctl.reboot(command, options);
        },
        options,
      ),
    stageConfiguration: (node, text, options) =>
      guarded(
        `the configuration of ${node}`,
        () => talosctl.stageConfiguration(node, text, options),
        options,
      ),
    applyConfiguration: (node, text, options) =>
      guarded(
        `the configuration of ${node}`,
        () => talosctl.applyConfiguration(node, text, options),
        options,
      ),
    patchConfiguration: (node, patch, options) =>
      guarded(
        `the configuration of ${node}`,
        () => talosctl.patchConfiguration(node, patch, options),
        options,
      ),
    upgradeKubernetes: (command, options) =>
      guarded(`Kubernetes to ${command.to}`, () => talosctl.upgradeKubernetes(command, options)),
    forfeitLeadership: (node, options) =>
      guarded(`etcd's leadership on ${node}`, () => talosctl.forfeitLeadership(node, options)),
    pullImage: async (node, image, options) => {
      if (options.withoutLease !== true) await heldLease.verify(freshMs);
      return talosctl.pullImage(node, image, options);
    },
  };
}

/**
 * Verifies the Lease before an operation that does not itself need the Kubernetes API, waiting for the API if
 * necessary.
 *
 * @throws UpgradeError LEASE_LOST, LEASE_UNPROVEN.
 */
export async function verifyLeaseOrWait(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  heldLease: HeldLease,
): Promise<void> {
  await withRetry(ports, {
    what: "confirmation that this run still owns the cluster's Lease",
    deadlineMs: apiTimeoutMs,
    request: () => heldLease.verify(0),
    error: (reason) => new UpgradeError("LEASE_UNPROVEN", { values: { reason } }),
  });
}
