import type { Role } from "../../../model/node";
import { applyOverrules } from "../../../plan/overruled";
import { asRefusal, refusalError } from "../../../plan/refusal";
import { hostsFor, rolesToCheck, samplePods } from "../../../preflight/network-coverage";
import {
  type CoverageGap,
  isolatedPod,
  refusedPod,
  uncheckedNetworkFinding,
} from "../../../preflight/network-findings";
import { type Probe, requireAnswer, summarizeProbes } from "../../../verify/pod-network";
import { withRetry } from "../../../verify/wait-for";
import { isLossAllowed } from "../../job/allow/overruling";
import { pendingRepair } from "../../job/hop/hop-policy";
import type { RunState } from "../../job/run-state";
import { probeFromOtherNodes, probeNewPods } from "./network-paths";
import { maxPeers } from "./peer-nodes";

/**
 * Call before a change. The preview cannot know everything that keeps a temporary pod from starting or responding.
 *
 * @throws UpgradeError PLAN_REFUSED, if this is the upgrade's first change and no node of a changing role can be checked.
 */
export async function requireCheckableNetwork(run: RunState): Promise<void> {
  const isWayOut = run.hopRecord.current !== undefined || pendingRepair(run) !== undefined;
  if (isWayOut || isLossAllowed(run, "pod-network")) return;
  const { request, snapshot } = run;
  const { plan } = run.planned;
  const results = await Promise.all(
    rolesToCheck({ request, snapshot, plan }).map(async (role) => {
      const wait = { what: "the pod network to be measured", request: () => probeRole(run, role) };
      return { role, probes: await withRetry(run.ports, wait) };
    }),
  );
  const failed = results.filter(({ probes }) => summarizeProbes(probes) !== "works");
  if (failed.length === 0) return;
  const { probeObstacle } = run.comparisons;
  const gap: CoverageGap = failed.some(({ probes }) =>
    probes.some(({ result }) => result === "forbidden"),
  )
    ? { kind: "proxy-forbidden" }
    : {
        kind: "no-pod",
        roles: failed.map(({ role }) => role),
        obstacle:
          probeObstacle === undefined
            ? isolatedPod("a temporary pod does not start or respond either")
            : refusedPod(probeObstacle),
      };
  const findings = uncheckedNetworkFinding(gap, { request, isWayOut });
  throw refusalError(applyOverrules(findings, { request, plan }).map(asRefusal));
}

/** Throws PortError. */
async function probeRole(run: RunState, role: Role): Promise<readonly Probe[]> {
  const { request, snapshot, ports } = run;
  const ofNewPods = await probeNewPods(run, hostsFor(run, role).slice(0, maxPeers));
  if (summarizeProbes(ofNewPods) === "works") return ofNewPods;
  const { pods } = await ports.kubernetes.scheduling();
  const sample = samplePods({ request, snapshot, plan: run.planned.plan }, role, pods);
  const probes = [...ofNewPods, ...(await probeFromOtherNodes(run, sample))];
  requireAnswer(probes);
  return probes;
}
