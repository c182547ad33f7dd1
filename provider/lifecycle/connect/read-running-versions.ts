import { systemClock } from "../../adapters/system/clock";
import { readEnvironment } from "../../adapters/system/environment";
import { systemFiles } from "../../adapters/system/files";
import { talosApi } from "../../adapters/talos/talos-api";
import { UpgradeError } from "../../errors/upgrade-error";
import type { Request } from "../../model/request";
import { readExtensions, readSchematic } from "../../observe/build-node";
import { configurationReader } from "../../observe/configuration-reader";
import { readTalosNodeFacts } from "../../observe/read-node";
import {
  type ConfiguredNode,
  nodeVersions,
  type NodeVersions,
  type StoredConfiguration,
  versionsForNewNodes,
  kubeletForNewNodes,
} from "../../plan/running-versions";
import { type DiscoveredMember, PortError, type TalosApi } from "../../ports";
import { requestLimiter } from "../../ports/requests";
import { readTalosconfig } from "./read-access";

interface Query extends Pick<Request, "talosconfig" | "context"> {
  readonly addresses: readonly string[];
  /** By address, the configurations that the patches are for. Default: the one that each node has now. */
  readonly stored: ReadonlyMap<string, StoredConfiguration>;
  /** How long to retry while a machine does not respond. */
  readonly waitMs: number;
}

export interface RunningCluster extends ReturnType<typeof versionsForNewNodes> {
  /** By address. A machine in maintenance mode has an entry only if its configuration was given. */
  readonly nodes: Readonly<Record<string, NodeVersions>>;
}

const retryMs = 5_000;
const maxConcurrentRequests = 32;

/**
 * Reads the versions in the nodes' machine configurations. Needs only the Talos API, so it works before Kubernetes is
 * bootstrapped and while it is down. A machine that does not respond is never taken for a new one.
 *
 * @throws UpgradeError TALOSCONFIG_UNUSABLE, VERSIONS_UNREADABLE.
 */
export async function readRunningVersions(query: Query): Promise<RunningCluster> {
  const clock = systemClock;
  const { access } = await readTalosconfig(query, { files: systemFiles, clock });
  const { variables } = readEnvironment();
  const options = { clock, variables, limiter: requestLimiter(maxConcurrentRequests) };
  const until = clock.now() + query.waitMs;
  for (;;) {
    const endpoints = access.endpoints.map((endpoint) =>
      talosApi({ ...access, endpoints: [endpoint] }, options),
    );
    try {
      return await readThrough(endpoints, query);
    } catch (error) {
      if (!(error instanceof PortError)) throw error;
      if (error.kind !== "unreachable" || clock.now() >= until) {
        const values = { reason: error.message, cause: error.kind };
        throw new UpgradeError("VERSIONS_UNREADABLE", { values, cause: error });
      }
    } finally {
      for (const endpoint of endpoints) endpoint.close();
    }
    await clock.sleep(retryMs);
  }
}

/** Takes one client per endpoint. Throws PortError. */
async function readThrough(
  endpoints: readonly TalosApi[],
  { addresses, stored }: Query,
): Promise<RunningCluster> {
  const found = addresses.length === 0 ? undefined : await findConfigured(endpoints);
  if (found === undefined) return { ...versionsForNewNodes([]), nodes: {} };
  const { talos, members } = found;
  // The control plane decides the versions for new nodes. Discovery may still list a machine that is gone.
  const others = members
    .filter(({ role }) => role === "controlplane")
    .filter((member) => !member.addresses.some((address) => addresses.includes(address)))
    .flatMap((member) => member.addresses.slice(0, 1));
  const read = await Promise.all([
    ...addresses.map((address) => readNode(talos, address)),
    ...others.map((address) => readNode(talos, address).catch(() => undefined)),
  ]);
  const nodes = read.filter((node) => node !== undefined);
  if (nodes.length === 0) {
    const message = "the cluster exists, but none of its configured nodes is listed or discovered";
    throw new PortError({ kind: "not-found", message });
  }
  const versions = versionsForNewNodes(nodes);
  const kubelet = kubeletForNewNodes(nodes);
  const entries = addresses.flatMap((address, index) => {
    const node = read[index];
    const target = stored.get(address) ?? node;
    return target
      ? [[address, nodeVersions(node, target, versions.kubernetesVersion, kubelet)] as const]
      : [];
  });
  return { ...versions, nodes: Object.fromEntries(entries) };
}

/** The first endpoint that belongs to the cluster; undefined only if every one is in maintenance mode. */
async function findConfigured(
  endpoints: readonly TalosApi[],
): Promise<{ talos: TalosApi; members: readonly DiscoveredMember[] } | undefined> {
  try {
    return await Promise.any(
      endpoints.map(async (talos) => ({ talos, members: await talos.members() })),
    );
  } catch (error) {
    const failures = (error as AggregateError).errors as readonly Error[];
    const failure = failures.find((each) => !isUnconfigured(each));
    if (failure === undefined) return undefined;
    throw failure;
  }
}

async function readNode(talos: TalosApi, address: string): Promise<ConfiguredNode | undefined> {
  try {
    const facts = await readTalosNodeFacts(talos, address, configurationReader(talos));
    const { version, security, extensions, install, configuration, role = "worker" } = facts;
    return {
      ...version,
      ...security,
      address,
      role,
      install,
      configuration,
      schematic: readSchematic(extensions),
      extensions: readExtensions(extensions),
    };
  } catch (error) {
    if (isUnconfigured(error)) return undefined;
    throw error;
  }
}

/**
 * A machine in maintenance mode has a self-signed certificate (v1.13.0 internal/app/maintenance/server.go). The messages
 * are those of Go, behind an endpoint, and of Node.js. A machine of another cluster looks the same, but it would refuse
 * a configuration too.
 */
function isUnconfigured(error: unknown): boolean {
  return (
    error instanceof PortError &&
    /signed by unknown authority|self.signed certificate|unable to verify the first certificate|unable to get local issuer|certificate signature failure/.test(
      error.message,
    )
  );
}
