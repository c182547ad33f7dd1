import {
  allChanges,
  type Change,
  ownChanges,
  patchChanges,
} from "../../../model/changes/hop-changes";
import type { Node } from "../../../model/node";
import type { Regression } from "../../../model/regression";
import { controlPlaneOf } from "../../../model/snapshot";
import { unlessPortError } from "../../../ports";
import { waitUntilResolved } from "../../../verify/wait-for";
import { locateNode } from "../../job/connection/follow-node";
import { reportRegression, reportWorking } from "../../job/regressions";
import { continuedHop } from "../../job/hop/begun-hop";
import { isDowngraded, runsChange } from "../../job/hop/changed-nodes";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { noResponseReport } from "./loss-error";
import type { Signal, SignalReport } from "./signal";
import { isLossAllowed } from "../../job/allow/overruling";
import type { HopStage, Selection } from "../../job/analysis";

/** An API server that responded before its node's change must respond after it. */
export const apiServerSignal: Signal = { observe, retest };

const signal = "api-server";
/** The name in `allow` that accepts its loss. */
const loss = "endpoint";
const intervalMs = 5_000;
/** A response counts for this long, so that frequent polls cost no request. */
const freshMs = 60_000;

/**
 * Call before a change of a control-plane node. Records whether its API server responds to this machine. One that has the
 * change already, or has failed with an earlier one, keeps what was recorded before.
 */
export async function recordApiServer(run: RunState, node: Node): Promise<void> {
  if (node.role !== "controlplane" || controlPlaneOf(run.snapshot).length < 2) return;
  const { apiServers } = run;
  const isSuspect =
    run.regressions.find({ signal, subject: node.name }) !== undefined ||
    changedServers(run, "under-way").some((changed) => changed.node === node.name);
  const doesRespond = !apiServers.isOutOfReach && (await responds(run, node));
  if (doesRespond || !isSuspect) apiServers.noteBeforeChange(node.name, doesRespond);
}

/** The control-plane nodes that run the hop's change. */
function changedServers(run: KnownFacts, stage: HopStage): readonly Change[] {
  const recordedHop = run.hopRecord.current;
  const hop = stage === "ending" ? recordedHop : continuedHop(run);
  if (hop === undefined) return [];
  const entries = hop.kind === "kubernetes" ? patchChanges(hop, "control-plane") : ownChanges(hop);
  return entries.filter(
    (each) => each.isControlPlane && !isDowngraded(each) && runsChange(run, each),
  );
}

function observe(run: RunState, { stage }: Selection): Promise<readonly SignalReport[]> {
  const { inFlight } = run.progress.nodes;
  return examine(
    run,
    changedServers(run, stage).filter(({ node }) => !inFlight.has(node)),
  );
}

/** The same for one node, also during its turn. */
export function observeApiServer(run: RunState, node: string): Promise<readonly SignalReport[]> {
  return examine(
    run,
    changedServers(run, "ending").filter((each) => each.node === node),
  );
}

async function examine(
  run: RunState,
  entries: readonly Change[],
): Promise<readonly SignalReport[]> {
  const { apiServers } = run;
  for (const changed of entries.toReversed()) {
    const node = run.snapshot.nodes.find(({ name }) => name === changed.node);
    if (node === undefined || !apiServers.isExpected(node.name)) continue;
    if (apiServers.hasRespondedSince(node.name, run.ports.clock.now() - freshMs)) continue;
    const regression = toRegression(changed);
    const control = isLossAllowed(run, loss)
      ? undefined
      : await awaitResponse(run, node, regression);
    if (control !== undefined) {
      const isSuspect = apiServers.hasResponded(node.name) || (await followsChange(run));
      // A firewall may have changed too, so only the rollback shows whether the change is the cause.
      const withoutChange = isSuspect ? "needs-rollback" : "untested";
      return [noResponseReport(run, regression, { changed, signal: loss, withoutChange })];
    }
    // A machine that cannot reach the server has not seen an earlier failure end.
    const known = run.regressions.find(regression);
    if (known !== undefined && apiServers.isOutOfReach && !isLossAllowed(run, loss))
      return [
        noResponseReport(run, regression, { changed, signal: loss, withoutChange: "untested" }),
      ];
    reportWorking(run, regression);
  }
  return [];
}

/**
 * Whether exactly the changed servers are silent. Only that points at the change if this job has never had a response
 * from one: the job that had may have run on a machine with other routes.
 */
async function followsChange(run: RunState): Promise<boolean> {
  const changed = new Set(changedServers(run, "ending").map(({ node }) => node));
  const results = await Promise.all(
    controlPlaneOf(run.snapshot).map(
      async (node) => (await responds(run, node)) !== changed.has(node.name),
    ),
  );
  return results.every(Boolean);
}

/** Returns another node whose API server responds, if this one's stays silent. */
async function awaitResponse(
  run: RunState,
  node: Node,
  regression: Regression,
): Promise<Node | undefined> {
  const { apiServers } = run;
  let control: Node | undefined;
  const findProblem = async (): Promise<string | undefined> => {
    if (apiServers.isOutOfReach || (await responds(run, node))) return undefined;
    control = await findControl(run, node);
    if (control === undefined) {
      // The run's connection is monitored, so the endpoint responds: this machine reaches only that.
      apiServers.noteSilenceOfAll();
      return undefined;
    }
    // The checks of the nodes report one that is down or still starting.
    if (!(await isReady(run, node))) return undefined;
    reportRegression(run, run.regressions.find(regression) ?? regression);
    return `it does not respond, although that of ${control.name} does`;
  };
  const problem = await waitUntilResolved(run.ports, {
    node: node.name,
    what: "its API server to respond",
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs,
    // A cancelled run still verifies its node, so only the wait for a silent server ends.
    interruption: () =>
      control && abortError(run, `while the API server of ${node.name} did not respond`),
    findProblem,
  });
  return problem === undefined ? undefined : control;
}

async function findControl(run: RunState, silent: Node): Promise<Node | undefined> {
  const others = controlPlaneOf(run.snapshot).filter(({ name }) => name !== silent.name);
  const results = await Promise.all(others.map((node) => responds(run, node)));
  return others.find((_, index) => results[index]);
}

async function isReady(run: RunState, node: Node): Promise<boolean> {
  const status = await unlessPortError(run.ports.talos.machineStatus(run.addresses.of(node)));
  return status?.stage === "running" && status.ready;
}

async function responds(run: RunState, node: Node): Promise<boolean> {
  const { kubernetes, clock } = run.ports;
  const address = run.addresses.of(node);
  let result = await unlessPortError(kubernetes.probeApiServer(address));
  const current = result === undefined ? await locateNode(run, node) : address;
  if (current !== address) result = await unlessPortError(kubernetes.probeApiServer(current));
  if (result === true) run.apiServers.noteResponse(node.name, clock.now());
  return result === true;
}

async function retest(run: RunState, regression: Regression): Promise<SignalReport | undefined> {
  if (regression.signal !== signal) return undefined;
  const changed = allChanges(run.hopRecord.current).find(
    ({ node, kind }) => node === regression.subject && kind !== "kubelet",
  );
  const node = run.snapshot.nodes.find(({ name }) => name === regression.subject);
  if (changed === undefined || node === undefined) return undefined;
  await awaitResponse(run, node, regression);
  const withoutChange = (await responds(run, node)) ? "works" : "keeps-failing";
  return noResponseReport(run, toRegression(changed), { changed, signal: loss, withoutChange });
}

function toRegression({ node, patched }: Change): Regression {
  return {
    signal,
    subject: node,
    // A regression of a Kubernetes hop names the nodes whose kubelet is suspected.
    nodes: patched === undefined ? [node] : [],
    symptom: `the API server of ${node} no longer responds on its own address`,
    impact: patched === undefined ? "node" : "cluster",
    evidence: { withChange: "fails", withoutChange: "untested" },
  };
}
