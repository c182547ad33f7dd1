import type { Node } from "../../model/node";
import { controlPlaneOf } from "../../model/snapshot";
import { groupBy } from "../../model/text";
import type { NetworkBaseline } from "../../model/unresolved";
import { unlessPortError } from "../../ports";
import type { Direction, NetworkPath, Probe } from "../../verify/pod-network";
import { isServing, needsEviction, type PodFacts } from "../../workloads/pod";
import { templateKey } from "../../workloads/workload";
import { locateNode } from "../connection/follow-node";
import { unchangedNodes } from "../hop/changed-nodes";
import { jobCache, type KnownFacts, type RunState } from "../job/run-state";
import { exemptionOf } from "../owners/excuse";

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

/** Finds the paths to and from a node that work before its change. Throws PortError. */
export async function measureNetwork(
  run: RunState,
  { name, role }: Node,
): Promise<NetworkBaseline> {
  const own = choosePods(run, await listTargets(run, name), templateKey);
  const elsewhere = role === "controlplane" ? await listTargets(run) : [];
  const others = elsewhere.filter(({ node }) => node !== name);
  const probes = await sendProbes(run, [
    ...pathsBetween(otherServers(run, [name]), own),
    ...pathsBetween([name], onePerNode(run, others)),
  ]);
  // This machine may have no route to the control-plane nodes. For a worker's pod, any of them is another node.
  const needsEndpoint = probes.every(showsNothing);
  if (needsEndpoint) {
    const onWorkers = others.filter((pod) => isRemote(run, { server: "", pod }));
    const pods = role === "worker" ? own : onePerNode(run, onWorkers);
    probes.push(...(await sendProbes(run, pathsBetween([""], pods))));
  }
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
    ...(needsEndpoint && role === "controlplane" && { usesEndpoint: true }),
  };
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
  const send = (servers: readonly string[]): Promise<Probe[]> =>
    sendProbes(
      run,
      pathsBetween(servers, pods).filter((path) => isRemote(run, path)),
    );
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
  { servers, peers, usesEndpoint }: NetworkBaseline,
): Promise<Readonly<Record<Direction, readonly Probe[]>>> {
  const own = await listKnownTargets(run, servers.length > 0 ? [node] : []);
  const others = await listKnownTargets(
    run,
    peers.filter((peer) => isUsable(run, peer)),
  );
  const usable = servers.filter((server) => isUsable(run, server));
  const [inbound, outbound] = await Promise.all([
    own.length > 0
      ? sendProbes(run, pathsBetween(usable, choosePods(run, own, templateKey)))
      : probeOtherPods(run, node, usable),
    sendProbes(run, pathsBetween([usesEndpoint ? "" : node], onePerNode(run, others))),
  ]);
  return { inbound, outbound };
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
    return sendProbes(run, paths);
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
  const paths = servers.flatMap((server) => {
    const remote = ranked.filter((pod) => isRemote(run, { server, pod }));
    return pathsBetween([server], remote.slice(0, maxPods));
  });
  return sendProbes(run, paths);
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

/** A node that is down for its upgrade, has failed or awaits its repair says nothing about the other end of a path. */
function isUsable(
  {
    progress: { nodes, upgraded },
    hopRecord: { current: hop },
    snapshot,
  }: Pick<RunState, "hopRecord" | "progress" | "snapshot">,
  node: string,
): boolean {
  if (nodes.statusOf(node) !== "in-service") return false;
  if (hop?.replaces === undefined || upgraded.has(node)) return true;
  return !snapshot.nodes.some(
    ({ name, talosVersion }) => name === node && talosVersion === hop.replaces,
  );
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
  const recorded = hopRecord.current?.nodes.flatMap(({ before }) => before ?? []) ?? [];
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

/** Sorts by the first preference in which two items differ. */
function byPreference<Item>(
  items: readonly Item[],
  preferences: readonly ((item: Item) => boolean)[],
): readonly Item[] {
  return items.toSorted((left, right) => {
    const decisive = preferences.find((prefers) => prefers(left) !== prefers(right));
    if (decisive === undefined) return 0;
    return decisive(left) ? -1 : 1;
  });
}
