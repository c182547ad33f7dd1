import assert from "node:assert/strict";
import { sample } from "../../support/sample";
import {
  assertFaithful,
  copyOf,
  placeWorkload,
  rehearseAnonymously,
  upgrade,
} from "./compare-rehearsal";
import { caseCluster } from "../cases/case-cluster";
import { summarize } from "../../../cli/rehearse/summary";
import { runScenario } from "../../../cli/rehearse/run-scenario";
import { surgeObstacles } from "../../../provider/model/surge";

const seeds = {
  "a single node": 5,
  "Longhorn and CloudNativePG": 6,
  "Rook and a rollout": 7,
  boards: 9,
  "CI runners, which do not decide on the first kubelet": 28,
  "only Kubernetes on a single node": 85,
};

describe("the rehearsal of a reference cluster", () => {
  for (const [title, seed] of sample(2, Object.entries(seeds)))
    it(`predicts outcome, node order and paused workloads: ${title}`, async () => {
      await assertFaithful(seed);
    });

  it("predicts which workloads still pause with drain.surge, and says why", async () => {
    const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
    const cluster = caseCluster({ workers: 2, workloads: [], ...versions });
    for (const name of ["kept", "other"]) placeWorkload(cluster.sim, name, ["demo-worker-1"]);
    const request = { ...versions, talosVersion: "1.13.9", drain: { surge: { app: "kept" } } };
    const copy = await copyOf(cluster, request);
    const { result } = await upgrade(cluster, request);
    assert.deepEqual(result.paused, ["default/other"]);
    assert.deepEqual(await rehearseAnonymously(copy), result);
    const summary = summarize(copy, [await runScenario(copy, { seed: 0, faults: [] })]);
    assert.ok(summary.upgrade?.pauses[0]?.reason.includes(surgeObstacles.unselected));
  });
});
