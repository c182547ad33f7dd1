import assert from "node:assert/strict";
import { addedDuration } from "../../../provider/plan/lines/estimate";
import { harmOf } from "../../../simulator/cluster/add-ons/stateful-operators";
import { adoptedStack } from "./adopted-stack";
import { installHomeLab, installReplicatedStorage, homeLabConsent } from "./home-lab";
import { withVersions } from "../../support/with-versions";

const upgrades = {
  "a Talos patch": { talosVersion: "1.13.14" },
  "a Kubernetes patch": { kubernetesVersion: "1.35.12" },
  "a Talos minor": { talosVersion: "1.14.8" },
  "a Kubernetes minor": { kubernetesVersion: "1.36.8" },
  "both minors": { talosVersion: "1.14.8", kubernetesVersion: "1.36.8" },
  "a reboot": { rebootRequest: "1" },
};

const settings = {
  rollbackOnFailure: true,
  drain: { surge: true, kubelets: "minor" },
  timeouts: { runSeconds: 14_400 },
  allow: ["control-plane-downtime", "etcd-minor-crossing", ...homeLabConsent],
};

describe("a cluster with 190 workloads and a pinned pod on a replicated volume", () => {
  for (const shape of ["1+0", "1+2", "3+0", "3+2"])
    for (const [title, target] of Object.entries(upgrades))
      it(`on ${shape} nodes finishes ${title} in the first job, as previewed`, async () => {
        const [controlPlanes, workers] = shape.split("+").map(Number);
        const { sim, wait, plan, up } = await adoptedStack({
          controlPlanes,
          workers,
          workloads: [],
        });
        installHomeLab(sim);
        installReplicatedStorage(sim);
        await wait(600_000);
        const request = withVersions({ ...settings, ...target });
        const { view, text } = await plan(request);
        assert.ok(
          view.findings.every(({ severity }) => severity !== "blocker"),
          text,
        );
        const estimatedMs = Number(view.plan.estimatedMs) + addedDuration(view.findings);
        const started = sim.clock.now();
        assert.match(await up(request), /^Done in/m);
        assert.deepEqual(harmOf(sim), []);
        const ratio = (sim.clock.now() - started) / estimatedMs;
        assert.ok(ratio <= 1.3, `The run took ${ratio} times its estimate.`);
      });
});
