import assert from "node:assert/strict";
import type { PortError, PortFailure } from "../../../../provider/ports";
import {
  createProcessLifetime,
  withPortErrors,
  reachNode,
  requireKubernetesApi,
} from "../../../../simulator/in-process/process-lifetime";
import { settle, virtualClock } from "../../../../simulator/cluster/clocks";
import { createCluster } from "../../../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { ClusterError, type SimulatedErrorCode } from "../../../../simulator/cluster/cluster-error";

describe("createProcessLifetime", () => {
  it("resolves waits only until it is killed", async () => {
    const clock = virtualClock();
    const lifetime = createProcessLifetime(createCluster({}, clock));
    await settle(clock, lifetime.wait(1_000));
    assert.equal(clock.now(), 1_000);
    const reached: string[] = [];
    void lifetime.wait(10).then(() => reached.push("begun before"));
    lifetime.kill();
    void lifetime.wait(10).then(() => reached.push("begun after"));
    await settle(clock, new Promise<void>((resolve) => void clock.after(100, resolve)));
    assert.deepEqual(reached, []);
    assert.equal(lifetime.isKilled, true);
  });

  it("repeats a poll until it finishes or throws, and stops once it is killed", async () => {
    const clock = virtualClock();
    const lifetime = createProcessLifetime(createCluster({}, clock));
    let polls = 0;
    await settle(
      clock,
      lifetime.repeat(10, () => (++polls < 3 ? 10 : undefined)),
    );
    assert.deepEqual([polls, clock.now()], [3, 30]);
    const failing = lifetime.repeat(10, () => {
      throw new Error("no");
    });
    await assert.rejects(settle(clock, failing), /^Error: no$/);
    void lifetime.repeat(10, () => (polls += 1));
    lifetime.kill();
    void lifetime.repeat(10, () => (polls += 1));
    clock.advance(100);
    assert.equal(polls, 3);
  });
});

const unreachable = { name: "PortError", kind: "unreachable" };

function build(): SimulatedCluster {
  return createCluster({}, virtualClock());
}

describe("reachNode", () => {
  it("finds a node by name and by address", () => {
    const sim = build();
    assert.equal(reachNode(sim, "10.5.0.2").name, "demo-control-plane-1");
    assert.equal(reachNode(sim, "demo-control-plane-1").address, "10.5.0.2");
  });

  it("fails for a node that is down or unknown", () => {
    const sim = build();
    const node = reachNode(sim, "demo-worker-1");
    node.isUp = false;
    assert.throws(() => reachNode(sim, "demo-worker-1"), unreachable);
    assert.throws(() => reachNode(sim, "10.9.9.9"), unreachable);
  });

  it("fails with a TLS error for a node in maintenance mode", () => {
    const sim = build();
    Object.assign(reachNode(sim, "demo-worker-1"), { isUp: false, stage: "maintenance" });
    assert.throws(() => reachNode(sim, "demo-worker-1"), { ...unreachable, message: /x509/ });
  });

  it("needs a control-plane node as an endpoint", () => {
    const sim = build();
    for (const node of sim.nodes.values()) node.isUp = node.role === "worker";
    assert.throws(() => reachNode(sim, "demo-worker-1"), unreachable);
  });
});

describe("requireKubernetesApi", () => {
  it("needs a ready API server and etcd quorum", () => {
    const sim = build();
    requireKubernetesApi(sim);
    for (const member of sim.etcd.members.slice(1)) member.isStarted = false;
    assert.throws(() => requireKubernetesApi(sim), unreachable);
  });
});

describe("withPortErrors", () => {
  it("converts each ClusterError to a PortError", () => {
    const words: readonly [SimulatedErrorCode, PortFailure["kind"]][] = [
      ["unavailable", "unreachable"],
      ["not-found", "not-found"],
      ["permission-denied", "not-permitted"],
      ["unimplemented", "unsupported"],
      ["conflict", "conflict"],
      ["internal", "other"],
    ];
    for (const [code, kind] of words) {
      const call = (): never =>
        withPortErrors(() => {
          throw new ClusterError(code, "no");
        });
      assert.throws(call, (error: PortError) => error.kind === kind);
    }
  });

  it("rethrows other errors unchanged", () => {
    assert.throws(
      () =>
        withPortErrors(() => {
          throw new TypeError("x");
        }),
      TypeError,
    );
  });
});
