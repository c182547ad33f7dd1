import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import * as grpc from "@grpc/grpc-js";
import fc from "fast-check";
import { pack } from "tar-stream";
import { create } from "@bufbuild/protobuf";
import {
  EtcdMemberListResponseSchema,
  VersionResponseSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  readKubeconfigArchive,
  talosClient,
  type TalosClient,
  type TalosClientOptions,
} from "../../../../../provider/adapters/talos/talos-client";
import type { CertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import {
  accessTo,
  failure,
  type FakeApid,
  type FakeApidOptions,
  nodeOf,
  startApid,
  talosAuthority,
} from "./fake-apid";

const options: TalosClientOptions = {
  clock: systemClock,
  limiter: (request) => request(),
  callTimeoutMs: 20_000,
  connectTimeoutMs: 20_000,
  keepAliveMs: 20_000,
};

describe("talosClient", () => {
  let authority: CertificateAuthority;
  const stops: (() => void)[] = [];

  before(async () => {
    authority = await talosAuthority();
  });
  afterEach(() => {
    for (const stop of stops.splice(0)) stop();
  });

  const start = async (
    machine: NonNullable<FakeApidOptions["machine"]>,
    change: Partial<TalosClientOptions> = {},
  ): Promise<{ apid: FakeApid; client: TalosClient }> => {
    const apid = await startApid({ authority, machine });
    const client = talosClient(await accessTo(authority, [apid.endpoint]), {
      ...options,
      ...change,
    });
    stops.push(
      () => {
        client.close();
      },
      () => {
        apid.stop();
      },
    );
    return { apid, client };
  };

  it("starts the deadline only after the limiter admits the call", async () => {
    const order: string[] = [];
    const { client } = await start(
      {
        version: (_call, done) => {
          order.push("answer");
          done(null, create(VersionResponseSchema, { messages: [{}] }));
        },
      },
      {
        clock: {
          ...systemClock,
          now: () => {
            order.push("clock");
            return systemClock.now();
          },
        },
        limiter: async (request) => {
          order.push("turn");
          const result = await request();
          order.push("over");
          return result;
        },
      },
    );
    await client.version("any");
    assert.equal(order[0], "turn");
    assert.deepEqual(order.slice(-2), ["answer", "over"]);
  });

  it("sends the node as metadata, and none to an endpoint itself", async () => {
    const { apid, client } = await start({
      version: (call, done) => {
        const tag = `for ${nodeOf(call)}`;
        done(null, create(VersionResponseSchema, { messages: [{ version: { tag } }] }));
      },
    });
    assert.equal((await client.version({ node: "10.5.0.3" })).version?.tag, "for 10.5.0.3");
    await client.version({ endpoint: apid.endpoint });
    await client.version("any");
    assert.deepEqual(apid.calls, ["version 10.5.0.3", "version", "version"]);
  });

  it("requests the local member's view of the member list", async () => {
    const { client } = await start({
      etcdMemberList: (call, done) => {
        const hostname = call.request.queryLocal ? "local" : "leader's";
        done(
          null,
          create(EtcdMemberListResponseSchema, { messages: [{ members: [{ hostname }] }] }),
        );
      },
    });
    const { members } = await client.etcdMembers({ node: "10.5.0.2" });
    assert.equal(members[0]?.hostname, "local");
  });

  it("joins file chunks that split a character", async () => {
    const bytes = Buffer.from("größe");
    const { client } = await start({
      read: (call) => {
        assert.equal(call.request.path, "/etc/os-release");
        call.write({ metadata: undefined, bytes: bytes.subarray(0, 3) });
        call.write({ metadata: undefined, bytes: bytes.subarray(3) });
        call.end();
      },
    });
    assert.equal(await client.readFile({ node: "n" }, "/etc/os-release"), "größe");
  });

  it("names the call and node in errors", async () => {
    const { client } = await start({
      etcdStatus: (_call, done) => {
        done(failure(grpc.status.PERMISSION_DENIED, "not authorized"));
      },
    });
    await assert.rejects(client.etcdStatus({ node: "10.5.0.2" }), {
      kind: "not-permitted",
      message: "EtcdStatus of node 10.5.0.2: not authorized",
    });
    await assert.rejects(client.etcdAlarms({ node: "10.5.0.2" }), { kind: "unsupported" });
  });

  it("times out a call", async () => {
    const { client } = await start({ serviceList: () => undefined }, { callTimeoutMs: 100 });
    await assert.rejects(client.services({ node: "10.5.0.2" }), { kind: "unreachable" });
  });

  it("rejects an empty response", async () => {
    const { client } = await start({
      version: (_call, done) => {
        done(null, create(VersionResponseSchema, {}));
      },
    });
    await assert.rejects(client.version("any"), { kind: "other", message: /empty/ });
  });
});

async function tarOf(text: string): Promise<Buffer> {
  const archive = pack();
  archive.entry({ name: "kubeconfig", mode: 0o600 }, text);
  archive.finalize();
  const parts: Uint8Array[] = [];
  for await (const part of archive) parts.push(part as Uint8Array);
  return Buffer.concat(parts);
}

function inChunks(bytes: Buffer, size: number): Uint8Array[] {
  const count = Math.ceil(bytes.length / size);
  return Array.from({ length: count }, (_, index) =>
    bytes.subarray(index * size, (index + 1) * size),
  );
}

describe("readKubeconfigArchive", () => {
  it("reads any text, in chunks of any size", async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.string({ minLength: 1, maxLength: 2000, unit: "grapheme" }),
        fc.integer({ min: 1, max: 700 }),
        async (text, size) => {
          const archive = gzipSync(await tarOf(text));
          assert.equal(await readKubeconfigArchive(inChunks(archive, size)), text);
        },
      ),
      { numRuns: 50 },
    );
  });

  // The real server ends the archive right after the file's bytes (v1.13 v1alpha1_server.go, Kubeconfig).
  it("reads an archive without padding and end marker", async () => {
    const text = "apiVersion: v1\n".repeat(50);
    const header = 512;
    const cut = (await tarOf(text)).subarray(0, header + text.length);
    assert.equal(await readKubeconfigArchive([gzipSync(cut)]), text);
  });

  it("rejects an empty or invalid archive", async () => {
    await assert.rejects(readKubeconfigArchive([gzipSync(Buffer.alloc(1024))]), /contains no file/);
    await assert.rejects(readKubeconfigArchive([Buffer.from("text")]));
  });
});
