import type { Role } from "../../../provider/model/node";
import type {
  Fault,
  FaultKind,
  FaultOf,
  KindOnNode,
  NodeFaultKind,
  PlainFaultKind,
} from "../fault";
import type { Random } from "../seeded-random";
import type { SimulatedCluster } from "../types";

const none: ReadonlySet<never> = new Set<never>();

/** The armed faults of a kind. */
export function armedOf<Kind extends FaultKind>(
  sim: SimulatedCluster,
  kind: Kind,
): ReadonlySet<FaultOf<Kind>> {
  if (sim.faults.size === 0) return none;
  // Each set holds only faults of its own kind.
  return (sim.faultsByKind.get(kind) ?? none) as ReadonlySet<FaultOf<Kind>>;
}

/** One armed fault of a kind, if there is any. */
export function armedAnywhere<Kind extends FaultKind>(
  sim: SimulatedCluster,
  kind: Kind,
): FaultOf<Kind> | undefined {
  for (const fault of armedOf(sim, kind)) return fault;
  return undefined;
}

/** The armed fault of a kind on a node. */
export function armedOn<Kind extends KindOnNode>(
  sim: SimulatedCluster,
  kind: Kind,
  node: string,
): FaultOf<Kind> | undefined {
  for (const fault of armedOf(sim, kind))
    // Every KindOnNode has this field, but TypeScript cannot narrow a type parameter.
    if ((fault as { readonly node: string }).node === node) return fault;
  return undefined;
}

/** Returns the armed fault of a kind on a node, and counts it as fired. */
export function triggerFaultOn<Kind extends KindOnNode>(
  sim: SimulatedCluster,
  kind: Kind,
  node: string,
): FaultOf<Kind> | undefined {
  const fault = armedOn(sim, kind, node);
  if (fault !== undefined) countFired(sim, fault);
  return fault;
}

/** Returns an armed fault of a kind, and counts it as fired. */
export function triggerFault<Kind extends FaultKind>(
  sim: SimulatedCluster,
  kind: Kind,
): FaultOf<Kind> | undefined {
  const fault = armedAnywhere(sim, kind);
  if (fault !== undefined) countFired(sim, fault);
  return fault;
}

/** Counts a fault as having taken effect. */
export function countFired(sim: SimulatedCluster, { kind }: Fault): void {
  sim.fired.set(kind, (sim.fired.get(kind) ?? 0) + 1);
}

const fired = new WeakSet<Fault>();

/** Counts a persistent fault once, when a client first observes it. */
export function countFiredOnce(sim: SimulatedCluster, fault: Fault): void {
  if (fired.has(fault)) return;
  fired.add(fault);
  countFired(sim, fault);
}

/** One kind of fault. */
interface FaultEntryOf<Kind extends FaultKind> {
  readonly kind: Kind;
  /** A one-line description without a final period. */
  readonly title: string;
  /** Generates a random fault of this kind, or undefined if none applies to this cluster. */
  readonly draw: (random: Random, sim: SimulatedCluster) => FaultOf<Kind> | undefined;
  /** Applies the fault's immediate effect. Returns a function that reverts it. */
  readonly arm?: (sim: SimulatedCluster, fault: FaultOf<Kind>) => () => void;
}

/** An entry of the fault catalogue. */
export type FaultEntry = { readonly [Kind in FaultKind]: FaultEntryOf<Kind> }[FaultKind];

export function oneOf<T>(random: Random, list: readonly T[]): T | undefined {
  return list[random.integer(Math.max(1, list.length))];
}

/** The name of a random node, optionally with the given role. */
export function drawNode(random: Random, sim: SimulatedCluster, role?: Role): string | undefined {
  const nodes = [...sim.nodes.values()].filter((node) => role === undefined || node.role === role);
  return oneOf(random, nodes)?.name;
}

/** The name of a control-plane node whose member is not the only voter. */
export function drawMember(random: Random, sim: SimulatedCluster): string | undefined {
  const { members } = sim.etcd;
  return members.length < 2 ? undefined : oneOf(random, members)?.node;
}

/** A fault without parameters. */
export function plainFault<Kind extends PlainFaultKind>(
  kind: Kind,
  title: string,
): FaultEntryOf<Kind> {
  // Such a kind has no other field, but TypeScript cannot narrow a type parameter.
  return { kind, title, draw: () => ({ kind }) as FaultOf<Kind> };
}

type DrawNode = (random: Random, sim: SimulatedCluster) => string | undefined;

/** A fault whose only parameter is the node. By default, `draw` picks from all nodes. */
export function nodeFault<Kind extends NodeFaultKind>(
  kind: Kind,
  title: string,
  {
    draw = drawNode,
    ...more
  }: Partial<Pick<FaultEntryOf<Kind>, "arm">> & { readonly draw?: DrawNode } = {},
): FaultEntryOf<Kind> {
  return {
    kind,
    title,
    ...more,
    draw: (random, sim) => {
      const node = draw(random, sim);
      return node === undefined ? undefined : ({ kind, node } as unknown as FaultOf<Kind>);
    },
  };
}

export const drawControlPlane: DrawNode = (random, sim) => drawNode(random, sim, "controlplane");

export const drawWorker: DrawNode = (random, sim) => drawNode(random, sim, "worker");
