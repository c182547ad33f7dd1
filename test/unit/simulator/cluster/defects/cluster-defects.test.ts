import assert from "node:assert/strict";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import { bootstrapManifests } from "../../../../../simulator/cluster/kubernetes/bootstrap-manifests";
import { isCordoned } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { withAccessDefect } from "../../../../../simulator/cluster/defects/cluster-defects";
import { configurationOf } from "../../../../../simulator/cluster/machine-configuration/read";
import { objectOf, smallWorld } from "../fixtures/small-world";
import { openTwoViews, type TwoViews } from "./two-views";

const inventory = "talos-bootstrap-manifests-inventory";

describe("cluster defects", () => {
  it("leave a cordon that Talos does not take for its own", () => {
    const { world, worker, rest } = smallWorld();
    const node = worker(1).name;
    plantDefect(world, { kind: "human-cordon", node });
    rest();
    const object = objectOf(world, "Node", node);
    assert.equal(isCordoned(object), true);
    assert.deepEqual(object.metadata.annotations, {});
  });

  it("change what runs where the change says so", () => {
    const { world } = smallWorld();
    plantDefect(world, { kind: "changed-object", object: "coredns" });
    const pods = world.kubernetes
      .list("Pod", "kube-system")
      .filter(({ metadata }) => metadata.labels?.["k8s-app"] === "kube-dns");
    assert.equal(pods.length, 3);
  });

  it("list a stale object in the inventory, and make one where Talos is too old to have it", () => {
    for (const talosVersion of ["1.12.0", "1.13.0"]) {
      const { world } = smallWorld({ talosVersion });
      const keys = () =>
        Object.keys(world.kubernetes.get("ConfigMap", "kube-system", inventory)?.data ?? {});
      const before = keys();
      const wanted = bootstrapManifests(world).length;
      const lift = plantDefect(world, { kind: "stale-inventory-object", name: "old" });
      assert.equal(keys().length, wanted + 1);
      assert.ok(keys().includes("kube-system_old__ConfigMap"));
      assert.equal(
        objectOf(world, "ConfigMap", "old", "kube-system").metadata.annotations?.[
          "config.k8s.io/owning-inventory"
        ],
        inventory,
      );
      lift();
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
    const node = [...views.worlds[0].nodes.values()][0];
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
    const { world } = smallWorld();
    plantDefect(world, { kind: "managed-elsewhere", by: "omni" });
    for (const node of world.nodes.values()) {
      assert.match(node.machineConfig, /^kind: SideroLinkConfig$/m);
      assert.equal(configurationOf(node).type, node.role);
    }
  });

  it("let tuppr's controller run beside its definitions", () => {
    const { world } = smallWorld();
    const lift = plantDefect(world, { kind: "managed-elsewhere", by: "tuppr" });
    const pods = world.kubernetes.list("Pod", "default");
    assert.equal(pods.filter(({ metadata }) => metadata.labels?.app === "tuppr").length, 1);
    lift();
    assert.deepEqual(world.kubernetes.list("CustomResourceDefinition"), []);
  });

  it("mark every Node for Cluster API and take only these marks back", () => {
    const { world, controlPlane, worker } = smallWorld();
    const node = objectOf(world, "Node", worker(1).name);
    node.metadata.annotations = { own: "mark" };
    world.kubernetes.update(node);
    const lift = plantDefect(world, { kind: "managed-elsewhere", by: "cluster-api" });
    const kindOf = (name: string) =>
      objectOf(world, "Node", name).metadata.annotations?.["cluster.x-k8s.io/owner-kind"];
    assert.equal(kindOf(controlPlane(1).name), "TalosControlPlane");
    assert.equal(kindOf(worker(1).name), "MachineSet");
    lift();
    assert.deepEqual(objectOf(world, "Node", worker(1).name).metadata.annotations, { own: "mark" });
  });
});
