import { isPortError, type Ports } from "../../ports";
import { succeeds } from "../../ports/waiting";

export type Api = "talos" | "kubernetes";

/** Which APIs are out of this machine's reach. */
export type Silence = Api | "both";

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
  return async (api) => {
    if (api === "talos") return (await talosResponds()) ? undefined : explainTalos(context);
    if (await responds(context.kubernetes.clusterUid())) return undefined;
    return (await talosResponds()) ? explainKubernetes(context) : "both";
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

async function explainKubernetes({
  talos,
  controlPlane,
}: ControlContext): Promise<Silence | undefined> {
  const read = async (node: ControlPlaneNode): Promise<ApiServerFacts> => {
    const status = await talos.machineStatus(node.address).catch(() => undefined);
    return { ...node, isReady: status?.stage === "running" && status.ready };
  };
  return mayHaveLostApi(await Promise.all(controlPlane().map(read))) ? undefined : "kubernetes";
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
