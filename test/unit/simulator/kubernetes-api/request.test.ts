import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import {
  ConfigMapSchema,
  UnknownSchema,
} from "../../../../simulator/proto/generated/kubernetes_pb";
import { encode } from "../../../../simulator/proto/grpc";
import {
  decodeProtobuf,
  fieldFilter,
  filterOf,
  labelFilter,
  parseObjectPath,
  readBody,
} from "../../../../simulator/kubernetes-api/request";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";

const sent = (kind: string, raw: Uint8Array): Buffer =>
  Buffer.concat([
    Buffer.from("k8s\0", "latin1"),
    encode(UnknownSchema, { typeMeta: { apiVersion: "v1", kind }, raw }),
  ]);

describe("decodeProtobuf", () => {
  // Run: talosctl 1.13.0 sends its inventory so.
  it("reads a ConfigMap", () => {
    const object = encode(ConfigMapSchema, {
      metadata: { name: "inventory", namespace: "kube-system", resourceVersion: "7" },
      data: { "kube-system_coredns_apps_Deployment": "" },
    });
    assert.deepEqual(decodeProtobuf(sent("ConfigMap", object)), {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "inventory", namespace: "kube-system", resourceVersion: "7" },
      data: { "kube-system_coredns_apps_Deployment": "" },
    });
  });

  it("refuses other kinds and other bytes", () => {
    assert.throws(() => decodeProtobuf(sent("Pod", Buffer.alloc(0))), /kind Pod/);
    assert.throws(() => decodeProtobuf(Buffer.from("{}")), /no Kubernetes prefix/);
  });

  it("takes options of a deletion for none", () => {
    assert.equal(decodeProtobuf(sent("DeleteOptions", Buffer.alloc(0))), undefined);
  });
});

const parse = (path: string) => {
  const found = parseObjectPath(path);
  return found && [found.resource.kind, found.namespace, found.name, found.subresource];
};

describe("parseObjectPath", () => {
  it("knows the resources that it is given", () => {
    const thing = {
      ...{ group: "x.org", version: "v1", plural: "things", singular: "thing", kind: "Thing" },
      ...{ isNamespaced: false, shortNames: [], subresources: [] },
    };
    const path = "/apis/x.org/v1/things/a";
    assert.equal(parseObjectPath(path), undefined);
    assert.equal(parseObjectPath(path, [thing])?.resource, thing);
  });

  it("reads collections and objects of a namespace", () => {
    const pods = "/api/v1/namespaces/kube-system/pods";
    assert.deepEqual(parse(pods), ["Pod", "kube-system", undefined, undefined]);
    assert.deepEqual(parse(`${pods}/a/eviction`), ["Pod", "kube-system", "a", "eviction"]);
    const set = "/apis/apps/v1/namespaces/x/daemonsets/b/status";
    assert.deepEqual(parse(set), ["DaemonSet", "x", "b", "status"]);
  });

  it("reads collections over all namespaces and cluster-scoped objects", () => {
    assert.deepEqual(parse("/api/v1/pods"), ["Pod", undefined, undefined, undefined]);
    assert.deepEqual(parse("/api/v1/nodes/a"), ["Node", undefined, "a", undefined]);
    const namespace = ["Namespace", undefined, "kube-system", undefined];
    assert.deepEqual(parse("/api/v1/namespaces/kube-system"), namespace);
  });

  it("decodes names", () => {
    const role = "/apis/rbac.authorization.k8s.io/v1/clusterroles/system%3Anode";
    assert.equal(parseObjectPath(role)?.name, "system:node");
  });

  it("knows no strangers", () => {
    for (const path of ["/api/v2/pods", "/apis/apps/v1/pods", "/healthz", "/api/v1"]) {
      assert.equal(parseObjectPath(path), undefined, path);
    }
  });
});

const request = (text: string, type?: string): IncomingMessage =>
  Object.assign(Readable.from(text === "" ? [] : [Buffer.from(text)]), {
    headers: type === undefined ? {} : { "content-type": type },
  }) as unknown as IncomingMessage;

describe("readBody", () => {
  it("reads JSON and YAML", async () => {
    const json = await readBody(request('{"a":1}', "application/merge-patch+json; charset=utf-8"));
    assert.deepEqual(json, { mediaType: "application/merge-patch+json", value: { a: 1 } });
    const yaml = await readBody(request("a: 1", "application/apply-patch+yaml"));
    assert.deepEqual(yaml.value, { a: 1 });
  });

  it("takes no body for undefined, and no type for JSON", async () => {
    assert.equal((await readBody(request(""))).value, undefined);
    assert.equal((await readBody(request("[1]"))).mediaType, "application/json");
  });

  it("refuses other types and broken text", async () => {
    await assert.rejects(readBody(request("x", "text/plain")), /unknown format/);
    await assert.rejects(readBody(request("{", "application/json")), /unrecognized/);
  });
});

const pod: KubernetesObject = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: {
    name: "web",
    namespace: "default",
    labels: { "k8s-app": "kube-proxy", tier: "node" },
  },
  spec: { nodeName: "worker-1" },
  status: { hostIP: "10.5.0.5" },
};

describe("labelFilter", () => {
  it("understands every form that talosctl sends", () => {
    const holds = (selector: string): boolean => labelFilter(selector)(pod);
    assert.ok(holds(""));
    assert.ok(holds("k8s-app = kube-proxy"));
    assert.ok(holds("k8s-app=kube-proxy,tier==node"));
    assert.ok(!holds("k8s-app!=kube-proxy"));
    assert.ok(holds("k8s-app in (kube-apiserver,kube-proxy)"));
    assert.ok(!holds("k8s-app notin (kube-apiserver,kube-proxy)"));
    assert.ok(holds("other notin (a)"));
    assert.ok(holds("tier"));
    assert.ok(holds("!other"));
    assert.ok(!holds("!tier"));
  });

  it("refuses what it cannot parse", () => {
    assert.throws(() => labelFilter("a b c"), /unable to parse/);
  });
});

describe("fieldFilter", () => {
  it("compares fields, absent ones as empty", () => {
    const holds = (selector: string): boolean => fieldFilter(selector)(pod);
    assert.ok(holds("spec.nodeName=worker-1"));
    assert.ok(holds("status.hostIP=10.5.0.5,metadata.namespace=default"));
    assert.ok(holds("metadata.name!=other"));
    assert.ok(holds("status.phase="));
    assert.ok(!holds("metadata.name=other"));
    assert.throws(() => fieldFilter("nonsense"), /invalid field selector/);
  });
});

describe("filterOf", () => {
  it("joins both", () => {
    const query = new URLSearchParams({
      labelSelector: "tier=node",
      fieldSelector: "metadata.name=x",
    });
    assert.ok(!filterOf(query)(pod));
    query.set("fieldSelector", "metadata.name=web");
    assert.ok(filterOf(query)(pod));
  });
});
