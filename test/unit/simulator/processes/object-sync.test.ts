import assert from "node:assert/strict";
import { ObjectSync } from "../../../../simulator/processes/object-sync";
import { renewLeases } from "../../../../simulator/processes/renew-leases";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";
import { waitUntil } from "../../../integration/wire/wait-until";
import { openTwoClusters, type TwoClusters } from "./fixtures/two-clusters";

const key = { kind: "ConfigMap", namespace: "default", name: "one" };

const map: KubernetesObject = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "one", namespace: "default" },
  data: { a: "1" },
};

describe("ObjectSync", () => {
  let clusters: TwoClusters;

  beforeEach(async () => {
    clusters = await openTwoClusters();
  });

  afterEach(() => clusters.close());

  const real = (): KubernetesObject => {
    const found = clusters.simulator.sim.kubernetes.get("ConfigMap", "default", "one");
    assert.ok(found);
    return found;
  };

  it("propagates changes in both directions without echoing them", async () => {
    const { sim, simulator } = clusters;
    const sync = new ObjectSync(clusters);
    sim.kubernetes.create(map);
    await sync.push(key);
    sync.applyEvent("ADDED", real());
    const writes = sim.log.length;
    assert.equal(writes, 1);
    simulator.sim.kubernetes.update({ ...real(), data: { a: "2" } });
    sync.applyEvent("MODIFIED", real());
    assert.deepEqual(sim.kubernetes.get("ConfigMap", "default", "one")?.data, { a: "2" });
    assert.equal(sim.log.length, writes + 1);
  });

  it("applies concurrent changes whose events arrive after the write's response", async () => {
    const { sim, simulator } = clusters;
    const sync = new ObjectSync(clusters);
    sim.kubernetes.create(map);
    await sync.push(key);
    sync.applyEvent("ADDED", real());
    simulator.sim.kubernetes.update({ ...real(), data: { a: "2" } });
    const news = real();
    const here = sim.kubernetes.get("ConfigMap", "default", "one");
    assert.ok(here);
    sim.kubernetes.update({ ...here, data: { a: "1", b: "3" } });
    await sync.push(key);
    sync.applyEvent("MODIFIED", news);
    sync.applyEvent("MODIFIED", real());
    for (const side of [real(), sim.kubernetes.get("ConfigMap", "default", "one")])
      assert.deepEqual(side?.data, { a: "2", b: "3" });
    const { resourceVersion } = real().metadata;
    await sync.push(key);
    assert.equal(real().metadata.resourceVersion, resourceVersion, "nothing is left to be said");
    sync.stop();
  });

  it("ignores events for deleted objects and for server-managed objects", async () => {
    const { sim } = clusters;
    const sync = new ObjectSync(clusters);
    sim.kubernetes.create(map);
    await sync.push(key);
    const late = real();
    sim.kubernetes.delete("ConfigMap", "default", "one");
    await sync.push(key);
    sync.applyEvent("MODIFIED", late);
    const metadata = {
      ...late.metadata,
      uid: "own",
      managedFields: [{ manager: "kube-apiserver" }],
    };
    sync.applyEvent("ADDED", { ...late, metadata });
    assert.equal(sim.kubernetes.get("ConfigMap", "default", "one"), undefined);
  });

  it("recreates an object that was replaced under the same name", async () => {
    const { sim } = clusters;
    const sync = new ObjectSync(clusters);
    sim.kubernetes.create(map);
    await sync.push(key);
    const { uid } = real().metadata;
    sim.kubernetes.delete("ConfigMap", "default", "one");
    sim.kubernetes.create(map);
    await sync.push(key);
    assert.notEqual(real().metadata.uid, uid);
    sync.stop();
  });
});

describe("renewLeases", () => {
  let clusters: TwoClusters;

  before(async () => {
    clusters = await openTwoClusters();
  });

  after(() => clusters.close());

  it("writes every kubelet's lease with its renewal time", async () => {
    const { sim, api, clock, simulator } = clusters;
    const calendar = (simulatedTime: number): Date => new Date(simulatedTime);
    const stop = renewLeases({ sim, calendar }, api, clock);
    const leases = () =>
      simulator.sim.kubernetes
        .list("Lease", "kube-node-lease")
        .filter(({ metadata }) => sim.nodes.has(metadata.name));
    await waitUntil("a Lease for each node", () => leases().length === sim.nodes.size);
    stop();
    for (const { spec, metadata } of leases()) {
      const { holderIdentity, renewTime } = spec as Record<string, string>;
      assert.equal(holderIdentity, metadata.name);
      assert.match(renewTime ?? "", /^1970-01-01T/);
    }
  });
});
