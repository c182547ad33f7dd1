// Tests a node's network from inside a temporary pod: DNS, a Service, and the pods of other nodes.
import { isKubeProxy } from "../../../model/changes/kubernetes-change";
import { ipFamilies, type PathName } from "../../../model/path-names";
import { probeNamespace, probeWorkload } from "../../../model/probe-pod";
import {
  type CheckOutcome,
  connectTo,
  connectToService,
  resolveService,
  serviceName,
} from "../../../model/probe-script";
import { controlPlaneOf } from "../../../model/snapshot";
import { groupBy, listed } from "../../../model/text";
import type { PathBaseline } from "../../../model/unresolved";
import type { PathResult, PathResults, UntestedPath } from "../../../verify/pod-paths";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { workloadName, workloadOf } from "../../../workloads/workload";
import type { KnownFacts, RunState } from "../../job/run-state";
import { isUsable, maxPeers, otherNodes } from "./peer-nodes";
import { runChecks, withProbePods } from "./probe-pods";
import { readNodeSync } from "./proxy-sync";

/** Which paths to test. Only the silence of a pod of `targets` is a failure, since a policy may isolate any other. */
export interface PathTest extends PathBaseline {
  /** A node whose pods are no targets. */
  readonly avoided?: string;
}

/** The labels of Talos' CoreDNS, and of its Helm chart. */
export function isDnsPod({ labels }: PodFacts): boolean {
  return ["kube-dns", "coredns"].includes(labels["k8s-app"] ?? "");
}

/** Finds the paths that work on a node before its change. Throws PortError. */
export async function measurePaths(
  run: RunState,
  node: string,
  test: PathTest,
): Promise<PathBaseline> {
  const results = await testPaths(run, node, test);
  const paths = test.paths.filter((path) => results[path]?.kind === "works");
  const failed = test.paths.filter((path) => results[path]?.kind === "fails");
  const lacking = withoutBaseline(failed, "it failed before the change too");
  run.comparisons.paths.note(node, { ...results, ...lacking }, run.ports.clock.now());
  const targets = results.pod?.kind === "works" ? (results.pod.targets ?? []) : [];
  return { paths, targets };
}

export function withoutBaseline(paths: readonly PathName[], reason: string): PathResults {
  return Object.fromEntries(paths.map((path) => [path, { kind: "no-baseline", reason }]));
}

/** Tests the paths of a changed node again. Throws PortError. */
export async function retestPaths(
  run: RunState,
  node: string,
  baseline: PathBaseline,
): Promise<PathResults> {
  const results = await testPaths(run, node, baseline);
  run.comparisons.paths.note(node, results, run.ports.clock.now());
  return results;
}

/** Whether a temporary pod responds to one on the node. Policies may differ from those for the pods of DNS. Throws PortError. */
export async function measureProbeTarget(run: RunState, node: string): Promise<readonly string[]> {
  const result = await reachProbePods(run, node, { paths: ["pod"], targets: [] });
  return result.kind === "works" ? [probeWorkload] : [];
}

/** Throws PortError. */
export async function testPaths(run: RunState, node: string, test: PathTest): Promise<PathResults> {
  if (test.paths.length === 0) return {};
  const pods = await run.ports.kubernetes.listPods({ namespace: probeNamespace }, "watch");
  const serving = pods.filter(isServing);
  const [fromPod, rules] = await Promise.all([
    testFromPod(run, node, test, serving.filter(isDnsPod)),
    testRules(run, node, test, serving),
  ]);
  const results: PathResults = { ...fromPod, ...rules };
  return Object.fromEntries(
    test.paths.flatMap((path) => (results[path] ? [[path, results[path]]] : [])),
  );
}

async function testFromPod(
  run: RunState,
  node: string,
  test: PathTest,
  dnsPods: readonly PodFacts[],
): Promise<PathResults> {
  const { paths } = test;
  if (paths.every((path) => ipFamilies.some((family) => family === path))) return {};
  const resolvers = dnsPods.filter((pod) => pod.node === node || isUsable(run, pod.node));
  const peers = paths.includes("pod") ? choosePeers(run, node, test, resolvers) : [];
  const testsDns = paths.includes("dns") && resolvers.length > 0;
  const outcomes = await runChecks(run, node, [
    connectToService,
    ...peers.flatMap(checkOf),
    ...(testsDns ? [resolveService] : []),
  ]);
  if ("reason" in outcomes) return { dns: outcomes, service: outcomes, pod: outcomes };
  const [service, ...rest] = outcomes;
  const ofDnsPods = toPodResult(node, test, peers, rest);
  return {
    service: toResult(service, {
      symptom: `a pod on ${node} cannot connect to the Service kubernetes`,
      hosts: controlPlaneOf(run.snapshot).map(({ name }) => name),
    }),
    dns: !testsDns
      ? { kind: "no-target", reason: "no pod of CoreDNS is ready" }
      : toResult(rest.at(-1), {
          symptom: `a pod on ${node} cannot resolve ${serviceName}`,
          hosts: hostsOf(resolvers),
        }),
    // The nodes of the DNS pods may be the broken ones.
    pod:
      ofDnsPods.kind === "works" || !paths.includes("pod")
        ? ofDnsPods
        : strongerOf(await reachProbePods(run, node, test), ofDnsPods),
  };
}

/** The pods of DNS run already, and take connections from every pod. */
function choosePeers(
  run: KnownFacts,
  node: string,
  { avoided }: PathTest,
  dnsPods: readonly PodFacts[],
): readonly PodFacts[] {
  const remote = dnsPods.filter(
    (pod) => pod.node !== node && pod.node !== avoided && isUsable(run, pod.node),
  );
  return [...groupBy(remote.filter(isAddressable), (pod) => pod.node).values()]
    .map(([first]) => first)
    .slice(0, maxPeers);
}

async function reachProbePods(run: RunState, node: string, test: PathTest): Promise<PathResult> {
  const hosts = otherNodes(run, [node, test.avoided ?? node]);
  return withProbePods(run, hosts, async (started) => {
    const peers = started.filter((pod) => pod.ready && isAddressable(pod));
    const outcomes = peers.length === 0 ? [] : await runChecks(run, node, peers.flatMap(checkOf));
    return "reason" in outcomes ? outcomes : toPodResult(node, test, peers, outcomes);
  });
}

function isAddressable(pod: PodFacts): boolean {
  return checkOf(pod).length > 0;
}

function checkOf({ address, httpProbe }: PodFacts): readonly ReturnType<typeof connectTo>[] {
  return address === undefined || httpProbe === undefined
    ? []
    : [connectTo(address, httpProbe.port)];
}

function hostsOf(pods: readonly PodFacts[]): readonly string[] {
  return [...new Set(pods.map(({ node }) => node))];
}

const toolFailed: UntestedPath = {
  kind: "not-run",
  reason: "getent, openssl or timeout does not work in the kubelet's image",
};

/** kube-proxy refuses the connections to a Service for which it knows no endpoint. */
function toResult(
  outcome: CheckOutcome | undefined,
  failure: { readonly symptom: string; readonly hosts: readonly string[] },
): PathResult {
  if (outcome === "ok") return { kind: "works" };
  return outcome === "failed" || outcome === "refused" ? { kind: "fails", ...failure } : toolFailed;
}

/** One pod that responds is enough, and a refusal has crossed the network too. */
function toPodResult(
  node: string,
  { targets }: PathTest,
  peers: readonly PodFacts[],
  outcomes: readonly CheckOutcome[],
): PathResult {
  if (peers.length === 0) return { kind: "no-target", reason: "no other node has a pod to reach" };
  const withOutcome = (...wanted: readonly CheckOutcome[]): readonly PodFacts[] =>
    peers.filter((_, index) => wanted.some((each) => each === outcomes[index]));
  const reached = withOutcome("ok", "refused");
  if (reached.length > 0)
    return { kind: "works", targets: [...new Set(reached.map(workloadName))] };
  const silent = withOutcome("failed");
  if (silent.length === 0) return toolFailed;
  const hosts = hostsOf(silent.filter((pod) => targets.includes(workloadName(pod))));
  if (hosts.length === 0)
    return { kind: "no-baseline", reason: "the other nodes' pods did not respond before either" };
  const symptom = `a pod on ${node} cannot connect to the pods on ${listed(hosts)}`;
  return { kind: "fails", symptom, hosts };
}

function strongerOf(first: PathResult, second: PathResult): PathResult {
  if (first.kind === "works" || first.kind === "fails") return first;
  return second.kind === "no-target" ? first : second;
}

/** A node without rules for one IP family still reaches the Services of the other. */
async function testRules(
  run: RunState,
  node: string,
  { paths }: PathTest,
  pods: readonly PodFacts[],
): Promise<PathResults> {
  const families = ipFamilies.filter((family) => paths.includes(family));
  if (families.length === 0) return {};
  const proxy = pods.find((pod) => pod.node === node && isKubeProxy(workloadOf(pod)));
  const unsynced = proxy && (await readNodeSync(run, proxy));
  const resultOf = (family: (typeof families)[number]): PathResult => {
    if (unsynced === undefined) return { kind: "no-target", reason: "no kube-proxy responds" };
    if (!unsynced.includes(family)) return { kind: "works" };
    const symptom = `kube-proxy on ${node} cannot sync the ${family} rules of Services`;
    return { kind: "fails", symptom, hosts: [] };
  };
  return Object.fromEntries(families.map((family) => [family, resultOf(family)]));
}
