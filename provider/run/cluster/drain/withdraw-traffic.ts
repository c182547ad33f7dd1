import {
  isBackend,
  type LoadBalancer,
  readLoadBalancers,
  targetRole,
} from "../../../disruption/load-balancers";
import { exclusionLabel, ownExclusionKeys, ownExclusionLabel } from "../../../model/node";
import { listed, nameOf } from "../../../model/text";
import { type KubernetesNodeFacts, unlessPortError } from "../../../ports";
import { watched } from "../../../ports/requests";
import { withRetry, waitUntilResolved } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { withoutExclusion } from "../cordon/cordon";
import { jobCache, type KnownFacts, type RunState } from "../../job/run-state";

// Kubernetes does not report when a load balancer has applied a change, so these are fixed times.
/** From the label until the eviction of a pod that gets traffic only through this node. */
const beforeEvictionMs = 5_000;
/** From the label until the node's installation. The drain runs meanwhile. */
const beforeInstallationMs = 10_000;
/** For the health checks of a load balancer to accept a new target. */
const warmUpMs = 10_000;

const deadlineMs = 60_000;

/** Takes a cordoned node out of the external load balancers. `restoreCordon` puts it back. */
export interface TrafficWithdrawal {
  /** Those of the node's pods that may be evicted now. Call in every poll of the drain. */
  readonly evictable: (pods: readonly PodFacts[]) => Promise<readonly PodFacts[]>;
  /** Call after the drain. Waits until the load balancers have had time to react, or warns that the node is a target. */
  readonly finish: () => Promise<void>;
}

interface Withdrawal {
  readonly run: RunState;
  readonly node: string;
  readonly services: readonly LoadBalancer[];
  /** The namespaces that have both a pod on the node and a Service with the policy Local. */
  readonly namespaces: readonly string[];
  /** The Services whose last target the node is. */
  lastOf: readonly LoadBalancer[];
  /** Until then, a target that has just appeared may not get traffic yet. */
  warmAt: number;
  /** The other targets of some Service have only just appeared or returned. */
  isWarmingUp: boolean;
  /** Undefined while the node lacks the label. */
  excludedAt: number | undefined;
}

/**
 * Labels the node now or, if it is a Service's last target, as soon as that ends.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function withdrawTraffic(run: RunState, node: string): Promise<TrafficWithdrawal> {
  const withdrawal = await withRetry(run.ports, {
    node,
    what: "its load balancers to be listed",
    request: () => readWithdrawal(run, node),
  });
  if (withdrawal === undefined)
    return { evictable: (pods) => Promise.resolve(pods), finish: () => Promise.resolve() };
  // A failed request is repeated in the next poll, and `finish` reports one that keeps failing.
  await unlessPortError(reconcile(withdrawal));
  return {
    evictable: async (pods) => {
      await unlessPortError(reconcile(withdrawal));
      return pods.filter((pod) => !isHeld(withdrawal, pod, pods));
    },
    finish: () => finish(withdrawal),
  };
}

async function readWithdrawal(run: RunState, node: string): Promise<Withdrawal | undefined> {
  const services = await currentLoadBalancers(run);
  if (services.length === 0) return undefined;
  const pods = await run.ports.kubernetes.podsOnNode(node);
  const present = new Set(pods.map(({ namespace }) => namespace));
  const namespaces = [...present].filter((namespace) =>
    services.some((service) => service.isLocal && service.namespace === namespace),
  );
  return {
    run,
    node,
    services,
    namespaces,
    lastOf: [],
    warmAt: 0,
    isWarmingUp: false,
    excludedAt: undefined,
  };
}

/** The list of Services grows with the cluster, so it is read at most this often in a pass over all nodes. */
const listsPerPass = 10;

const cached = jobCache((): { services: readonly LoadBalancer[]; usesLeft: number } => ({
  services: [],
  usesLeft: 0,
}));

/** Throws PortError. */
export async function currentLoadBalancers(run: RunState): Promise<readonly LoadBalancer[]> {
  const cache = cached(run);
  if (cache.usesLeft <= 0) {
    const read = readLoadBalancers(run.ports.kubernetes);
    // The preview reports it if they may not be listed.
    cache.services = (await unlessPortError(read, "not-permitted")) ?? [];
    cache.usesLeft = Math.ceil(run.snapshot.nodes.length / listsPerPass);
  }
  cache.usesLeft -= 1;
  return cache.services;
}

/** Also removes the label, if the other targets of a Service have gone. Throws PortError. */
async function reconcile(withdrawal: Withdrawal): Promise<void> {
  const { run, services, namespaces } = withdrawal;
  const { kubernetes, clock } = run.ports;
  const nodes = await watched(kubernetes).nodes();
  const node = nodes.find(({ name }) => name === withdrawal.node);
  if (node === undefined) return;
  const { key } = exclusionLabel;
  if (key in node.labels && !ownExclusionKeys(node.labels).includes(key)) {
    // The label belongs to someone else, such as Talos on a control-plane node.
    withdrawal.lastOf = [];
    withdrawal.isWarmingUp = false;
    withdrawal.excludedAt = -Infinity;
    return;
  }
  const pods = await Promise.all(namespaces.map((each) => kubernetes.podsIn(each, "watch")));
  const others = nodes.filter(
    (each) => each !== node && !run.progress.nodes.inFlight.has(each.name),
  );
  const view = { others, pods: pods.flat() };
  if (withdrawal.lastOf.some((service) => targetRole(node, service, view) === "shared"))
    withdrawal.warmAt = clock.now() + warmUpMs;
  withdrawal.lastOf = services.filter((service) => targetRole(node, service, view) === "last");
  const warm = { ...view, others: others.filter((other) => isWarm(run, other)) };
  withdrawal.isWarmingUp =
    clock.now() < withdrawal.warmAt ||
    services.some((service) => targetRole(node, service, warm) !== targetRole(node, service, view));
  const isExcluded = withdrawal.lastOf.length === 0 && !withdrawal.isWarmingUp;
  await setLabel(run, node, isExcluded);
  withdrawal.excludedAt = isExcluded ? (withdrawal.excludedAt ?? clock.now()) : undefined;
}

/** The previous node may have returned to the load balancers a moment ago. */
function isWarm(run: KnownFacts, { name, bootId }: KubernetesNodeFacts): boolean {
  const wasOut =
    run.changes.upgraded.has(name) ||
    run.before.nodes.some((node) => node.name === name && node.cordonState !== undefined);
  if (!wasOut) return true;
  return run.waits.inServiceMs({ name, bootId }, run.ports.clock.now()) >= warmUpMs;
}

async function setLabel(
  { ports }: RunState,
  node: KubernetesNodeFacts,
  isExcluded: boolean,
): Promise<void> {
  const { name, labels } = node;
  const { key, value } = exclusionLabel;
  if (isExcluded === key in labels) return;
  const patch = isExcluded ? { [key]: value, [ownExclusionLabel]: "true" } : withoutExclusion(node);
  await ports.kubernetes.annotateNode(name, {}, patch);
  const text = isExcluded ? "excluded from load balancers" : "a target of load balancers again";
  ports.reporter.emit({ kind: "status", node: name, text });
}

/** With the policy Cluster, the node forwards to other pods, so only pods behind the policy Local wait. */
function isHeld(withdrawal: Withdrawal, pod: PodFacts, remaining: readonly PodFacts[]): boolean {
  const { run, services, lastOf, isWarmingUp, excludedAt } = withdrawal;
  const servesLocally = (each: PodFacts, service: LoadBalancer): boolean =>
    service.isLocal && isBackend(each, service);
  if (!services.some((service) => servesLocally(pod, service))) return false;
  const now = run.ports.clock.now();
  if (excludedAt !== undefined) return now < excludedAt + beforeEvictionMs;
  if (lastOf.some((service) => servesLocally(pod, service))) return false;
  if (isWarmingUp) return true;
  // The pods that make the node a last target go first, so that it can be excluded for the others.
  return (
    lastOf.length > 0 &&
    lastOf.every((service) => remaining.some((each) => servesLocally(each, service)))
  );
}

async function finish(withdrawal: Withdrawal): Promise<void> {
  const { run, node } = withdrawal;
  const { clock, reporter } = run.ports;
  const problem = await waitUntilResolved(run.ports, {
    node,
    what: "load balancers to stop sending it traffic",
    deadlineMs,
    intervalMs: 2_000,
    findProblem: async () => {
      await reconcile(withdrawal);
      if (withdrawal.isWarmingUp) return "another target has only just become ready";
      const leftMs = (withdrawal.excludedAt ?? -Infinity) + beforeInstallationMs - clock.now();
      if (leftMs > 0) await clock.sleep(leftMs);
      return undefined;
    },
  });
  if (problem !== undefined) {
    reporter.warn(`${node}: may still be a target of load balancers: ${problem}`);
  } else if (withdrawal.lastOf.length > 0) {
    const names = listed(withdrawal.lastOf.map(nameOf));
    reporter.warn(
      `${node}: stays a target of load balancers while it reboots, because no other node is known to serve ${names}`,
    );
  }
}
