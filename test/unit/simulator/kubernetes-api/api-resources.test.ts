import assert from "node:assert/strict";
import {
  apiResources,
  groupVersionOf,
  servedResources,
} from "../../../../simulator/kubernetes-api/api-resources";
import { discover } from "../../../../simulator/kubernetes-api/discovery";
import { plantDefect } from "../../../../simulator/cluster/defects/plant-defect";
import { testSimulated } from "../talos-api/fixtures/test-call";

describe("apiResources", () => {
  it("has each kind once", () => {
    const kinds = apiResources.map(({ kind }) => kind);
    assert.equal(new Set(kinds).size, kinds.length);
  });

  it("tells groups and versions apart", () => {
    const find = (kind: string) => apiResources.find((one) => one.kind === kind);
    const pod = find("Pod");
    const set = find("DaemonSet");
    assert.ok(pod && set);
    assert.equal(groupVersionOf(pod), "v1");
    assert.equal(groupVersionOf(set), "apps/v1");
    assert.equal(set.group, "apps");
    assert.equal(find("Node")?.isNamespaced, false);
    assert.ok(pod.subresources.includes("eviction"));
  });
});

describe("servedResources", () => {
  it("are the usual in a usual world", () => {
    assert.deepEqual(servedResources(testSimulated().sim), apiResources);
  });

  it("grow by what definitions define", () => {
    const { sim } = testSimulated();
    const clear = plantDefect(sim, { kind: "managed-elsewhere", by: "tuppr" });
    const groupVersion = "tuppr.home-operations.com/v1alpha1";
    const { resources } = discover(`/apis/${groupVersion}`, servedResources(sim)) as {
      resources: readonly { name: string; namespaced: boolean }[];
    };
    assert.deepEqual(
      resources.map(({ name, namespaced }) => [name, namespaced]),
      [
        ["talosupgrades", false],
        ["kubernetesupgrades", false],
      ],
    );
    clear();
    assert.equal(discover(`/apis/${groupVersion}`, servedResources(sim)), undefined);
  });

  it("hold a resource that goes away only while it is in use", () => {
    const { sim } = testSimulated();
    plantDefect(sim, {
      kind: "removed-resource-in-use",
      apiVersion: "policy/v1beta1",
      ...{ resource: "poddisruptionbudgets", objectKind: "PodDisruptionBudget", name: "old" },
      removedIn: "1.25",
    });
    const group = discover("/apis/policy", servedResources(sim));
    const { versions, preferredVersion } = group as {
      versions: readonly { version: string }[];
      preferredVersion: { version: string };
    };
    assert.deepEqual(
      versions.map(({ version }) => version),
      ["v1beta1", "v1"],
    );
    assert.equal(preferredVersion.version, "v1");
  });
});
