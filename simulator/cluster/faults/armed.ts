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
  // A fault stands under its own kind only.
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
    // Every kind of KindOnNode has this field, which TypeScript cannot see of a type parameter.
    if ((fault as { readonly node: string }).node === node) return fault;
  return undefined;
}

/** The armed fault of a kind on a node, which changes what happens now. */
export function strikes<Kind extends KindOnNode>(
  sim: SimulatedCluster,
  kind: Kind,
  node: string,
): FaultOf<Kind> | undefined {
  const fault = armedOn(sim, kind, node);
  if (fault !== undefined) noteFired(sim, fault);
  return fault;
}

/** An armed fault of a kind, which changes what happens now. */
export function strikesAnywhere<Kind extends FaultKind>(
  sim: SimulatedCluster,
  kind: Kind,
): FaultOf<Kind> | undefined {
  const fault = armedAnywhere(sim, kind);
  if (fault !== undefined) noteFired(sim, fault);
  return fault;
}

/** Counts a fault that changes what happens now. */
export function noteFired(sim: SimulatedCluster, { kind }: Fault): void {
  sim.fired.set(kind, (sim.fired.get(kind) ?? 0) + 1);
}

const fired = new WeakSet<Fault>();

/** Counts a fault that is a state of the cluster: once, when a caller first meets it. */
export function noteFiredOnce(sim: SimulatedCluster, fault: Fault): void {
  if (fired.has(fault)) return;
  fired.add(fault);
  noteFired(sim, fault);
}

/** One kind of fault. */
interface FaultEntryOf<Kind extends FaultKind> {
  readonly kind: Kind;
  /** What goes wrong, a sentence without full stop. */
  readonly title: string;
  /** A fault of this kind that makes sense in this world, or undefined. */
  readonly draw: (random: Random, sim: SimulatedCluster) => FaultOf<Kind> | undefined;
  /** What changes at once when it is armed; gives what changes back when it is lifted. */
  readonly arm?: (sim: SimulatedCluster, fault: FaultOf<Kind>) => () => void;
}

/** A kind of fault, as the catalogue lists it. */
export type FaultEntry = { readonly [Kind in FaultKind]: FaultEntryOf<Kind> }[FaultKind];

export function oneOf<T>(random: Random, list: readonly T[]): T | undefined {
  return list[random.integer(Math.max(1, list.length))];
}

/** The name of a node; of a role, where one is given. */
export function drawNode(random: Random, sim: SimulatedCluster, role?: Role): string | undefined {
  const nodes = [...sim.nodes.values()].filter((node) => role === undefined || node.role === role);
  return oneOf(random, nodes)?.name;
}

/** The name of a control-plane node whose member is not the only voter. */
export function drawMember(random: Random, sim: SimulatedCluster): string | undefined {
  const { members } = sim.etcd;
  return members.length < 2 ? undefined : oneOf(random, members)?.node;
}

/** A fault that says nothing but its kind. */
export function plainFault<Kind extends PlainFaultKind>(
  kind: Kind,
  title: string,
): FaultEntryOf<Kind> {
  // Such a kind has no other field, which TypeScript cannot see of a type parameter.
  return { kind, title, draw: () => ({ kind }) as FaultOf<Kind> };
}

type DrawNode = (random: Random, sim: SimulatedCluster) => string | undefined;

/** A fault that says nothing but its node; `draw` chooses that among all nodes by default. */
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
