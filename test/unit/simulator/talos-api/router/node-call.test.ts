import assert from "node:assert/strict";
import { fromBinary } from "@bufbuild/protobuf";
import { status } from "@grpc/grpc-js";
import {
  EventSchema,
  VersionResponseSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import {
  errorFrame,
  errorResponse,
  refuseBefore,
  runsSince,
  StatusError,
  toStatusError,
} from "../../../../../simulator/talos-api/router/node-call";
import { ClusterError } from "../../../../../simulator/cluster/cluster-error";
import { testCluster } from "../fixtures/test-call";

describe("runsSince", () => {
  it("counts a pre-release as its release", () => {
    const { controlPlane } = testCluster({ talosVersion: "1.13.0-beta.1" });
    assert.ok(runsSince(controlPlane, "1.13.0"));
    assert.ok(runsSince(controlPlane, "1.12.0"));
    assert.ok(!runsSince(controlPlane, "1.14.0"));
  });
});

describe("refuseBefore", () => {
  it("fails like a server without the service", () => {
    const { controlPlane } = testCluster({ talosVersion: "1.12.4" });
    assert.throws(
      () => refuseBefore(controlPlane, "1.13.0", "machine.ImageService"),
      /unknown service machine.ImageService/,
    );
    refuseBefore(controlPlane, "1.12.0", "machine.ImageService");
  });
});

describe("toStatusError", () => {
  it("converts a ClusterError", () => {
    const refusal = toStatusError(new ClusterError("failed-precondition", "not now"));
    assert.equal(refusal.code, status.FAILED_PRECONDITION);
    assert.equal(refusal.message, "not now");
  });

  it("keeps a StatusError and makes anything else an internal error", () => {
    const refusal = new StatusError(status.NOT_FOUND, "gone");
    assert.equal(toStatusError(refusal), refusal);
    assert.equal(toStatusError(new Error("broken")).code, status.INTERNAL);
    assert.equal(toStatusError("broken").message, "broken");
  });
});

describe("StatusError", () => {
  it("is formatted as Go prints it", () => {
    const refusal = new StatusError(status.DEADLINE_EXCEEDED, "too late");
    assert.equal(refusal.goText, "rpc error: code = DeadlineExceeded desc = too late");
  });
});

const error = new StatusError(status.UNAVAILABLE, "down");

describe("errorResponse", () => {
  it("is a response of the method's type that contains only the failure", () => {
    const response = errorResponse(
      (bytes) => fromBinary(VersionResponseSchema, bytes),
      "10.5.0.2",
      error,
    );
    assert.equal(response.messages.length, 1);
    const [message] = response.messages;
    assert.equal(message?.metadata?.hostname, "10.5.0.2");
    assert.equal(message.metadata.error, "rpc error: code = Unavailable desc = down");
    assert.equal(message.metadata.status?.code, 14);
    assert.equal(message.version, undefined);
  });
});

describe("errorFrame", () => {
  it("is a frame of the stream's own type", () => {
    const frame = errorFrame((bytes) => fromBinary(EventSchema, bytes), "10.5.0.2", error);
    assert.equal(frame.metadata?.status?.message, "down");
    assert.equal(frame.id, "");
  });
});
