import assert from "node:assert/strict";
import type { PatchPart } from "../../../../../../provider/model/changes/parts";
import { emptyRound } from "../../../../../../provider/run/recovery/rollback/kubernetes-suspects";
import { revertPatch } from "../../../../../../provider/run/recovery/rollback/revert-patch";
import { revertRound } from "../../../../../../provider/run/recovery/rollback/revert-round";
import { imageVersion } from "../../../../../../simulator/cluster/compatibility";
import { programComponents } from "../../../../../../simulator/cluster/node/component-programs";
import { simulate } from "../../../../../simulation/simulate";
import { codeOf } from "./after-upgrade";

const [from, to] = ["1.35.0", "1.35.1"];

/** Two workers whose kubelets have this version, and the patches that would have upgraded them. */
async function patchedWorkers(kubernetesVersion: string) {
  const { sim, start, settle } = simulate({
    sim: { talosVersion: "1.13.0", kubernetesVersion, controlPlanes: 1, workers: 2, workloads: [] },
  });
  const run = await start().begin();
  const part: PatchPart = { kind: "kubelet", from, to, previousTags: { kubelet: `v${from}` } };
  const patches = run.snapshot.nodes
    .filter(({ role }) => role === "worker")
    .map((node) => ({ node, part }));
  const patched = (): readonly (string | undefined)[] =>
    sim.log.filter(({ action }) => action === "apply-configuration").map(({ node }) => node);
  return { sim, run, settle, patches, patched };
}

describe("revertPatch", () => {
  for (const [title, running, isStopped, code, writes] of [
    ["the node has the patch", to, false, "done", 1],
    ["the node is back already", from, false, "done", 0],
    ["someone has set a third version", "1.35.2", false, "CLUSTER_CALL_FAILED", 0],
    ["the run is cancelled", to, true, "RUN_STOPPED", 0],
  ] as const)
    it(`writes ${writes} configurations and ends with ${code} if ${title}`, async () => {
      const { sim, run, settle, patches, patched } = await patchedWorkers(running);
      const [patch = assert.fail()] = patches;
      const { name } = patch.node;
      if (isStopped) run.stopping.requestStop({ cause: "cancelled", reason: "Ctrl-C" });
      assert.equal(await settle(codeOf(revertPatch(run, patch))), code);
      assert.equal(patched().length, writes);
      assert.equal(
        imageVersion(sim.nodes.get(name)?.kubelet.image ?? ""),
        code === "done" ? from : running,
      );
      assert.equal(run.changes.patched.get(name), code === "done" ? "revert" : undefined);
    });
});

describe("revertRound", () => {
  for (const [title, runMs, nodes, code] of [
    ["every kubelet if the previous one works", Infinity, 2, undefined],
    ["no second kubelet if the previous one fails too", 0, 1, "CHECKS_FAILED"],
  ] as const)
    it(`reverts ${title}`, async () => {
      const { sim, run, settle, patches, patched } = await patchedWorkers(to);
      programComponents(sim, ({ component }) => (component === "kubelet" ? runMs : Infinity));
      const { done, problem } = await settle(
        revertRound(run, { ...emptyRound, kubelets: patches }),
      );
      assert.equal(problem?.code, code);
      assert.deepEqual(done.kubelets, patches.slice(0, nodes));
      assert.deepEqual(
        patched(),
        done.kubelets.map(({ node }) => node.name),
      );
    });
});
