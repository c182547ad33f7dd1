// A wait for a slow node takes as long as its timeout allows. One for a component that keeps exiting does not.
import { UpgradeError } from "../../../errors/upgrade-error";
import { controlPlaneNames, type Node } from "../../../model/node";
import type { SignalName } from "../../../model/regression";
import { describeDuration } from "../../../model/text";
import { type ServiceFacts, unlessPortError } from "../../../ports";
import { openRollbacks } from "../../../state/rollbacks";
import {
  asWaiting,
  type Failed,
  type PollResult,
  type Wait,
  waitFor,
  type Waiting,
} from "../../../verify/wait-for";
import { nodesAwaitingRepair } from "../../job/hop/damage";
import { CrashLoops, failedComponentMs } from "../../job/owners/crash-loops";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { isContainerOf, isCrashed } from "./component-containers";
import { checkApiServer } from "./serving-api-servers";

const maxNodes = 3;

/** A component that was seen to have exited. */
interface Exit {
  /** Such as `kubelet on worker-1`. */
  readonly name: string;
  /** Something that it needs is down. */
  readonly isExcused: boolean;
}

/**
 * A clause, if a kubelet or a control-plane component of a node that this run has changed has been exiting for two
 * minutes. Call it whenever a wait is not over yet. Throws no PortError.
 */
export async function findFailedComponent(run: RunState): Promise<string | undefined> {
  const { crashLoops } = run;
  const now = run.ports.clock.now();
  if (run.changes.begun.length === 0 || !crashLoops.isProbeDue(now)) return undefined;
  // A rollback begins with components that have failed.
  if (openRollbacks(run.hopRecord.current).length > 0 || run.regressions.concluded().length > 0)
    return undefined;
  crashLoops.startProbe(now, run.changes.begun.length);
  for (const node of suspectNodes(run)) {
    const failed = noteExits(crashLoops, (await unlessPortError(readExits(run, node))) ?? [], now);
    if (failed !== undefined) return failed;
  }
  return undefined;
}

/** Returns the result of a poll, or CHECKS_FAILED in place of "not yet" once a component has definitely failed. */
export async function unlessComponentFailed<Result extends { readonly kind: string }>(
  run: RunState,
  { what, node = "" }: Pick<Wait<unknown>, "what" | "node">,
  polling: Promise<Result>,
): Promise<Result | Waiting | Failed> {
  const result = await polling.catch(asWaiting);
  const reasons = result.kind === "waiting" ? await findFailedComponent(run) : undefined;
  if (reasons === undefined) return result;
  return {
    kind: "failed",
    error: new UpgradeError("CHECKS_FAILED", { values: { what, node, reasons, remedy: "" } }),
  };
}

/** Whether one of these has ended a wait of this run. It may be between two exits by now. */
export function hasFailedOn(
  run: Pick<RunState, "crashLoops">,
  node: string,
  components: readonly string[],
): boolean {
  return components.some((component) => run.crashLoops.hasFailed(`${component} on ${node}`));
}

/**
 * After a rollback, requires that the components which have ended a wait of this run keep running on these nodes. One
 * that exits a minute after each start passes every other check. A regression of one of `signals` counts as such a failure.
 *
 * @throws UpgradeError CHECKS_FAILED, CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function requireSteadyComponents(
  run: RunState,
  names: readonly string[],
  signals: readonly SignalName[] = ["kubelet"],
): Promise<void> {
  // A wait may time out before the exits count as a crash loop, and it probes only the nodes that were changed last.
  const kubelets = run.regressions
    .concluded()
    .flatMap(({ signal, nodes }) => (signals.includes(signal) ? nodes : []));
  const hasFailed = (name: string): boolean =>
    kubelets.includes(name) || hasFailedOn(run, name, ["kubelet", ...controlPlaneNames]);
  const nodes = run.snapshot.nodes.filter(({ name }) => names.includes(name) && hasFailed(name));
  if (nodes.length === 0) return;
  const { clock } = run.ports;
  const loops = new CrashLoops();
  const what = "the components that had failed to keep running";
  // The restart in a revert also ends a failure that takes a while to begin. Restarts have not ended a crash loop.
  const isLate = nodes.some(
    ({ name }) =>
      !hasFailedOn(run, name, ["kubelet", ...controlPlaneNames]) &&
      run.changes.of(name)?.verified !== undefined,
  );
  const lateMs = isLate ? run.hopRecord.current?.secondTry?.watchMs : undefined;
  const watchMs = Math.max(failedComponentMs, lateMs ?? 0);
  let polledAt = clock.now();
  let steadyMs = 0;
  const poll = async (): Promise<PollResult<string | undefined>> => {
    const elapsedMs = clock.now() - polledAt;
    polledAt = clock.now();
    // The time before a read that throws does not count.
    const exits = (await Promise.all(nodes.map((node) => readExits(run, node)))).flat();
    const failed = noteExits(loops, exits, polledAt);
    steadyMs = exits.length > 0 ? 0 : steadyMs + elapsedMs;
    if (failed !== undefined || steadyMs >= watchMs) return { kind: "passed", value: failed };
    return { kind: "waiting", reason: `none may exit for ${describeDuration(watchMs)}` };
  };
  const result = await waitFor(run.ports, {
    what,
    deadlineMs: watchMs + 3 * failedComponentMs,
    intervalMs: 3_000,
    interruption: () => abortError(run, "while the components were watched after a rollback"),
    poll,
  });
  const reasons = result.kind === "passed" ? result.value : result.lastReason;
  if (reasons !== undefined)
    throw new UpgradeError("CHECKS_FAILED", { values: { what, node: "", reasons, remedy: "" } });
}

/** A clause, if one of the exits completes a crash loop. */
function noteExits(loops: CrashLoops, exits: readonly Exit[], now: number): string | undefined {
  for (const { name, isExcused } of exits) {
    const loop = loops.noteExit(name, now, isExcused);
    if (now >= loop.deadline)
      return `${name} has kept exiting for ${describeDuration(now - loop.since)}`;
  }
  return undefined;
}

/** The nodes that were changed last. Their number is fixed, so that the load does not grow with the cluster. */
function suspectNodes(run: KnownFacts): readonly Node[] {
  const unrepaired = nodesAwaitingRepair(run);
  const names = run.changes.begun
    .flatMap((change) => ("node" in change ? change.node : []))
    .slice(-maxNodes);
  return run.snapshot.nodes.filter(({ name }) => names.includes(name) && !unrepaired.has(name));
}

/** Talos restarts a kubelet forever, and reports it as waiting in between (v1.13.0 system/runner/restart). */
export function hasExited({
  state,
  lastEvent,
}: Pick<ServiceFacts, "state" | "lastEvent">): boolean {
  // The pre stage pulls the image.
  if (state === "Failed") return !/pre stage/.test(lastEvent);
  return state === "Waiting" && lastEvent.includes("going to restart");
}

async function readExits(run: RunState, known: Node): Promise<readonly Exit[]> {
  const { talos } = run.ports;
  const node = { ...known, address: run.addresses.of(known) };
  const services = await talos.services(node.address);
  if (services.some((each) => each.id === "kubelet" && hasExited(each)))
    return [{ name: `kubelet on ${node.name}`, isExcused: false }];
  if (node.role !== "controlplane") return [];
  const containers = await talos.containers(node.address);
  const crashed = controlPlaneNames.filter((name) =>
    isCrashed(containers.filter((each) => isContainerOf(name, each))),
  );
  if (crashed.length === 0) return [];
  const isBooted = ["kubelet", "etcd"].every((id) =>
    services.some((each) => each.id === id && each.running && each.healthy),
  );
  // The other components exit whenever they lose their API server.
  const hasApi = isBooted && !crashed.includes("kube-apiserver") && (await isServing(run, node));
  return crashed.map((component) => ({
    name: `${component} on ${node.name}`,
    isExcused: component === "kube-apiserver" ? !isBooted : !hasApi,
  }));
}

async function isServing(run: RunState, node: Node): Promise<boolean> {
  if ((await unlessPortError(run.ports.kubernetes.nodes(node.name))) === undefined) return false;
  return (await unlessPortError(checkApiServer(run, node)))?.kind === "passed";
}
