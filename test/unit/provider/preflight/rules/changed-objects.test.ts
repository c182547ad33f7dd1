import assert from "node:assert/strict";
import fc from "fast-check";
import { render } from "../../../../../provider/errors/render";
import type { Facts } from "../../../../../provider/preflight/facts";
import {
  changedObjects,
  otherManagers,
} from "../../../../../provider/preflight/rules/changed-objects";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import { buildCapacity, buildPlacedPod, coreDns } from "../../../../support/preflight-cluster";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";
import {
  differencesOf,
  isSameQuantity,
  wasWrittenByTalos,
} from "../../../../../provider/preflight/manifest-differences";

describe("changed objects", () => {
  function found(live: Readonly<Record<string, unknown>> | undefined) {
    return changedObjects(buildFacts({ manifests: [{ manifest: coreDns, live }] })).map(
      ({ message }) => message,
    );
  }

  function scaledBy(manager: string) {
    const managedFields = [{ manager, fieldsV1: { "f:spec": { "f:replicas": {} } } }];
    const metadata = { ...(coreDns.object["metadata"] as object), managedFields };
    const spec = { ...(coreDns.object["spec"] as object), replicas: 3 };
    return { ...coreDns.object, metadata, spec };
  }

  describe("rule changed-objects", () => {
    it("lists the fields that another manager wrote, without values", () => {
      assertLike(found(scaledBy("kubectl")), ["… Deployment kube-system/coredns… spec.replicas…"]);
    });

    it("does not claim that an immutable field is reset", () => {
      const refusal = "spec.selector: field is immutable";
      const pair = { manifest: coreDns, live: scaledBy("kubectl"), refusal };
      const findings = changedObjects(buildFacts({ manifests: [pair] }));
      assert.deepEqual(
        findings.map(({ code, severity }) => [code, severity]),
        [["manifest-refused", "blocker"]],
      );
      assert.match(findings[0]?.message ?? "", /field is immutable\.$/);
    });

    for (const [apiVersion, kind, status, isOffered] of [
      ["batch/v1", "Job", { succeeded: 1 }, true],
      ["batch/v1", "Job", { active: 1 }, false],
      ["apiextensions.k8s.io/v1", "CustomResourceDefinition", {}, false],
      ["apps/v1", "DaemonSet", {}, false],
      ["v1", "PersistentVolumeClaim", {}, false],
    ] as const)
      it(`${isOffered ? "offers" : "does not offer"} to delete a rejected ${kind} with status ${JSON.stringify(status)}`, () => {
        const pair = {
          manifest: { ...coreDns, apiVersion, kind },
          live: { status },
          refusal: "denied",
        };
        const [finding = assert.fail()] = changedObjects(buildFacts({ manifests: [pair] }));
        assert.equal(render(finding.remedy).includes("kubectl delete"), isOffered);
      });

    it("lists images before other fields, and labels and annotations last", () => {
      const objectWith = (value: string) => ({
        metadata: { labels: { a: value, b: value } },
        spec: {
          replicas: value,
          template: {
            metadata: { annotations: { checksum: value } },
            spec: { containers: [{ name: "dns", args: [value], image: `dns:${value}` }] },
          },
        },
      });
      const pair = { manifest: { ...coreDns, object: objectWith("2") }, live: objectWith("1") };
      assert.match(
        changedObjects(buildFacts({ manifests: [pair] }))[0]?.message ?? "",
        /: \S+\.dns\.image, spec\.replicas, \S+\.dns\.args and 3 more/,
      );
    });

    it("ignores fields that an older Talos wrote", () => {
      assert.deepEqual(found(scaledBy("talos")), []);
    });

    it("ignores a deleted object, which Talos recreates", () => {
      assert.deepEqual(found(undefined), []);
    });
  });

  // Kubernetes, "Server-Side Apply": the format of fieldsV1.
  const containers = {
    "f:spec": {
      "f:template": {
        "f:spec": {
          "f:containers": {
            'k:{"name":"coredns"}': { ".": {}, "f:name": {}, "f:image": {}, "f:args": {} },
          },
        },
      },
    },
  };
  const image = ["spec", "template", "spec", "containers", "coredns", "image"];

  function ownedBy(...entries: readonly (readonly [string, object])[]) {
    const managedFields = entries.map(([manager, fieldsV1]) => ({ manager, fieldsV1 }));
    return { metadata: { managedFields } };
  }

  describe("field managers", () => {
    it("are found inside list entries", () => {
      assert.equal(wasWrittenByTalos(ownedBy(["talos", containers]), image), true);
      assert.equal(wasWrittenByTalos(ownedBy(["kubectl-edit", containers]), image), false);
    });

    it("own everything below the end of their field set", () => {
      const args = [...image.slice(0, -1), "args", "0"];
      assert.equal(wasWrittenByTalos(ownedBy(["helm", containers]), args), false);
    });

    it("may be several", () => {
      const live = ownedBy(["talos", containers], ["kubectl", containers]);
      assert.equal(wasWrittenByTalos(live, image), false);
    });

    it("own no sibling fields", () => {
      const live = ownedBy(
        ["talosctl", containers],
        ["kubectl", { "f:spec": { "f:replicas": {} } }],
      );
      assert.equal(wasWrittenByTalos(live, image), true);
      assert.equal(wasWrittenByTalos(live, ["spec", "replicas"]), false);
    });

    it("are assumed not to be Talos if the object has no managed fields", () => {
      assert.equal(wasWrittenByTalos({ metadata: {} }, image), false);
      assert.equal(wasWrittenByTalos({}, image), false);
    });
  });

  describe("rule other-managers", () => {
    function found(facts: Partial<Facts>) {
      return otherManagers(buildFacts(facts)).map(({ code, severity }) => [code, severity]);
    }

    const configuration = {
      images: {},
      documentKinds: ["SideroLinkConfig"],
      settings: [],
      installsExtensions: false,
      shape: "a",
    };

    it("blocks on Omni's SideroLink or labels, and counts each node once", () => {
      const snapshot = withNode(buildSnapshot(), "demo-worker-1", { configuration });
      const labels = { "omni.sidero.dev/cluster": "demo" };
      const capacities = [buildCapacity("demo-worker-1", { labels })];
      assertLike(
        otherManagers(buildFacts({ snapshot, capacities })).map(({ message }) => message),
        ["Omni … 1 node …"],
      );
      assert.deepEqual(found({ capacities }), [["managed-by-omni", "blocker"]]);
    });

    it("blocks if tuppr runs, and warns if only its CRDs exist", () => {
      const customResources = ["talosupgrades.tuppr.home-operations.com"];
      const pods = [buildPlacedPod("tuppr-1", { images: ["ghcr.io/home-operations/tuppr:0.5.0"] })];
      assert.deepEqual(found({ customResources, pods }), [["managed-by-tuppr", "blocker"]]);
      assert.deepEqual(found({ customResources }), [["managed-by-tuppr", "warning"]]);
      assert.deepEqual(found({ pods }), []);
    });

    it("blocks if Cluster API owns Nodes, and notes a management cluster", () => {
      const customResources = ["clusters.cluster.x-k8s.io", "machines.cluster.x-k8s.io"];
      const annotations = { "cluster.x-k8s.io/machine": "demo-1" };
      const capacities = [buildCapacity("demo-worker-1", { annotations })];
      const blocked = [["managed-by-cluster-api", "blocker"]];
      assert.deepEqual(found({ customResources, capacities }), blocked);
      assert.deepEqual(found({ capacities }), blocked);
      assert.deepEqual(found({ customResources }), [["manages-other-clusters", "note"]]);
    });
  });
});

describe("object differences", () => {
  function found(wanted: Record<string, unknown>, live: Record<string, unknown>): string[] {
    return differencesOf(wanted, live).map((path) => path.join("."));
  }

  describe("differences of objects", () => {
    it("are empty if the live object only has additional fields", () => {
      const live = {
        ...coreDns.object,
        metadata: {
          labels: { "k8s-app": "kube-dns", mine: "too" },
          annotations: { "deployment.kubernetes.io/revision": "1" },
          uid: "1",
        },
        status: { replicas: 2 },
      };
      assert.deepEqual(differencesOf(coreDns.object, live), []);
    });

    it("name entries of lists by their name", () => {
      const containers = (image: string, more: readonly object[] = []) => ({
        spec: { containers: [...more, { name: "coredns", image }] },
      });
      const live = containers("example.org/coredns:v2", [{ name: "sidecar", image: "x" }]);
      assert.deepEqual(found(containers("registry.k8s.io/coredns/coredns:v1"), live), [
        "spec.containers.coredns.image",
      ]);
    });

    it("are reported once for a list without names", () => {
      assert.deepEqual(found({ spec: { args: ["a", "b"] } }, { spec: { args: ["x", "y"] } }), [
        "spec.args",
      ]);
      assert.deepEqual(found({ spec: { args: ["a"] } }, { spec: { args: ["a", "b"] } }), [
        "spec.args",
      ]);
    });

    it("ignore normalization by the API server", () => {
      const resources = (cpu: unknown) => ({ spec: { resources: { requests: { cpu } } } });
      assert.deepEqual(found(resources("1000m"), resources("1")), []);
      assert.deepEqual(found(resources("100m"), resources("200m")), [
        "spec.resources.requests.cpu",
      ]);
      assert.deepEqual(found({ spec: { port: 53 } }, { spec: { port: "53" } }), []);
      const empty = { none: null, text: "", list: [], map: {}, zero: 0, no: false };
      assert.deepEqual(found({ spec: empty }, { spec: {} }), []);
      assert.deepEqual(found({ spec: { replicas: 0 } }, { spec: { replicas: 2 } }), [
        "spec.replicas",
      ]);
    });

    it("ignore the version of kube-proxy, but not its registry", () => {
      const image = (reference: string) => ({ spec: { image: reference } });
      const old = image("registry.k8s.io/kube-proxy:v1.34.1");
      assert.deepEqual(found(image("registry.k8s.io/kube-proxy:v1.35.1"), old), []);
      assert.deepEqual(found(image("example.org/kube-proxy:v1.34.1"), old), ["spec.image"]);
    });

    it("never look at the data of a Secret", () => {
      const secret = (token: string) => ({
        kind: "Secret",
        data: { token },
        stringData: { token },
      });
      assert.deepEqual(found(secret("a"), secret("b")), []);
    });

    it("include a removed field", () => {
      assert.deepEqual(found({ data: { Corefile: ".:53" } }, {}), ["data.Corefile"]);
    });

    it("are empty between any value and itself", () => {
      fc.assert(
        fc.property(fc.dictionary(fc.string(), fc.jsonValue()), (fields) => {
          assert.deepEqual(differencesOf({ spec: fields }, { spec: fields }), []);
        }),
      );
    });
  });

  describe("quantities", () => {
    it("are the same in other units", () => {
      const pairs = [
        ["1", "1000m"],
        [0.1, "100m"],
        ["1Gi", "1024Mi"],
        ["1G", "1000M"],
      ] as const;
      for (const [left, right] of pairs) assert.equal(isSameQuantity(left, right), true);
    });

    it("differ otherwise, and if they are invalid", () => {
      assert.equal(isSameQuantity("1Gi", "1G"), false);
      assert.equal(isSameQuantity("much", "much"), false);
      assert.equal(isSameQuantity("1X", "1X"), false);
    });
  });
});
