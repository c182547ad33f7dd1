import assert from "node:assert/strict";
import { agreement, renewLeases } from "../../../../simulator/processes/mirror-kubernetes";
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

describe("agreement", () => {
  let clusters: TwoClusters;

  beforeEach(async () => {
    clusters = await openTwoClusters();
  });

  afterEach(() => clusters.close());

  const real = (): KubernetesObject => {
    const found = clusters.sandbox.world.kubernetes.get("ConfigMap", "default", "one");
    assert.ok(found);
    return found;
  };

  it("lets each side hear of what the other changed, and of nothing that it changed itself", async () => {
    const { world, sandbox } = clusters;
    const sides = agreement(clusters);
    world.kubernetes.create(map);
    await sides.push(key);
    sides.hear("ADDED", real());
    const writes = world.log.length;
    assert.equal(writes, 1);
    sandbox.world.kubernetes.update({ ...real(), data: { a: "2" } });
    sides.hear("MODIFIED", real());
    assert.deepEqual(world.kubernetes.get("ConfigMap", "default", "one")?.data, { a: "2" });
    assert.equal(world.log.length, writes + 1);
  });

  it("hears of what others changed while it wrote: their events come after its answer, and are older than that", async () => {
    const { world, sandbox } = clusters;
    const sides = agreement(clusters);
    world.kubernetes.create(map);
    await sides.push(key);
    sides.hear("ADDED", real());
    sandbox.world.kubernetes.update({ ...real(), data: { a: "2" } });
    const news = real();
    const here = world.kubernetes.get("ConfigMap", "default", "one");
    assert.ok(here);
    world.kubernetes.update({ ...here, data: { a: "1", b: "3" } });
    await sides.push(key);
    sides.hear("MODIFIED", news);
    sides.hear("MODIFIED", real());
    for (const side of [real(), world.kubernetes.get("ConfigMap", "default", "one")])
      assert.deepEqual(side?.data, { a: "2", b: "3" });
    const { resourceVersion } = real().metadata;
    await sides.push(key);
    assert.equal(real().metadata.resourceVersion, resourceVersion, "nothing is left to be said");
    sides.stop();
  });

  it("knows no news of what the world took away, nor of what the API server makes for itself", async () => {
    const { world } = clusters;
    const sides = agreement(clusters);
    world.kubernetes.create(map);
    await sides.push(key);
    const late = real();
    world.kubernetes.delete("ConfigMap", "default", "one");
    await sides.push(key);
    sides.hear("MODIFIED", late);
    const metadata = {
      ...late.metadata,
      uid: "own",
      managedFields: [{ manager: "kube-apiserver" }],
    };
    sides.hear("ADDED", { ...late, metadata });
    assert.equal(world.kubernetes.get("ConfigMap", "default", "one"), undefined);
  });

  it("makes an object of the same name that is another one anew", async () => {
    const { world } = clusters;
    const sides = agreement(clusters);
    world.kubernetes.create(map);
    await sides.push(key);
    const { uid } = real().metadata;
    world.kubernetes.delete("ConfigMap", "default", "one");
    world.kubernetes.create(map);
    await sides.push(key);
    assert.notEqual(real().metadata.uid, uid);
    sides.stop();
  });
});

describe("renewLeases", () => {
  let clusters: TwoClusters;

  before(async () => {
    clusters = await openTwoClusters();
  });

  after(() => clusters.close());

  it("writes the lease of every kubelet with the time of its renewal", async () => {
    const { world, api, clock, sandbox } = clusters;
    const calendar = (worldTime: number): Date => new Date(worldTime);
    const stop = renewLeases({ world, calendar }, api, clock);
    const leases = () =>
      sandbox.world.kubernetes
        .list("Lease", "kube-node-lease")
        .filter(({ metadata }) => world.nodes.has(metadata.name));
    await waitUntil("a lease for each node", () => leases().length === world.nodes.size);
    stop();
    for (const { spec, metadata } of leases()) {
      const { holderIdentity, renewTime } = spec as Record<string, string>;
      assert.equal(holderIdentity, metadata.name);
      assert.match(renewTime ?? "", /^1970-01-01T/);
    }
  });
});
