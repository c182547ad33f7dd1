import assert from "node:assert/strict";
import { PortError } from "../../../../provider/ports";
import type { PreflightPorts } from "../../../../provider/preflight/facts";
import type { ApiCall } from "../../../../provider/ports/inspection";
import { neededCalls, readFacts } from "../../../../provider/preflight/read-facts";
import { healthyCluster, inputOf, now, portsOf } from "../../../support/preflight-cluster";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

/** The ports of a healthy cluster, with every call counted by its name. */
function countingPorts(workers: number) {
  const cluster = healthyCluster({ snapshot: buildSnapshot({ workers }) });
  const calls = new Map<string, number>();
  const counted = <T extends object>(port: T): T =>
    new Proxy(port, {
      get: (target, name: string & keyof T) => {
        calls.set(name, (calls.get(name) ?? 0) + 1);
        return target[name];
      },
    });
  const { talos, kubernetes, clock } = portsOf(cluster);
  const ports: PreflightPorts = { talos: counted(talos), kubernetes: counted(kubernetes), clock };
  return { input: inputOf(cluster, { ports }), calls };
}

describe("readFacts", () => {
  it("makes a constant number of Kubernetes calls and two Talos calls per node", async () => {
    for (const workers of [2, 100]) {
      const { input, calls } = countingPorts(workers);
      await readFacts(input);
      const { volumes, diagnostics, machineConfiguration, ...rest } = Object.fromEntries(calls);
      assert.equal(volumes, 3 + workers);
      assert.equal(diagnostics, 3 + workers);
      // One per role: all nodes of a role have the same shape.
      assert.equal(machineConfiguration, 2);
      assert.deepEqual(rest, {
        pdbs: 1,
        pods: 1,
        capacities: 1,
        persistentVolumes: 1,
        nodeLeases: 1,
        deprecatedCalls: 1,
        customResources: 1,
        permits: 5,
        access: 1,
        manifests: 1,
        // The inventory and the one object.
        object: 2,
        objects: 3,
      });
    }
  });

  it("skips the Kubernetes upgrade facts if only Talos is upgraded", async () => {
    const { input, calls } = countingPorts(2);
    const changes = input.plan.changes.filter(({ kind }) => kind !== "upgrade-kubernetes");
    const facts = await readFacts({ ...input, plan: { ...input.plan, changes } });
    assert.equal(facts.manifests, undefined);
    for (const call of ["manifests", "object", "deprecatedCalls"])
      assert.equal(calls.get(call), undefined);
  });

  it("records the local time before and after reading the Leases", async () => {
    const cluster = healthyCluster();
    let time = now;
    const clock = { now: () => (time += 10) };
    const { leases } = await readFacts(
      inputOf(cluster, {
        ports: { ...portsOf(cluster), clock: { ...clock, sleep: () => Promise.resolve() } },
      }),
    );
    assert.equal((leases?.respondedAt ?? 0) - (leases?.requestedAt ?? 0) >= 10, true);
  });

  it("continues if one node's partitions cannot be read", async () => {
    const cluster = healthyCluster();
    const ports = portsOf(cluster);
    const volumes = (address: string) =>
      address === "10.5.1.2"
        ? Promise.reject(new PortError({ kind: "unreachable", message: "no answer in time" }))
        : Promise.resolve(cluster.volumes);
    const facts = await readFacts(
      inputOf(cluster, { ports: { ...ports, talos: { ...ports.talos, volumes } } }),
    );
    assert.deepEqual(facts.volumes.get("demo-worker-1"), []);
    assert.deepEqual(facts.volumes.get("demo-worker-2"), cluster.volumes);
    assert.deepEqual(
      facts.unread.map(({ node }) => node),
      ["demo-worker-1"],
    );
  });
});

const lease = buildRequest().lease;

function describeCalls(changes: Parameters<typeof healthyCluster>[0] = {}): string[] {
  return neededCalls(healthyCluster(changes)).map(
    ({ verb, resource, namespace }) =>
      `${verb} ${resource}${namespace === "" ? "" : ` in ${namespace}`}`,
  );
}

const ofLease = ["get", "create", "update"].map((verb) => `${verb} leases in upgrades`);
const request = buildRequest({ lease: { ...lease, namespace: "upgrades" } });

describe("a Role that is restricted to the one Lease", () => {
  for (const [exists, denied] of [
    [true, []],
    [false, ["create"]],
  ] as const)
    it(`${exists ? "is enough if the Lease exists" : "needs create as well if the Lease is missing"}`, async () => {
      const objects = exists ? { [`Lease ${lease.namespace}/${lease.name}`]: {} } : {};
      const cluster = healthyCluster({ objects });
      const ports = portsOf(cluster);
      const permits = ({ resource, name }: ApiCall) =>
        Promise.resolve(resource !== "leases" || name === lease.name);
      const facts = await readFacts({
        ...inputOf(cluster),
        ports: { ...ports, kubernetes: { ...ports.kubernetes, permits } },
      });
      assert.deepEqual(
        facts.denied.map(({ verb }) => verb),
        denied,
      );
    });
});

describe("neededCalls", () => {
  it("cover the Lease, in its namespace, and the drain", () => {
    assert.deepEqual(describeCalls({ request }), [
      ...ofLease,
      "patch nodes",
      "create pods/eviction",
    ]);
  });

  it("include pod deletion only if force-drain is allowed", () => {
    const allow = allowing("force-drain:default/web");
    assert.ok(describeCalls({ request: buildRequest({ allow }) }).includes("delete pods"));
  });

  it("include no drain if no node is rebooted", () => {
    const plan = { ...healthyCluster().plan, changes: [] };
    assert.deepEqual(describeCalls({ request, plan }), ofLease);
  });
});
