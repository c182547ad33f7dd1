import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import { isAnyPaused } from "../../../../../../provider/run/upgrade/workers/paused-replicas";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { buildPodFacts } from "../../pods";

const change = {
  kind: "upgrade-worker",
  node: "a",
  address: "10.0.0.1",
  image: "installer:v2",
  from: "1",
  to: "2",
} as UpgradeNode;
const last = [{ kind: "ReplicaSet", namespace: "default", name: "web" }];

describe("a last replica holds back the other workers", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, "pauses" | "surges", "draining" | "drained", Partial<PodFacts>, boolean])[] = [
    ["before it is evicted", "pauses", "draining", { node: "a" }, true],
    ["while its replacement starts", "pauses", "drained", { node: "b", ready: false }, true],
    ["once its replacement is ready", "pauses", "drained", { node: "b" }, false],
    ["while it stays on its node until the reboot", "pauses", "drained", { node: "a" }, true],
    ["during its surge", "surges", "draining", { node: "a" }, false],
    ["after a surge that found no room", "surges", "drained", { node: "", ready: false }, true],
  ];
  for (const [title, plan, phase, pod, holds] of rows)
    it(`${title}: ${holds}`, () => {
      const member = {
        change,
        last,
        pausesWorkloads: plan === "pauses",
        groups: new Set<string>(),
      };
      const drained = new Set(phase === "drained" ? ["a"] : []);
      const view = { drained, inFlight: new Set(["a"]), pods: [buildPodFacts(pod)] };
      assert.equal(isAnyPaused([member], view), holds);
    });
});
