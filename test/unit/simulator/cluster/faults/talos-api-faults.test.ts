import assert from "node:assert/strict";
import { reachNode } from "../../../../../simulator/in-process/process-lifetime";
import { armFault } from "../../../../../simulator/cluster/faults";
import {
  respondingNode,
  apidDelayOf,
  isUsableEndpoint,
  countFormerAddressRequest,
} from "../../../../../simulator/cluster/faults/talos-api-faults";
import { startCluster } from "../../in-process/start-cluster";
import { objectOf, smallCluster, simulatedError } from "../fixtures/small-cluster";
import { controlPlane, faulty, install, nodeOf, upgrade, worker } from "./fixture";

describe("upgrade-mutex-held", () => {
  it("rejects the legacy upgrade of a control-plane node until it is cleared", async () => {
    const at = faulty({ kind: "upgrade-mutex-held" });
    await assert.rejects(upgrade(at, controlPlane), simulatedError("unknown", /another session/));
    assert.equal(at.fired(), 1);
    at.clear();
    assert.equal((await upgrade(at, controlPlane)).running.talosVersion, "1.13.0");
  });
});

describe("apid-answers-for-another", () => {
  it("makes another node respond until it is cleared", async () => {
    const { sim, ports, settle } = startCluster();
    const fault = {
      kind: "apid-answers-for-another",
      node: worker,
      instead: controlPlane,
    } as const;
    const clear = armFault(sim, fault);
    assert.equal(await settle(ports.talos.nodename(worker)), controlPlane);
    assert.equal(sim.fired.get("apid-answers-for-another"), 1);
    assert.equal(respondingNode(sim, nodeOf(sim, controlPlane)).name, controlPlane);
    clear();
    assert.equal(await settle(ports.talos.nodename(worker)), worker);
  });
});

describe("apid-answers-late", () => {
  it("delays reads of its node", async () => {
    const { sim, ports, settle, clock } = startCluster();
    const clear = armFault(sim, { kind: "apid-answers-late", node: worker, ms: 3_000 });
    await settle(ports.talos.bootId("demo-worker-2"));
    assert.ok(clock.now() < 3_000);
    await settle(ports.talos.bootId(worker));
    assert.ok(clock.now() >= 3_000);
    assert.equal(sim.fired.get("apid-answers-late"), 1);
    clear();
    const before = clock.now();
    await settle(ports.talos.bootId(worker));
    assert.ok(clock.now() - before < 3_000);
  });

  it("times out if the delay exceeds the call timeout", async () => {
    const { sim, ports, settle } = startCluster();
    armFault(sim, { kind: "apid-answers-late", node: worker, ms: 30_000 });
    await assert.rejects(settle(ports.talos.bootId(worker)), /gave no answer in time/);
  });

  it("is looked up by node name", () => {
    const at = faulty({ kind: "apid-answers-late", node: worker, ms: 5 });
    assert.deepEqual([apidDelayOf(at.sim, worker), apidDelayOf(at.sim, "x")], [5, 0]);
  });
});

describe("apid-stream-dies", () => {
  // v1.13.0 internal/app/lifecycle/container.go: the installer does not end with the call.
  it("breaks the client's stream while the installer continues", async () => {
    const at = faulty(
      { kind: "apid-stream-dies", node: worker },
      smallCluster({ talosVersion: "1.13.0" }),
    );
    await assert.rejects(install(at, worker), simulatedError("unavailable", /EOF/));
    assert.equal(at.fired(), 1);
    assert.equal(nodeOf(at.sim, worker).isInstalling, true);
    at.rest();
    assert.equal(nodeOf(at.sim, worker).bootTarget.talosVersion, "1.13.9");
    at.clear();
    assert.equal(await install(at, worker, "1.13.8"), 0);
  });
});

describe("endpoint-dead", () => {
  it("leaves the node reachable only through other endpoints", () => {
    const { sim, fired, clear } = faulty({ kind: "endpoint-dead", node: controlPlane });
    assert.equal(isUsableEndpoint(sim, nodeOf(sim, "demo-control-plane-1")), true);
    assert.equal(fired(), 0);
    assert.equal(isUsableEndpoint(sim, nodeOf(sim, controlPlane)), false);
    assert.equal(fired(), 1);
    assert.equal(reachNode(sim, controlPlane).name, controlPlane);
    clear();
    assert.equal(isUsableEndpoint(sim, nodeOf(sim, controlPlane)), true);
  });

  it("a worker or a node that is down is never a usable endpoint", () => {
    const { sim } = faulty({ kind: "endpoint-dead", node: controlPlane });
    assert.equal(isUsableEndpoint(sim, nodeOf(sim, worker)), false);
  });

  it("makes a cluster with a single endpoint unreachable", () => {
    const at = smallCluster({ controlPlanes: 1 });
    faulty({ kind: "endpoint-dead", node: "demo-control-plane-1" }, at);
    assert.throws(() => reachNode(at.sim, worker), /no endpoint answers/);
  });
});

describe("endpoint-moves", () => {
  it("changes the address everywhere, and counts requests to the old one", () => {
    const before = smallCluster();
    const former = nodeOf(before.sim, worker).address;
    const at = faulty({ kind: "endpoint-moves", node: worker, address: "10.5.200.7" }, before);
    at.rest();
    assert.match(JSON.stringify(objectOf(at.sim, "Node", worker).status), /10\.5\.200\.7/);
    assert.equal(reachNode(at.sim, "10.5.200.7").name, worker);
    assert.equal(at.fired(), 0);
    assert.throws(() => reachNode(at.sim, former), /no route/);
    assert.equal(at.fired(), 1);
    countFormerAddressRequest(at.sim, "10.9.9.9");
    assert.equal(at.fired(), 1);
    at.clear();
    assert.equal(reachNode(at.sim, former).name, worker);
    assert.throws(() => reachNode(at.sim, "10.5.200.7"), /no route/);
    assert.equal(at.fired(), 2, "a call to the address in between counts too");
  });
});
