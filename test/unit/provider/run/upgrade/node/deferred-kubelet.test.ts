import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import type { StopCause } from "../../../../../../provider/ports/external";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { changeDeferredKubelet } from "../../../../../../provider/run/upgrade/node/deferred-kubelet";
import { startTurn } from "../../../../../../provider/run/upgrade/node/node-turn";
import { afterUpgrade, to } from "../../recovery/rollback/after-upgrade";

const kubelet = { from: "1.35.1", to: "1.35.5" };

describe("the kubelet of a worker that has booted its new Talos", () => {
  const rows: readonly [string, StopCause | "regression" | undefined, number][] = [
    ["changes", undefined, 1],
    ["changes after a window has closed, which saves a second drain", "window-closed", 1],
    ["stays after a pause", "paused", 0],
    ["stays once another worker has met a regression", "regression", 0],
  ];
  for (const [title, obstacle, patches] of rows)
    it(title, async () => {
      const { run: upgraded, settle, count, turn } = await afterUpgrade();
      if (obstacle === "regression")
        upgraded.regressions.error = new UpgradeError("CHANGED_NODE_REBOOTED", {
          values: { node: "demo-worker-2", change: "Talos 1.13.4", accept: "" },
        });
      const stop = obstacle === "regression" ? undefined : obstacle;
      const reason: RunState["stopping"]["reason"] = () => stop && { cause: stop, reason: stop };
      const run: RunState = { ...upgraded, stopping: { ...upgraded.stopping, reason } };
      const change = { ...turn.change, from: to, kubelet };
      await settle(changeDeferredKubelet(startTurn(run, change, 600_000)));
      assert.equal(count("apply-configuration"), patches);
    });
});
