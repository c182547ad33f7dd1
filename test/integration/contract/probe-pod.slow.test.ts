import assert from "node:assert/strict";
import { probeNamespace, type ProbePod } from "../../../provider/model/probe-pod";
import { connectToService, resolveService } from "../../../provider/model/probe-script";
import { systemClock } from "../../../provider/adapters/system/clock";
import { openAccess } from "./kubernetes-under-test";
import { startRealKubernetes } from "./real-kubernetes";

const pods = `/api/v1/namespaces/${probeNamespace}/pods`;
const contentType = "application/merge-patch+json";
const target: ProbePod = { node: "node", image: "registry.k8s.io/pause:3.10" };
const client: ProbePod = {
  node: "node",
  image: "ghcr.io/siderolabs/kubelet:v1.35.1",
  checks: [connectToService, resolveService],
};

describe("temporary pods on a real kube-apiserver with the restricted Pod Security level", () => {
  let real: Awaited<ReturnType<typeof startRealKubernetes>>;
  let access: ReturnType<typeof openAccess>;
  before(async () => {
    real = await startRealKubernetes();
    access = openAccess(real.kubeconfig);
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    const path = `/api/v1/namespaces/${probeNamespace}`;
    await access.send({ method: "PATCH", path, body: { metadata: { labels } }, contentType });
    // Admission reads the label from a cache.
    const body = { metadata: { name: "plain" }, spec: { containers: [{ name: "a", image: "a" }] } };
    for (let attempt = 0; attempt < 120; attempt += 1) {
      const response = await access.send({ method: "POST", path: `${pods}?dryRun=All`, body });
      if (JSON.stringify(response.body).includes("violates PodSecurity")) return;
      await systemClock.sleep(250);
    }
    assert.fail("the level is not enforced");
  });
  after(() => real.stop());

  for (const [title, pod] of Object.entries({ target, client }))
    it(`admits a ${title}, reports its results, and deletes it at once`, async () => {
      const created = await access.api.createProbePod(pod);
      assert.ok("name" in created, JSON.stringify(created));
      const state = { terminated: { exitCode: 0, message: "0 ok\n" } };
      const container = {
        name: "probe",
        image: pod.image,
        imageID: "",
        ready: false,
        restartCount: 0,
        state,
      };
      const body = { status: { podIP: "10.244.0.7", containerStatuses: [container] } };
      const path = `${pods}/${created.name}/status`;
      await access.send({ method: "PATCH", path, body, contentType });
      const [listed] = await access.api.listProbePods();
      assert.deepEqual([listed?.address, listed?.probeOutput], ["10.244.0.7", "0 ok\n"]);
      await access.api.deletePod(listed ?? assert.fail());
      assert.deepEqual(await access.api.listProbePods(), []);
    });

  it("names a quota that denies it", async () => {
    const path = `/api/v1/namespaces/${probeNamespace}/resourcequotas`;
    const hard = { pods: "0" };
    await access.send({
      method: "POST",
      path,
      body: { metadata: { name: "none" }, spec: { hard } },
    });
    const body = { status: { hard, used: hard } };
    await access.send({ method: "PATCH", path: `${path}/none/status`, body, contentType });
    for (let attempt = 0; attempt < 120; attempt += 1) {
      const created = await access.api.createProbePod(client);
      if ("reason" in created) return assert.match(created.reason, /^admission denies .*quota/);
      await systemClock.sleep(250);
    }
    assert.fail("the quota is not enforced");
  });
});
