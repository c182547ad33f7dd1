import { type Fields, fieldsOf } from "../model/fields";
import { isSelected } from "../model/kubernetes-objects";
import type { Role } from "../model/node";
import type { Finding } from "../model/plan";
import { probeLabel, probeNamespace, probePodManifest } from "../model/probe-pod";
import { controlPlaneOf } from "../model/snapshot";
import { groupBy } from "../model/text";
import { type KubernetesApi, unlessPortError } from "../ports";
import type { PlacedPodFacts } from "../ports/inspection";
import { tolerates } from "../ports/scheduling";
import { isServing, needsEviction, type PodFacts } from "../workloads/pod";
import { templateKey } from "../workloads/workload";
import { drainedNodes, type Facts, kubernetesMoves, nodeMoves } from "./facts";
import {
  isolatedPod,
  type Obstacle,
  refusedPod,
  uncheckedNetworkFinding,
} from "./network-findings";

type Upgrade = Pick<Facts, "snapshot" | "plan" | "request">;

interface CoverageInput extends Upgrade {
  readonly kubernetes: Pick<KubernetesApi, "probePod" | "dryRunCreation" | "objects">;
  readonly pods: () => Promise<readonly PlacedPodFacts[]>;
  /** Each hop is a revert or a repair, or has begun. */
  readonly isWayOut: boolean;
}

/** For each role, in a cluster of any size. */
const maxProbes = 4;

const controlPlaneTaint = { key: "node-role.kubernetes.io/control-plane", effect: "NoSchedule" };

/** Reports whether a run could miss a broken pod network, and refuses it if it would on every node of a role. Throws PortError. */
export async function networkCoverage(input: CoverageInput): Promise<readonly Finding[]> {
  const { kubernetes, request, isWayOut } = input;
  const roles = rolesToCheck(input);
  if (roles.length === 0) return [];
  const [pods, obstacle] = await Promise.all([input.pods(), findPodObstacle(input)]);
  // The run's own pod serves every role, so one request is enough to find out whether it may be sent.
  const samples = roles.map((role) => samplePods(input, role, pods));
  const probed = obstacle === undefined ? pods.filter(hasProbe).slice(0, 1) : samples.flat();
  const probes = [...new Set(probed)].map(
    async (pod) => [pod as PodFacts, await unlessPortError(kubernetes.probePod(pod))] as const,
  );
  const results = new Map(await Promise.all(probes));
  if ([...results.values()].includes("forbidden"))
    return uncheckedNetworkFinding({ kind: "proxy-forbidden" }, { request, isWayOut });
  if (obstacle === undefined) return [];
  // A request without a response shows nothing, and the run repeats it.
  const mayRespond = (pod: PodFacts): boolean => (results.get(pod) ?? "reached") === "reached";
  const unchecked = roles.filter((_, index) => !samples[index]?.some(mayRespond));
  return uncheckedNetworkFinding(
    { kind: "no-pod", roles: unchecked, obstacle },
    { request, isWayOut },
  );
}

/** The roles of the nodes that the plan changes. A single node has no path from another host. */
export function rolesToCheck({ snapshot, plan }: Upgrade): readonly Role[] {
  if (snapshot.nodes.length === 1) return [];
  const moved = new Set(nodeMoves(plan).map(({ node }) => node));
  const changesAll = kubernetesMoves(plan).length > 0;
  return [
    ...new Set(
      snapshot.nodes.filter(({ name }) => changesAll || moved.has(name)).map(({ role }) => role),
    ),
  ];
}

/** The nodes whose pods show the network of a role. The only control-plane node counts by its API server's way to the workers. */
export function hostsFor({ snapshot }: Pick<Upgrade, "snapshot">, role: Role): readonly string[] {
  const shownBy = controlPlaneOf(snapshot).length === 1 ? "worker" : role;
  return snapshot.nodes.filter((node) => node.role === shownBy).map(({ name }) => name);
}

/** The pods that can show the network of a changed node of the role, one of each template. */
export function samplePods(
  upgrade: Upgrade,
  role: Role,
  pods: readonly PlacedPodFacts[],
): readonly PodFacts[] {
  const hosts = new Set(hostsFor(upgrade, role));
  const drainsWorkers =
    role === "worker" && drainedNodes(upgrade).some((node) => node.role === role);
  // Such a pod, like that of CoreDNS, may move to the control plane before any worker has changed.
  const mayLeave = (pod: PlacedPodFacts): boolean =>
    drainsWorkers && needsEviction(pod) && tolerates(pod.tolerations ?? [], controlPlaneTaint);
  const targets = pods
    .filter((pod) => hosts.has(pod.node) && hasProbe(pod) && !mayLeave(pod))
    .filter((pod) => !isSelected(upgrade.request.brokenPods, pod.labels));
  // kube-system is seldom behind a network policy.
  const rank = ({ namespace }: PodFacts): number => (namespace === probeNamespace ? 0 : 1);
  const ranked = targets.toSorted((a, b) => rank(a) - rank(b));
  return [...groupBy(ranked, templateKey).values()].slice(0, maxProbes).map(([pod]) => pod);
}

function hasProbe(pod: PodFacts): boolean {
  return pod.httpProbe !== undefined && isServing(pod);
}

/** Why the run's own pod would not start or respond, if it would not. */
async function findPodObstacle({
  kubernetes,
  snapshot,
}: CoverageInput): Promise<Obstacle | undefined> {
  const manifest = probePodManifest({
    node: snapshot.nodes[0]?.name ?? "",
    image: "registry.k8s.io/pause:3.10",
  });
  const selection = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy" };
  const [creation, policies = []] = await Promise.all([
    kubernetes.dryRunCreation(manifest),
    unlessPortError(kubernetes.objects({ ...selection, namespace: probeNamespace })),
  ]);
  if (creation.kind === "denied")
    return refusedPod(`admission denies the temporary pod: ${creation.reason}`);
  if (creation.kind === "unknown")
    return refusedPod(`the user may not create pods in ${probeNamespace}`);
  const selecting = policies
    .map(({ spec }) => fieldsOf(spec))
    .filter((spec) => isSelected(fieldsOf(spec["podSelector"]), { [probeLabel]: "true" }))
    .filter(restrictsIngress);
  const isIsolated = selecting.length > 0 && !selecting.some(({ ingress }) => hasRules(ingress));
  return isIsolated
    ? isolatedPod(`a NetworkPolicy in ${probeNamespace} denies all traffic to the temporary pod`)
    : undefined;
}

function restrictsIngress({ policyTypes }: Fields): boolean {
  return !hasRules(policyTypes) || policyTypes.includes("Ingress");
}

function hasRules(list: unknown): list is unknown[] {
  return Array.isArray(list) && list.length > 0;
}
