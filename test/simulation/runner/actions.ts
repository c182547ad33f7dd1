import { lockAnnotation } from "../../../provider/model/node";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { memberOf, moveLeaderTo } from "../../../simulator/cluster/etcd/membership";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { SimulatedCluster, SimulatedChange } from "../../../simulator/cluster/types";
import { joinWorker } from "../../../simulator/cluster/node/join-and-leave";
import { operations } from "../../../simulator/cluster/operations";
import { actAs } from "../../../simulator/cluster/record";
import { barePod, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { internalsOf, requestReconcile } from "../../../simulator/cluster/internals";
import { setService } from "../../../simulator/cluster/node/services";
import { ClusterError } from "../../../simulator/cluster/cluster-error";
import type { ExternalAction } from "../scenario/scenario";

/** Actions that target our processes rather than the cluster. */
export interface ProcessControls {
  /** Starts the same upgrade from another directory. It waits this long for the Lease. */
  readonly startAnother: (waitSeconds: number) => void;
  /** Presses Ctrl-C once for the running process. */
  readonly interrupt: () => void;
}

/** Undoes an action. */
type Undo = () => void;

const noUndo: Undo = () => undefined;

type ActionOf<Kind extends ExternalAction["kind"]> = Extract<
  ExternalAction,
  { readonly kind: Kind }
>;

/** Performs the action now, or as soon as Kubernetes accepts it: other clients get the same errors as we do. */
export function performAction(
  sim: SimulatedCluster,
  action: ExternalAction,
  controls: ProcessControls,
): Undo {
  switch (action.kind) {
    case "lock":
      return lock(sim, action.node, action.reason);
    case "keep-node":
      return resistCordon(sim, action);
    case "label":
      return label(sim, action.node, { pool: action.pool });
    case "zone":
      return label(sim, action.node, { "topology.kubernetes.io/zone": action.zone });
    case "daemon-set":
      return addDaemonSet(sim, action.nodes);
    case "budget":
      return addPdb(sim, action);
    case "bare-pod":
      return addBarePod(sim, action.node);
    case "sticky-pod":
      return recreatePod(sim, action);
    case "diagnostic":
      return reportProblem(sim, action.node);
    case "sick-service":
      return failService(sim, action);
    case "unready-pods":
      return keepUnready(sim, action.prefix);
    case "leader-again":
      return leadAgain(sim, action);
    case "growing-pool":
      return growPool(sim, action);
    case "stored-configuration":
      return applyStored(sim, action);
    case "broken-lease":
      breakLease(sim, action.by);
      return noUndo;
    case "second-engine":
      controls.startAnother(action.waitSeconds);
      return noUndo;
    case "interrupt":
      controls.interrupt();
      return noUndo;
    case "closed-folder":
      // `withReadOnlyBackups` checks the schedule for this action.
      return noUndo;
  }
}

function lock(sim: SimulatedCluster, node: string, reason: string): Undo {
  const giveUp = annotate(sim, node, { [lockAnnotation]: reason });
  return () => {
    giveUp();
    annotate(sim, node, { [lockAnnotation]: undefined });
  };
}

function label(
  sim: SimulatedCluster,
  node: string,
  labels: Readonly<Record<string, string>>,
): Undo {
  changeNode(sim, node, (found) => ({
    ...found,
    metadata: { ...found.metadata, labels: { ...found.metadata.labels, ...labels } },
  }));
  return noUndo;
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

/** Locks or uncordons the node each time we cordon it. */
function resistCordon(sim: SimulatedCluster, { node, by, afterMs }: ActionOf<"keep-node">): Undo {
  const timers: { cancel(): void }[] = [];
  const react = (): void => {
    const giveUp =
      by === "lock"
        ? annotate(sim, node, { [lockAnnotation]: "it is needed now" })
        : changeNode(sim, node, (found) => ({
            ...found,
            spec: { ...(found.spec as object), unschedulable: false },
          }));
    timers.push({ cancel: giveUp });
  };
  const onChange = (change: SimulatedChange): void => {
    if (change.kind !== "log" || change.entry.by !== undefined) return;
    if (change.entry.node !== node || change.entry.action !== "cordon") return;
    timers.push(sim.clock.after(afterMs, react));
  };
  sim.listeners.add(onChange);
  return () => {
    sim.listeners.delete(onChange);
    for (const timer of timers) timer.cancel();
    if (by === "lock") annotate(sim, node, { [lockAnnotation]: undefined });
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

function leadAgain(sim: SimulatedCluster, { node, afterMs }: ActionOf<"leader-again">): Undo {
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

/** Only the Kubernetes images differ from the live configuration. Nodes that are down miss the apply. */
function applyStored(
  sim: SimulatedCluster,
  { node: name }: ActionOf<"stored-configuration">,
): Undo {
  const images = /(\/(?:kube-[a-z-]+|kubelet)):v[\d.]+/g;
  // In a later turn: a trigger can fire in the middle of another apply.
  const timer = sim.clock.after(0, () => {
    for (const node of sim.nodes.values()) {
      if ((name ?? node.name) !== node.name || !node.isUp || node.stage !== "running") continue;
      const yaml = node.machineConfig.replace(images, `$1:v${sim.options.kubernetesVersion}`);
      if (yaml === node.machineConfig) continue;
      tryAs(sim, "owner", () => {
        operations.applyConfiguration(sim, node, { yaml, mode: "no-reboot", dryRun: false });
      });
    }
  });
  return () => {
    timer.cancel();
  };
}

/** This holder never renews the Lease. */
const thief = "eve@desk, stack x, process 2, run thief";

/** Removes the holder of a running upgrade from the Lease, or replaces it. */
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
const maxJoins = 24;

/** New machines get the worker's current system. They stay after the action ends. */
function growPool(sim: SimulatedCluster, { worker, everyMs }: ActionOf<"growing-pool">): Undo {
  const now = sim.nodes.get(worker);
  const model = now === undefined ? undefined : { ...now, kubelet: { ...now.kubelet } };
  let timer: { cancel(): void } | undefined;
  let number = 0;
  const grow = (): void => {
    number += 1;
    actAs(sim, "operator", () => joinWorker(sim, `demo-pool-${String(number)}`, model));
    if (number < maxJoins) timer = sim.clock.after(everyMs, grow);
  };
  timer = sim.clock.after(everyMs, grow);
  return () => timer?.cancel();
}

const program = "another program";

/** A second PDB for the pods of a workload. */
function addPdb(sim: SimulatedCluster, { workload, minAvailable }: ActionOf<"budget">): Undo {
  return injectObjects(sim, [pdb({ name: `also-${workload}`, app: workload, minAvailable })]);
}

/** A running pod without a controller. */
function addDaemonSet(sim: SimulatedCluster, nodes: readonly string[]): Undo {
  for (const node of nodes) label(sim, node, { edge: "true" });
  const ingress = {
    namespace: "default",
    name: "ingress",
    image: pauseImage,
    pod: { nodeSelector: { edge: "true" } },
  };
  return injectObjects(sim, [workloadObject("DaemonSet", ingress)]);
}

function addBarePod(sim: SimulatedCluster, node: string): Undo {
  const machine = sim.nodes.get(node);
  if (machine === undefined) return () => undefined;
  return injectObjects(sim, [barePod(`by-hand-${node}`, machine)]);
}

/** A controller keeps a pod on the node, bypassing the scheduler. The pod's PDB allows every eviction. */
function recreatePod(sim: SimulatedCluster, { node, everyMs }: ActionOf<"sticky-pod">): Undo {
  const name = `sticky-${node}`;
  const clear = injectObjects(sim, [pdb({ name, app: name, minAvailable: 0 })]);
  let timer: { cancel(): void } | undefined;
  let number = 0;
  const reconcile = (): void => {
    number += 1;
    put(sim, node, `${name}-${String(number)}`);
    timer = sim.clock.after(everyMs, reconcile);
  };
  reconcile();
  return () => {
    timer?.cancel();
    clear();
    remove(sim, name);
  };
}

/** Only if none of its pods is left. */
function put(sim: SimulatedCluster, node: string, name: string): void {
  const machine = sim.nodes.get(node);
  if (machine?.isUp !== true) return;
  const app = `sticky-${node}`;
  tryAs(sim, program, () => {
    if (podsOf(sim, app).length > 0) return;
    const pod = barePod(name, machine);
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

function pdb(wanted: { name: string; app: string; minAvailable: number }): KubernetesObject {
  const { name, app, minAvailable } = wanted;
  return {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { name, namespace: "default" },
    spec: { minAvailable, selector: { matchLabels: { app } } },
  };
}

/** A reboot heals the service too. */
function failService(
  sim: SimulatedCluster,
  { node: name, service: id }: ActionOf<"sick-service">,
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

const retryMs = 30_000;

/** Retries until Kubernetes accepts the change or the action is undone. */
export function doAs(sim: SimulatedCluster, actor: string, act: () => void): Undo {
  let timer: { cancel(): void } | undefined;
  const attempt = (): void => {
    if (!tryAs(sim, actor, act)) timer = sim.clock.after(retryMs, attempt);
  };
  attempt();
  return () => timer?.cancel();
}
