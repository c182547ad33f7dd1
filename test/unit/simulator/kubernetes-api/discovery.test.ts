import assert from "node:assert/strict";
import {
  callOf,
  discover,
  metricsOf,
  reviewAccess,
} from "../../../../simulator/kubernetes-api/discovery";
import { parseObjectPath } from "../../../../simulator/kubernetes-api/request";
import { plantDefect } from "../../../../simulator/cluster/defects/plant-defect";
import { startCluster } from "../in-process/start-world";
import { testSimulated } from "../talos-api/fixtures/test-call";

interface List {
  readonly resources: readonly { readonly name: string; readonly group?: string }[];
}

describe("discover", () => {
  it("lists the core version and the groups", () => {
    assert.deepEqual(discover("/api"), { kind: "APIVersions", versions: ["v1"] });
    const { groups } = discover("/apis") as { groups: readonly { name: string }[] };
    assert.ok(groups.some(({ name }) => name === "policy"));
    assert.ok(groups.every(({ name }) => name !== ""));
  });

  it("lists resources with their subresources", () => {
    const { resources } = discover("/api/v1") as List;
    const eviction = resources.find(({ name }) => name === "pods/eviction");
    // By group and version of it kubectl and talosctl choose policy/v1.
    assert.equal(eviction?.group, "policy");
    const apps = discover("/apis/apps/v1") as List;
    assert.ok(apps.resources.some(({ name }) => name === "daemonsets"));
    assert.equal((discover("/apis/apps") as { name: string }).name, "apps");
  });

  it("knows nothing of other paths", () => {
    for (const path of ["/apis/nothing", "/apis/apps/v2", "/openapi/v2", "/"]) {
      assert.equal(discover(path), undefined, path);
    }
  });
});

function review(resourceAttributes: object): object {
  return { spec: { resourceAttributes } };
}

describe("the sandbox's access reviews", () => {
  it("allow all but what the world denies", () => {
    const { sim } = startCluster({ workloads: [] });
    const asked = review({ verb: "create", resource: "pods", subresource: "eviction" });
    const allowed = (): unknown =>
      (reviewAccess(sim, asked) as { readonly status: { readonly allowed: boolean } }).status
        .allowed;
    assert.equal(allowed(), true);
    plantDefect(sim, { kind: "missing-permission", verb: "create", resource: "pods" });
    assert.equal(allowed(), true);
    plantDefect(sim, { kind: "missing-permission", verb: "create", resource: "pods/eviction" });
    assert.equal(allowed(), false);
  });

  it("refuse a question without attributes", () => {
    const { sim } = startCluster({ workloads: [] });
    for (const body of [undefined, {}, { spec: [] }, { spec: { resourceAttributes: "all" } }])
      assert.throws(() => reviewAccess(sim, body), { code: 400 });
  });

  it("read requests as authorization does", () => {
    const pods = "/api/v1/namespaces/default/pods";
    const seen = (method: string, path: string): string => {
      const target = parseObjectPath(path);
      assert.ok(target !== undefined);
      const { verb, resource } = callOf(method, target);
      return `${verb} ${resource}`;
    };
    assert.deepEqual(
      [
        seen("GET", pods),
        seen("GET", `${pods}/web`),
        seen("POST", `${pods}/web/eviction`),
        seen("PUT", `${pods}/web/status`),
        seen("PATCH", "/api/v1/nodes/w"),
        seen("DELETE", `${pods}/web`),
      ],
      [
        "list pods",
        "get pods",
        "create pods/eviction",
        "update pods/status",
        "patch nodes",
        "delete pods",
      ],
    );
  });
});

describe("metricsOf", () => {
  it("tells of deprecated APIs only when they were called", () => {
    const { sim } = testSimulated();
    const counted = () =>
      metricsOf(sim)
        .split("\n")
        .filter((line) => line.startsWith("apiserver_requested_deprecated_apis{"));
    assert.deepEqual(counted(), []);
    plantDefect(sim, {
      kind: "deprecated-api-in-use",
      apiVersion: "flowcontrol.apiserver.k8s.io/v1beta3",
      ...{ resource: "flowschemas", removedIn: "1.32" },
    });
    assert.deepEqual(counted(), [
      'apiserver_requested_deprecated_apis{group="flowcontrol.apiserver.k8s.io",removed_release="1.32",resource="flowschemas",subresource="",version="v1beta3"} 1',
    ]);
  });
});
