import assert from "node:assert/strict";

import { DataSchema } from "../../../../../simulator/proto/generated/common_pb";
import { GetResponseSchema } from "../../../../../simulator/proto/generated/cosi_pb";
import {
  EtcdAlarmListResponseSchema,
  EtcdMemberAlarm_AlarmType as Alarm,
  EtcdMemberListResponseSchema,
  EtcdStatusResponseSchema,
  ImageListResponseSchema,
  ServiceListResponseSchema,
  VersionResponseSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import { encode } from "../../../../../simulator/proto/grpc";
import * as messages from "../../../../../provider/adapters/talos/messages";
import { decode, type Fields } from "../../../../../provider/adapters/talos/wire-format";

const { ofEachNode } = messages;
const largest = 2n ** 64n - 1n;
const metadata = { hostname: "cp-1", error: "none" };

const cases: readonly { name: string; fields: Fields; bytes: Buffer; expected: object }[] = [
  {
    name: "versions of several nodes",
    fields: ofEachNode(messages.version),
    bytes: encode(VersionResponseSchema, {
      messages: [
        {
          metadata,
          version: { tag: "v1.13.0", sha: "a", arch: "amd64" },
          platform: { name: "aws", mode: "cloud" },
          features: { rbac: true },
        },
        {},
      ],
    }),
    expected: {
      messages: [
        { version: { tag: "v1.13.0" }, platform: { name: "aws", mode: "cloud" } },
        { version: undefined, platform: undefined },
      ],
    },
  },
  {
    name: "services",
    fields: ofEachNode(messages.serviceList),
    bytes: encode(ServiceListResponseSchema, {
      messages: [
        {
          metadata,
          services: [
            {
              id: "etcd",
              state: "Running",
              events: { events: [{ msg: "Started", ts: { seconds: 7n } }] },
              health: { healthy: true, lastMessage: "a" },
            },
            { id: "udevd", state: "Waiting", health: { unknown: true } },
            { id: "größe" },
          ],
        },
      ],
    }),
    expected: {
      messages: [
        {
          services: [
            {
              id: "etcd",
              state: "Running",
              events: { events: [{ msg: "Started", ts: { seconds: 7n } }] },
              health: { unknown: false, healthy: true },
            },
            {
              id: "udevd",
              state: "Waiting",
              events: undefined,
              health: { unknown: true, healthy: false },
            },
            { id: "größe", state: "", events: undefined, health: undefined },
          ],
        },
      ],
    },
  },
  {
    name: "the status of an etcd member",
    fields: ofEachNode(messages.etcdStatus),
    bytes: encode(EtcdStatusResponseSchema, {
      messages: [
        {
          metadata,
          memberStatus: {
            protocolVersion: "3.6.4",
            storageVersion: "3.6.0",
            dbSize: 1n,
            dbSizeInUse: 2n,
            leader: largest,
            raftIndex: 4n,
            raftTerm: 5n,
            raftAppliedIndex: 6n,
            errors: ["a", ""],
            isLearner: true,
            memberId: 7n,
          },
        },
      ],
    }),
    expected: {
      messages: [
        {
          memberStatus: {
            protocolVersion: "3.6.4",
            dbSize: 1n,
            leader: largest,
            raftIndex: 4n,
            raftTerm: 5n,
            raftAppliedIndex: 6n,
            errors: ["a", ""],
            isLearner: true,
            memberId: 7n,
          },
        },
      ],
    },
  },
  {
    name: "the members of etcd",
    fields: ofEachNode(messages.etcdMembers),
    bytes: encode(EtcdMemberListResponseSchema, {
      messages: [
        {
          metadata,
          legacyMembers: ["a"],
          members: [
            { id: 1n, hostname: "cp-1", peerUrls: ["b", "c"], clientUrls: ["d"], isLearner: true },
          ],
        },
      ],
    }),
    expected: {
      messages: [
        { members: [{ id: 1n, hostname: "cp-1", peerUrls: ["b", "c"], isLearner: true }] },
      ],
    },
  },
  {
    name: "alarms of etcd",
    fields: ofEachNode(messages.etcdAlarms),
    bytes: encode(EtcdAlarmListResponseSchema, {
      messages: [{ metadata, memberAlarms: [{ memberId: 1n, alarm: Alarm.CORRUPT }] }],
    }),
    expected: { messages: [{ memberAlarms: [{ memberId: 1n, alarm: 2 }] }] },
  },
  {
    name: "an image",
    fields: messages.image,
    bytes: encode(ImageListResponseSchema, { metadata, name: "a", digest: "b", size: 300n }),
    expected: { name: "a" },
  },
  {
    name: "a part of a file",
    fields: messages.data,
    bytes: encode(DataSchema, { metadata, bytes: Buffer.from([0, 255]) }),
    expected: { bytes: Buffer.from([0, 255]) },
  },
  {
    name: "a resource",
    fields: messages.resourceResponse,
    bytes: encode(GetResponseSchema, {
      resource: {
        metadata: { id: "machine", version: "7", type: "a", labels: { b: "c" }, finalizers: ["d"] },
        spec: { yamlSpec: "e: f", protoSpec: Buffer.from("g") },
      },
    }),
    expected: {
      resource: { metadata: { id: "machine", version: "7" }, spec: { yamlSpec: "e: f" } },
    },
  },
];

describe("Talos messages", () => {
  for (const { name, fields, bytes, expected } of cases) {
    it(`decode ${name}`, () => {
      assert.deepEqual(decode(fields, bytes), expected);
    });
  }

  it("are rejected if truncated", () => {
    const { fields, bytes } = cases[0] ?? assert.fail();
    assert.throws(() => decode(fields, bytes.subarray(0, -1)), RangeError);
  });
});
