import assert from "node:assert/strict";
import { coreDns, healthyCluster, inputOf } from "../../../support/preflight-cluster";
import { parseInventoryKey, readManifests } from "../../../../provider/preflight/read-manifests";
import { attemptsInto } from "../../../support/attempts";

const inventory = "ConfigMap kube-system/talos-bootstrap-manifests-inventory";

async function staleOf(
  keys: readonly string[],
  objects: Readonly<Record<string, Readonly<Record<string, unknown>>>>,
) {
  const data = Object.fromEntries(keys.map((key) => [key, ""]));
  const cluster = healthyCluster({ objects: { ...objects, [inventory]: { data } } });
  const { staleObjects } = await readManifests(inputOf(cluster), attemptsInto([]));
  return staleObjects?.map(({ name }) => name);
}

describe("readManifests", () => {
  it("pairs each manifest with its live object", async () => {
    const { manifests } = await readManifests(inputOf(healthyCluster()), attemptsInto([]));
    assert.deepEqual(manifests, [{ manifest: coreDns, live: coreDns.object }]);
  });

  it("checks that the API server accepts each manifest that differs", async () => {
    const name = "Deployment kube-system/coredns";
    const refusals = { [name]: "spec.selector: field is immutable" };
    const refusalOf = async (live: object) => {
      const cluster = healthyCluster({ objects: { [name]: { ...live } }, refusals });
      const { manifests } = await readManifests(inputOf(cluster), attemptsInto([]));
      return manifests?.[0]?.refusal;
    };
    assert.equal(await refusalOf({ ...coreDns.object, spec: {} }), refusals[name]);
    assert.equal(await refusalOf(coreDns.object), undefined);
  });

  it("finds inventory objects that still exist but that Talos no longer ships", async () => {
    const keys = [
      "kube-system_coredns_apps_Deployment",
      "kube-system_old__ConfigMap",
      "kube-system_gone__ConfigMap",
    ];
    assert.deepEqual(await staleOf(keys, { "ConfigMap kube-system/old": {} }), ["old"]);
  });

  it("reports objects with an unknown API version without reading them", async () => {
    assert.deepEqual(await staleOf(["_policy_cilium.io_Policy"], {}), ["policy"]);
  });

  it("ignores the API version, and a namespace that the inventory lacks", async () => {
    assert.deepEqual(await staleOf(["_coredns_apps_Deployment"], {}), []);
  });

  it("finds no stale objects without an inventory", async () => {
    const { staleObjects } = await readManifests(inputOf(healthyCluster()), attemptsInto([]));
    assert.equal(staleObjects, undefined);
  });
});

describe("parseInventoryKey", () => {
  it("parses namespace, name, group and kind", () => {
    assert.deepEqual(parseInventoryKey("kube-system_kube-proxy_apps_DaemonSet"), {
      namespace: "kube-system",
      name: "kube-proxy",
      group: "apps",
      kind: "DaemonSet",
    });
    assert.deepEqual(parseInventoryKey("kube-system_coredns__ConfigMap"), {
      namespace: "kube-system",
      name: "coredns",
      group: "",
      kind: "ConfigMap",
    });
  });

  it("decodes colons in RBAC names", () => {
    assert.deepEqual(parseInventoryKey("_system__coredns_rbac.authorization.k8s.io_ClusterRole"), {
      namespace: "",
      name: "system:coredns",
      group: "rbac.authorization.k8s.io",
      kind: "ClusterRole",
    });
  });

  it("returns undefined unless all four parts are present", () => {
    for (const text of ["", "a_b", "a_b_c", "readme.txt"])
      assert.equal(parseInventoryKey(text), undefined);
  });
});
