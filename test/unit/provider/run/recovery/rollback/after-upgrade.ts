import assert from "node:assert/strict";
import type { Request } from "../../../../../../provider/model/request";
import { PortError } from "../../../../../../provider/ports";
import type { ObservedRegression } from "../../../../../../provider/run/job/owners/judge";
import { concludeRegression } from "../../../../../../provider/run/job/regressions";
import { replan } from "../../../../../../provider/run/job/replan";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { upgradeNodeAlone } from "../../../../../../provider/run/upgrade/node/upgrade-node";
import { stageConfiguration } from "../../../../../../simulator/cluster/machine-configuration/stage";
import { simulate } from "../../../../../simulation/simulate";
import { backup } from "../../upgrade/steps/perform";

export const [from, to] = ["1.13.0", "1.13.4"];
export const [worker, member] = ["demo-worker-1", "demo-control-plane-2"];
export const confirmed = { withChange: "keeps-failing", withoutChange: "works" } as const;
export const needsTest = { withChange: "keeps-failing", withoutChange: "needs-rollback" } as const;

export interface UpgradeOptions {
  /** Default: `worker`. */
  readonly node?: string;
  readonly request?: Partial<Request>;
  /** The upgrade also activates a staged machine configuration. */
  readonly isStaged?: boolean;
}

/** A run on 3+2 simulated nodes that has upgraded the Talos of one, and seen no failure yet. */
export async function afterUpgrade({ node = worker, request, isStaged }: UpgradeOptions = {}) {
  const versions = { talosVersion: from, kubernetesVersion: "1.35.1" };
  const { sim, start, settle } = simulate({
    sim: { ...versions, workers: 2, workloads: [] },
    request: { ...versions, talosVersion: to, ...request },
  });
  const stage = (path = ["machine", "env", "KEY"], value = "later"): void =>
    void stageConfiguration(sim, node, path, value);
  if (isStaged) stage(undefined, "first");
  const engine = start();
  const begun = await engine.begin();
  const ports = { ...begun.ports };
  const run: RunState = { ...begun, ports, plannedHop: begun.planned.plan.hops[0] };
  run.progress.backup = backup;
  const change = run.planned.plan.changes.find((each) => "image" in each && each.node === node);
  assert.ok(change !== undefined && "image" in change);
  await settle(upgradeNodeAlone(run, change));
  await settle(replan(run));
  const earlier = sim.log.length;
  return {
    sim,
    run,
    settle,
    stage,
    /** The run's own, so that a test can replace one. */
    ports,
    files: engine.ports.files,
    events: engine.upgrade.record.events,
    turn: run.turns.find(node, run.hopRecord.current)?.turn ?? assert.fail(),
    machine: sim.nodes.get(node) ?? assert.fail(),
    /** How often the cluster has logged this action since the upgrade. */
    count: (action: string): number =>
      sim.log.slice(earlier).filter((entry) => entry.action === action).length,
    /** By default, the change has certainly broken the node. */
    blame: (details: Partial<ObservedRegression> = {}): ObservedRegression => {
      const ofNode = { signal: "link", subject: node, nodes: [node], symptom: "lost" } as const;
      const regression: ObservedRegression = {
        ...ofNode,
        impact: "node",
        evidence: confirmed,
        ...details,
      };
      concludeRegression(run, regression);
      return regression;
    },
  };
}

export type Upgraded = Awaited<ReturnType<typeof afterUpgrade>>;

export function unreachable(): Promise<never> {
  return Promise.reject(new PortError({ kind: "unreachable", message: "no route" }));
}

/** The code of the error with which the work ends, or `done`. */
export function codeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => "done",
    (error: { code?: string }) => error.code ?? Promise.reject(error),
  );
}
