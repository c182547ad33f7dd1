import assert from "node:assert/strict";
import { coreDns, healthyCluster, inputOf } from "../../../support/preflight-cluster";
import { parseInventoryKey, readManifests } from "../../../../provider/preflight/read-manifests";
import { attemptsNotedIn } from "../../../../provider/preflight/facts";

const inventory = "ConfigMap kube-system/talos-bootstrap-manifests-inventory";

async function staleOf(
  keys: readonly string[],
  objects: Readonly<Record<string, Readonly<Record<string, unknown>>>>,
) {
  const data = Object.fromEntries(keys.map((key) => [key, ""]));
  const cluster = healthyCluster({ objects: { ...objects, [inventory]: { data } } });
  const { staleObjects } = await readManifests(inputOf(cluster), attemptsNotedIn([]));
  return staleObjects?.map(({ name }) => name);
}

describe("reading the manifests", () => {
  it("puts each beside what is live", async () => {
    const { manifests } = await readManifests(inputOf(healthyCluster()), attemptsNotedIn([]));
    assert.deepEqual(manifests, [{ manifest: coreDns, live: coreDns.object }]);
  });

  it("asks of each that differs whether Kubernetes would take it", async () => {
    const name = "Deployment kube-system/coredns";
    const refusals = { [name]: "spec.selector: field is immutable" };
    const refusalOf = async (live: object) => {
      const cluster = healthyCluster({ objects: { [name]: { ...live } }, refusals });
      const { manifests } = await readManifests(inputOf(cluster), attemptsNotedIn([]));
      return manifests?.[0]?.refusal;
    };
    assert.equal(await refusalOf({ ...coreDns.object, spec: {} }), refusals[name]);
    assert.equal(await refusalOf(coreDns.object), undefined);
  });

  it("tells objects of the inventory that Talos ships no more and that are still there", async () => {
    const keys = [
      "kube-system_coredns_apps_Deployment",
      "kube-system_old__ConfigMap",
      "kube-system_gone__ConfigMap",
    ];
    assert.deepEqual(await staleOf(keys, { "ConfigMap kube-system/old": {} }), ["old"]);
  });

  it("tells objects of unknown versions without asking", async () => {
    assert.deepEqual(await staleOf(["_policy_cilium.io_Policy"], {}), ["policy"]);
  });

  it("takes no notice of the version of a group, nor of a namespace that the inventory lacks", async () => {
    assert.deepEqual(await staleOf(["_coredns_apps_Deployment"], {}), []);
  });

  it("knows nothing stale where there is no inventory", async () => {
    const { staleObjects } = await readManifests(inputOf(healthyCluster()), attemptsNotedIn([]));
    assert.equal(staleObjects, undefined);
  });
});

describe("a key of the inventory", () => {
  it("tells namespace, name, group and kind", () => {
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

  it("gives a colon back to names of RBAC", () => {
    assert.deepEqual(parseInventoryKey("_system__coredns_rbac.authorization.k8s.io_ClusterRole"), {
      namespace: "",
      name: "system:coredns",
      group: "rbac.authorization.k8s.io",
      kind: "ClusterRole",
    });
  });

  it("is none without all four parts", () => {
    for (const text of ["", "a_b", "a_b_c", "readme.txt"])
      assert.equal(parseInventoryKey(text), undefined);
  });
});
