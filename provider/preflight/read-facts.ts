import { readPodOwners } from "../disruption/pod-owners";
import { readFailClosedWebhooks } from "../disruption/webhooks";
import { PortError, timeOfDay, unlessPortError } from "../ports";
import type { ApiCall, VolumeFacts } from "../ports/inspection";
import {
  type Facts,
  isSingleNode,
  kubernetesMoves,
  minorsWithUnknownGates,
  type LeaseFacts,
  rebootedNodes,
  type PreflightInput,
  type FailedRead,
  drainedNodes,
  nodeMoves,
} from "./facts";
import { builtInMatrix } from "../releases/matrix";
import { readManifests } from "./read-manifests";
import { readRejected } from "./read-rejected";
import { readUpgraders } from "./read-upgraders";
import { readSurgeFacts } from "./surge";
import { readCiliumAnnouncements } from "../disruption/load-balancers";
import { readBootedFromMenu } from "./read-boot-entries";
import { readVolumeClients } from "../disruption/volume-servers";
import { kubeletDrainNames } from "../model/changes/node-patches";
import { groupBy } from "../model/text";
import { listingOnce } from "../ports/requests";
import { volumesByClaim } from "../ports/scheduling";
import { mayForce } from "../model/allow";
import { type Attempts, recordFailedReads } from "./attempts";
import { isRebootOnly } from "../model/plan";

/**
 * Gathers the facts that the rules need for this plan, reading each once. Failed reads are recorded; only a bug throws.
 */
export async function readFacts(input: PreflightInput): Promise<Facts> {
  const { snapshot, plan, request, ports } = input;
  const unread: FailedRead[] = [];
  const attempt = recordFailedReads({ unread, clock: ports.clock });
  const webhooks = readWebhooks(input, attempt);
  const announcements = readAnnouncements(input, attempt);
  const { matrix = builtInMatrix } = input;
  const featureStages =
    minorsWithUnknownGates(plan, matrix).length === 0
      ? undefined
      : attempt({
          what: "the feature gates",
          finds: [],
          read: () => ports.kubernetes.featureStages(),
        });
  // Per-node calls are queued last, because the calls before them take the longest.
  const [rejected, manifests, cluster, denied, unreachedByTalosctl, volumes, diagnostics, access] =
    await Promise.all([
      readRejected(input, attempt),
      readManifests(input, attempt),
      readCluster(input, attempt),
      readDenied(input, attempt),
      probeTalosctlAccess(input),
      readVolumes(input, attempt),
      readDiagnostics(input),
      attempt({
        what: "the talosconfig's certificate",
        finds: ["certificate-expires"],
        read: () => ports.talos.access(),
      }),
    ]);
  const drained = new Set(drainedNodes(input).map(({ name }) => name));
  const disrupted = (cluster.pods ?? []).filter(({ node }) => drained.has(node));
  return {
    podOwners: await attempt({
      what: "the owners of the pods",
      finds: ["eviction-refused"],
      read: () => readPodOwners(ports.kubernetes, request, disrupted),
    }),
    deployments: await readSurgeFacts({ ...input, ...cluster }, attempt),
    volumeClients: await readClientsOfServers({ ...input, ...cluster }),
    bootedFromMenu: await readBootedFromMenu(input, attempt),
    webhooks: await webhooks,
    announcedByCilium: await announcements,
    snapshot,
    plan,
    request,
    matrix,
    featureStages: await featureStages,
    damage: input.damage,
    repair: input.repair,
    estimatedMs: input.estimatedMs,
    waveStorage: input.waveStorage,
    ownPod: input.ownPod,
    lacksFallback: input.lacksFallback,
    now: timeOfDay(ports.clock),
    access,
    ...cluster,
    volumes,
    diagnostics,
    ...manifests,
    unresolved: input.unresolved,
    denied,
    unreachedByTalosctl,
    rejected,
    unread,
  };
}

async function readCluster(input: PreflightInput, attempt: Attempts) {
  const { kubernetes } = input.ports;
  const upgradesKubernetes = kubernetesMoves(input.plan).length > 0;
  const ofDrains = (...codes: string[]): string[] =>
    drainedNodes(input).length === 0 ? [] : codes;
  const [pdbs, pods, capacities, persistentVolumes, leases, deprecatedCalls, customResources] =
    await Promise.all([
      attempt({
        what: "the PodDisruptionBudgets",
        finds: ofDrains("drain-blocked-by-budget"),
        read: () => kubernetes.pdbs(),
      }),
      attempt({
        what: "the pods",
        finds: ["managed-by-tuppr", ...ofDrains("bare-pod", "local-data")],
        read: () => kubernetes.pods(),
      }),
      attempt({
        what: "the nodes' capacities",
        finds: ["managed-by-upgrade-plan", ...ofDrains("drain-has-no-place")],
        read: () => kubernetes.capacities(),
      }),
      attempt({
        what: "the persistent volumes",
        finds: ofDrains("local-data"),
        read: () => kubernetes.persistentVolumes(),
      }),
      attempt({ what: "the node leases", finds: [], read: () => readLeases(input) }),
      upgradesKubernetes
        ? attempt({
            what: "the deprecated API metrics",
            finds: ["removed-api-in-use"],
            read: () => kubernetes.deprecatedCalls(),
          })
        : undefined,
      attempt({
        what: "the custom resources",
        finds: ["managed-by-tuppr", "managed-by-upgrade-plan"],
        read: () => kubernetes.customResources(),
      }),
    ]);
  return {
    pdbs,
    pods,
    capacities,
    persistentVolumes,
    leases,
    deprecatedCalls,
    customResources,
    upgraders: await readUpgraders(kubernetes, { customResources: customResources ?? [], attempt }),
  };
}

/** A failure is no finding: a server that stays is then listed among the workloads that pause. */
async function readClientsOfServers(
  input: PreflightInput & Pick<Facts, "pods" | "persistentVolumes">,
): Promise<Facts["volumeClients"]> {
  const { plan, ports, pods = [], persistentVolumes = [] } = input;
  const kubernetes = listingOnce(ports.kubernetes);
  const volumes = volumesByClaim(persistentVolumes);
  const byNode = groupBy(pods, ({ node }) => node);
  const reads = kubeletDrainNames(plan.changes, input).map((node) =>
    readVolumeClients(kubernetes, byNode.get(node) ?? [], volumes),
  );
  const found = await unlessPortError(Promise.all(reads));
  return found && new Map(found.flatMap((clients) => [...clients]));
}

async function readWebhooks(input: PreflightInput, attempt: Attempts): Promise<Facts["webhooks"]> {
  if (drainedNodes(input).length === 0) return undefined;
  const { ports, request } = input;
  return attempt({
    what: "the admission webhooks",
    finds: ["webhook-blocks-upgrade"],
    read: () => readFailClosedWebhooks(ports.kubernetes, request.lease.namespace),
  });
}

async function readAnnouncements(
  input: PreflightInput,
  attempt: Attempts,
): Promise<Facts["announcedByCilium"]> {
  if (drainedNodes(input).length === 0) return undefined;
  return attempt({
    what: "the load balancers",
    finds: [],
    read: () => readCiliumAnnouncements(input.ports.kubernetes),
  });
}

async function readDenied(input: PreflightInput, attempt: Attempts): Promise<readonly ApiCall[]> {
  const { kubernetes } = input.ports;
  const what = "the permissions of the kubeconfig's user";
  const results = await Promise.all(
    neededCalls(input).map(async (call) => {
      const isPermitted = await attempt({
        what,
        finds: ["permission-missing"],
        read: () => kubernetes.permits(call),
      });
      return isPermitted === false ? [call] : [];
    }),
  );
  const denied = results.flat();
  const isLeaseCreation = ({ resource, verb }: ApiCall): boolean =>
    resource === "leases" && verb === "create";
  if (!denied.some(isLeaseCreation)) return denied;
  // A Lease that was created beforehand, for example by Helm, is only read and updated.
  const { namespace, name } = input.request.lease;
  const reference = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", namespace, name };
  const lease = await kubernetes.object(reference).catch(() => undefined);
  return lease === undefined ? denied : denied.filter((call) => !isLeaseCreation(call));
}

/** Returns why talosctl cannot reach the Kubernetes API, or undefined if it can. */
async function probeTalosctlAccess({ plan, goAsTalosctl: connect }: PreflightInput) {
  if (connect === undefined || kubernetesMoves(plan).length === 0) return undefined;
  try {
    await connect();
    return undefined;
  } catch (error) {
    if (error instanceof PortError) return error.message;
    throw error;
  }
}

async function readLeases({ ports }: PreflightInput): Promise<LeaseFacts> {
  const requestedAt = timeOfDay(ports.clock);
  const renewals = await ports.kubernetes.nodeLeases();
  return { requestedAt, respondedAt: timeOfDay(ports.clock), renewals };
}

async function readVolumes(
  input: PreflightInput,
  attempt: Attempts,
): Promise<ReadonlyMap<string, readonly VolumeFacts[]>> {
  const { talos } = input.ports;
  const installs = new Set(
    nodeMoves(input.plan).flatMap((move) => (isRebootOnly(move) ? [] : move.node)),
  );
  const read = await Promise.all(
    rebootedNodes(input).map(async ({ name, address }) => {
      const what = "the partitions";
      const volumes = await attempt({
        what,
        finds: installs.has(name) ? ["boot-partition-small"] : [],
        node: name,
        read: () => talos.volumes(address),
      });
      return [name, volumes ?? []] as const;
    }),
  );
  return new Map(read);
}

/** A failure is no finding, because the run reads them again before its first change. */
async function readDiagnostics({ snapshot, ports }: PreflightInput): Promise<Facts["diagnostics"]> {
  const entries = snapshot.nodes.map(async ({ name, address }) => {
    const problems = await unlessPortError(ports.talos.diagnostics(address));
    return [name, problems ?? []] as const;
  });
  return new Map(await Promise.all(entries));
}

/** The Kubernetes API calls to check permissions for. Reads that have already succeeded are not listed. */
export function neededCalls(
  input: Pick<PreflightInput, "snapshot" | "plan" | "request">,
): readonly ApiCall[] {
  const { lease } = input.request;
  const leases = { group: "coordination.k8s.io", resource: "leases", namespace: lease.namespace };
  // RBAC cannot restrict `create` by name.
  const ofLease = [
    { ...leases, verb: "get", name: lease.name },
    { ...leases, verb: "create" },
    { ...leases, verb: "update", name: lease.name },
  ];
  if (drainedNodes(input).length === 0) return ofLease;
  const ofNodes = { group: "", resource: "nodes", namespace: "", verb: "patch" };
  if (isSingleNode(input)) return [...ofLease, ofNodes];
  const pods = { group: "", namespace: "" };
  const forced = mayForce(input.request) ? [{ ...pods, resource: "pods", verb: "delete" }] : [];
  return [...ofLease, ofNodes, { ...pods, resource: "pods/eviction", verb: "create" }, ...forced];
}
