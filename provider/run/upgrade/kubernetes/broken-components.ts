import { installerContents } from "../../../model/images";
import type { ControlPlaneComponent, Node } from "../../../model/node";
import type { ClusterSnapshot } from "../../../model/snapshot";
import type { Version } from "../../../model/version";
import { configurationReader } from "../../../observe/configuration-reader";
import { unlessPortError, type ContainerFacts } from "../../../ports";
import type { RunState } from "../../job/run-state";
import { isCrashed, readContainers } from "../../cluster/control-plane/component-containers";

/** A control-plane component whose image this hop has changed. */
export interface ChangedComponent {
  readonly node: Node;
  readonly component: ControlPlaneComponent["name"];
}

/** The components that this hop has changed, and that do not work now. Needs only the Talos API. */
export async function findBroken(
  run: RunState,
  version: Version,
): Promise<readonly ChangedComponent[]> {
  const live = await run.observe().catch(() => undefined);
  const byNode = run.snapshot.nodes.map(async (node) => {
    const changed = await readChanged(run, node, version);
    if (live !== undefined)
      return changed.filter((each) => isCrashed(each.containers) || isUnready(live, each, version));
    // Without an API server, none of the node's components can be shown to work.
    const hasNewApiServer = changed.some(({ component }) => component === "kube-apiserver");
    const hasFailed =
      changed.some(isFailedApiServer) ||
      (hasNewApiServer && (await lacksOnlyControlPlane(run, node)));
    return hasFailed ? changed : [];
  });
  return (await Promise.all(byNode)).flat();
}

interface ObservedComponent extends ChangedComponent {
  /** Undefined if the node does not list them. */
  readonly containers: readonly ContainerFacts[] | undefined;
}

async function readChanged(
  { ports: { talos } }: RunState,
  node: Node,
  version: Version,
): Promise<readonly ObservedComponent[]> {
  const { address, components } = node;
  if (components.length === 0) return [];
  const text = await unlessPortError(talos.machineConfiguration(address));
  if (text === undefined) return [];
  const { images } = configurationReader(talos)(text).configuration;
  const reads = components
    .filter((before) => before.version !== version)
    .filter(({ name }) => installerContents(images[name] ?? "").version === version)
    .map(async ({ name: component }) => {
      const containers = await readContainers(talos, { address, component, version });
      return { node, component, containers };
    });
  return Promise.all(reads);
}

/**
 * Whether Talos reports unready static pods on a node whose services, including etcd, are healthy. An API server that runs
 * without serving is ready before Talos 1.14, but the scheduler is not. That uses its own node's API server, so a dead load
 * balancer does not affect it (v1.13.0 controllers/secrets/kubernetes.go, controllers/k8s/control_plane_static_pod.go).
 */
async function lacksOnlyControlPlane({ ports }: RunState, { address }: Node): Promise<boolean> {
  const { unmetConditions = [] } =
    (await unlessPortError(ports.talos.machineStatus(address))) ?? {};
  const isUnmet = (name: string): boolean =>
    unmetConditions.some((each) => each.startsWith(`${name}:`));
  return isUnmet("staticPods") && !isUnmet("services");
}

/** A container that has run since its start does not explain an outage of the API. */
function isFailedApiServer({ component, containers }: ObservedComponent): boolean {
  if (component !== "kube-apiserver" || containers === undefined) return false;
  return containers.length === 0 || containers.some(({ state }) => state === "exited");
}

function isUnready(
  live: ClusterSnapshot,
  { node, component }: ChangedComponent,
  version: Version,
): boolean {
  const now = live.nodes.find(({ name }) => name === node.name);
  // The pods of a node that is not Ready are reported as not ready, whatever their state.
  if (now?.kubernetesReady !== true) return false;
  return !now.components.some(
    (pod) => pod.name === component && pod.version === version && pod.ready,
  );
}
