import assert from "node:assert/strict";
import type { StopCause } from "../../../../../../provider/ports/external";
import { rollBackAfter } from "../../../../../../provider/run/recovery/rollback/roll-back";
import { cordonedNodes } from "../../../../../simulation/node-objects";
import { sampleError } from "../../../../../support/sample-error";
import { afterUpgrade, from, to, type Upgraded } from "./after-upgrade";

const failure = "CHANGE_BREAKS_NODE";

describe("rollBackAfter", () => {
  const stop =
    (cause: StopCause) =>
    ({ run }: Upgraded) =>
      run.stopping.requestStop({ cause, reason: cause });
  const rows: readonly (readonly [string, (upgraded: Upgraded) => void, isMade: boolean])[] = [
    ["nothing is in its way", () => undefined, true],
    ["the window has closed", stop("window-closed"), true],
    ["the run's time is up", stop("deadline"), true],
    ["the gate has closed", stop("gate-closed"), true],
    ["the job has yet to take its backup", ({ run }) => (run.progress.backup = undefined), true],
    ["upgrades are paused", stop("paused"), false],
    ["the run is cancelled", stop("cancelled"), false],
    ["the Lease is lost", stop("lease-lost"), false],
    [
      "the job has only finished an earlier rollback",
      ({ run }) => Object.assign(run.planned.plan, { changes: [{ kind: "roll-back" }] }),
      false,
    ],
  ];
  for (const [title, arrange, isMade] of rows)
    it(`${isMade ? "rolls" : "does not roll"} a broken node back if ${title}`, async () => {
      const upgraded = await afterUpgrade();
      const { run, settle, machine, blame } = upgraded;
      blame();
      arrange(upgraded);
      const { code } = await settle(rollBackAfter(run, sampleError(failure)));
      assert.equal(code, isMade ? "ROLLED_BACK" : failure);
      assert.equal(machine.running.talosVersion, isMade ? from : to);
      if (isMade) assert.deepEqual(cordonedNodes(upgraded.sim), []);
    });

  it("takes no backup for a rollback that is turned off", async () => {
    const { run, settle, blame, count } = await afterUpgrade({
      request: { rollbackOnFailure: false },
    });
    run.progress.backup = undefined;
    blame();
    await settle(rollBackAfter(run, sampleError(failure)));
    assert.deepEqual([count("etcd-snapshot"), count("down")], [0, 0]);
  });

  it("keeps the node out of service if its rollback stops half-way", async () => {
    const { sim, run, settle, blame, stage, machine } = await afterUpgrade();
    stage(["machine", "kubelet", "image"], "ghcr.io/siderolabs/kubelet:v1.34.1");
    blame();
    const { code } = await settle(rollBackAfter(run, sampleError(failure)));
    assert.deepEqual([code, cordonedNodes(sim)], ["ROLLBACK_UNFINISHED", [machine.name]]);
  });
});
