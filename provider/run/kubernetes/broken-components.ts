import { installerContents } from "../../model/images";
import type { ControlPlaneComponent, Node } from "../../model/node";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { Version } from "../../model/version";
import { configurationReader } from "../../observe/configuration-reader";
import { unlessPortError, type ContainerFacts } from "../../ports";
import type { RunState } from "../run-state";
import { isCrashed, readContainers } from "./component-containers";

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
    return changed.some(isFailedApiServer) ? changed : [];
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

/** If the API server has run since its start, an outage of the API has another cause. */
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
