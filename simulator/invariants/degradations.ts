import { armedOf } from "../cluster/faults/armed";
import { internalsOf } from "../cluster/internals";
import { hasCondition, nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { World, WorldChange, WorldNode } from "../cluster/types";
import { isLocked, isOutOfService } from "./invariant";

/** What is not well in a cluster, and since when. */
export interface Ills {
  readonly hear: (change: WorldChange) => void;
  /** Those that have lasted so many milliseconds. */
  readonly lasting: (ms: number) => readonly string[];
}

/** Begins to follow the problems that `find` tells; those of now have always been. */
export function followIlls(
  world: World,
  find: (world: World) => readonly string[] = illsOfParts,
): Ills {
  const since = new Map(find(world).map((ill) => [ill, Number.NEGATIVE_INFINITY]));
  const look = (): void => {
    const now = find(world);
    for (const known of [...since.keys()]) if (!now.includes(known)) since.delete(known);
    for (const ill of now) if (!since.has(ill)) since.set(ill, world.clock.now());
  };
  return {
    hear(change) {
      if (change.kind === "log" && change.entry.action !== "acts") look();
    },
    lasting(ms) {
      look();
      const until = world.clock.now() - ms;
      return [...since].flatMap(([ill, began]) => (began <= until ? [ill] : []));
    },
  };
}

/** Everything that keeps a cluster from being whole. */
export function allIlls(world: World): readonly string[] {
  return [...illsOfMachines(world), ...etcdIlls(world), ...illsOfParts(world)];
}

function illsOfMachines({ nodes }: World): readonly string[] {
  return [...nodes.values()].flatMap((node) =>
    isOutOfService(node) || node.stage !== "running" || !node.ready
      ? [`${node.name} is not well`]
      : [],
  );
}

/** What is no machine and no etcd member: what a machine reports of itself, kube-proxy, CoreDNS. */
export function illsOfParts(world: World): readonly string[] {
  return [...problems(world), ...unreadyProxies(world), ...unreadyDns(world)];
}

function problems({ nodes }: World): readonly string[] {
  return [...nodes.values()].flatMap(({ name, diagnostics }) =>
    diagnostics.map(({ message }) => `${name} reports ${message}`),
  );
}

function unreadyProxies(world: World): readonly string[] {
  return internalsOf(world)
    .store.peekAll("Pod", "kube-system")
    .filter((pod) => pod.metadata.name.startsWith("kube-proxy-") && !hasCondition(pod, "Ready"))
    .flatMap((pod) => {
      const node = world.nodes.get(nodeNameOf(pod) ?? "");
      return node === undefined || isOutOfService(node) ? [] : [`kube-proxy on ${node.name}`];
    });
}

function unreadyDns(world: World): readonly string[] {
  const dns = internalsOf(world).store.peek("Deployment", "kube-system", "coredns");
  if (dns === undefined) return [];
  const { replicas = 1 } = (dns.spec ?? {}) as { replicas?: number };
  const { readyReplicas = 0 } = (dns.status ?? {}) as { readyReplicas?: number };
  return readyReplicas < replicas ? ["coredns"] : [];
}

/** What is wrong in etcd, apart from members that have not started. */
export function etcdIlls(world: World): readonly string[] {
  const { members } = world.etcd;
  const committed = Math.max(0, ...members.map(({ raftIndex }) => raftIndex));
  const differing = [
    ...[...armedOf(world, "etcd-lists-differ")].map(({ node }) => node),
    ...[...world.defects].flatMap((defect) =>
      defect.kind === "differing-member-list" ? [defect.node] : [],
    ),
  ];
  return [
    ...members.flatMap(({ alarms, node }) => alarms.map((alarm) => `${node} raises ${alarm}`)),
    ...members.filter(({ isLearner }) => isLearner).map(({ node }) => `${node} is a learner`),
    ...members
      // One that goes on applying catches up at once.
      .filter(({ isStuck, raftAppliedIndex }) => isStuck && raftAppliedIndex < committed)
      .map(({ node }) => `${node} lags behind`),
    ...(members.length < 2 ? [] : differing.map((node) => `${node} has another member list`)),
  ];
}

/** Since when nodes are not well. */
interface Sickness {
  readonly hear: (change: WorldChange) => void;
  /** Milliseconds that a node has been sick; undefined for one that is well. */
  readonly sickFor: (node: WorldNode) => number | undefined;
}

/** Begins to follow the health of the nodes; those that are sick now have always been. */
export function followSickness(world: World): Sickness {
  const since = new Map<string, number>();
  const look = (node: WorldNode): void => {
    if (!isSick(world, node)) since.delete(node.name);
    else if (!since.has(node.name)) since.set(node.name, world.clock.now());
  };
  for (const node of world.nodes.values())
    if (isSick(world, node)) since.set(node.name, Number.NEGATIVE_INFINITY);
  return {
    hear(change) {
      if (change.kind === "etcd") for (const node of world.nodes.values()) look(node);
      const node = change.kind === "node" ? world.nodes.get(change.node) : undefined;
      if (node !== undefined) look(node);
    },
    sickFor: (node) => {
      if (!isSick(world, node)) return undefined;
      return world.clock.now() - (since.get(node.name) ?? world.clock.now());
    },
  };
}

/** A worker that a human keeps out is his concern, such as one that is switched off. */
function isSick(world: World, node: WorldNode): boolean {
  if (node.role === "worker" && isLocked(world, node.name)) return false;
  const member = world.etcd.members.find((one) => one.node === node.name);
  return isOutOfService(node) || !node.ready || member?.isStarted === false;
}
