import assert from "node:assert/strict";
import { nodeLeases, readableObjects } from "../../../../simulator/kubernetes-api/kubelet-leases";
import { plantDefect } from "../../../../simulator/cluster/defects/plant-defect";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { testSimulated } from "../talos-api/fixtures/test-call";
import { smallSimulated } from "../cluster/fixtures/small-world";

const namespace = "kube-node-lease";

describe("readableObjects", () => {
  const open = () => {
    const at = testSimulated();
    // A sandbox of factor 0.1 that began at the epoch.
    const calendar = (ms: number) => new Date(ms * 0.1);
    return { ...at, store: readableObjects({ sim: at.sim, calendar }) };
  };

  it("shows a kubelet's lease as it writes it", () => {
    const { clock, store, worker, sim } = open();
    clock.advance(25_000);
    const lease = store.get("Lease", namespace, worker.name);
    assert.deepEqual(lease?.spec, {
      holderIdentity: worker.name,
      leaseDurationSeconds: 40,
      renewTime: "1970-01-01T00:00:02.000000Z",
    });
    const owner = sim.kubernetes.get("Node", undefined, worker.name)?.metadata.uid;
    assert.equal(lease.metadata.ownerReferences?.[0]?.uid, owner);
  });

  it("writes by the kubelet's own clock, which does not run by the sandbox's factor", () => {
    const { store, worker, sim } = open();
    plantDefect(sim, { kind: "clock-skew", node: worker.name, skewMs: 90_000 });
    const spec = store.get("Lease", namespace, worker.name)?.spec;
    assert.equal((spec as { renewTime: string }).renewTime, "1970-01-01T00:01:30.000000Z");
  });

  it("lists them in their namespace beside what is stored, and nowhere else", () => {
    const { store, sim } = open();
    const metadata = { name: "lock", namespace: "kube-system" };
    sim.kubernetes.create({ apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata });
    assert.equal(store.list("Lease", namespace).length, 5);
    assert.equal(store.list("Lease", "kube-system").length, 1);
    assert.equal(store.list("Lease").length, 6);
    assert.equal(store.list("ConfigMap", namespace).length, 0);
    assert.equal(store.get("Lease", "kube-system", "lock")?.metadata.name, "lock");
    assert.equal(store.get("Lease", namespace, "nobody"), undefined);
  });
});

describe("nodeLeases", () => {
  it("are renewed every ten seconds without an event of the world", () => {
    const { sim, clock, worker } = smallSimulated();
    const revision = sim.etcd.revision;
    const renewedAt = () => nodeLeases(sim).find(({ node }) => node === worker(1).name)?.renewedAt;
    const seen = [0, 9_999, 1, 65_000].map((wait) => {
      clock.advance(wait);
      return renewedAt();
    });
    assert.deepEqual(seen, [0, 0, 10_000, 70_000]);
    assert.equal(nodeLeases(sim).length, 5);
    assert.equal(sim.etcd.revision, revision);
    assert.equal(clock.advanceToNext(), false);
  });

  it("stay as they are while the kubelet is silent", () => {
    const { sim, clock, worker, rest } = smallSimulated();
    const renewedAt = () =>
      nodeLeases(sim).find(({ node }) => node === worker(1).name)?.renewedAt ?? Infinity;
    clock.advance(42_000);
    reboot(sim, worker(1), "default");
    clock.advance(60_000);
    assert.equal(worker(1).kubelet.isReporting, false);
    const silentAt = renewedAt();
    assert.ok(silentAt <= (worker(1).kubelet.silentSince ?? 0));
    clock.advance(1_000);
    assert.equal(renewedAt(), silentAt);
    rest();
    assert.ok(renewedAt() > silentAt);
  });

  it("tell by how much the clock of a node is wrong", () => {
    const { sim, worker } = smallSimulated();
    plantDefect(sim, { kind: "clock-skew", node: worker(2).name, skewMs: -60_000 });
    const skews = nodeLeases(sim).map(({ skewMs }) => skewMs);
    assert.deepEqual(skews, [0, 0, 0, 0, -60_000]);
  });
});
