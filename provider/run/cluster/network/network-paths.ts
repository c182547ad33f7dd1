import { ownChanges } from "../../../model/changes/hop-changes";
import type { Node } from "../../../model/node";
import { controlPlaneOf } from "../../../model/snapshot";
import { groupBy, nameOf } from "../../../model/text";
import type { NetworkBaseline } from "../../../model/unresolved";
import { unlessPortError } from "../../../ports";
import type { Direction, NetworkPath, Probe } from "../../../verify/pod-network";
import { isServing, needsEviction, type PodFacts } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";
import { locateNode } from "../../job/connection/follow-node";
import { unchangedNodes } from "../../job/hop/changed-nodes";
import { jobCache, type KnownFacts, type RunState } from "../../job/run-state";
import { exemptionOf } from "../../job/owners/excuse";
import { byPreference, isUsable, maxPeers, otherNodes } from "./peer-nodes";
import { withProbePods } from "./probe-pods";
import { isProbePod, probeWorkload } from "../../../model/probe-pod";

// These bound the requests for one node, in a cluster of any size.
const maxPods = 4;
const maxServers = 2;

const memory = jobCache(() => ({
  /** Templates that did not respond before a change, usually because of a network policy. They are tried last. */
  blocked: new Set<string>(),

  isForbidden: false,
}));

export function isProxyForbidden(run: Pick<RunState, "progress">): boolean {
  return memory(run).isForbidden;
}

/** Finds the paths to and from a node that work before its change, and that it will still have after its drain. Throws PortError. */
export async function measureNetwork(run: RunState, node: Node): Promise<NetworkBaseline> {
  const { name, role } = node;
  const own = choosePods(run, await listTargets(run, name), templateKey);
  const elsewhere = role === "controlplane" ? await listTargets(run) : [];
  const others = onePerNode(
    run,
    elsewhere.filter((pod) => pod.node !== name),
  );
  const probes = await probePaths(run, node, { own, others });
  const hosts = nodesNeedingProbePods(run, node, probes);
  if (hosts.length > 0)
    probes.push(
      ...(await withProbePods(run, hosts, (pods) =>
        probePaths(run, node, {
          own: pods.filter((pod) => pod.node === name),
          others: pods.filter((pod) => pod.node !== name),
        }),
      )),
    );
  run.comparisons.latestProbes = probes;
  memory(run).isForbidden ||= probes.some(({ result }) => result === "forbidden");
  for (const { pod, result } of probes)
    if (result === "unreachable") memory(run).blocked.add(templateKey(pod));
  const reached = probes.filter(({ result }) => result === "reached");
  const distinct = (names: readonly string[]): string[] =>
    [...new Set(names)].filter((each) => each !== name);
  return {
    servers: distinct(reached.filter(({ pod }) => pod.node === name).map(({ server }) => server)),
    peers: distinct(reached.map(({ pod }) => pod.node)),
    templates: distinct(reached.map(({ pod }) => templateKey(pod))),
    ...(role === "controlplane" && probes.some(usesEndpoint) && { usesEndpoint: true }),
  };
}

async function probePaths(
  run: RunState,
  { name, role }: Node,
  { own, others }: Readonly<Record<"own" | "others", readonly PodFacts[]>>,
): Promise<Probe[]> {
  const probes = await sendProbes(run, [
    ...pathsBetween(otherServers(run, [name]), own),
    ...pathsBetween([name], others),
  ]);
  // The endpoint leads to the only control-plane node, whose own pods it reaches without the network.
  const isOnlyServer = role === "controlplane" && controlPlaneOf(run.snapshot).length === 1;
  if (isOnlyServer || !probes.every(showsNothing)) return probes;
  // This machine may have no route to the control-plane nodes. Whichever of them is behind the endpoint, a request to
  // the node's pod or one to the pod of another node crosses the node's network.
  return [...probes, ...(await sendProbes(run, pathsBetween([""], [...own, ...others])))];
}

function usesEndpoint({ server }: NetworkPath): boolean {
  return server === "";
}

/** The nodes on which the run must start a pod to have a path that the node's drain does not end. */
function nodesNeedingProbePods(
  run: KnownFacts,
  { name, role }: Node,
  probes: readonly Probe[],
): readonly string[] {
  if (run.snapshot.nodes.length === 1 || probes.some(({ result }) => result === "forbidden"))
    return [];
  const reached = probes.filter(({ result }) => result === "reached");
  const hasOwn = reached.some(({ pod }) => pod.node === name && !needsEviction(pod));
  if (role === "worker") return hasOwn ? [] : [name];
  const peers = new Set(reached.map(({ pod }) => pod.node).filter((each) => each !== name));
  const hasPeers = peers.size >= Math.min(maxPeers, run.snapshot.nodes.length - 1);
  // No other API server can stand in for the only one, so it takes two peers to distinguish its failure from theirs.
  if (controlPlaneOf(run.snapshot).length === 1) return hasPeers ? [] : otherNodes(run, [name]);
  if (reached.some(({ server }) => server === name)) return [];
  return [...(hasOwn ? [] : [name]), ...(hasPeers ? [] : otherNodes(run, [name]))];
}

/** The nodes whose probe pods stand in for those of a cluster that has none to probe. */
export function sampleNodes(run: KnownFacts): readonly string[] {
  return run.snapshot.nodes.length === 1 ? [] : otherNodes(run, []);
}

/** Probes a sample of the selected pods from other nodes, for a change that affects all nodes. Throws PortError. */
export async function probeAcrossNodes(
  run: RunState,
  includes: (pod: PodFacts) => boolean,
): Promise<readonly Probe[]> {
  const targets = (await listTargets(run)).filter(
    (pod) => includes(pod) && isUsable(run, pod.node),
  );
  const pods = [
    ...new Set([...onePerNode(run, targets), ...choosePods(run, targets, templateKey)]),
  ];
  return probeFromOtherNodes(run, pods);
}

/** The same with a temporary pod on each of the nodes. Throws PortError. */
export function probeNewPods(run: RunState, nodes: readonly string[]): Promise<readonly Probe[]> {
  return withProbePods(run, nodes, (pods) => probeFromOtherNodes(run, pods));
}

/** Throws PortError. */
export async function probeFromOtherNodes(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<readonly Probe[]> {
  // A probe pod also shows that its kubelet starts pods, and without workers some of them must be remote.
  const counts = (path: NetworkPath): boolean =>
    isRemote(run, path) || (usesEndpoint(path) && isProbePod(path.pod));
  const send = (servers: readonly string[]): Promise<Probe[]> =>
    sendProbes(run, pathsBetween(servers, pods).filter(counts));
  const probes = await send(otherServers(run, []));
  // This machine may have no route to the control-plane nodes.
  return probes.every(showsNothing)
    ? [...probes.filter(isUnanswered), ...(await send([""]))]
    : probes;
}

/** Probes the paths of a baseline again, with the pods that are at their ends now. Throws PortError. */
export async function probeNetwork(
  run: RunState,
  node: string,
  baseline: NetworkBaseline,
): Promise<Readonly<Record<Direction, readonly Probe[]>>> {
  const servers = baseline.servers.filter((server) => isUsable(run, server));
  const peers = baseline.peers.filter((peer) => isUsable(run, peer));
  const known = await listKnownTargets(run, baseline.servers.length > 0 ? [node] : []);
  const own = choosePods(run, known, templateKey);
  const others = onePerNode(run, await listKnownTargets(run, peers));
  // A new pod's silence counts only if such a pod responded before the change.
  const hosts = !baseline.templates.includes(probeWorkload)
    ? []
    : [
        ...(own.length === 0 && servers.length > 0 ? [node] : []),
        ...peers.filter((peer) => others.every((pod) => pod.node !== peer)),
      ].slice(0, 1 + maxPeers);
  return withProbePods(run, hosts, async (started) => {
    const here = [...own, ...started.filter((pod) => pod.node === node)];
    const elsewhere = [...others, ...started.filter((pod) => pod.node !== node && pod.ready)];
    const [inbound, outbound] = await Promise.all([
      here.length > 0
        ? sendProbes(run, pathsBetween(servers, here))
        : probeOtherPods(run, node, servers),
      sendProbes(run, pathsBetween([baseline.usesEndpoint ? "" : node], elsewhere)),
    ]);
    return { inbound, outbound };
  });
}

/** Any pod can show that a node has recovered from a loss. One that was never measured proves nothing by failing. */
async function probeOtherPods(
  run: RunState,
  node: string,
  servers: readonly string[],
): Promise<readonly Probe[]> {
  const known = run.regressions.find({ signal: "pod-network", subject: node });
  if (known?.evidence.withChange !== "keeps-failing") return [];
  const pods = choosePods(run, await listTargets(run, node), templateKey);
  const probes = await sendProbes(run, pathsBetween(servers, pods));
  return probes.filter(({ result }) => result === "reached");
}

function onePerNode(
  run: Pick<RunState, "hopRecord" | "progress">,
  pods: readonly PodFacts[],
): readonly PodFacts[] {
  return choosePods(run, pods, ({ node }) => node);
}

/** Probes failing paths with other nodes in place of this one, unchanged ones first. Throws PortError. */
export async function probeControls(
  run: RunState,
  node: string,
  direction: Direction,
  failed: readonly Probe[],
): Promise<readonly Probe[]> {
  if (direction === "outbound") {
    const paths = failed.flatMap(({ pod }) =>
      pathsBetween(otherServers(run, [node, pod.node]), [pod]),
    );
    const probes = await sendProbes(run, paths);
    if (!failed.some(usesEndpoint)) return probes;
    // If the endpoint reaches only this node's pod, this node's API server is behind it.
    const own = await withProbePods(run, [node], (pods) =>
      sendProbes(run, pathsBetween([""], pods)),
    );
    return [...probes, ...own];
  }
  const servers = [...new Set(failed.map(({ server }) => server))];
  const failing = new Set(failed.map(({ pod }) => templateKey(pod)));
  const known = knownTemplates(run);
  const unchanged = new Set(unchangedNodes(run));
  const candidates = (await listTargets(run)).filter(
    (pod) => pod.node !== node && known.has(templateKey(pod)),
  );
  const ranked = byPreference(candidates, [
    (pod) => unchanged.has(pod.node),
    (pod) => failing.has(templateKey(pod)),
  ]);
  const hosts = failing.has(probeWorkload) || servers.includes("") ? otherNodes(run, [node]) : [];
  return withProbePods(run, hosts, (started) => {
    const pods = started.filter(({ ready }) => ready);
    // Of two nodes, at most one is behind the endpoint.
    const counts = (server: string, pod: PodFacts): boolean =>
      isRemote(run, { server, pod }) || (server === "" && pods.length > 1 && pods.includes(pod));
    const paths = servers.flatMap((server) => {
      const remote = [...pods, ...ranked].filter((pod) => counts(server, pod));
      return pathsBetween([server], remote.slice(0, maxPods));
    });
    return sendProbes(run, paths);
  });
}

/** How these API servers reached the pods of the latest node just before its drain, which may have moved them all. */
export function earlierControls(
  run: KnownFacts,
  node: string,
  failed: readonly Probe[],
): readonly Probe[] {
  const unchanged = unchangedNodes(run);
  return run.comparisons.latestProbes.filter(
    ({ server, pod }) =>
      pod.node !== node &&
      unchanged.includes(pod.node) &&
      failed.some((each) => each.server === server),
  );
}

function sendProbes(run: RunState, paths: readonly NetworkPath[]): Promise<Probe[]> {
  const servers = controlPlaneOf(run.snapshot);
  const probes = paths.map(async (path): Promise<Probe> => {
    // Only a probe pod that does not start is passed unready.
    if (!path.pod.ready) return { ...path, result: "unreachable" };
    // The endpoint leads to the only control-plane node, even through a tunnel.
    const server =
      servers.length > 1 ? servers.find(({ name }) => name === path.server) : undefined;
    const { kubernetes, clock } = run.ports;
    const { apiServers } = run;
    const result = await unlessPortError(
      kubernetes.probePod(path.pod, server && run.addresses.of(server)),
    );
    if (result !== undefined && result !== "unknown" && path.server !== "")
      apiServers.noteResponse(path.server, clock.now());
    // The caller repeats a probe that got no response.
    if (result === undefined && server !== undefined && apiServers.hasResponded(server.name))
      await locateNode(run, server);
    // This machine may have no route to the nodes' API servers. One that has never responded does not apply.
    const isExpected = server === undefined || apiServers.hasResponded(path.server);
    return { ...path, result: result ?? (isExpected ? "no-answer" : "unknown") };
  });
  return Promise.all(probes);
}

function isUnanswered({ result }: Probe): boolean {
  return result === "no-answer";
}

function showsNothing({ result }: Probe): boolean {
  return result === "unknown" || result === "no-answer";
}

function pathsBetween(servers: readonly string[], pods: readonly PodFacts[]): NetworkPath[] {
  return servers.flatMap((server) => pods.map((pod) => ({ server, pod })));
}

/** A request to a pod on the API server's own node crosses neither the network nor a policy. */
function isRemote(run: Pick<RunState, "snapshot">, { server, pod }: NetworkPath): boolean {
  if (server !== "") return server !== pod.node;
  return controlPlaneOf(run.snapshot).every(({ name }) => name !== pod.node);
}

function otherServers(run: KnownFacts, excluded: readonly string[]): readonly string[] {
  const unchanged = unchangedNodes(run);
  const names = controlPlaneOf(run.snapshot)
    .map(({ name }) => name)
    .filter((name) => !excluded.includes(name) && isUsable(run, name));
  return byPreference(names, [(name) => unchanged.includes(name)]).slice(0, maxServers);
}

async function listTargets(run: RunState, node?: string): Promise<readonly PodFacts[]> {
  const pods = await run.ports.kubernetes.listPods({ node }, "watch");
  return pods.filter(
    (pod) =>
      pod.httpProbe !== undefined && isServing(pod) && exemptionOf(run.request, pod) === undefined,
  );
}

/** The pods on these nodes that are expected to respond. Throws PortError. */
export async function listKnownTargets(
  run: RunState,
  nodes: readonly string[],
): Promise<readonly PodFacts[]> {
  const known = knownTemplates(run);
  const pods = await Promise.all(nodes.map((node) => listTargets(run, node)));
  return pods.flat().filter((pod) => known.has(templateKey(pod)));
}

/** The templates whose pods have responded to another node. One that was measured on a drained node may now run on a changed one. */
function knownTemplates({
  hopRecord,
  progress,
}: Pick<RunState, "hopRecord" | "progress">): ReadonlySet<string> {
  const recorded = ownChanges(hopRecord.current).flatMap(({ before }) => before ?? []);
  const baselines = [...recorded, ...progress.nodeBaselines.values()];
  return new Set(baselines.flatMap(({ network }) => network?.templates ?? []));
}

/** At most one pod for each key. A DaemonSet's pod is the most useful, because a drained node still has it. */
function choosePods(
  run: Pick<RunState, "hopRecord" | "progress">,
  pods: readonly PodFacts[],
  keyOf: (pod: PodFacts) => string,
): readonly PodFacts[] {
  const known = knownTemplates(run);
  const ranked = byPreference(pods, [
    (pod) => known.has(templateKey(pod)) || !memory(run).blocked.has(templateKey(pod)),
    (pod) => !needsEviction(pod),
    (pod) => known.has(templateKey(pod)),
    // CoreDNS is seldom behind a network policy.
    (pod) => pod.namespace === "kube-system",
  ]);
  return [...groupBy(ranked, keyOf).values()]
    .slice(0, maxPods)
    .flatMap((group) => group.slice(0, 1));
}

/** Such as `cp-1 cannot reach the ready pod apps/web-1 on worker-1`. */
export function describeProbe({ server, pod, result }: Probe): string {
  if (!pod.ready) return `a new pod does not start on ${pod.node}`;
  const verb = result === "reached" ? "reached" : "cannot reach";
  return `${server || "the API server"} ${verb} the ready pod ${nameOf(pod)} on ${pod.node}`;
}
