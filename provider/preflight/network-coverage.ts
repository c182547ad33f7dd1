import { isSelected } from "../model/kubernetes-objects";
import type { Node } from "../model/node";
import type { Finding } from "../model/plan";
import { groupBy, listed } from "../model/text";
import type { PodProxy, Reachability } from "../ports/pod-proxy";
import { isServing, type PodFacts, needsEviction } from "../workloads/pod";
import { templateKey } from "../workloads/workload";
import { type Facts, kubernetesMoves, nodeMoves, rebootedNodes } from "./facts";
import { unlessPortError } from "../ports";

interface CoverageInput extends Pick<Facts, "snapshot" | "plan" | "request"> {
  readonly kubernetes: Pick<PodProxy, "probePod">;
  readonly pods: () => Promise<readonly PodFacts[]>;
}

/** For each API server, and for the workers' DaemonSets, in a cluster of any size. */
const maxProbes = 4;

const addProbedPods =
  "Run a DaemonSet with an HTTP readiness probe that no network policy blocks, such as the one in docs/health-checks.md.";

/** Tries the probes by which a run notices a broken pod network, and reports what they cannot cover. Throws PortError. */
export async function networkCoverage(input: CoverageInput): Promise<readonly Finding[]> {
  const { snapshot, plan, request } = input;
  const hasMoves = nodeMoves(plan).length + kubernetesMoves(plan).length > 0;
  if (!hasMoves || snapshot.nodes.length === 1) return [];
  const targets = (await input.pods()).filter(
    (pod) =>
      pod.httpProbe !== undefined && isServing(pod) && !isSelected(request.brokenPods, pod.labels),
  );
  if (targets.length === 0)
    return [
      gap("warning", "any node, because no ready pod has an HTTP readiness probe", addProbedPods),
    ];

  const servers = snapshot.nodes.filter(({ role }) => role === "controlplane");
  // The endpoint leads to the only control-plane node, even through a tunnel.
  const addressed = servers.length > 1 ? servers : [];
  const [viaEndpoint, ...viaNodes] = await Promise.all([
    probeFrom(input, targets, servers, undefined),
    ...addressed.map((server) => probeFrom(input, targets, [server], server.address)),
  ]);
  const results = [viaEndpoint, ...viaNodes].flat();
  if (results.includes("forbidden"))
    return [
      gap(
        "warning",
        "any node without permission to get pods/proxy",
        "Grant it to the kubeconfig's user.",
      ),
    ];
  if (!results.includes("reached"))
    return [
      gap("warning", "any node, because no probed pod responds to an API server", addProbedPods),
    ];
  const unreachable = addressed.filter((_, index) =>
    viaNodes[index]?.every((each) => each === "unknown"),
  );
  return [...serverGap(unreachable, snapshot.nodes), ...(await workerGap(input, targets))];
}

/** Prefers pods that a request reaches across the network. */
function probeFrom(
  { kubernetes }: CoverageInput,
  targets: readonly PodFacts[],
  servers: readonly Node[],
  address: string | undefined,
): Promise<readonly Reachability[]> {
  const remote = targets.filter(({ node }) => servers.every(({ name }) => name !== node));
  const sample = samplePods(remote.length > 0 ? remote : targets);
  return Promise.all(sample.map((pod) => probe(kubernetes, pod, address)));
}

/** One pod of each template. Prefers kube-system, which is seldom behind a network policy. */
function samplePods(pods: readonly PodFacts[]): readonly PodFacts[] {
  const rank = ({ namespace }: PodFacts): number => (namespace === "kube-system" ? 0 : 1);
  const ranked = pods.toSorted((a, b) => rank(a) - rank(b));
  return [...groupBy(ranked, templateKey).values()].slice(0, maxProbes).map(([pod]) => pod);
}

function serverGap(unreachable: readonly Node[], nodes: readonly Node[]): readonly Finding[] {
  if (unreachable.length === 0) return [];
  const severity = unreachable.length === nodes.length ? "warning" : "note";
  const scope = `${namesOf(unreachable)} without access to port 6443 of each control-plane node`;
  return [
    gap(
      severity,
      scope,
      "Let this machine reach those ports, with a kubeconfig that has the cluster's CA.",
    ),
  ];
}

/** A drained worker has only the pods of DaemonSets, so it does not help that others respond now. */
async function workerGap(
  input: CoverageInput,
  targets: readonly PodFacts[],
): Promise<readonly Finding[]> {
  const workers = rebootedNodes(input).filter(({ role }) => role === "worker");
  const names = new Set(workers.map(({ name }) => name));
  const staying = targets.filter((pod) => names.has(pod.node) && !needsEviction(pod));
  const sample = samplePods(staying);
  const results = await Promise.all(sample.map((pod) => probe(input.kubernetes, pod, undefined)));
  const blocked = sample.filter((_, index) => results[index] === "unreachable").map(templateKey);
  // If the whole sample is blocked, the policy probably covers the other DaemonSets too.
  const usable = staying.filter(
    (pod) => blocked.length < sample.length && !blocked.includes(templateKey(pod)),
  );
  const covered = new Set(usable.map(({ node }) => node));
  const unchecked = workers.filter(({ name }) => !covered.has(name));
  if (unchecked.length === 0) return [];
  const scope = `${namesOf(unchecked)} after a drain, because no DaemonSet there has a reachable HTTP readiness probe`;
  return [gap("note", scope, addProbedPods)];
}

function namesOf(nodes: readonly Node[]): string {
  return listed(nodes.map(({ name }) => name).toSorted());
}

function gap(severity: Finding["severity"], scope: string, remedy: string): Finding {
  return {
    code: "pod-network-unchecked",
    severity,
    message: `The run cannot check the pod network of ${scope}.`,
    remedy,
  };
}

async function probe(
  kubernetes: Pick<PodProxy, "probePod">,
  pod: PodFacts,
  address: string | undefined,
): Promise<Reachability> {
  return (await unlessPortError(kubernetes.probePod(pod, address))) ?? "unknown";
}
