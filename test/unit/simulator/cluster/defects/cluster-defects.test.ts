import assert from "node:assert/strict";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import { bootstrapManifests } from "../../../../../simulator/cluster/kubernetes/bootstrap-manifests";
import { isCordoned } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { withAccessDefect } from "../../../../../simulator/cluster/defects/cluster-defects";
import { configurationOf } from "../../../../../simulator/cluster/machine-configuration/read";
import { objectOf, smallSimulated } from "../fixtures/small-world";
import { openTwoViews, type TwoViews } from "./two-views";

const inventory = "talos-bootstrap-manifests-inventory";

describe("cluster defects", () => {
  it("leave a cordon that Talos does not take for its own", () => {
    const { sim, worker, rest } = smallSimulated();
    const node = worker(1).name;
    plantDefect(sim, { kind: "human-cordon", node });
    rest();
    const object = objectOf(sim, "Node", node);
    assert.equal(isCordoned(object), true);
    assert.deepEqual(object.metadata.annotations, {});
  });

  it("change what runs where the change says so", () => {
    const { sim } = smallSimulated();
    plantDefect(sim, { kind: "changed-object", object: "coredns" });
    const pods = sim.kubernetes
      .list("Pod", "kube-system")
      .filter(({ metadata }) => metadata.labels?.["k8s-app"] === "kube-dns");
    assert.equal(pods.length, 3);
  });

  it("list a stale object in the inventory, and make one where Talos is too old to have it", () => {
    for (const talosVersion of ["1.12.0", "1.13.0"]) {
      const { sim } = smallSimulated({ talosVersion });
      const keys = () =>
        Object.keys(sim.kubernetes.get("ConfigMap", "kube-system", inventory)?.data ?? {});
      const before = keys();
      const wanted = bootstrapManifests(sim).length;
      const clear = plantDefect(sim, { kind: "stale-inventory-object", name: "old" });
      assert.equal(keys().length, wanted + 1);
      assert.ok(keys().includes("kube-system_old__ConfigMap"));
      assert.equal(
        objectOf(sim, "ConfigMap", "old", "kube-system").metadata.annotations?.[
          "config.k8s.io/owning-inventory"
        ],
        inventory,
      );
      clear();
      assert.deepEqual(keys(), before);
    }
  });
});

const day = 24 * 3_600_000;

/** What a read comes to: the kind of its failure, where it fails. */
function outcomeOf(read: Promise<unknown>): Promise<string | undefined> {
  return read.then(
    () => "allowed",
    (error: unknown) => (error as { kind?: string }).kind,
  );
}

describe("withAccessDefect", () => {
  let views: TwoViews | undefined;
  afterEach(async () => {
    await views?.close();
    views = undefined;
  });

  it("leaves years and os:admin to a healthy world, the same both ways", async () => {
    views = await openTwoViews();
    const found = await views.both((view) =>
      Promise.resolve({ ...view.talosInspection.access(), now: view.now() }),
    );
    for (const { roles, expiresAt, now } of found) {
      assert.deepEqual(roles, ["os:admin"]);
      assert.ok((expiresAt ?? 0) - now > 9 * 365 * day);
    }
  });

  it("lets the certificate end soon", async () => {
    const defect = { kind: "certificate-expires-soon", inMs: 3 * day } as const;
    views = await openTwoViews(withAccessDefect({}, defect));
    const left = await views.both((view) =>
      Promise.resolve((view.talosInspection.access().expiresAt ?? 0) - view.now()),
    );
    for (const ms of left) assert.ok(Math.abs(ms - 3 * day) < 60_000, String(ms));
  });

  it("gives a reader what a reader may see", async () => {
    views = await openTwoViews(withAccessDefect({}, { kind: "reader-only" }));
    const roles = await views.same((view) => Promise.resolve(view.talosInspection.access().roles));
    assert.deepEqual(roles, ["os:reader"]);
    const node = [...views.clusters[0].nodes.values()][0];
    assert.ok(node);
    const volumes = await views.same((view) => view.talosInspection.volumes(node.address));
    assert.ok(volumes.length > 0);
    // v1.13.0 internal/app/machined/pkg/system/services/machined.go: MachineConfig is sensitive, Kubeconfig is for
    // os:admin.
    for (const read of ["machineConfiguration", "kubeconfig"] as const) {
      const outcome: string | undefined = await views.same((view): Promise<string | undefined> =>
        outcomeOf(view.talos[read](node.address)),
      );
      assert.equal(outcome, "not-permitted");
    }
  });
});

describe("manager defects", () => {
  it("leave Omni's documents on every node, behind a configuration that can still be read", () => {
    const { sim } = smallSimulated();
    plantDefect(sim, { kind: "managed-elsewhere", by: "omni" });
    for (const node of sim.nodes.values()) {
      assert.match(node.machineConfig, /^kind: SideroLinkConfig$/m);
      assert.equal(configurationOf(node).type, node.role);
    }
  });

  it("let tuppr's controller run beside its definitions", () => {
    const { sim } = smallSimulated();
    const clear = plantDefect(sim, { kind: "managed-elsewhere", by: "tuppr" });
    const pods = sim.kubernetes.list("Pod", "default");
    assert.equal(pods.filter(({ metadata }) => metadata.labels?.app === "tuppr").length, 1);
    clear();
    assert.deepEqual(sim.kubernetes.list("CustomResourceDefinition"), []);
  });

  it("mark every Node for Cluster API and take only these marks back", () => {
    const { sim, controlPlane, worker } = smallSimulated();
    const node = objectOf(sim, "Node", worker(1).name);
    node.metadata.annotations = { own: "mark" };
    sim.kubernetes.update(node);
    const clear = plantDefect(sim, { kind: "managed-elsewhere", by: "cluster-api" });
    const kindOf = (name: string) =>
      objectOf(sim, "Node", name).metadata.annotations?.["cluster.x-k8s.io/owner-kind"];
    assert.equal(kindOf(controlPlane(1).name), "TalosControlPlane");
    assert.equal(kindOf(worker(1).name), "MachineSet");
    clear();
    assert.deepEqual(objectOf(sim, "Node", worker(1).name).metadata.annotations, { own: "mark" });
  });
});
