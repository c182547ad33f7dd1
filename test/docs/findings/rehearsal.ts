import { plainTerminal } from "../../../cli/command-line/terminal";
import type { ClusterCopy } from "../../../cli/rehearse/cluster-copy";
import { describeGaps } from "../../../cli/rehearse/copy/not-simulated";
import { probeExternal } from "../../../cli/rehearse/probe-external";
import { rehearseFile } from "../../../cli/rehearse/run-rehearsal";
import {
  differenceInPlan,
  runScenario,
  type ScenarioResult,
} from "../../../cli/rehearse/run-scenario";
import type { Simulation } from "../../../cli/rehearse/simulate";
import { assess } from "../../../cli/rehearse/verdict";
import { buildCopy } from "../../unit/cli/rehearse/build-copy";
import { requestWith, type SampleFinding, type Samples, serving } from "./sample";

const copy = buildCopy();
let faultFree: Promise<ScenarioResult> | undefined;

/** As `rehearse --from` does, with one simulation run. */
async function rehearse(
  changes: Partial<ClusterCopy> = {},
  interruption?: Simulation["interruption"],
) {
  const results = [await (faultFree ??= runScenario(copy, { seed: 0, faults: [] }))];
  const simulated = { copy: { ...copy, ...changes }, simulation: { results, interruption } };
  return assess({ preflight: undefined, simulated }).findings;
}

export const rehearsalSamples: Samples = {
  "not-simulated": () => rehearse({ notSimulated: describeGaps({ starting: ["shop/checkout"] }) }),
  "notification-test": async () => {
    const request = requestWith({
      hooks: { afterRun: [{ webhook: "https://chat.example.org/hook" }] },
    });
    const external = { send: () => Promise.resolve({ status: 404, text: "" }) };
    const tried = await probeExternal(request, {
      cluster: "demo",
      now: 0,
      external,
      kubernetes: { objects: serving({}) },
    });
    const estimate = { planEstimateMs: null, windowMs: null };
    const preflight = { refusals: [], findings: [], tried, etcdVoters: 3, ...estimate };
    return assess({ preflight, simulated: undefined }).findings;
  },
  "preflight-not-checked": rehearse,
  "quorum-at-risk": () => rehearse({ nodes: copy.nodes.slice(2) }),
  "saved-cluster-unusable": async () => {
    const options = {
      terminal: plainTerminal("/nonexistent"),
      json: true,
      runs: 1,
      page: "",
      save: undefined,
      anonymous: false,
    };
    const { stdout } = await rehearseFile("cluster.json", options);
    return (JSON.parse(stdout) as { findings: SampleFinding[] }).findings;
  },
  "scenarios-skipped": () => rehearse({ nodes: copy.nodes.slice(2, 3) }),
  "simulation-cancelled": () => rehearse({}, { kind: "cancelled" }),
  "simulation-crashed": () => rehearse({}, { kind: "crashed", reason: "out of memory" }),
  "simulation-not-run": async () => {
    const reason = await differenceInPlan({ ...copy, plan: ["cp-a: 1.12.4 → 1.12.9"] });
    return rehearse({}, { kind: "not-run", reason: reason ?? "" });
  },
  "workloads-pause": rehearse,
};
