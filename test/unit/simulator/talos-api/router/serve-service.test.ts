import assert from "node:assert/strict";
import { fromBinary } from "@bufbuild/protobuf";
import { status } from "@grpc/grpc-js";
import { type Data, DataSchema } from "../../../../../simulator/proto/generated/common_pb";
import {
  type VersionResponse,
  VersionResponseSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import { read, version } from "../../../../../simulator/talos-api/methods/machine-methods";
import type { StreamMethod } from "../../../../../simulator/talos-api/router/node-call";
import {
  type RoutedCall,
  routeOf,
  streamFromMany,
  streamFromOne,
  unaryFromMany,
  unaryFromOne,
} from "../../../../../simulator/talos-api/router/serve-service";
import { testSetting, testCluster, type TestCluster } from "../fixtures/test-call";

// v1.12.0 and v1.13.0 internal/app/apid/pkg/director/director.go.
describe("routeOf", () => {
  const path = "/machine.MachineService/Version";
  const image = "/machine.ImageService/Pull";
  const cosi = "/cosi.resource.State/Get";
  const many = (...targets: string[]) => ({ kind: "many", targets });
  const refused = undefined;
  const cases: readonly [string, Partial<RoutedCall>, object | undefined][] = [
    ["targets the endpoint itself without metadata", {}, { kind: "endpoint" }],
    [
      "targets one node with the node key",
      { node: ["10.5.0.3"] },
      { kind: "one", target: "10.5.0.3" },
    ],
    ["rejects several values of node", { node: ["a", "b"] }, refused],
    ["rejects comma-separated values of node", { node: ["a, b"] }, refused],
    [
      "splits the values of nodes, which grpc-js joins",
      { nodes: ["a, b", "c"] },
      many("a", "b", "c"),
    ],
    ["fans out to a single node with the nodes key", { nodes: ["a"] }, many("a")],
    ["rejects COSI fan-out", { path: cosi, nodes: ["a"] }, refused],
    [
      "rejects COSI fan-out since 1.13",
      { path: cosi, nodes: ["a"], endpointVersion: "1.13.0" },
      refused,
    ],
    ["fans out ImageService before 1.13", { path: image, nodes: ["a"] }, many("a")],
    [
      "rejects ImageService fan-out since 1.13",
      { path: image, nodes: ["a"], endpointVersion: "1.13.0" },
      refused,
    ],
    [
      "fans out health checks since 1.13",
      { path: "/cluster.ClusterService/HealthCheck", nodes: ["a"], endpointVersion: "1.13.0" },
      many("a"),
    ],
  ];
  for (const [name, given, expected] of cases)
    it(name, () => {
      const route = () =>
        routeOf({ path, node: [], nodes: [], endpointVersion: "1.12.0", ...given });
      if (expected === refused) assert.throws(route, { code: status.INVALID_ARGUMENT });
      else assert.deepEqual(route(), expected);
    });
});

describe("streaming calls", () => {
  const routed = ({ sim, controlPlane }: TestCluster) => ({
    path: "/machine.MachineService/Read",
    method: read as StreamMethod<unknown, object>,
    decode: (bytes: Buffer) => fromBinary(DataSchema, bytes),
    endpoint: { node: controlPlane, setting: testSetting(sim) },
  });
  const caller = { roles: ["os:admin"], onGone: () => () => undefined };
  const request = { path: "/proc/sys/kernel/random/boot_id" };

  describe("streamFromOne", () => {
    it("passes frames through unchanged", async () => {
      const test = testCluster();
      const frames: Data[] = [];
      const send = (frame: object): void => void frames.push(frame as Data);
      await streamFromOne(routed(test), { caller, request, target: { kind: "endpoint" }, send });
      assert.equal(frames[0]?.metadata, undefined);
      assert.equal(String(frames[0]?.bytes), `${test.controlPlane.bootId}\n`);
    });
  });

  describe("streamFromMany", () => {
    it("labels frames with their target and completes despite a failure", async () => {
      const test = testCluster();
      const frames: Data[] = [];
      const send = (frame: object): void => void frames.push(frame as Data);
      const targets = [test.worker.name, "nobody"];
      await streamFromMany(routed(test), { caller, request, targets, send });
      const found = new Map(frames.map((frame) => [frame.metadata?.hostname, frame]));
      assert.equal(String(found.get(test.worker.name)?.bytes), `${test.worker.bootId}\n`);
      assert.match(found.get("nobody")?.metadata?.error ?? "", /code = Unavailable/);
    });
  });
});

describe("unary calls", () => {
  const routed = ({ sim, controlPlane }: TestCluster) => ({
    path: "/machine.MachineService/Version",
    method: version,
    decode: (bytes: Buffer) => fromBinary(VersionResponseSchema, bytes),
    endpoint: { node: controlPlane, setting: testSetting(sim) },
  });
  const caller = { roles: ["os:admin"], onGone: () => () => undefined };

  describe("unaryFromOne", () => {
    it("adds no metadata", async () => {
      const test = testCluster();
      const target = { kind: "one", target: test.worker.name } as const;
      const answer = await unaryFromOne(routed(test), { caller, request: {}, target });
      assert.equal((answer as VersionResponse).messages[0]?.metadata, undefined);
    });
  });

  describe("unaryFromMany", () => {
    it("labels each response with its target as given, and a failure with its error", async () => {
      const test = testCluster();
      const targets = [test.controlPlane.name, test.worker.address, "10.9.9.9"];
      const answer = await unaryFromMany(routed(test), { caller, request: {}, targets });
      const messages = (answer as VersionResponse).messages;
      const found = new Map(messages.map((message) => [message.metadata?.hostname, message]));
      assert.deepEqual(new Set(found.keys()), new Set(targets));
      assert.equal(found.get(test.worker.address)?.version?.tag, "v1.12.0");
      assert.equal(found.get("10.9.9.9")?.metadata?.status?.code, 14);
      assert.equal(found.get("10.9.9.9")?.version, undefined);
    });
  });
});
