import { asRefusal, refusalError } from "../../../plan/refusal";
import {
  type CoverageGap,
  type Probe,
  requireAnswer,
  summarizeProbes,
  uncheckedNetworkFinding,
} from "../../../verify/pod-network";
import { withRetry } from "../../../verify/wait-for";
import { isLossAllowed } from "../../job/allow/overruling";
import { pendingRepair } from "../../job/hop/hop-policy";
import type { RunState } from "../../job/run-state";
import { probeAcrossNodes, probeNewPods, sampleNodes } from "./network-paths";
import { applyOverrules } from "../../../plan/overruled";

/**
 * Call if nothing has responded before a change. The preview cannot know every policy that blocks a probe pod.
 *
 * @throws UpgradeError PLAN_REFUSED, if this is the upgrade's first change and no node can be checked.
 */
export async function requireCheckableNetwork(run: RunState): Promise<void> {
  const isWayOut = run.hopRecord.current !== undefined || pendingRepair(run) !== undefined;
  if (isWayOut || run.snapshot.nodes.length === 1 || isLossAllowed(run, "pod-network")) return;
  const request = async (): Promise<readonly Probe[]> => {
    const existing = await probeAcrossNodes(run, () => true);
    if (summarizeProbes(existing) === "works") return existing;
    const probes = [...existing, ...(await probeNewPods(run, sampleNodes(run)))];
    requireAnswer(probes);
    return probes;
  };
  const probes = await withRetry(run.ports, { what: "the pod network to be measured", request });
  if (summarizeProbes(probes) === "works") return;
  const gap: CoverageGap = probes.some(({ result }) => result === "forbidden")
    ? { kind: "proxy-forbidden" }
    : { kind: "all-nodes", obstacle: "that does not start or respond either" };
  const findings = uncheckedNetworkFinding(gap, { request: run.request, isWayOut });
  throw refusalError(
    applyOverrules(findings, { request: run.request, plan: run.planned.plan }).map(asRefusal),
  );
}
