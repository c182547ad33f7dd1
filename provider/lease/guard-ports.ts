import { UpgradeError } from "../errors/upgrade-error";
import { attemptMark, fallbackMark } from "../model/fallback";
import { cordonMark } from "../model/node";
import type { Clock, KubernetesApi, Ports, Reporter, Talosctl } from "../ports";
import { waitFor } from "../verify/wait-for";
import type { Holding } from "./hold-lease";
import type { Marks } from "./lease-record";

/** Evictions and annotations follow each other fast; a lease that was renewed so shortly before is still ours. */
const freshMs = 5_000;
/** Longest wait for the Kubernetes API before a command that would go without it. */
const patienceMs = 600_000;
const intervalMs = 5_000;

/**
 * Told of the marks on a Node that the record of the run must have: before they are set, and after they are taken off.
 */
export type NoteMarks = (node: string, marks: Marks) => void;

/**
 * The ports of a run that holds the lease: nothing that changes the cluster is sent before it is proven that the lease
 * is still ours and has the record of it. Reads pass.
 *
 * Changes throw, beside their own errors, UpgradeError LEASE_LOST and, where talosctl would go without the Kubernetes
 * API, LEASE_UNPROVEN.
 */
export function guardPorts(ports: Ports, holding: Holding, note: NoteMarks): Ports {
  return {
    ...ports,
    kubernetes: guardKubernetes(ports.kubernetes, holding, note),
    talosctl: guardTalosctl(ports, holding),
  };
}

function guardKubernetes(
  kubernetes: KubernetesApi,
  holding: Holding,
  note: NoteMarks,
): KubernetesApi {
  const { inFlight } = holding;
  // Sent and not answered: it may still come true.
  const sent = async <T>(what: string, freshness: number, send: () => Promise<T>): Promise<T> => {
    await holding.prove(freshness);
    holding.unsettled.add(what);
    try {
      return await send();
    } finally {
      holding.unsettled.delete(what);
    }
  };
  const marking = async (
    node: string,
    annotations: Annotations,
    write: () => Promise<void>,
  ): Promise<void> => {
    const marks = marksIn(annotations);
    note(node, marks.set);
    await write();
    note(node, marks.removed);
    if (annotations[cordonMark] === null) settle(holding, node);
  };
  return {
    ...kubernetes,
    patchNode: (node, patch) =>
      marking(node, patch.annotations, async () => {
        if (typeof patch.annotations[cordonMark] === "string") inFlight.add(node);
        await sent(`a change of ${node}`, 0, () => kubernetes.patchNode(node, patch));
      }),
    annotateNode: (node, annotations) =>
      marking(node, annotations, () =>
        sent(`a change of ${node}`, freshMs, () => kubernetes.annotateNode(node, annotations)),
      ),
    evict: (pod) =>
      sent(`the eviction of ${pod.namespace}/${pod.name}`, freshMs, () => kubernetes.evict(pod)),
    deletePod: (pod) =>
      sent(`the deletion of ${pod.namespace}/${pod.name}`, freshMs, () =>
        kubernetes.deletePod(pod),
      ),
  };
}

type Annotations = Readonly<Record<string, string | null>>;

const names = [
  ["cordon", cordonMark],
  ["attempt", attemptMark],
  ["fallback", fallbackMark],
] as const;

function marksIn(annotations: Annotations): { readonly set: Marks; readonly removed: Marks } {
  const found = names.flatMap(([name, mark]) => {
    const value = annotations[mark];
    return value === undefined ? [] : [{ name, value }];
  });
  const set = found.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const]));
  const removed = found.filter(({ value }) => value === null);
  return {
    set: Object.fromEntries(set),
    removed: Object.fromEntries(removed.map(({ name }) => [name, undefined])),
  };
}

/**
 * A node whose cordon is lifted is through. What was told to boot is known by its address only, so that it counts until
 * all are.
 */
function settle({ inFlight, unsettled }: Holding, node: string): void {
  inFlight.delete(node);
  if (inFlight.size === 0) unsettled.clear();
}

function guardTalosctl(ports: Ports, holding: Holding): Talosctl {
  const { talosctl } = ports;
  const guarded = async <T>(what: string, run: () => Promise<T>): Promise<T> => {
    holding.inFlight.add(what);
    try {
      await proveOrWait(ports, holding);
      holding.unsettled.add(what);
      return await run();
    } finally {
      holding.inFlight.delete(what);
      holding.unsettled.delete(what);
    }
  };
  return {
    ...talosctl,
    upgrade: (command, options) =>
      guarded(`Talos on ${command.node}`, () => {
        // The boot goes on when talosctl has ended.
        holding.unsettled.add(`the boot of ${command.node}`);
        return talosctl.upgrade(command, options);
      }),
    upgradeKubernetes: (command, options) =>
      guarded(`Kubernetes to ${command.to}`, () => talosctl.upgradeKubernetes(command, options)),
    forfeitLeadership: (node, options) =>
      guarded(`etcd's leadership on ${node}`, () => talosctl.forfeitLeadership(node, options)),
    pullImage: async (node, image, options) => {
      await holding.prove(freshMs);
      return talosctl.pullImage(node, image, options);
    },
  };
}

/**
 * Proves the lease before something that would go without the Kubernetes API, and waits for that API.
 *
 * @throws UpgradeError LEASE_LOST, LEASE_UNPROVEN.
 */
export async function proveOrWait(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  holding: Holding,
): Promise<void> {
  const result = await waitFor(ports, {
    what: "proof that this run still holds the lease of the cluster",
    deadlineMs: patienceMs,
    intervalMs,
    look: async () => {
      await holding.prove(0);
      return { kind: "passed", value: undefined };
    },
  });
  if (result.kind === "passed") return;
  throw new UpgradeError("LEASE_UNPROVEN", { values: { reason: result.lastAnswer } });
}
