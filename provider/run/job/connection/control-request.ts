import { isPortError, type Ports } from "../../../ports";
import { succeeds } from "../../../ports/waiting";

export type Api = "talos" | "kubernetes";

/** Which APIs are out of this machine's reach. `quorum`: Kubernetes is, because control-plane nodes are down. */
export type Silence = Api | "both" | "quorum";

/** A control-plane node, with what the run knows of it. */
export interface ControlPlaneNode {
  readonly name: string;
  readonly address: string;
  /** The run has restarted it or its API server, and has not seen that come back. */
  readonly isAwaited: boolean;
  /** This machine has reached its API server directly. */
  readonly hasServed: boolean;
}

interface ControlContext extends Pick<Ports, "talos" | "kubernetes"> {
  readonly controlPlane: () => readonly ControlPlaneNode[];
}

/**
 * Returns the control request for a call to this API that got no response. Its result is undefined if that silence says
 * something about the cluster: because the same API responds to another request, or because the other API shows why it
 * does not.
 */
export function controlRequest(
  context: ControlContext,
): (api: Api) => Promise<Silence | undefined> {
  const talosResponds = talosControl(context);
  const down = new Set<string>();
  return async (api) => {
    if (api === "talos") return (await talosResponds()) ? undefined : explainTalos(context);
    if (await responds(context.kubernetes.clusterUid())) return void down.clear();
    return (await talosResponds()) ? explainKubernetes(context, down) : "both";
  };
}

/** A refusal is a response too. */
async function responds(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    return !isPortError(error, "unreachable");
  }
}

function talosControl({ talos, controlPlane }: ControlContext): () => Promise<boolean> {
  let lastResponder: string | undefined;
  const query = async (address: string): Promise<void> => {
    if (!(await responds(talos.version(address)))) throw new Error("no response");
    lastResponder = address;
  };
  return async () => {
    const addresses = controlPlane().map(({ address }) => address);
    const first = lastResponder ?? addresses[0];
    if (first !== undefined && (await succeeds(query(first)))) return true;
    const others = addresses.filter((address) => address !== first);
    if (await succeeds(Promise.any(others.map(query)))) return true;
    // All addresses may have changed.
    return responds(talos.members());
  };
}

/** A node that has not come back may be the only endpoint. */
async function explainTalos(context: ControlContext): Promise<Silence | undefined> {
  const nodes = await context.kubernetes.nodes().catch(() => undefined);
  if (nodes === undefined) return "both";
  const isMissing = ({ name, isAwaited }: ControlPlaneNode): boolean =>
    isAwaited && nodes.some((node) => node.name === name && !node.ready);
  return context.controlPlane().some(isMissing) ? undefined : "talos";
}

/** `down` has the nodes that went down by themselves. They stay in it until the API responds again. */
async function explainKubernetes(
  { talos, controlPlane }: ControlContext,
  down: Set<string>,
): Promise<Silence | undefined> {
  const read = async (node: ControlPlaneNode): Promise<ApiServerFacts & MemberFacts> => {
    const status = await talos.machineStatus(node.address).catch(() => undefined);
    if (status === undefined && !node.isAwaited) down.add(node.name);
    const isReady = status?.stage === "running" && status.ready;
    return { ...node, isReady, isDown: down.has(node.name) && !isReady };
  };
  const nodes = await Promise.all(controlPlane().map(read));
  if (isOutageOfQuorum(nodes)) return "quorum";
  return mayHaveLostApi(nodes) ? undefined : "kubernetes";
}

interface MemberFacts extends Pick<ControlPlaneNode, "isAwaited"> {
  /** It went down without the run's doing, and is not ready yet. */
  readonly isDown: boolean;
}

/** Whether nodes that the run has not taken down are missing from etcd's quorum. That is no evidence against any change. */
export function isOutageOfQuorum(nodes: readonly MemberFacts[]): boolean {
  const left = nodes.filter(({ isDown, isAwaited }) => !isDown && !isAwaited);
  return nodes.some(({ isDown }) => isDown) && left.length <= nodes.length / 2;
}

interface ApiServerFacts extends Pick<ControlPlaneNode, "isAwaited" | "hasServed"> {
  /** As Talos reports its machine. */
  readonly isReady: boolean;
}

/** Whether the control plane's own state can explain that no API server responds to this machine. */
export function mayHaveLostApi(nodes: readonly ApiServerFacts[]): boolean {
  if (nodes.filter(({ isReady }) => isReady).length <= nodes.length / 2) return true;
  // Before Talos 1.14, the pod of an API server is ready even if it does not serve.
  const mayBeDown = (node: ApiServerFacts): boolean => !node.isReady || node.isAwaited;
  const reached = nodes.filter(({ hasServed }) => hasServed);
  // Otherwise the endpoint may lead to any one of them.
  return reached.length > 0 ? reached.every(mayBeDown) : nodes.some(mayBeDown);
}
