import assert from "node:assert/strict";
import {
  bootstrapManifests,
  inventoryKey,
  inventoryOf,
} from "../../../../../simulator/cluster/kubernetes/bootstrap-manifests";
import { smallSimulated } from "../fixtures/small-world";

const name = "talos-bootstrap-manifests-inventory";

describe("bootstrapManifests", () => {
  it("render kube-proxy from the configuration, so an upgrade of it shows", () => {
    const { sim, controlPlane } = smallSimulated({ kubernetesVersion: "1.34.1" });
    const proxy = () => JSON.stringify(bootstrapManifests(sim));
    assert.match(proxy(), /registry\.k8s\.io\/kube-proxy:v1\.34\.1/);
    controlPlane(1).machineConfig = controlPlane(1).machineConfig.replace(
      "kube-proxy:v1.34.1",
      "kube-proxy:v1.35.1",
    );
    assert.match(proxy(), /registry\.k8s\.io\/kube-proxy:v1\.35\.1/);
  });

  it("leave kube-proxy out where the configuration names none", () => {
    const { sim, worker } = smallSimulated();
    assert.doesNotMatch(JSON.stringify(bootstrapManifests(sim, worker(1))), /kube-proxy/);
  });

  it("select their own pods", () => {
    const specs = bootstrapManifests(smallSimulated().sim).flatMap(({ spec }) => spec ?? []);
    assert.equal(specs.length, 3);
    for (const spec of specs) {
      const { selector, template } = spec as {
        selector: { matchLabels: object };
        template: { metadata: { labels: object } };
      };
      assert.deepEqual(selector.matchLabels, template.metadata.labels);
    }
  });
});

// Keys as talosctl 1.13.0 writes them: `<namespace>_<name>_<group>_<Kind>`.
describe("inventory", () => {
  it("names objects by their keys", () => {
    const coredns = {
      ...{ apiVersion: "apps/v1", kind: "Deployment" },
      metadata: { name: "coredns", namespace: "kube-system" },
    };
    const role = {
      ...{ apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRole" },
      metadata: { name: "system:coredns" },
    };
    assert.equal(inventoryKey(coredns), "kube-system_coredns_apps_Deployment");
    assert.equal(inventoryKey(role), "_system__coredns_rbac.authorization.k8s.io_ClusterRole");
    assert.deepEqual(inventoryOf([coredns]).data, { "kube-system_coredns_apps_Deployment": "" });
  });

  it("is there from Talos 1.13 on (v1.13.0 …/controllers/k8s/manifest_apply.go)", () => {
    const inventoryIn = (talosVersion: string) =>
      smallSimulated({ talosVersion }).sim.kubernetes.get("ConfigMap", "kube-system", name);
    assert.equal(inventoryIn("1.12.0"), undefined);
    assert.equal(Object.keys(inventoryIn("1.13.0")?.data as object).length, 11);
  });
});
