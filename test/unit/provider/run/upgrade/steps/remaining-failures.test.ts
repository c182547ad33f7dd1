import assert from "node:assert/strict";
import { crash, stackWithApplications } from "../../../../../simulation/bad-changes/applications";
import type { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { recordChange } from "../../../../../../provider/run/job/hop/begun-hop";
import { pendingKubelets } from "../../../../../../provider/run/job/progress";
import { checkRemainingFailures } from "../../../../../../provider/run/upgrade/steps/remaining-failures";
import { pauseImage } from "../../../../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../../../../../simulator/cluster/defects/workload-defects";
import { simulate } from "../../../../../simulation/simulate";

describe("the end of an upgrade", () => {
  const rows = [
    { title: "names a workload that was crashing before", behavior: crash, isNamed: true },
    { title: "names no workload that works", behavior: {}, isNamed: false },
    {
      title: "names no workload that brokenPods selects",
      behavior: crash,
      settings: { brokenPods: { matchLabels: { app: "app" } } },
      isNamed: false,
    },
  ];
  for (const { title, behavior, settings, isNamed } of rows)
    it(title, async () => {
      const stack = await stackWithApplications("1+2", settings);
      stack.program("app", { behave: () => behavior });
      stack.add("DaemonSet");
      assert.equal((await stack.nextJob()).code, "done");
      const last = stack.lines.slice(stack.lines.findLastIndex((line) => /runs Talos/.test(line)));
      assert.equal(
        last.some((line) => line.includes("DaemonSet default/app")),
        isNamed,
      );
    });
});

describe("a workload that has failed during the upgrade, and has a pod without a node", () => {
  const oneReplicaPerNode = {
    affinity: {
      podAntiAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: [
          { labelSelector: { matchLabels: { app: "app" } }, topologyKey: "kubernetes.io/hostname" },
        ],
      },
    },
  };
  for (const [title, pod, expected] of [
    [
      "fails the upgrade if none of its pods is ready",
      { nodeSelector: { gpu: "yes" } },
      "CHANGED_NODE_UNHEALTHY",
    ],
    ["counts as recovered if its other pods are ready", oneReplicaPerNode, undefined],
  ] as const)
    it(title, async () => {
      const { sim, start, settle } = simulate();
      const app = { namespace: "default", name: "app", image: pauseImage, replicas: 6, pod };
      injectObjects(sim, [workloadObject("Deployment", app)]);
      const run = await start().begin();
      recordChange(run, pendingKubelets(run)[0] ?? assert.fail());
      const pods = await settle(run.ports.kubernetes.podsIn("default"));
      const pending = pods.find(({ node }) => node === "") ?? assert.fail();
      run.workloads.store(pending, { failsWithoutChange: true });
      const ended = checkRemainingFailures(run).catch((error: UpgradeError) => error.code);
      assert.equal(await settle(ended), expected);
    });
});
