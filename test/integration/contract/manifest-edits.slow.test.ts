import assert from "node:assert/strict";
import { fieldsOf } from "../../../provider/model/fields";
import { withValueAt } from "../../../provider/model/managed-fields";
import { openAccess } from "./kubernetes-under-test";
import { startRealKubernetes } from "./real-kubernetes";
import { findEdits } from "../../../provider/preflight/find-edits";

const labels = { app: "dns" };
const container = {
  name: "dns",
  image: "dns:1",
  args: ["a"],
  ports: [{ containerPort: 53 }],
  resources: { limits: { memory: "170Mi" } },
};
const spec = {
  replicas: 2,
  selector: { matchLabels: labels },
  template: { metadata: { labels }, spec: { containers: [container] } },
};
const editedContainer = {
  name: "dns",
  args: ["a", "b"],
  env: [{ name: "ZONE", value: "own" }],
  resources: { limits: { memory: "1Gi" } },
};
const edit = {
  spec: {
    replicas: 5,
    template: { spec: { nodeSelector: { pool: "dns" }, containers: [editedContainer] } },
  },
};

describe("the edits in the managed fields of a real kube-apiserver", () => {
  let real: Awaited<ReturnType<typeof startRealKubernetes>>;
  before(async () => {
    real = await startRealKubernetes();
  });
  after(() => real.stop());

  const apply = { method: "PATCH", contentType: "application/apply-patch+yaml" } as const;
  for (const [name, reset, query] of [
    ["applied", apply, "fieldManager=talos&force=true"],
    ["replaced", { method: "PUT" }, "fieldManager=talosctl"],
  ] as const)
    it(`restore a Deployment each time its manifest is ${name}`, async () => {
      const { send, api, inspection } = openAccess(real.kubeconfig);
      const type = { apiVersion: "apps/v1", kind: "Deployment" };
      const object = { ...type, metadata: { name }, spec };
      const manifest = { ...type, namespace: "default", name, object };
      const path = `/apis/apps/v1/namespaces/default/deployments/${name}`;
      await send({ ...apply, path: `${path}?fieldManager=talos`, body: object });
      const edited = await send({
        method: "PATCH",
        contentType: "application/strategic-merge-patch+json",
        path: `${path}?fieldManager=kubectl-edit`,
        body: edit,
      });

      for (const hop of ["first", "second"]) {
        const edits = findEdits({ manifest, live: await inspection.object(manifest) });
        let { body: live } = await send({ ...reset, path: `${path}?${query}`, body: object });
        assert.equal(fieldsOf(live["spec"])["replicas"], 2);
        for (const each of edits) live = fieldsOf(withValueAt(live, each.path, each.value));
        await api.replaceObject(live);
        assert.deepEqual((await inspection.object(manifest))?.["spec"], edited.body["spec"], hop);
      }
    });
});
