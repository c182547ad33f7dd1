import assert from "node:assert/strict";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { deployment, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { behaviorAnnotations } from "../../../simulator/cluster/kubernetes/pod-behavior";
import { controllerOf, isFinished } from "../../../simulator/cluster/kubernetes/read-objects";
import { existingStack } from "./existing-stack";
import { internalsOf } from "../../../simulator/cluster/internals";

const template = {
  metadata: { annotations: behaviorAnnotations({ runSeconds: 86_400 }) },
  spec: { restartPolicy: "Never", containers: [{ name: "report", image: pauseImage }] },
};
const job = {
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "report", namespace: "default" },
  spec: { template },
};

describe("the pods that the reboot of a single node terminates", () => {
  it("are removed, except for those of a Job and those that had failed before", async () => {
    const { sim, wait, up } = await existingStack({ controlPlanes: 1, workers: 0 });
    injectObjects(sim, [deployment({ name: "shop", replicas: 2 }), job]);
    await wait(120_000);
    const { store } = internalsOf(sim);
    const earlier =
      store.peekAll("Pod").find(({ metadata }) => metadata.labels?.["app"] === "shop") ??
      assert.fail();
    store.write({ ...earlier, status: { phase: "Failed" } });
    await wait(120_000);

    const { code, text } = await up({
      talosVersion: "1.13.4",
      allow: ["control-plane-downtime"],
      drain: { waitSeconds: 60 },
    });
    assert.equal(code, "done", text);
    const left = store.peekAll("Pod").filter(isFinished);
    assert.deepEqual(left.map((pod) => controllerOf(pod)?.kind).toSorted(), ["Job", "ReplicaSet"]);
    assert.ok(left.some(({ metadata }) => metadata.uid === earlier.metadata.uid));
  });
});
