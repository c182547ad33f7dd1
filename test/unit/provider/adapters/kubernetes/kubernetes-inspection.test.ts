import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import type { KubernetesClient } from "../../../../../provider/adapters/kubernetes/kubernetes-client";
import {
  checkPermission,
  deprecatedCalls,
  kubernetesInspection,
  objectFinder,
} from "../../../../../provider/adapters/kubernetes/kubernetes-inspection";
import { lazyClient } from "../../../../../provider/adapters/kubernetes/lazy-client";
import type { KubernetesInspection } from "../../../../../provider/ports/inspection";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  type ApiResponse,
  type ApiRequest,
  type FakeApiServer,
  startApiServer,
  statusBody,
} from "./fake-api-server";
import { buildPlacedPod } from "../../../../support/preflight-cluster";
import { simulate } from "../../../../simulation/simulate";

const ok = (body: unknown): ApiResponse => ({ status: 200, body });
const named = (name: string, more: object = {}) => ({ metadata: { name }, ...more });

/** Two pages for every list. */
const paged =
  (first: object, second: object) =>
  ({ path }: ApiRequest): ApiResponse =>
    path.includes("continue=more")
      ? ok({ items: [second], metadata: {} })
      : ok({ items: [first], metadata: { continue: "more" } });

describe("kubernetesInspection", () => {
  let server: FakeApiServer;
  let inspection: KubernetesInspection;
  let respond: (request: ApiRequest) => ApiResponse;
  before(async () => {
    server = await startApiServer((request) => respond(request));
    inspection = kubernetesInspection(server.kubeconfig, { clock: systemClock });
  });
  after(() => {
    server.stop();
  });

  it("reads all pages of pods, nodes and volumes", async () => {
    respond = paged(named("a"), named("b"));
    assert.deepEqual(
      (await inspection.pods()).map(({ name }) => name),
      ["a", "b"],
    );
    assert.deepEqual(
      (await inspection.capacities()).map(({ node }) => node),
      ["a", "b"],
    );
    assert.deepEqual(
      (await inspection.persistentVolumes()).map(({ name }) => name),
      ["a", "b"],
    );
    assert.ok(server.requests.every(({ path }) => path.includes("limit=")));
  });

  it("matches each PDB with the given pods of its namespace", async () => {
    const pdb = (namespace: string, selector: object) => ({
      metadata: { namespace },
      spec: { selector },
    });
    respond = paged(pdb("a", { matchLabels: { app: "web", tier: "1" } }), pdb("b", {}));
    const pods = [
      buildPlacedPod("both", { namespace: "a", labels: { app: "web", tier: "1" } }),
      buildPlacedPod("first", { namespace: "a", labels: { app: "web" } }),
      buildPlacedPod("other", { namespace: "b", labels: { app: "web", tier: "1" } }),
      buildPlacedPod("unlabeled", { namespace: "b", labels: {} }),
    ];
    const pdbs = await inspection.pdbsOver(pods);
    assert.deepEqual(
      pdbs.map((each) => each.pods),
      [["both"], ["other", "unlabeled"]],
    );
  });

  it("reads a Node's labels and annotations", async () => {
    const metadata = { name: "w-1", labels: { zone: "a" }, annotations: { owner: "demo" } };
    respond = paged({ metadata }, named("w-2"));
    const [labeled, bare] = await inspection.capacities();
    assert.deepEqual([labeled?.labels, labeled?.annotations], [{ zone: "a" }, { owner: "demo" }]);
    assert.deepEqual(bare?.annotations, {});
  });

  it("reads node lease renewal times, truncated to milliseconds", async () => {
    respond = paged(
      named("w-1", { spec: { renewTime: "2026-03-01T10:00:00.123456Z" } }),
      named("w-2", { spec: {} }),
    );
    assert.deepEqual(await inspection.nodeLeases(), [
      { node: "w-1", renewedAt: Date.UTC(2026, 2, 1, 10, 0, 0, 123) },
    ]);
    const path = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
    assert.ok(server.requests.at(-1)?.path.startsWith(`${path}?`));
  });

  it("reads the names of all CustomResourceDefinitions", async () => {
    respond = paged(named("a.example.org"), named("b.example.org"));
    assert.deepEqual(await inspection.customResources(), ["a.example.org", "b.example.org"]);
  });

  it("reads deprecated calls from the metrics", async () => {
    respond = ({ path }) =>
      path === "/metrics"
        ? ok(
            'apiserver_requested_deprecated_apis{group="a",removed_release="1.40",resource="r",subresource="",version="v1"} 1\n',
          )
        : { status: 400, body: statusBody(400, path) };
    assert.deepEqual(await inspection.deprecatedCalls(), [
      { apiVersion: "a/v1", resource: "r", removedIn: "1.40" },
    ]);
  });

  it("retries a transient failure and reports a forbidden read", async () => {
    let isFirst = true;
    respond = () => {
      if (!isFirst) return ok({ items: [], metadata: {} });
      isFirst = false;
      return { status: 503, body: statusBody(503, "starting") };
    };
    assert.deepEqual(await inspection.customResources(), []);
    respond = () => ({ status: 403, body: statusBody(403, "forbidden") });
    await assert.rejects(inspection.deprecatedCalls(), {
      kind: "not-permitted",
      message: "read metrics: forbidden",
    });
    await assert.rejects(inspection.nodeLeases(), { kind: "not-permitted" });
  });

  it("validates an object with a dry run and returns only validation errors", async () => {
    const kind = { name: "services", kind: "Service", namespaced: true };
    const refused = { status: 422, body: statusBody(422, "spec.clusterIPs[0]: may not change") };
    const service = { apiVersion: "v1", kind: "Service", namespace: "kube-system", name: "dns" };
    const manifest = { ...service, object: { apiVersion: "v1", kind: "Service" } };
    const dryRunWith = (response: ApiResponse) => {
      respond = ({ method }) => (method === "GET" ? ok({ resources: [kind] }) : response);
      return inspection.refusal(manifest);
    };
    assert.equal(await dryRunWith(refused), "spec.clusterIPs[0]: may not change");
    const { method, path } = server.requests.at(-1) ?? {};
    assert.equal(method, "PATCH");
    assert.match(path ?? "", /\/namespaces\/kube-system\/services\/dns\?dryRun=All&/);
    assert.equal(await dryRunWith(ok({})), undefined);
    const forbidden = dryRunWith({ status: 403, body: statusBody(403, "forbidden") });
    await assert.rejects(forbidden, { kind: "not-permitted" });
  });

  it("does not load @kubernetes/client-node on import", () => {
    const module = join(
      __dirname,
      "../../../../../provider/adapters/kubernetes/kubernetes-inspection.js",
    );
    const script = `require(${JSON.stringify(module)}); console.log(Object.keys(require.cache).some((path) => path.includes("client-node")))`;
    assert.equal(execFileSync(process.execPath, ["-e", script]).toString().trim(), "false");
  });
});

const deployment = { apiVersion: "apps/v1", kind: "Deployment" };
const live = {
  ...deployment,
  metadata: { name: "coredns", creationTimestamp: "2026-01-01T00:00:00Z" },
  spec: { replicas: 2 },
};

describe("objectFinder", () => {
  let server: FakeApiServer;
  let served: Record<string, unknown>;
  const paths = (): string[] => server.requests.map(({ path }) => path);

  before(async () => {
    server = await startApiServer(({ path }) => {
      const body = served[path];
      if (body === 403) return { status: 403, body: statusBody(403, "no") };
      return body === undefined
        ? { status: 404, body: statusBody(404, "absent") }
        : { status: 200, body };
    });
  });
  beforeEach(() => {
    served = {
      "/api/v1": { resources: [{ name: "configmaps", kind: "ConfigMap", namespaced: true }] },
      "/apis/apps/v1": {
        resources: [
          { name: "deployments/scale", kind: "Deployment", namespaced: true },
          { name: "deployments", kind: "Deployment", namespaced: true },
        ],
      },
      "/apis/rbac.authorization.k8s.io/v1": {
        resources: [{ name: "clusterroles", kind: "ClusterRole", namespaced: false }],
      },
      "/apis/apps/v1/namespaces/kube-system/deployments/coredns": live,
      "/api/v1/namespaces/default/configmaps/c": { kind: "ConfigMap" },
      "/apis/rbac.authorization.k8s.io/v1/clusterroles/system%3Acoredns": { kind: "ClusterRole" },
    };
  });
  after(() => {
    server.stop();
  });

  const finder = () => objectFinder(lazyClient(server.kubeconfig, { clock: systemClock }).read);

  it("returns objects of any kind unchanged", async () => {
    const find = finder();
    const reference = { ...deployment, namespace: "kube-system", name: "coredns" };
    assert.deepEqual(await find(reference), live);
    const role = {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "ClusterRole",
      ...{ namespace: "", name: "system:coredns" },
    };
    assert.deepEqual(await find(role), { kind: "ClusterRole" });
    const map = { apiVersion: "v1", kind: "ConfigMap", namespace: "", name: "c" };
    assert.deepEqual(await find(map), { kind: "ConfigMap" });
  });

  it("runs discovery once per API version", async () => {
    const find = finder();
    const before = paths().length;
    const reference = { ...deployment, namespace: "kube-system", name: "coredns" };
    await find(reference);
    await find(reference);
    const requests = paths().slice(before);
    assert.equal(requests.filter((path) => path === "/apis/apps/v1").length, 1);
    assert.equal(requests.length, 3);
  });

  it("returns undefined if the object, kind or API version does not exist", async () => {
    const find = finder();
    const reference = { ...deployment, namespace: "kube-system", name: "absent" };
    assert.equal(await find(reference), undefined);
    assert.equal(await find({ ...reference, kind: "Nonsense" }), undefined);
    assert.equal(await find({ ...reference, apiVersion: "none.example.org/v1" }), undefined);
  });

  it("repeats discovery for an unknown kind", async () => {
    const find = finder();
    const reference = { apiVersion: "x.org/v1", kind: "Thing", namespace: "", name: "a" };
    assert.equal(await find(reference), undefined);
    served["/apis/x.org/v1"] = {
      resources: [{ name: "things", kind: "Thing", namespaced: false }],
    };
    served["/apis/x.org/v1/things/a"] = { kind: "Thing" };
    assert.deepEqual(await find(reference), { kind: "Thing" });
  });

  it("does not cache a failed discovery", async () => {
    const find = finder();
    const kinds = served["/apis/apps/v1"];
    served["/apis/apps/v1"] = 403;
    const reference = { ...deployment, namespace: "kube-system", name: "coredns" };
    await assert.rejects(find(reference), {
      kind: "not-permitted",
      message: "list resources of apps/v1: no",
    });
    served["/apis/apps/v1"] = kinds;
    assert.deepEqual(await find(reference), live);
  });
});

const call = {
  verb: "create",
  group: "coordination.k8s.io",
  resource: "leases",
  namespace: "kube-system",
};

/** A client with a fixed response that records its requests. */
function server(response: string) {
  const requests: object[] = [];
  const client: Pick<KubernetesClient, "query"> = {
    query: ({ path, body }) => {
      requests.push({ path, ...body });
      return Promise.resolve(JSON.parse(response));
    },
  };
  return { requests, client };
}

describe("checkPermission", () => {
  it("sends a SelfSubjectAccessReview", async () => {
    const { requests, client } = server('{"status":{"allowed":true}}');
    assert.equal(await checkPermission(client, call), true);
    assert.deepEqual(requests, [
      {
        path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
        apiVersion: "authorization.k8s.io/v1",
        kind: "SelfSubjectAccessReview",
        spec: { resourceAttributes: call },
      },
    ]);
  });

  it("names the object, which a rule with resourceNames requires", async () => {
    const { requests, client } = server('{"status":{"allowed":true}}');
    await checkPermission(client, { ...call, name: "upgrade" });
    const resourceAttributes = { ...call, name: "upgrade" };
    assert.deepEqual((requests[0] as { spec: unknown }).spec, { resourceAttributes });
  });

  it("supports subresources and all namespaces", async () => {
    const { requests, client } = server('{"status":{"allowed":true}}');
    await checkPermission(client, { ...call, group: "", resource: "pods/eviction", namespace: "" });
    const attributes = { verb: "create", group: "", resource: "pods", subresource: "eviction" };
    assert.deepEqual((requests[0] as { spec: unknown }).spec, { resourceAttributes: attributes });
  });

  it("requires allowed to be true", async () => {
    for (const response of ['{"status":{"allowed":false}}', '{"status":{"allowed":"true"}}', "{}"])
      assert.equal(await checkPermission(server(response).client, call), false);
  });
});

// Text format of Prometheus; labels as in Kubernetes' metrics reference.
const metrics = `# HELP apiserver_requested_deprecated_apis [STABLE] Gauge of deprecated APIs that have been requested.
# TYPE apiserver_requested_deprecated_apis gauge
apiserver_requested_deprecated_apis{group="flowcontrol.apiserver.k8s.io",removed_release="1.32",resource="flowschemas",subresource="",version="v1beta3"} 1
apiserver_requested_deprecated_apis{group="flowcontrol.apiserver.k8s.io",removed_release="1.32",resource="flowschemas",subresource="status",version="v1beta3"} 1
apiserver_requested_deprecated_apis{group="",removed_release="",resource="componentstatuses",subresource="",version="v1"} 1
apiserver_requested_deprecated_apis{group="policy",removed_release="1.25",resource="podsecuritypolicies",subresource="",version="v1beta1"} 0
apiserver_request_total{group="batch",resource="jobs",version="v1"} 7
`;

describe("deprecatedCalls", () => {
  it("lists each deprecated resource once", () => {
    assert.deepEqual(deprecatedCalls(metrics), [
      {
        apiVersion: "flowcontrol.apiserver.k8s.io/v1beta3",
        resource: "flowschemas",
        removedIn: "1.32",
      },
      { apiVersion: "v1", resource: "componentstatuses", removedIn: "" },
    ]);
  });

  it("parses a long line without labels in linear time", () => {
    const line = `apiserver_requested_deprecated_apis{${"a".repeat(500_000)}} 1`;
    assert.deepEqual(deprecatedCalls(line), [{ apiVersion: "", resource: "", removedIn: "" }]);
  });

  it("returns nothing if the gauge has no samples", () => {
    assert.deepEqual(deprecatedCalls(""), []);
    assert.deepEqual(deprecatedCalls("# TYPE apiserver_requested_deprecated_apis gauge\n"), []);
  });
});

describe("objectLister", () => {
  it("selects a name that contains the syntax of a field selector", async () => {
    const { sim, settle, start } = simulate();
    const [type, name] = [{ apiVersion: "v1", kind: "ConfigMap" }, "a,b=c\\"];
    sim.kubernetes.create({ ...type, metadata: { namespace: "default", name } });
    const found = await settle(start().ports.kubernetes.objects({ ...type, name }));
    assert.equal(found?.length, 1);
  });
});
