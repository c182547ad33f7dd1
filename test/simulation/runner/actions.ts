import { lockMark } from "../../../provider/model/node";
import { memberOf, moveLeaderTo } from "../../../simulator/cluster/etcd/membership";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { SimulatedCluster, SimulatedChange } from "../../../simulator/cluster/types";
import { joinWorker } from "../../../simulator/cluster/node/join-and-leave";
import { actAs } from "../../../simulator/cluster/record";
import { barePod, plantObjects } from "../../../simulator/cluster/defects/workload-defects";
import { internalsOf, requestReconcile } from "../../../simulator/cluster/internals";
import { setService } from "../../../simulator/cluster/node/services";
import { ClusterError } from "../../../simulator/cluster/cluster-error";
import type { Deed } from "../scenario/scenario";

/** What people do to our processes. */
export interface Hands {
  /** Starts the same upgrade from another folder. It waits this long for the lease. */
  readonly startAnother: (waitSeconds: number) => void;
  /** Presses Ctrl-C once for the running process. */
  readonly interrupt: () => void;
}

/** Undoes a deed. */
type Undo = () => void;

const nothing: Undo = () => undefined;

type DeedOf<Kind extends Deed["kind"]> = Extract<Deed, { readonly kind: Kind }>;

/** Does the deed now, or as soon as Kubernetes accepts it: people get the same refusals as we do. */
export function doDeed(sim: SimulatedCluster, deed: Deed, hands: Hands): Undo {
  switch (deed.kind) {
    case "lock":
      return lock(sim, deed.node, deed.reason);
    case "keep-node":
      return keepNode(sim, deed);
    case "label":
      return label(sim, deed.node, deed.pool);
    case "budget":
      return addBudget(sim, deed);
    case "bare-pod":
      return addBarePod(sim, deed.node);
    case "sticky-pod":
      return keepPod(sim, deed);
    case "diagnostic":
      return reportProblem(sim, deed.node);
    case "sick-service":
      return sickenService(sim, deed);
    case "unready-pods":
      return keepUnready(sim, deed.prefix);
    case "leader-again":
      return leadAgain(sim, deed);
    case "growing-pool":
      return growPool(sim, deed);
    case "broken-lease":
      breakLease(sim, deed.by);
      return nothing;
    case "second-engine":
      hands.startAnother(deed.waitSeconds);
      return nothing;
    case "interrupt":
      hands.interrupt();
      return nothing;
    case "closed-folder":
      // `withClosedFolder` asks the schedule whether this deed is under way.
      return nothing;
  }
}

function lock(sim: SimulatedCluster, node: string, reason: string): Undo {
  const giveUp = annotate(sim, node, { [lockMark]: reason });
  return () => {
    giveUp();
    annotate(sim, node, { [lockMark]: undefined });
  };
}

function label(sim: SimulatedCluster, node: string, pool: string): Undo {
  changeNode(sim, node, (found) => ({
    ...found,
    metadata: { ...found.metadata, labels: { ...found.metadata.labels, pool } },
  }));
  return nothing;
}

function annotate(
  sim: SimulatedCluster,
  node: string,
  change: Readonly<Record<string, string | undefined>>,
): Undo {
  return changeNode(sim, node, (found) => {
    const all = Object.entries({ ...found.metadata.annotations, ...change });
    const annotations = Object.fromEntries(
      all.flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
    );
    return { ...found, metadata: { ...found.metadata, annotations } };
  });
}

function changeNode(
  sim: SimulatedCluster,
  node: string,
  change: (found: KubernetesObject) => KubernetesObject,
): Undo {
  return doAs(sim, "operator", () => {
    const found = sim.kubernetes.get("Node", undefined, node);
    if (found !== undefined) sim.kubernetes.update(change(found));
  });
}

/** Objects each time we cordon the node: locks it or uncordons it. */
function keepNode(sim: SimulatedCluster, { node, by, afterMs }: DeedOf<"keep-node">): Undo {
  const timers: { cancel(): void }[] = [];
  const speak = (): void => {
    const giveUp =
      by === "lock"
        ? annotate(sim, node, { [lockMark]: "it is needed now" })
        : changeNode(sim, node, (found) => ({
            ...found,
            spec: { ...(found.spec as object), unschedulable: false },
          }));
    timers.push({ cancel: giveUp });
  };
  const onChange = (change: SimulatedChange): void => {
    if (change.kind !== "log" || change.entry.by !== undefined) return;
    if (change.entry.node !== node || change.entry.action !== "cordon") return;
    timers.push(sim.clock.after(afterMs, speak));
  };
  sim.listeners.add(onChange);
  return () => {
    sim.listeners.delete(onChange);
    for (const timer of timers) timer.cancel();
    if (by === "lock") annotate(sim, node, { [lockMark]: undefined });
  };
}

function reportProblem(sim: SimulatedCluster, name: string): Undo {
  const node = sim.nodes.get(name);
  const problem = { message: "kubelet CSR not approved", details: [] };
  node?.diagnostics.push(problem);
  return () => {
    if (node !== undefined) node.diagnostics = node.diagnostics.filter((one) => one !== problem);
  };
}

function leadAgain(sim: SimulatedCluster, { node, afterMs }: DeedOf<"leader-again">): Undo {
  let timer: { cancel(): void } | undefined;
  const onChange = (change: SimulatedChange): void => {
    const { entry } = change.kind === "log" ? change : { entry: undefined };
    if (entry?.action !== "forfeit-leadership" || entry.node !== node) return;
    timer = sim.clock.after(afterMs, () => {
      const member = memberOf(sim, node);
      if (member !== undefined) moveLeaderTo(sim, member);
    });
  };
  sim.listeners.add(onChange);
  return () => {
    sim.listeners.delete(onChange);
    timer?.cancel();
  };
}

/** This holder never renews the lease. */
const thief = "eve@desk, stack x, process 2, run thief";

/** Removes the holder of a running upgrade from the lease, or replaces it. */
function breakLease(sim: SimulatedCluster, by: "unlock" | "theft"): void {
  tryAs(sim, "operator", () => {
    for (const lease of sim.kubernetes.list("Lease")) {
      const { holderIdentity, ...others } = lease.spec as { readonly holderIdentity?: string };
      if (holderIdentity === undefined) continue;
      const spec = by === "unlock" ? others : { ...others, holderIdentity: thief };
      sim.kubernetes.update({ ...lease, spec });
    }
  });
}

/** Largest number of machines that join. */
const largest = 24;

/** New machines get the system that the worker has now. They stay after the deed. */
function growPool(sim: SimulatedCluster, { worker, everyMs }: DeedOf<"growing-pool">): Undo {
  const now = sim.nodes.get(worker);
  const model = now === undefined ? undefined : { ...now, kubelet: { ...now.kubelet } };
  let timer: { cancel(): void } | undefined;
  let number = 0;
  const grow = (): void => {
    number += 1;
    actAs(sim, "operator", () => joinWorker(sim, `demo-pool-${String(number)}`, model));
    if (number < largest) timer = sim.clock.after(everyMs, grow);
  };
  timer = sim.clock.after(everyMs, grow);
  return () => timer?.cancel();
}

const program = "another program";

/** A second budget for the pods of a workload. */
function addBudget(sim: SimulatedCluster, { workload, minAvailable }: DeedOf<"budget">): Undo {
  return plantObjects(sim, [budget({ name: `also-${workload}`, app: workload, minAvailable })]);
}

/** A running pod without a controller. */
function addBarePod(sim: SimulatedCluster, node: string): Undo {
  const place = sim.nodes.get(node);
  if (place === undefined) return () => undefined;
  return plantObjects(sim, [barePod(`by-hand-${node}`, place)]);
}

/** A program keeps a pod on the node without the scheduler. The pod's budget allows every eviction. */
function keepPod(sim: SimulatedCluster, { node, everyMs }: DeedOf<"sticky-pod">): Undo {
  const name = `sticky-${node}`;
  const clear = plantObjects(sim, [budget({ name, app: name, minAvailable: 0 })]);
  let timer: { cancel(): void } | undefined;
  let number = 0;
  const look = (): void => {
    number += 1;
    put(sim, node, `${name}-${String(number)}`);
    timer = sim.clock.after(everyMs, look);
  };
  look();
  return () => {
    timer?.cancel();
    clear();
    remove(sim, name);
  };
}

/** Only if none of its pods is left. */
function put(sim: SimulatedCluster, node: string, name: string): void {
  const place = sim.nodes.get(node);
  if (place?.isUp !== true) return;
  const app = `sticky-${node}`;
  tryAs(sim, program, () => {
    if (podsOf(sim, app).length > 0) return;
    const pod = barePod(name, place);
    sim.kubernetes.create({ ...pod, metadata: { ...pod.metadata, labels: { app } } });
  });
}

function remove(sim: SimulatedCluster, app: string): void {
  doAs(sim, program, () => {
    for (const { metadata } of podsOf(sim, app))
      sim.kubernetes.delete("Pod", metadata.namespace, metadata.name);
  });
}

function podsOf(sim: SimulatedCluster, app: string): readonly KubernetesObject[] {
  return sim.kubernetes
    .list("Pod", "default")
    .filter(({ metadata }) => metadata.labels?.["app"] === app);
}

function budget(wanted: { name: string; app: string; minAvailable: number }): KubernetesObject {
  const { name, app, minAvailable } = wanted;
  return {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { name, namespace: "default" },
    spec: { minAvailable, selector: { matchLabels: { app } } },
  };
}

/** A reboot heals the service too. */
function sickenService(
  sim: SimulatedCluster,
  { node: name, service: id }: DeedOf<"sick-service">,
): Undo {
  const node = sim.nodes.get(name);
  const { bootId } = node ?? {};
  const set = (healthy: boolean): void => {
    if (node?.bootId !== bootId || node?.services.get(id)?.state !== "Running") return;
    setService(sim, node, { id, state: "Running", healthy });
  };
  set(false);
  return () => {
    set(true);
  };
}

/** Only the existing pods. Their replacements become ready. */
export function keepUnready(sim: SimulatedCluster, prefix: string): Undo {
  const { store, podReadyAt } = internalsOf(sim);
  const uids = store
    .peekAll("Pod", "kube-system")
    .filter(({ metadata }) => metadata.name.startsWith(prefix))
    .map(({ metadata }) => metadata.uid ?? "");
  const readyFrom = (at: number): void => {
    for (const uid of uids) podReadyAt.set(uid, at);
    requestReconcile(sim);
  };
  readyFrom(Number.POSITIVE_INFINITY);
  return () => {
    readyFrom(0);
  };
}

/** Acts under this name. False if Kubernetes refuses. */
function tryAs(sim: SimulatedCluster, actor: string, act: () => void): boolean {
  try {
    actAs(sim, actor, act);
    return true;
  } catch (error) {
    if (error instanceof ClusterError) return false;
    throw error;
  }
}

const patienceMs = 30_000;

/** Repeats the act until Kubernetes accepts it or the deed is undone. */
function doAs(sim: SimulatedCluster, actor: string, act: () => void): Undo {
  let timer: { cancel(): void } | undefined;
  const attempt = (): void => {
    if (!tryAs(sim, actor, act)) timer = sim.clock.after(patienceMs, attempt);
  };
  attempt();
  return () => timer?.cancel();
}
