import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { type ServerUnaryCall, status } from "@grpc/grpc-js";
import {
  atNode,
  callerReader,
  mayCall,
  reachNode,
} from "../../../../../simulator/talos-api/router/at-node";
import { StatusError } from "../../../../../simulator/talos-api/router/node-call";
import { rowsOf } from "../../../../support/rows-of";
import { armFault } from "../../../../../simulator/cluster/faults";
import { notifyListeners } from "../../../../../simulator/cluster/record";
import { testSetting, type TestCluster, testCluster } from "../fixtures/test-call";

const question = ({ sim, controlPlane }: TestCluster, given: object = {}) => ({
  path: "/machine.MachineService/Version",
  endpoint: { node: controlPlane, setting: testSetting(sim) },
  caller: { roles: ["os:reader"], onGone: () => () => undefined },
  target: undefined as string | undefined,
  ...given,
});

const hasCode = (code: status) => (error: unknown) =>
  error instanceof StatusError && error.code === code;

const forever = (): Promise<never> => new Promise(() => undefined);

describe("atNode", () => {
  it("runs on the target, or on the endpoint's node without one", async () => {
    const test = testCluster();
    const nameOf = (given: object) => atNode(question(test, given), ({ node }) => node.name);
    assert.equal(await nameOf({}), test.controlPlane.name);
    assert.equal(await nameOf({ target: test.worker.address }), test.worker.name);
  });

  it("rejects insufficient roles once the node is reached", async () => {
    const test = testCluster();
    const upgrade = { path: "/machine.MachineService/Upgrade" };
    const denied = hasCode(status.PERMISSION_DENIED);
    await assert.rejects(atNode(question(test, upgrade), forever), denied);
    const elsewhere = { ...upgrade, target: "10.9.9.9" };
    await assert.rejects(atNode(question(test, elsewhere), forever), hasCode(status.UNAVAILABLE));
  });

  it("fails and aborts the method when the node goes down", async () => {
    const test = testCluster();
    let signal: AbortSignal | undefined;
    const running = atNode(question(test, { target: test.worker.name }), (call) => {
      signal = call.signal;
      return forever();
    });
    test.worker.isUp = false;
    notifyListeners(test.sim, { kind: "node", node: test.worker.name });
    await assert.rejects(running, hasCode(status.UNAVAILABLE));
    assert.ok(signal?.aborted);
  });

  it("fails when the client disconnects", async () => {
    const test = testCluster();
    const gone = new EventEmitter();
    const onGone = (listener: () => void) => {
      gone.once("gone", listener);
      return () => gone.off("gone", listener);
    };
    const running = atNode(question(test, { caller: { roles: ["os:reader"], onGone } }), forever);
    gone.emit("gone");
    await assert.rejects(running, hasCode(status.CANCELLED));
  });

  it("responds late or from another node under a fault, which misroutes only reads", async () => {
    const test = testCluster();
    const { sim, worker, controlPlane } = test;
    const callAt = (path: string) =>
      atNode(
        question(test, {
          path,
          target: worker.address,
          caller: { roles: ["os:admin"], onGone: () => () => undefined },
        }),
        ({ node }) => node.name,
      );
    armFault(sim, {
      kind: "apid-answers-for-another",
      node: worker.name,
      instead: controlPlane.name,
    });
    assert.equal(await callAt("/machine.MachineService/Version"), controlPlane.name);
    assert.equal(await callAt("/machine.LifecycleService/Upgrade"), worker.name);
    armFault(sim, { kind: "apid-answers-late", node: worker.name, ms: 3_000 });
    let answered: string | undefined;
    const late = callAt("/machine.MachineService/Reboot").then((name) => (answered = name));
    test.clock.advance(2_999);
    await new Promise(setImmediate);
    assert.equal(answered, undefined);
    test.clock.advance(1);
    assert.equal(await late, worker.name);
  });

  it("leaves no listener behind", async () => {
    const test = testCluster();
    const before = test.sim.listeners.size;
    await atNode(question(test), () => undefined);
    assert.equal(test.sim.listeners.size, before);
  });
});

describe("reachNode", () => {
  it("finds a node by name and by address", () => {
    const { sim, worker } = testCluster();
    assert.equal(reachNode(sim, worker.name), worker);
    assert.equal(reachNode(sim, worker.address), worker);
  });

  // The target, the worker's state, and the error.
  const refusals = rowsOf(`
    an unknown address | 10.9.9.9       |             | UNAVAILABLE | no route
    an unknown name    | stranger       |             | UNAVAILABLE | no such host
    a node that is down | demo-worker-1 | running     | UNAVAILABLE | connection refused
    a node in maintenance, whose certificate is unknown | demo-worker-1 | maintenance | UNAVAILABLE | transport: authentication handshake failed: .*x509
    a target with a port | 10.5.0.2:50000 |           | INTERNAL    | invalid target
    an empty target    |                |             | INTERNAL    | invalid target
  `);
  for (const [title = "", target = "", stage, code = "", message = ""] of refusals)
    it(`rejects ${title}`, () => {
      const { sim, worker } = testCluster();
      if (stage !== "") Object.assign(worker, { isUp: false, stage });
      assert.throws(
        () => reachNode(sim, target),
        (error) => {
          assert.ok(error instanceof StatusError);
          assert.equal(status[error.code], code);
          assert.match(error.message, new RegExp(message));
          return true;
        },
      );
    });
});

interface Certificate {
  readonly subject: { readonly O?: string | readonly string[] };
  readonly ext_key_usage: readonly string[];
}

/** The parts of a call that are read. */
function callWith(
  certificate: Certificate,
  { address = "127.0.0.1:40000", onRead = (): void => undefined } = {},
): ServerUnaryCall<unknown, unknown> {
  const call = Object.assign(new EventEmitter(), {
    getPeer: () => address,
    getAuthContext: () => {
      onRead();
      return { sslPeerCertificate: certificate };
    },
  });
  return call as unknown as ServerUnaryCall<unknown, unknown>;
}

const clientAuth = "1.3.6.1.5.5.7.3.2";

const serverAuth = "1.3.6.1.5.5.7.3.1";

const admin = { subject: { O: "os:admin" }, ext_key_usage: [clientAuth] };

const reader = { subject: { O: "os:reader" }, ext_key_usage: [clientAuth] };

describe("callerReader", () => {
  const rolesOf = (certificate: Certificate) => callerReader()(callWith(certificate)).roles;

  it("reads one role or several", () => {
    assert.deepEqual(rolesOf(admin), ["os:admin"]);
    const roles = ["os:reader", "os:etcd:backup"];
    assert.deepEqual(rolesOf({ subject: { O: roles }, ext_key_usage: [clientAuth] }), roles);
    assert.deepEqual(rolesOf({ subject: {}, ext_key_usage: [clientAuth] }), []);
  });

  it("rejects a certificate with key usages other than client authentication", () => {
    const both = { ...admin, ext_key_usage: [clientAuth, serverAuth] };
    const isRefused = (error: unknown): boolean =>
      error instanceof StatusError && error.code === status.UNAUTHENTICATED;
    assert.throws(() => rolesOf(both), isRefused);
  });

  it("reads a connection's certificate once for concurrent calls, and again afterwards", () => {
    let reads = 0;
    const onRead = (): void => void (reads += 1);
    const read = callerReader();
    const [first, second] = [callWith(admin, { onRead }), callWith(admin, { onRead })];
    read(first);
    read(second);
    first.emit("cancelled");
    read(callWith(reader, { address: "127.0.0.1:40001", onRead }));
    assert.equal(reads, 2);
    second.emit("cancelled");
    assert.deepEqual(read(callWith(reader, { onRead })).roles, ["os:reader"]);
    assert.equal(reads, 3);
  });

  it("notifies subscribed listeners when the client disconnects", () => {
    const heard: string[] = [];
    const call = callWith(admin);
    const caller = callerReader()(call);
    caller.onGone(() => heard.push("first"));
    caller.onGone(() => heard.push("second"))();
    call.emit("cancelled");
    assert.deepEqual(heard, ["first"]);
  });
});

// v1.13.0 internal/app/machined/pkg/system/services/machined.go.
describe("mayCall", () => {
  // The roles, what they may call, and what they may not.
  const permissions = rowsOf(`
    os:admin       | machine.MachineService/Upgrade machine.LifecycleService/Upgrade |
    os:operator    | machine.MachineService/Reboot | machine.MachineService/Upgrade machine.MachineService/Read
    os:reader      | cosi.resource.State/List      | machine.MachineService/EtcdSnapshot
    os:etcd:backup | machine.MachineService/EtcdSnapshot machine.MachineService/EtcdStatus | machine.MachineService/Version
    os:etcd:backup os:reader | machine.MachineService/Version |
                   |                               | machine.MachineService/Version
  `);
  for (const [roles = "", allowed = "", refused = ""] of permissions)
    it(`enforces the permissions of ${roles === "" ? "no role" : roles}`, () => {
      const callable = `${allowed} ${refused}`
        .split(" ")
        .filter((method) => method !== "")
        .filter((method) => mayCall(`/${method}`, roles.split(" ")));
      assert.equal(callable.join(" "), allowed);
    });
});
