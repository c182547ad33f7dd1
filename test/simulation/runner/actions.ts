import { lockMark } from "../../../provider/model/node";
import { memberOf, moveLeaderTo } from "../../../simulator/cluster/etcd/membership";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { World, WorldChange } from "../../../simulator/cluster/types";
import { joinWorker } from "../../../simulator/cluster/node/join-and-leave";
import { actAs } from "../../../simulator/cluster/record";
import { barePod, plantObjects } from "../../../simulator/cluster/defects/workload-defects";
import { internalsOf, requestReconcile } from "../../../simulator/cluster/internals";
import { setService } from "../../../simulator/cluster/node/services";
import { WorldError } from "../../../simulator/cluster/cluster-error";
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
export function doDeed(world: World, deed: Deed, hands: Hands): Undo {
  switch (deed.kind) {
    case "lock":
      return lock(world, deed.node, deed.reason);
    case "keep-node":
      return keepNode(world, deed);
    case "label":
      return label(world, deed.node, deed.pool);
    case "budget":
      return addBudget(world, deed);
    case "bare-pod":
      return addBarePod(world, deed.node);
    case "sticky-pod":
      return keepPod(world, deed);
    case "diagnostic":
      return reportProblem(world, deed.node);
    case "sick-service":
      return sickenService(world, deed);
    case "unready-pods":
      return keepUnready(world, deed.prefix);
    case "leader-again":
      return leadAgain(world, deed);
    case "growing-pool":
      return growPool(world, deed);
    case "broken-lease":
      breakLease(world, deed.by);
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

function lock(world: World, node: string, reason: string): Undo {
  const giveUp = annotate(world, node, { [lockMark]: reason });
  return () => {
    giveUp();
    annotate(world, node, { [lockMark]: undefined });
  };
}

function label(world: World, node: string, pool: string): Undo {
  changeNode(world, node, (found) => ({
    ...found,
    metadata: { ...found.metadata, labels: { ...found.metadata.labels, pool } },
  }));
  return nothing;
}

function annotate(
  world: World,
  node: string,
  change: Readonly<Record<string, string | undefined>>,
): Undo {
  return changeNode(world, node, (found) => {
    const all = Object.entries({ ...found.metadata.annotations, ...change });
    const annotations = Object.fromEntries(
      all.flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
    );
    return { ...found, metadata: { ...found.metadata, annotations } };
  });
}

function changeNode(
  world: World,
  node: string,
  change: (found: KubernetesObject) => KubernetesObject,
): Undo {
  return doAs(world, "operator", () => {
    const found = world.kubernetes.get("Node", undefined, node);
    if (found !== undefined) world.kubernetes.update(change(found));
  });
}

/** Objects each time we cordon the node: locks it or uncordons it. */
function keepNode(world: World, { node, by, afterMs }: DeedOf<"keep-node">): Undo {
  const timers: { cancel(): void }[] = [];
  const speak = (): void => {
    const giveUp =
      by === "lock"
        ? annotate(world, node, { [lockMark]: "it is needed now" })
        : changeNode(world, node, (found) => ({
            ...found,
            spec: { ...(found.spec as object), unschedulable: false },
          }));
    timers.push({ cancel: giveUp });
  };
  const onChange = (change: WorldChange): void => {
    if (change.kind !== "log" || change.entry.by !== undefined) return;
    if (change.entry.node !== node || change.entry.action !== "cordon") return;
    timers.push(world.clock.after(afterMs, speak));
  };
  world.listeners.add(onChange);
  return () => {
    world.listeners.delete(onChange);
    for (const timer of timers) timer.cancel();
    if (by === "lock") annotate(world, node, { [lockMark]: undefined });
  };
}

function reportProblem(world: World, name: string): Undo {
  const node = world.nodes.get(name);
  const problem = { message: "kubelet CSR not approved", details: [] };
  node?.diagnostics.push(problem);
  return () => {
    if (node !== undefined) node.diagnostics = node.diagnostics.filter((one) => one !== problem);
  };
}

function leadAgain(world: World, { node, afterMs }: DeedOf<"leader-again">): Undo {
  let timer: { cancel(): void } | undefined;
  const onChange = (change: WorldChange): void => {
    const { entry } = change.kind === "log" ? change : { entry: undefined };
    if (entry?.action !== "forfeit-leadership" || entry.node !== node) return;
    timer = world.clock.after(afterMs, () => {
      const member = memberOf(world, node);
      if (member !== undefined) moveLeaderTo(world, member);
    });
  };
  world.listeners.add(onChange);
  return () => {
    world.listeners.delete(onChange);
    timer?.cancel();
  };
}

/** This holder never renews the lease. */
const thief = "eve@desk, stack x, process 2, run thief";

/** Removes the holder of a running upgrade from the lease, or replaces it. */
function breakLease(world: World, by: "unlock" | "theft"): void {
  tryAs(world, "operator", () => {
    for (const lease of world.kubernetes.list("Lease")) {
      const { holderIdentity, ...others } = lease.spec as { readonly holderIdentity?: string };
      if (holderIdentity === undefined) continue;
      const spec = by === "unlock" ? others : { ...others, holderIdentity: thief };
      world.kubernetes.update({ ...lease, spec });
    }
  });
}

/** Largest number of machines that join. */
const largest = 24;

/** New machines get the system that the worker has now. They stay after the deed. */
function growPool(world: World, { worker, everyMs }: DeedOf<"growing-pool">): Undo {
  const now = world.nodes.get(worker);
  const model = now === undefined ? undefined : { ...now, kubelet: { ...now.kubelet } };
  let timer: { cancel(): void } | undefined;
  let number = 0;
  const grow = (): void => {
    number += 1;
    actAs(world, "operator", () => joinWorker(world, `demo-pool-${String(number)}`, model));
    if (number < largest) timer = world.clock.after(everyMs, grow);
  };
  timer = world.clock.after(everyMs, grow);
  return () => timer?.cancel();
}

const program = "another program";

/** A second budget for the pods of a workload. */
function addBudget(world: World, { workload, minAvailable }: DeedOf<"budget">): Undo {
  return plantObjects(world, [budget({ name: `also-${workload}`, app: workload, minAvailable })]);
}

/** A running pod without a controller. */
function addBarePod(world: World, node: string): Undo {
  const place = world.nodes.get(node);
  if (place === undefined) return () => undefined;
  return plantObjects(world, [barePod(`by-hand-${node}`, place)]);
}

/** A program keeps a pod on the node without the scheduler. The pod's budget allows every eviction. */
function keepPod(world: World, { node, everyMs }: DeedOf<"sticky-pod">): Undo {
  const name = `sticky-${node}`;
  const lift = plantObjects(world, [budget({ name, app: name, minAvailable: 0 })]);
  let timer: { cancel(): void } | undefined;
  let number = 0;
  const look = (): void => {
    number += 1;
    put(world, node, `${name}-${String(number)}`);
    timer = world.clock.after(everyMs, look);
  };
  look();
  return () => {
    timer?.cancel();
    lift();
    remove(world, name);
  };
}

/** Only if none of its pods is left. */
function put(world: World, node: string, name: string): void {
  const place = world.nodes.get(node);
  if (place?.isUp !== true) return;
  const app = `sticky-${node}`;
  tryAs(world, program, () => {
    if (podsOf(world, app).length > 0) return;
    const pod = barePod(name, place);
    world.kubernetes.create({ ...pod, metadata: { ...pod.metadata, labels: { app } } });
  });
}

function remove(world: World, app: string): void {
  doAs(world, program, () => {
    for (const { metadata } of podsOf(world, app))
      world.kubernetes.delete("Pod", metadata.namespace, metadata.name);
  });
}

function podsOf(world: World, app: string): readonly KubernetesObject[] {
  return world.kubernetes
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
function sickenService(world: World, { node: name, service: id }: DeedOf<"sick-service">): Undo {
  const node = world.nodes.get(name);
  const { bootId } = node ?? {};
  const set = (healthy: boolean): void => {
    if (node?.bootId !== bootId || node?.services.get(id)?.state !== "Running") return;
    setService(world, node, { id, state: "Running", healthy });
  };
  set(false);
  return () => {
    set(true);
  };
}

/** Only the existing pods. Their replacements become ready. */
export function keepUnready(world: World, prefix: string): Undo {
  const { store, podReadyAt } = internalsOf(world);
  const uids = store
    .peekAll("Pod", "kube-system")
    .filter(({ metadata }) => metadata.name.startsWith(prefix))
    .map(({ metadata }) => metadata.uid ?? "");
  const readyFrom = (at: number): void => {
    for (const uid of uids) podReadyAt.set(uid, at);
    requestReconcile(world);
  };
  readyFrom(Number.POSITIVE_INFINITY);
  return () => {
    readyFrom(0);
  };
}

/** Acts under this name. False if Kubernetes refuses. */
function tryAs(world: World, actor: string, act: () => void): boolean {
  try {
    actAs(world, actor, act);
    return true;
  } catch (error) {
    if (error instanceof WorldError) return false;
    throw error;
  }
}

const patienceMs = 30_000;

/** Repeats the act until Kubernetes accepts it or the deed is undone. */
function doAs(world: World, actor: string, act: () => void): Undo {
  let timer: { cancel(): void } | undefined;
  const attempt = (): void => {
    if (!tryAs(world, actor, act)) timer = world.clock.after(patienceMs, attempt);
  };
  attempt();
  return () => timer?.cancel();
}
