import type { Change } from "../../../model/changes/hop-changes";
import type { Node } from "../../../model/node";
import { type LossSignal, lossSignals, type Regression } from "../../../model/regression";
import { listed } from "../../../model/text";
import type { NodeBaseline } from "../../../model/unresolved";
import { isPortError, unlessPortError } from "../../../ports";
import { compareInventory, describeLoss, type Loss } from "../../../verify/compare-inventory";
import {
  type Direction,
  type Probe,
  requireAnswer,
  summarizeProbes,
} from "../../../verify/pod-network";
import { type FailedPath, failedPaths } from "../../../verify/pod-paths";
import { withRetry } from "../../../verify/wait-for";
import { clusterNow } from "../../job/cluster-time";
import { isLossAllowed } from "../../job/allow/overruling";
import type { RunState } from "../../job/run-state";
import {
  isProxyForbidden,
  measureNetwork,
  probeNetwork,
  describeProbe,
} from "../../cluster/network/network-paths";
import { retestPaths } from "../../cluster/network/pod-paths";
import { reportUncheckedPaths } from "../../cluster/network/unchecked-paths";
import { recordPaths } from "./lost-paths";
import { readInventory } from "./read-inventory";
import { requireCheckableNetwork } from "../../cluster/network/checkable-network";
import { reportOnce } from "../../job/repeated-warnings";

/** Something that a node had before its change, and lacks now. */
export interface NodeLoss {
  readonly signal: LossSignal;
  /** A clause. */
  readonly symptom: string;
  readonly inventory?: Loss;
  readonly network?: { readonly direction: Direction; readonly failed: readonly Probe[] };
  /** Present if a pod on the node has found it. */
  readonly path?: FailedPath;
}

/** A node compared with its baseline. A part that could not be read is neither lost nor intact. */
export interface Comparison {
  readonly loss: NodeLoss | undefined;
  readonly isNetworkIntact: boolean;
  readonly isInventoryIntact: boolean;
  /** Present if a request got no response, so that the comparison must be repeated: the reason. */
  readonly noAnswer?: string | undefined;
}

/** What the node lacked of its baseline when it was last compared. */
export function recordedLoss(
  run: Pick<RunState, "regressions">,
  node: string,
): (Regression & { readonly signal: LossSignal }) | undefined {
  for (const signal of lossSignals) {
    const regression = run.regressions.find({ signal, subject: node });
    if (regression !== undefined) return { ...regression, signal };
  }
  return undefined;
}

/** Reads what the node is compared with after its change. Call before its drain. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function recordNodeBaseline(run: RunState, node: Node): Promise<void> {
  const { ports, progress } = run;
  const earlier = run.changes.of(node.name);
  // A change that repairs the node must bring back what it has lost. A node that a killed run has drained shows less.
  const isKept =
    recordedLoss(run, node.name) !== undefined || earlier?.before?.bootId === node.bootId;
  const hasCausedPressure =
    run.regressions.find({ signal: "node-pressure", subject: node.name }) !== undefined;
  await requireCheckableNetwork(run);
  const before = (isKept ? earlier?.before : undefined) ?? {
    pressure: hasCausedPressure ? undefined : node.pressure,
    endpoints: run.endpoints?.filter(({ workedAtStart }) => workedAtStart).map(({ name }) => name),
    at: Math.round(clusterNow(run)),
    network: await measureWithRetry(run, node),
    fromPods: await recordPaths(run, node.name),
    inventory: await withRetry(ports, {
      node: node.name,
      what: "its inventory to be read",
      request: () => readInventory(run, node),
    }),
  };
  progress.nodeBaselines.set(node.name, { ...before, bootId: node.bootId });
}

function measureWithRetry(run: RunState, node: Node): Promise<NodeBaseline["network"]> {
  return withRetry(run.ports, {
    node: node.name,
    what: "its pod network to be measured",
    request: () => unlessPortError(measureNetwork(run, node), "not-permitted"),
  });
}

/** Compares a node with its baseline once, and warns of harmless losses. `isPathTestDue` also starts a pod on it. Throws no PortError. */
export async function compareNode(
  run: RunState,
  { name, address }: Pick<Node, "name" | "address">,
  before: NodeBaseline,
  { isPathTestDue }: { readonly isPathTestDue: boolean },
): Promise<Comparison> {
  const unanswered: string[] = [];
  const noteFailure = (error: unknown): undefined => {
    if (!isPortError(error)) throw error;
    if (error.kind !== "not-permitted") unanswered.push(error.message);
  };
  const [network = "unknown", inventory = {}] = await Promise.all([
    compareNetwork(run, name, before).catch(noteFailure),
    readInventory(run, { name, address }).catch(noteFailure),
  ]);
  const { failures, warnings, unchecked } = compareInventory(before.inventory ?? {}, inventory);
  const losses = failures
    .map((loss) => ({ signal: signalOf(loss), symptom: describeLoss(loss), inventory: loss }))
    .filter(({ signal }) => !isLossAllowed(run, signal));
  const allowed = failures.filter((loss) => isLossAllowed(run, signalOf(loss)));
  for (const loss of [...warnings, ...allowed])
    reportOnce(run, `${name}: since its change, ${describeLoss(loss)}`, "warn");
  const testsPaths =
    typeof network === "string" &&
    (isPathTestDue || recordedLoss(run, name)?.signal === "pod-network");
  const paths =
    (testsPaths ? await comparePaths(run, name, before).catch(noteFailure) : undefined) ??
    "unknown";
  // A single node has no paths from other hosts.
  const hadHostPaths = (before.network?.templates.length ?? 0) > 0;
  const isNetworkIntact = paths === "intact" && (network === "intact" || !hadHostPaths);
  const isInventoryIntact = losses.length === 0 && unchecked.length === 0;
  // Through the endpoint, a control-plane node's network shows only in both directions together.
  const { usesEndpoint, servers = [] } = before.network ?? {};
  if (network === "intact" && (!usesEndpoint || servers.length > 0))
    run.comparisons.noteIntact("network", before);
  if (isInventoryIntact) run.comparisons.noteIntact("inventory", before);
  const [loss] = [network, ...losses, paths].filter((each) => typeof each !== "string");
  const noAnswer = unanswered.length === 0 || (await isDown(run, name)) ? undefined : unanswered[0];
  return { loss, isNetworkIntact, isInventoryIntact, noAnswer };
}

/** The silence of such a node is an answer, on which other checks act. */
async function isDown({ ports }: RunState, name: string): Promise<boolean> {
  const nodes = await unlessPortError(ports.kubernetes.nodes(name));
  return nodes !== undefined && !nodes.some(({ ready }) => ready);
}

/** A lost carrier or setting counts as a lost link. */
function signalOf({ kind }: Loss): LossSignal {
  if (kind === "service-restart") return "extension-service";
  return lossSignals.find((signal) => signal === kind) ?? "link";
}

async function compareNetwork(
  run: RunState,
  node: string,
  { network }: NodeBaseline,
): Promise<NodeLoss | "intact" | "unknown"> {
  if (network === undefined || isLossAllowed(run, "pod-network")) return "unknown";
  const probes = await probeNetwork(run, node, network);
  for (const direction of ["inbound", "outbound"] as const) {
    if (summarizeProbes(probes[direction]) !== "fails") continue;
    const failed = probes[direction].filter(({ result }) => result === "unreachable");
    const symptom = failed.slice(0, 1).map(describeProbe).join();
    return { signal: "pod-network", symptom, network: { direction, failed } };
  }
  for (const each of [probes.inbound, probes.outbound]) requireAnswer(each);
  return summarizeProbes([...probes.inbound, ...probes.outbound]) === "works"
    ? "intact"
    : "unknown";
}

/** A path without a target cannot be tested, and must not hold up the node for which that target waits. */
async function comparePaths(
  run: RunState,
  node: string,
  { fromPods }: NodeBaseline,
): Promise<NodeLoss | "intact" | "unknown"> {
  if (fromPods === undefined || isLossAllowed(run, "pod-network")) return "intact";
  const results = await retestPaths(run, node, fromPods);
  const [path] = failedPaths(results);
  if (path !== undefined) return { signal: "pod-network", symptom: path.symptom, path };
  return Object.values(results).some(({ kind }) => kind === "not-run") ? "unknown" : "intact";
}

/** Whether no pod has shown yet that the node's network still works, although one did before. */
export function isNetworkUnproven(run: Pick<RunState, "comparisons">, { before }: Change): boolean {
  const hadPaths = before?.network !== undefined && before.network.templates.length > 0;
  return hadPaths && !run.comparisons.wasIntact("network", before);
}

/** Names what this run could not compare on the changed nodes. */
export async function reportUnchecked(run: RunState, changed: readonly Change[]): Promise<void> {
  // kube-proxy and the add-ons reach every node, and no node reboots.
  if (run.hopRecord.current?.kind === "kubernetes")
    return reportUncheckedPaths(
      run,
      run.snapshot.nodes.map(({ name }) => name),
    );
  const missingIn = (part: "network" | "inventory"): readonly string[] =>
    changed
      .filter(({ before }) => !run.comparisons.wasIntact(part, before))
      .map(({ node }) => node);
  const needsNetwork = run.snapshot.nodes.length > 1 && !isLossAllowed(run, "pod-network");
  const [network, inventory] = [missingIn("network"), missingIn("inventory")];
  const parts: string[] = [];
  if (needsNetwork && network.length > 0)
    parts.push(`the pod network of ${listed(network)} (${whyNetworkIsUnchecked(run)})`);
  if (inventory.length > 0) parts.push(`some links, routes or services of ${listed(inventory)}`);
  if (parts.length > 0) reportOnce(run, `Not checked: ${parts.join("; ")}.`);
  await reportUncheckedPaths(
    run,
    changed.map(({ node }) => node),
  );
}

function whyNetworkIsUnchecked(run: Pick<RunState, "comparisons" | "progress">): string {
  if (isProxyForbidden(run)) return "no permission to get pods/proxy";
  return run.comparisons.probeObstacle ?? "no pod responded";
}
