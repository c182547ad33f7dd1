import assert from "node:assert/strict";
import { requireDataConsent } from "../../../../../../provider/run/cluster/drain/local-data";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { pauseImage as image } from "../../../../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../../../../../simulator/cluster/defects/workload-defects";
import { simulate } from "../../../../../simulation/simulate";
import { codeOf } from "../../recovery/rollback/after-upgrade";

const node = "demo-worker-1";
const rollback = { kind: "revert", node, hasPassed: true, isOffline: false } as const;

describe("the consent to lose the data of a pod on a node", () => {
  for (const [kind, reboots, direction, expected] of [
    ["Deployment", false, "apply", "DRAIN_REFUSED"],
    ["Deployment", true, "apply", "DRAIN_REFUSED"],
    ["DaemonSet", false, "apply", "done"],
    ["DaemonSet", true, "apply", "DRAIN_REFUSED"],
    ["DaemonSet", true, "revert", "done"],
  ] as const)
    it(`ends as ${expected} for a ${kind} ${reboots ? "with" : "without"} a reboot, to ${direction}`, async () => {
      const { sim, start, settle } = simulate({ sim: { workers: 1, workloads: [] } });
      const labels = { "app.kubernetes.io/name": "grafana" };
      const mounts = [{ name: "files", mountPath: "/var/lib/grafana" }];
      const containers = [{ name: "app", image, volumeMounts: mounts }];
      const pod = { containers, volumes: [{ name: "files", emptyDir: {} }] };
      injectObjects(sim, [
        workloadObject(kind, { namespace: "default", name: "app", image, labels, pod }),
      ]);
      const engine = start();
      await settle(engine.ports.clock.sleep(60_000));
      const begun = await engine.begin();
      const run: RunState = direction === "revert" ? { ...begun, direction: rollback } : begun;
      assert.equal(await settle(codeOf(requireDataConsent(run, { node, reboots }))), expected);
    });
});
