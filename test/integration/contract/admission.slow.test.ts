import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { fieldsOf } from "../../../provider/model/fields";
import { systemClock } from "../../../provider/adapters/system/clock";
import { findStartObstacles } from "../../../provider/disruption/startup/start-obstacles";
import { metadataOf } from "../../../provider/model/kubernetes-objects";
import { WorkloadCache } from "../../../provider/workloads/workload-cache";
import { type Json, openAccess } from "./kubernetes-under-test";
import { startRealKubernetes } from "./real-kubernetes";

const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };

/** The controller adds the claim's volume, without which a dry run of the template would be invalid. */
function withClaim(labels: object, spec: { containers: object[] }) {
  const volumeMounts = [{ name: "data", mountPath: "/data" }];
  const containers = spec.containers.map((container) => ({ ...container, volumeMounts }));
  return {
    template: { metadata: { labels }, spec: { ...spec, containers } },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
  };
}

// No controller runs, so the specs write what the controllers would.
describe("admission of replacements by a real kube-apiserver", () => {
  let real: Awaited<ReturnType<typeof startRealKubernetes>>;
  let access: ReturnType<typeof openAccess>;
  before(async () => {
    real = await startRealKubernetes();
    access = openAccess(real.kubeconfig);
  });
  after(() => real.stop());

  async function send(method: "POST" | "PATCH", path: string, body: object): Promise<Json> {
    const contentType = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const response = await access.send({ method, path, body, contentType });
    assert.ok(response.code < 300, JSON.stringify(response.body));
    return response.body;
  }

  /** A namespace with one workload and its pod. */
  async function createWorkload(
    namespace: string,
    container: object,
    kind = "ReplicaSet",
  ): Promise<void> {
    await send("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
    const labels = { app: "web" };
    const spec = { nodeName: "node", containers: [{ name: "main", image: "web", ...container }] };
    const owner = await send(
      "POST",
      `/apis/apps/v1/namespaces/${namespace}/${kind.toLowerCase()}s`,
      {
        metadata: { name: "web" },
        spec: {
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec },
          ...(kind === "StatefulSet" && withClaim(labels, spec)),
        },
      },
    );
    await send("POST", `/api/v1/namespaces/${namespace}/persistentvolumeclaims`, {
      metadata: { name: "data-web-0" },
      spec: claim,
    });
    const uid = metadataOf(owner, "uid");
    const ownerReferences = [{ apiVersion: "apps/v1", kind, name: "web", uid, controller: true }];
    await send("POST", `/api/v1/namespaces/${namespace}/pods`, {
      metadata: { name: "web-0", labels, ownerReferences },
      spec,
    });
  }

  async function isRefused(namespace: string): Promise<boolean> {
    const workloads = new WorkloadCache(access.api, "cluster", () => false);
    const reads = {
      kubernetes: access.api,
      workloads,
      now: systemClock.now(),
      suspects: new Set<string>(),
    };
    const obstacles = await findStartObstacles(reads, await access.api.podsIn(namespace));
    return obstacles.length > 0;
  }

  /** Admission reads its policies from caches. */
  async function eventually(condition: () => Promise<boolean>): Promise<void> {
    for (let attempt = 0; attempt < 120; attempt += 1) {
      if (await condition()) return;
      await systemClock.sleep(250);
    }
    assert.fail("the condition was never met");
  }

  async function rejectsOurPods(namespace: string): Promise<boolean> {
    const path = `/api/v1/namespaces/${namespace}/pods?dryRun=All`;
    const body = {
      metadata: { name: "own" },
      spec: { containers: [{ name: "main", image: "web" }] },
    };
    return (await access.send({ method: "POST", path, body })).code >= 400;
  }

  async function createQuota(namespace: string, hard: object, used: object): Promise<void> {
    const path = `/api/v1/namespaces/${namespace}/resourcequotas`;
    await send("POST", path, { metadata: { name: "policy" }, spec: { hard } });
    await send("PATCH", `${path}/policy/status`, { status: { hard, used } });
  }

  for (const field of ["max", "default"])
    it(`is denied by a LimitRange whose ${field} is below the request`, async () => {
      const namespace = `limit-${field}`;
      await createWorkload(namespace, { resources: { requests: { memory: "1Gi" } } });
      assert.equal(await isRefused(namespace), false);
      await send("POST", `/api/v1/namespaces/${namespace}/limitranges`, {
        metadata: { name: "policy" },
        spec: { limits: [{ type: "Container", [field]: { memory: "512Mi" } }] },
      });
      await eventually(() => isRefused(namespace));
    });

  it("is denied by a quota on a resource that the pod does not declare", async () => {
    await createWorkload("undeclared", {});
    await createQuota("undeclared", { "limits.memory": "100Gi" }, { "limits.memory": "0" });
    await eventually(() => isRefused("undeclared"));
  });

  it("is not denied by a quota that the old pod fills", async () => {
    await createWorkload("full", {});
    await createQuota("full", { pods: "1" }, { pods: "1" });
    await eventually(() => rejectsOurPods("full"));
    assert.equal(await isRefused("full"), false);
  });

  it("passes after the remedy, while the ReplicaSet still reports the denial", async () => {
    const enforce = (level: string): Promise<Json> =>
      send("PATCH", "/api/v1/namespaces/stale", {
        metadata: { labels: { "pod-security.kubernetes.io/enforce": level } },
      });
    await createWorkload("stale", { securityContext: { capabilities: { add: ["NET_ADMIN"] } } });
    await enforce("baseline");
    const message = 'pods "web-x" is forbidden: violates PodSecurity "baseline:latest"';
    await send("PATCH", "/apis/apps/v1/namespaces/stale/replicasets/web/status", {
      status: { conditions: [{ type: "ReplicaFailure", status: "True", message }] },
    });
    await eventually(() => isRefused("stale"));
    await enforce("privileged");
    await eventually(async () => !(await isRefused("stale")));
  });

  for (const kind of ["ReplicaSet", "StatefulSet", "DaemonSet"])
    it(`passes a policy that exempts the controller of a ${kind}`, async () => {
      const name = kind.toLowerCase();
      await createWorkload(name, {}, kind);
      const api = "/apis/admissionregistration.k8s.io/v1";
      const resourceRules = [
        { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] },
      ];
      const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": name } };
      const expression = "'system:serviceaccounts:kube-system' in request.userInfo.groups";
      await send("POST", `${api}/validatingadmissionpolicies`, {
        metadata: { name },
        spec: {
          matchConstraints: { resourceRules, namespaceSelector },
          validations: [{ expression }],
        },
      });
      await send("POST", `${api}/validatingadmissionpolicybindings`, {
        metadata: { name },
        spec: { policyName: name, validationActions: ["Deny"] },
      });
      await eventually(() => rejectsOurPods(name));
      assert.equal(await isRefused(name), false);
    });

  for (const kind of ["ReplicaSet", "StatefulSet", "DaemonSet"])
    it(`is denied by Pod Security for a ${kind}`, async () => {
      const namespace = `restricted-${kind.toLowerCase()}`;
      await createWorkload(namespace, {}, kind);
      assert.equal(await isRefused(namespace), false);
      const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
      await send("PATCH", `/api/v1/namespaces/${namespace}`, { metadata: { labels } });
      await eventually(() => isRefused(namespace));
    });

  const admissionApi = "/apis/admissionregistration.k8s.io/v1";
  const rules = [
    { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] },
  ];
  const selecting = (name: string) => ({ matchLabels: { "kubernetes.io/metadata.name": name } });

  it("is denied by a ValidatingAdmissionPolicy", async () => {
    const metadata = { name: "denied" };
    await createWorkload("denied", {});
    const matchConstraints = { resourceRules: rules, namespaceSelector: selecting("denied") };
    await send("POST", `${admissionApi}/validatingadmissionpolicies`, {
      metadata,
      spec: { matchConstraints, validations: [{ expression: "false" }] },
    });
    await send("POST", `${admissionApi}/validatingadmissionpolicybindings`, {
      metadata,
      spec: { policyName: "denied", validationActions: ["Deny"] },
    });
    await eventually(() => isRefused("denied"));
  });

  for (const [name, code, isDenied] of [
    ["no-code", undefined, true],
    ["forbidden", 403, true],
    ["internal-error", 500, false],
    ["needs-owner", 403, false],
  ] as const)
    it(`is ${isDenied ? "denied" : "not denied"} by the webhook ${name}`, async () => {
      const { certificate: cert, privateKey: key, authority } = real.identity;
      const server = createServer({ cert, key }, (request, response) => {
        void json(request).then((body) => {
          const { request: review, ...envelope } = fieldsOf(body);
          const { uid, object } = fieldsOf(review);
          const allowed =
            name === "needs-owner" && "ownerReferences" in fieldsOf(fieldsOf(object)["metadata"]);
          response.setHeader("content-type", "application/json");
          response.end(
            JSON.stringify({
              ...envelope,
              response: { uid, allowed, status: { code, message: "no" } },
            }),
          );
        });
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      try {
        await createWorkload(name, {});
        const clientConfig = {
          url: `https://127.0.0.1:${(server.address() as AddressInfo).port}/`,
          caBundle: btoa(authority),
        };
        await send("POST", `${admissionApi}/validatingwebhookconfigurations`, {
          metadata: { name },
          webhooks: [
            {
              name: "policy.example.com",
              rules,
              clientConfig,
              namespaceSelector: selecting(name),
              sideEffects: "None",
              admissionReviewVersions: ["v1"],
            },
          ],
        });
        await eventually(() => rejectsOurPods(name));
        assert.equal(await isRefused(name), isDenied);
      } finally {
        server.close();
      }
    });
});
