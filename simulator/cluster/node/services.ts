import type { MachineStage, Role } from "../../../provider/model/node";
import { copyJson, isSameJson } from "../json";
import { isNodeReady } from "../kubernetes/read-objects";
import { configurationOf } from "../machine-configuration/read";
import { notifyListeners, recordEvent } from "../record";
import type { Random } from "../seeded-random";
import type {
  NodeEvent,
  UnmetCondition,
  SimulatedCluster,
  SimulatedNode,
  SimulatedService,
} from "../types";
import { isReportedReady } from "../kubernetes/static-pods";

/** Services of every node, in the order in which they start. */
const servicesOfEveryNode = ["machined", "apid", "containerd", "udevd", "syslogd", "auditd", "cri"];

/** Ids of the services of a node, in the order in which they start. */
export function serviceIdsOf(node: SimulatedNode): string[] {
  const own = node.role === "controlplane" ? ["trustd", "etcd", "kubelet"] : ["kubelet"];
  return [...servicesOfEveryNode, ...own];
}

/** A service that runs and is healthy. */
export function runningService(id: string, at: number): SimulatedService {
  return {
    id,
    state: "Running",
    healthy: true,
    lastMessage: "Health check successful",
    lastChange: at,
  };
}

interface ServiceChange {
  readonly id: string;
  readonly state: SimulatedService["state"];
  /** Applies only to the Running state. False by default. */
  readonly healthy?: boolean;
  /** Defaults to Talos' message for the state. */
  readonly message?: string;
}

/** Changes a service's state, emits the event, and updates the machine status. */
export function setService(
  sim: SimulatedCluster,
  node: SimulatedNode,
  change: ServiceChange,
): void {
  publishService(sim, node, change);
  updateMachineStatus(sim, node);
}

function publishService(sim: SimulatedCluster, node: SimulatedNode, change: ServiceChange): void {
  const healthy = change.state === "Running" && change.healthy === true;
  const message = change.message ?? messageFor(change.state, healthy);
  node.services.set(change.id, {
    id: change.id,
    state: change.state,
    healthy,
    lastMessage: message,
    lastChange: sim.clock.now(),
  });
  emitEvent(sim, node, {
    kind: "service",
    service: change.id,
    action: change.state,
    message,
    healthy,
  });
}

function messageFor(state: SimulatedService["state"], healthy: boolean): string {
  if (healthy) return "Health check successful";
  switch (state) {
    case "Preparing":
      return "Running pre state";
    case "Running":
      return "Started task";
    case "Finished":
      return "Service finished successfully";
    case "Failed":
      return "Service failed";
    case "Stopping":
      return "Sending SIGTERM to task";
    case "Waiting":
      return "Waiting for service dependencies";
  }
}

/** Services that are not healthy at once, those that do not run yet, and those that are not listed yet. */
interface SlowServices {
  readonly slow: readonly string[];
  readonly waiting: readonly string[];
  readonly unregistered: readonly string[];
}

/** Starts services in order, then updates the machine status once. */
export function startServices(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { slow, waiting, unregistered }: SlowServices,
): void {
  for (const id of serviceIdsOf(node)) {
    if (unregistered.includes(id)) continue;
    publishService(sim, node, { id, state: "Preparing" });
    if (waiting.includes(id)) continue;
    publishService(sim, node, { id, state: "Running" });
    if (!slow.includes(id)) publishService(sim, node, { id, state: "Running", healthy: true });
  }
  updateMachineStatus(sim, node);
}

export function stopService(sim: SimulatedCluster, node: SimulatedNode, id: string): void {
  const service = node.services.get(id);
  if (service === undefined || service.state === "Finished") return;
  setService(sim, node, { id, state: "Stopping" });
  setService(sim, node, { id, state: "Finished" });
}

/** Services that depend on `cri`, and trustd: stopped before volumes are unmounted. */
const ephemeralServices = ["kubelet", "etcd", "trustd", "cri"];

/** The node's ephemeral services (v1.12.0 StopServicesEphemeral). */
export function ephemeralServicesOf(node: SimulatedNode): string[] {
  return ephemeralServices.filter((id) => node.services.has(id));
}

/** Moves the machine to a stage, as the start or the end of a sequence does. */
export function setStage(sim: SimulatedCluster, node: SimulatedNode, stage: MachineStage): void {
  if (node.stage === stage) return;
  node.stage = stage;
  publish(sim, node, unmetConditions(sim, node));
}

function publish(sim: SimulatedCluster, node: SimulatedNode, unmet: UnmetCondition[]): void {
  node.unmet = unmet;
  node.ready = unmet.length === 0;
  emitEvent(sim, node, {
    kind: "machine-status",
    stage: node.stage,
    ready: node.ready,
    unmet: copyJson(unmet),
  });
  notifyListeners(sim, { kind: "node", node: node.name });
  if (node.stage === "running" && node.ready) commitUpgrade(sim, node);
}

/** Commits the upgrade by removing META tag 6 (v1.14 …/runtime/drop_upgrade_fallback.go). */
function commitUpgrade(sim: SimulatedCluster, node: SimulatedNode): void {
  if (node.upgradeTag) {
    node.upgradeTag = false;
    notifyListeners(sim, { kind: "node", node: node.name });
  }
  const wasAnnounced = node.readyBootId === node.bootId;
  node.readyBootId = node.bootId;
  if (!wasAnnounced)
    recordEvent(sim, {
      node: node.name,
      action: "ready",
      detail: `running and ready on Talos ${node.running.talosVersion}`,
    });
}

function unmetConditions(sim: SimulatedCluster, node: SimulatedNode): UnmetCondition[] {
  if (node.stage !== "booting" && node.stage !== "running") return [];
  return [
    { name: "services", reason: serviceProblems(node) },
    { name: "staticPods", reason: staticPodProblems(node) },
    { name: "nodeReady", reason: nodeProblem(sim, node) },
  ].filter(({ reason }) => reason !== "");
}

const requiredServices: Readonly<Record<Role, readonly string[]>> = {
  controlplane: ["apid", "machined", "kubelet", "etcd", "trustd"],
  worker: ["apid", "machined", "kubelet"],
};

function serviceProblems(node: SimulatedNode): string {
  const problems: string[] = [];
  for (const { id, state, healthy } of node.services.values()) {
    if (state === "Running" && healthy) continue;
    // The machine status sees only services that run (v1.13.0 …/controllers/v1alpha1/service.go).
    if (state !== "Running" && id.startsWith("ext-")) continue;
    problems.push(state === "Running" ? `${id} not healthy` : `${id} not running`);
  }
  for (const id of requiredServices[node.role])
    if (!node.services.has(id)) problems.push(`${id} not running`);
  return problems.join(", ");
}

function staticPodProblems(node: SimulatedNode): string {
  const problems: string[] = [];
  if (!node.reportsStaticPods) return "";
  const isStarved = node.staticPods.get("kube-apiserver")?.isStarvingScheduler === true;
  for (const [name, pod] of node.staticPods)
    if (!isReportedReady(pod) || (isStarved && name === "kube-scheduler"))
      problems.push(`kube-system/${name}-${node.name} not ready`);
  return problems.join(", ");
}

function nodeProblem(sim: SimulatedCluster, node: SimulatedNode): string {
  if (configurationOf(node).skipsRegistration) return "";
  return isNodeReady(sim, node.name) ? "" : `node "${node.name}" is not ready`;
}

/**
 * Evaluates readiness and publishes any change. Conditions apply only while booting and running; `upgrading` and
 * `rebooting` report ready=true (v1.12.0 internal/app/machined/pkg/controllers/runtime/machine_status.go).
 */
export function updateMachineStatus(sim: SimulatedCluster, node: SimulatedNode): void {
  if (!node.isUp) return;
  const unmet = unmetConditions(sim, node);
  if (unmet.length === 0 && node.unmet.length === 0) return;
  if (!isSameJson(unmet, node.unmet)) publish(sim, node, unmet);
}

type WithoutIdentity<T> = T extends unknown ? Omit<T, "id" | "actorId" | "at"> : never;

/** An event without its ID, actor and time. */
type EventBody = WithoutIdentity<NodeEvent>;

/** Publishes an event on a node. `actorId` identifies the request that caused it, if any. */
export function emitEvent(
  sim: SimulatedCluster,
  node: SimulatedNode,
  body: EventBody,
  actorId = "",
): void {
  const event: NodeEvent = { ...body, id: xid(sim.random), actorId, at: sim.clock.now() };
  node.events.push(event);
  notifyListeners(sim, { kind: "event", node: node.name, event });
}

/** 12 bytes as 20 characters of base32hex: the form of every Talos event id. */
function xid(random: Random): string {
  const [high, middle, low] = [word(random), word(random), word(random)];
  // 96 random bits and four zero bits, in four groups of 25 bits.
  return (
    digits(high >>> 7) +
    digits(((high & 0x7f) << 18) | (middle >>> 14)) +
    digits(((middle & 0x3fff) << 11) | (low >>> 21)) +
    digits((low & 0x1fffff) << 4)
  );
}

function word(random: Random): number {
  return random.integer(2 ** 32);
}

/** Five digits of base32hex. */
function digits(bits: number): string {
  return bits.toString(32).padStart(5, "0");
}
