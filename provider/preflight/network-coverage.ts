import { type Fields, fieldsOf } from "../model/fields";
import { isSelected } from "../model/kubernetes-objects";
import type { Finding } from "../model/plan";
import { groupBy } from "../model/text";
import { type KubernetesApi, unlessPortError } from "../ports";
import type { Reachability } from "../ports/pod-proxy";
import { uncheckedNetworkFinding } from "../verify/pod-network";
import { isServing, type PodFacts } from "../workloads/pod";
import { probeLabel, probeNamespace, probePodManifest } from "../model/probe-pod";
import { templateKey } from "../workloads/workload";
import { type Facts, kubernetesMoves, nodeMoves } from "./facts";

interface CoverageInput extends Pick<Facts, "snapshot" | "plan" | "request"> {
  readonly kubernetes: Pick<KubernetesApi, "probePod" | "dryRunCreation" | "objects">;
  readonly pods: () => Promise<readonly PodFacts[]>;
  /** Each hop is a revert or a repair, or has begun. */
  readonly isWayOut: boolean;
}

/** In a cluster of any size. */
const maxProbes = 4;

/** Reports whether a run could miss a broken pod network, and refuses it if it would on every node. Throws PortError. */
export async function networkCoverage(input: CoverageInput): Promise<readonly Finding[]> {
  const { snapshot, plan, request, isWayOut } = input;
  const hasMoves = nodeMoves(plan).length + kubernetesMoves(plan).length > 0;
  if (!hasMoves || snapshot.nodes.length === 1) return [];
  const [results, obstacle] = await Promise.all([probeSample(input), findPodObstacle(input)]);
  if (results.includes("forbidden"))
    return uncheckedNetworkFinding({ kind: "proxy-forbidden" }, { request, isWayOut });
  if (obstacle === undefined) return [];
  // A request without a response shows nothing, and the run repeats it.
  const mayHaveTarget = results.some((result) => result === "reached" || result === undefined);
  const kind = mayHaveTarget ? "some-nodes" : "all-nodes";
  return uncheckedNetworkFinding({ kind, obstacle }, { request, isWayOut });
}

/** One pod of each template. Prefers kube-system, which is seldom behind a network policy. */
async function probeSample(input: CoverageInput): Promise<readonly (Reachability | undefined)[]> {
  const { request, kubernetes, snapshot } = input;
  const workers = new Set(
    snapshot.nodes.filter(({ role }) => role === "worker").map(({ name }) => name),
  );
  const targets = (await input.pods()).filter(
    (pod) =>
      pod.httpProbe !== undefined && isServing(pod) && !isSelected(request.brokenPods, pod.labels),
  );
  // A request to a pod on the API server's own node crosses neither the network nor a policy.
  const remote = targets.filter(({ node }) => workers.has(node));
  const rank = ({ namespace }: PodFacts): number => (namespace === probeNamespace ? 0 : 1);
  const ranked = (remote.length > 0 ? remote : targets).toSorted((a, b) => rank(a) - rank(b));
  const sample = [...groupBy(ranked, templateKey).values()].slice(0, maxProbes);
  return Promise.all(sample.map(([pod]) => unlessPortError(kubernetes.probePod(pod))));
}

/** Why the run's own pod would not start or respond, as a clause. */
async function findPodObstacle({
  kubernetes,
  snapshot,
}: CoverageInput): Promise<string | undefined> {
  const manifest = probePodManifest(snapshot.nodes[0]?.name ?? "", "registry.k8s.io/pause:3.10");
  const selection = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy" };
  const [creation, policies = []] = await Promise.all([
    kubernetes.dryRunCreation(manifest),
    unlessPortError(kubernetes.objects({ ...selection, namespace: probeNamespace })),
  ]);
  if (creation.kind === "denied") return `admission denies it: ${creation.reason}`;
  if (creation.kind === "unknown") return `the user may not create pods in ${probeNamespace}`;
  const selecting = policies
    .map(({ spec }) => fieldsOf(spec))
    .filter((spec) => isSelected(fieldsOf(spec["podSelector"]), { [probeLabel]: "true" }))
    .filter(restrictsIngress);
  const isIsolated = selecting.length > 0 && !selecting.some(({ ingress }) => hasRules(ingress));
  return isIsolated ? `a NetworkPolicy in ${probeNamespace} denies all traffic to it` : undefined;
}

function restrictsIngress({ policyTypes }: Fields): boolean {
  return !hasRules(policyTypes) || policyTypes.includes("Ingress");
}

function hasRules(list: unknown): list is unknown[] {
  return Array.isArray(list) && list.length > 0;
}
