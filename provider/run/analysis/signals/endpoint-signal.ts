import type { Regression } from "../../../model/regression";
import type { KubernetesEndpoint } from "../../../ports/endpoints";
import { waitUntilResolved } from "../../../verify/wait-for";
import { reportRegression, reportWorking } from "../../job/regressions";
import { observedNodes } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { noResponseReport } from "./loss-error";
import type { Signal, SignalReport } from "./signal";
import { isLossAllowed } from "../../job/allow/overruling";
import type { Selection } from "../../job/analysis";

/** A Kubernetes endpoint that worked before a hop must work between its nodes, and at its end. */
export const endpointSignal: Signal = { observe, retest };

const signal = "endpoint";
const intervalMs = 3_000;

async function observe(run: RunState, { stage }: Selection): Promise<readonly SignalReport[]> {
  // A proxy or a load balancer may run on a worker that is down.
  if (run.progress.nodes.inFlight.size > 0) return [];
  const observed = observedNodes(run, stage);
  const suspect = observed.at(-1);
  if (suspect === undefined) return [];
  for (const endpoint of run.endpoints ?? []) {
    const failing: Regression = {
      signal,
      subject: endpoint.name,
      nodes: [suspect.node],
      symptom: `the Kubernetes endpoint ${endpoint.host} does not respond`,
      impact: "cluster",
      evidence: { withChange: "fails", withoutChange: "untested" },
    };
    const known = run.regressions.find(failing);
    const hasWorked =
      known !== undefined ||
      endpoint.workedAtStart ||
      observed.some(({ before }) => before?.endpoints?.includes(endpoint.name));
    if (!hasWorked) continue;
    if (isLossAllowed(run, signal) || (await awaitResponse(run, endpoint, known ?? failing))) {
      reportWorking(run, failing);
      continue;
    }
    // Only a rollback can show whether the last change or the load balancer is the cause.
    const withoutChange = suspect.isControlPlane ? "needs-rollback" : "untested";
    return [noResponseReport(run, failing, { changed: suspect, signal, withoutChange })];
  }
  return [];
}

async function retest(run: RunState, regression: Regression): Promise<SignalReport | undefined> {
  const endpoint = run.endpoints?.find(({ name }) => name === regression.subject);
  const suspect = run.changes.own.find(({ node }) => regression.nodes.includes(node));
  if (regression.signal !== signal || endpoint === undefined || suspect === undefined)
    return undefined;
  // An earlier node may be the one that the endpoint needs, so a failure does not clear the change.
  const withoutChange = (await awaitResponse(run, endpoint, regression)) ? "works" : "untested";
  return noResponseReport(run, regression, { changed: suspect, signal, withoutChange });
}

/** A VIP takes a minute to move, and a load balancer's health checks may take several. */
async function awaitResponse(
  run: RunState,
  endpoint: KubernetesEndpoint,
  regression: Regression,
): Promise<boolean> {
  if (await endpoint.responds()) return true;
  const problem = await waitUntilResolved(run.ports, {
    what: "the Kubernetes endpoint",
    deadlineMs: run.request.timeouts.recoveryMs,
    intervalMs,
    interruption: () => abortError(run, "while the Kubernetes endpoint was down"),
    findProblem: async () => {
      if (await endpoint.responds()) return undefined;
      reportRegression(run, regression);
      return `${endpoint.host} does not respond`;
    },
  });
  return problem === undefined;
}
