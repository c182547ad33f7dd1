import assert from "node:assert/strict";
import { promisify } from "node:util";
import type { DescService } from "@bufbuild/protobuf";
import {
  type ChannelCredentials,
  Client,
  type handleUnaryCall,
  Metadata,
  type ServiceError,
  status,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { State } from "../../../../simulator/proto/generated/cosi_pb";
import {
  MachineService,
  type VersionResponse,
} from "../../../../simulator/proto/generated/machine_pb";
import { callsOf, definitionOf } from "../../../../simulator/proto/grpc";
import { createResourceHistory } from "../../../../simulator/talos-api/resources/resource-kind";
import {
  admitCalls,
  openTalosApi,
  openTalosEndpoint,
} from "../../../../simulator/talos-api/talos-api";
import { scaledClock } from "../../../../simulator/cluster/clocks";
import type { Admit, IncomingCall } from "../../../../simulator/cluster/operations";
import { notifyListeners } from "../../../../simulator/cluster/record";
import { testIdentity } from "./fixtures/real-endpoint";
import { testSetting, testCluster, type TestCluster } from "./fixtures/test-call";

/** Node.js refuses an IP address as the server name. */
const byName = { "grpc.ssl_target_name_override": "localhost" };

describe("openTalosApi", () => {
  it("has an endpoint for each control-plane node, which routes to every node", async () => {
    const { sim, worker } = testCluster();
    const { identity, credentials } = await testIdentity();
    const api = await openTalosApi(testSetting(sim), identity);
    try {
      const names = [...sim.nodes.values()].filter(({ role }) => role === "controlplane");
      assert.deepEqual(
        [...api.endpoints.keys()],
        names.map(({ name }) => name),
      );
      const [address = ""] = api.endpoints.values();
      const client = new Client(address, credentials, byName);
      const metadata = new Metadata();
      metadata.add("nodes", worker.address);
      metadata.add("nodes", "10.9.9.9");
      const answer = await callsOf(client, MachineService).version({}, metadata);
      client.close();
      const found = answer.messages.map(({ metadata: about, version }) => [
        about?.hostname,
        version?.tag,
      ]);
      assert.deepEqual(new Map(found as [string, string][]).get(worker.address), "v1.12.0");
      assert.equal(found.length, 2);
    } finally {
      api.close();
    }
  });
});

async function versionAt(
  address: string,
  credentials: ChannelCredentials,
): Promise<VersionResponse> {
  const client = new Client(address, credentials, byName);
  try {
    await promisify(client.waitForReady.bind(client))(Date.now() + 60_000);
    return await callsOf(client, MachineService).version({}, new Metadata());
  } finally {
    client.close();
  }
}

async function refusedAt(address: string, credentials: ChannelCredentials): Promise<ServiceError> {
  const client = new Client(address, credentials, byName);
  const pending = callsOf(client, MachineService).version({}, new Metadata());
  const refusal = await pending.then(
    () => new Error("The endpoint answered."),
    (error: unknown) => error,
  );
  client.close();
  return refusal as ServiceError;
}

function power({ sim, controlPlane }: TestCluster, isUp: boolean): void {
  controlPlane.isUp = isUp;
  notifyListeners(sim, { kind: "node", node: controlPlane.name });
}

describe("openTalosEndpoint", () => {
  it("listens while its node is up, always on the same port", async () => {
    const test = testCluster();
    const { identity, credentials } = await testIdentity();
    const realClock = scaledClock(1);
    const admitted: string[] = [];
    const endpoint = await openTalosEndpoint({
      node: test.controlPlane,
      setting: { ...testSetting(test.sim), realClock },
      identity,
      history: createResourceHistory(test.sim, (ms) => new Date(ms)),
      admit: ({ method }) => {
        admitted.push(method);
        return undefined;
      },
    });
    try {
      const { messages } = await versionAt(endpoint.address, credentials);
      assert.equal(messages[0]?.version?.tag, "v1.12.0");
      power(test, false);
      const refused = await refusedAt(endpoint.address, credentials);
      assert.equal(refused.code, status.UNAVAILABLE);
      assert.match(refused.details, /ECONNREFUSED/);
      power(test, true);
      const again = await versionAt(endpoint.address, credentials);
      assert.equal(again.messages.length, 1);
      assert.deepEqual(admitted, Array(2).fill("/machine.MachineService/Version"));
    } finally {
      endpoint.close();
      realClock.close();
    }
  });
});

type Unary = handleUnaryCall<unknown, unknown>;

type Call = Parameters<Unary>[0];

function callOf(request: object, node: string | undefined): Call {
  const metadata = new Metadata();
  if (node !== undefined) metadata.set("node", node);
  return { request, metadata, cancelled: false } as unknown as Call;
}

/** Calls one method through `admit`, and returns the names of the handlers that ran. */
function behind(service: DescService, name: string, admit: Admit) {
  const ran: string[] = [];
  const implementation: UntypedServiceImplementation = { [name]: () => ran.push(name) };
  const method = admitCalls(definitionOf(service), implementation, admit)[name] as Unary;
  return { ran, method };
}

describe("admitCalls", () => {
  it("reports the method, the node and, for COSI, the resource type", () => {
    const seen: IncomingCall[] = [];
    const note: Admit = (call) => {
      seen.push(call);
      return undefined;
    };
    const version = behind(MachineService, "version", note);
    version.method(callOf({}, "10.5.0.2"), () => undefined);
    const get = behind(State, "get", note);
    get.method(callOf({ type: "Members.cluster.talos.dev" }, undefined), () => undefined);
    assert.deepEqual(seen, [
      { method: "/machine.MachineService/Version", node: "10.5.0.2" },
      { method: "/cosi.resource.State/Get Members.cluster.talos.dev", node: "" },
    ]);
    assert.deepEqual([...version.ran, ...get.ran], ["version", "get"]);
  });

  it("runs the method once it is admitted, unless the client has disconnected", async () => {
    let open: () => void = () => undefined;
    const gate = new Promise<void>((resolve) => (open = resolve));
    const { ran, method } = behind(MachineService, "version", () => gate);
    const leaving = callOf({}, "10.5.0.3") as Call & { cancelled: boolean };
    method(callOf({}, "10.5.0.2"), () => undefined);
    method(leaving, () => undefined);
    leaving.cancelled = true;
    assert.deepEqual(ran, []);
    open();
    await gate;
    await Promise.resolve();
    assert.deepEqual(ran, ["version"]);
  });
});
