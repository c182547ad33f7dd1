import assert from "node:assert/strict";
import { isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import { type Row, writeRow } from "./promises/row";
import { versions, existingStack } from "../cases/existing-stack";
import { hourMs } from "./applications";
import { openRow } from "./promises/open-row";
import { requestedVersions } from "./promises/requests";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { controlPlanesOf } from "../../../simulator/cluster/nodes";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { operations } from "../../../simulator/cluster/operations";
import { patchAs } from "../cases/shipped-objects";

async function openUpgrade(given: Partial<Row>) {
  const row = writeRow(given);
  const open = await openRow(row);
  return { ...open, request: { ...open.stack.request, ...requestedVersions(row) } };
}

/** Calls `act` once, at the first change of the cluster after which the condition holds. */
function once({ listeners }: SimulatedCluster, holds: () => boolean, act: () => void): void {
  const listener = (): void => {
    if (!holds()) return;
    listeners.delete(listener);
    act();
  };
  listeners.add(listener);
}

describe("the guards of a rollback", () => {
  it("keep the API servers of a new minor once a second one has it", async () => {
    const { stack, request } = await openUpgrade({ culprit: "kube-apiserver", step: "minor" });
    const upgraded = () =>
      controlPlanesOf(stack.sim).filter(({ machineConfig }) =>
        machineConfig.includes(`kube-apiserver:v${request.kubernetesVersion}`),
      );
    programComponents(stack.sim, ({ image }) =>
      image.endsWith(request.kubernetesVersion) && upgraded().length > 1 ? 0 : Infinity,
    );
    assert.equal((await stack.up(request)).code, "COMPONENT_NOT_READY");
    assert.equal(upgraded().length, 2);
  });

  it("restart no API server until kube-proxy works again", async () => {
    const { stack, request } = await openUpgrade({ culprit: "kube-proxy" });
    const { sim, store } = stack;
    const isReverted = () =>
      stack
        .logged("apply-configuration")
        .some(({ detail }) => detail.includes(`kube-apiserver:v${versions.kubernetesVersion}`));
    let readyProxies = 0;
    once(sim, isReverted, () => {
      readyProxies = store
        .peekAll("Pod")
        .filter((pod) => pod.metadata.name.startsWith("kube-proxy") && isPodReady(pod)).length;
    });
    assert.equal((await stack.up(request)).code, "ROLLED_BACK");
    assert.equal(readyProxies, 3);
  });

  it("reboot no member into the old etcd if the others get the new one during its drain", async () => {
    const { stack, request } = await openUpgrade({
      step: "minor",
      symptom: "fails a health check",
      healthChecks: true,
    });
    const { talosVersion } = request;
    stack.at("cordon", 2, () => {
      for (const node of controlPlanesOf(stack.sim))
        node.running = { ...node.running, talosVersion };
    });
    const { code, text } = await stack.up(request);
    assert.equal(code, "ROLLBACK_UNFINISHED", text);
    assert.equal(stack.logged("down").length, 1);
  });

  for (const delayMs of [0, 1_000])
    it(`do not blame a kubelet whose patch alone is overwritten after ${delayMs} ms`, async () => {
      const stack = await existingStack({ controlPlanes: 1 });
      const { sim, clock } = stack;
      const request = {
        kubernetesVersion: "1.35.4",
        rollbackOnFailure: true,
        allow: ["control-plane-downtime"],
      };
      const patched = () =>
        [...sim.nodes.values()].find(({ machineConfig }) =>
          machineConfig.includes("kubelet:v1.35.4"),
        );
      const overwrite = (): void => {
        const node = patched() ?? assert.fail();
        const yaml = node.machineConfig.replace(
          "kubelet:v1.35.4",
          `kubelet:v${versions.kubernetesVersion}`,
        );
        operations.applyConfiguration(sim, node, { yaml, mode: "auto", dryRun: false });
      };
      once(
        sim,
        () => patched() !== undefined,
        () => clock.after(delayMs, overwrite),
      );
      assert.equal((await stack.up(request)).code, "VERSIONS_CHANGED");
    });
});

describe("a job outside the maintenance window", () => {
  it("fails for as long as the pods are down on which the last run has failed", async () => {
    const { stack, request } = await openUpgrade({
      culprit: "kube-apiserver",
      symptom: "fails a workload's probe",
      shape: "1+0",
      settings: "template",
      rollbackOnFailure: false,
    });
    const maintenanceWindows = [{ days: ["thu"], start: "00:00", end: "00:35", timeZone: "UTC" }];
    const job = async () => (await stack.up({ ...request, maintenanceWindows })).code;
    assert.equal(await job(), "CHANGED_NODE_UNHEALTHY");
    await stack.wait(hourMs);
    assert.equal(await job(), "CHANGED_NODE_UNHEALTHY");
    const application = stack.store.get("Deployment", "default", "app") ?? assert.fail();
    patchAs(stack.sim, "kubectl", application, { spec: { replicas: 0 } });
    await stack.wait(hourMs);
    assert.equal(await job(), "done");
  });
});
