import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type {
  S3Setting,
  ServerSideEncryption,
} from "../../../../../provider/model/backup-settings";
import {
  describeObject,
  openBucket,
  s3Limits,
} from "../../../../../provider/backup/stores/open-bucket";
import { sendRequest } from "../../../../../provider/backup/stores/explain-s3-failure";
import { type BackupStore, StoreError } from "../../../../../provider/backup/ports";
import { openS3Store } from "../../../../../provider/backup/stores/s3-store";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { contentOf } from "../support";
import { digestOf } from "../../../../../provider/backup/content";
import { type ProxyFault, type SeenRequest, startFaultProxy } from "./fault-proxy";
import { settingOf } from "./s3-server";
import { type PlainS3, type Refusal, startPlainS3 } from "./plain-s3";

// Names under .invalid never resolve (RFC 2606).
const setting = settingOf({ endpoint: "https://s3.invalid" });
const regionVariables = ["AWS_REGION", "AWS_DEFAULT_REGION", "AWS_CONFIG_FILE", "AWS_PROFILE"];

async function withoutRegion(test: () => Promise<void>): Promise<void> {
  const before = regionVariables.map((name) => [name, process.env[name]] as const);
  for (const name of regionVariables) Reflect.deleteProperty(process.env, name);
  process.env["AWS_CONFIG_FILE"] = "/dev/null";
  try {
    await test();
  } finally {
    for (const [name, value] of before) {
      if (value === undefined) Reflect.deleteProperty(process.env, name);
      if (value !== undefined) process.env[name] = value;
    }
  }
}

describe("openBucket", () => {
  const reasons = [
    ["s3.example.com", /endpoint .*not a URL.* https:\/\/s3\.example\.com\./],
    ["https://key:secret@s3.example.com", /endpoint .*credentials/],
    ["https://s3.example.com/?sig=secret", /endpoint .*query string/],
    ["ftp://s3.example.com", /endpoint .*https:\/\/ or http:\/\//],
  ] as const;
  for (const [endpoint, expected] of reasons) {
    it(`rejects the endpoint ${endpoint}`, async () => {
      await assert.rejects(openBucket({ ...setting, endpoint }, {}), (error: unknown) => {
        assert.ok(error instanceof UpgradeError && error.code === "BACKUP_STORE_UNUSABLE");
        assert.match(error.message, expected);
        return !error.message.includes("secret");
      });
    });
  }

  it("uses the configured region", async () => {
    const bucket = await openBucket({ ...setting, region: "eu-west-1" }, {});
    assert.equal(await bucket.client.config.region(), "eu-west-1");
    assert.equal(bucket.client.config.forcePathStyle, true);
    assert.equal(bucket.place, "s3://backups/clusters/demo");
  });

  it("prefers the SDK's region to the fallback for custom endpoints", async () => {
    await withoutRegion(async () => {
      const unset = { ...setting, region: undefined };
      assert.equal(await (await openBucket(unset, {})).client.config.region(), "us-east-1");
      process.env["AWS_REGION"] = "eu-north-1";
      assert.equal(await (await openBucket(unset, {})).client.config.region(), "eu-north-1");
    });
  });

  it("times out while loading credentials", async () => {
    const limits = { ...s3Limits, credentialsMs: 1 };
    const credentials = () => new Promise<never>(() => undefined);
    const { client, sdk } = await openBucket(setting, { limits, credentials });
    const request = () => client.send(new sdk.ListBucketsCommand({}));
    await assert.rejects(sendRequest("s3://backups", request), /credentials timed out/);
  });

  it("uses HTTPS_PROXY, and names it in errors", async () => {
    const tunnels: string[] = [];
    const proxy = createServer().on("connect", ({ url = "" }, socket) => {
      tunnels.push(url);
      socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n");
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    const { port } = proxy.address() as AddressInfo;
    const variables = {
      HTTPS_PROXY: `http://127.0.0.1:${String(port)}`,
      NO_PROXY: "direct.invalid",
    };
    const limits = { ...s3Limits, attempts: 1, connectMs: 1_000 };
    const credentials = { accessKeyId: "key", secretAccessKey: "secret-key" };
    const { client, sdk } = await openBucket(setting, { limits, credentials, variables });
    const request = () => client.send(new sdk.ListBucketsCommand({}));
    await assert.rejects(
      sendRequest("s3://b", request),
      /through the proxy in HTTPS_PROXY\. Correct/,
    );
    assert.deepEqual(tunnels, ["s3.invalid:443"]);
    client.destroy();
    proxy.close();
  });

  it("requires a region for AWS", async () => {
    await withoutRegion(async () => {
      const unset = { ...setting, region: undefined, endpoint: undefined };
      await assert.rejects(openBucket(unset, {}), (error: unknown) => {
        assert.ok(error instanceof UpgradeError && error.code === "BACKUP_STORE_UNUSABLE");
        return error.message.includes("no region is set");
      });
    });
  });
});

describe("describeObject", () => {
  const described = (changed: Partial<S3Setting>) =>
    describeObject({ setting: { ...setting, ...changed } }, "a");

  it("prepends the prefix, if any", () => {
    assert.deepEqual(described({}), {
      Bucket: "backups",
      Key: "clusters/demo/a",
      ContentType: "application/octet-stream",
    });
    assert.equal(described({ prefix: "" }).Key, "a");
  });

  it("requests the configured server-side encryption", () => {
    const encryptionOf = (serverSideEncryption: ServerSideEncryption) => {
      const { ServerSideEncryption, SSEKMSKeyId } = described({ serverSideEncryption });
      return [ServerSideEncryption, SSEKMSKeyId];
    };
    assert.deepEqual(encryptionOf({ kind: "s3" }), ["AES256", undefined]);
    assert.deepEqual(encryptionOf({ kind: "kms", keyId: "k" }), ["aws:kms", "k"]);
    assert.deepEqual(encryptionOf({ kind: "kms", keyId: undefined }), ["aws:kms", undefined]);
  });
});

describe("a store that accepts connections but never responds", () => {
  const limits = { ...s3Limits, connectMs: 1_000, idleMs: 300, responseMs: 1_000, attempts: 2 };
  const nothing: ProxyFault = { kind: "answer", status: 200, body: "<ListBucketResult/>" };
  const begun: ProxyFault = {
    kind: "answer",
    status: 200,
    body: "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
  };
  const silent = /: the request timed out\. Check the network/;

  const withStalledStore = async (
    faultFor: (request: SeenRequest) => ProxyFault | undefined,
    call: (store: BackupStore) => Promise<unknown>,
  ) => {
    const proxy = await startFaultProxy(
      { endpoint: "" },
      (request) => faultFor(request) ?? { kind: "silence" },
    );
    const credentials = { accessKeyId: "key", secretAccessKey: "secret-key" };
    const clock = { ...systemClock, sleep: () => Promise.resolve() };
    const store = await openS3Store(settingOf(proxy), { credentials, limits, clock });
    try {
      await call(store);
    } finally {
      await store.close();
      await proxy.close();
    }
  };

  const calls: Readonly<Record<string, (store: BackupStore) => Promise<unknown>>> = {
    assertWritable: (store) => store.assertWritable(),
    write: (store) => store.write("a", contentOf(10), {}),
    read: (store) => digestOf(store.read("a")),
    list: (store) => store.list(),
    remove: (store) => store.remove("a"),
  };
  for (const [name, call] of Object.entries(calls)) {
    it(`makes ${name} time out`, async () => {
      await assert.rejects(
        withStalledStore(() => undefined, call),
        silent,
      );
    });
  }

  it("makes single and multipart uploads time out", async () => {
    for (const size of [10, 30_000_000]) {
      const faultFor = ({ method, url }: SeenRequest) => {
        if (url.includes("list-type=2")) return nothing;
        return method === "POST" ? begun : undefined;
      };
      const write = (store: BackupStore) => store.write("a", contentOf(size), {});
      await assert.rejects(withStalledStore(faultFor, write), silent);
    }
  });
});

const credentials = { accessKeyId: "key", secretAccessKey: "secret-key" };
const limits = { ...s3Limits, connectMs: 10_000, idleMs: 10_000, responseMs: 60_000, attempts: 1 };

const refusals: Readonly<Record<string, Refusal>> = {
  "Backblaze B2": {
    status: 400,
    code: "InvalidArgument",
    message: (header) => `Unsupported header '${header}' received for this API call.`,
  },
  "Cloudflare R2": {
    status: 501,
    code: "NotImplemented",
    message: (header) => `Header '${header}' with value 'x' not implemented`,
  },
  "a store that leaves them out of the signature": {
    status: 403,
    code: "SignatureDoesNotMatch",
    message: () => "The request signature does not match.",
  },
};

describe("compatibility fallbacks", function () {
  const open = ({ endpoint }: PlainS3) =>
    openS3Store(settingOf({ endpoint }), { credentials, limits, clock: systemClock });

  for (const [who, refusal] of Object.entries(refusals)) {
    it(`stores backups if ${who} rejects the checksum headers`, async () => {
      const server = await startPlainS3(refusal);
      try {
        const store = await open(server);
        await store.assertWritable();
        assert.equal(server.refused.length, 1, "only the first request is rejected");
        const size = 6_000_000;
        await store.write("in-parts", contentOf(size), { size });
        await store.write("single", contentOf(10), { size: 10 });
        assert.deepEqual(await digestOf(store.read("in-parts")), await digestOf(contentOf(size)));
        assert.equal(server.refused.length, 1);
        assert.deepEqual(server.unproven, [], "Content-MD5 replaces the checksum");
        const reader = await open(server);
        assert.deepEqual(await digestOf(reader.read("single")), await digestOf(contentOf(10)));
        await Promise.all([store.close(), reader.close()]);
      } finally {
        await server.close();
      }
    });
  }

  it("reads a multipart object whose checksum looks like that of a whole object", async () => {
    const server = await startPlainS3({ headers: /^$/, status: 400, code: "", message: () => "" });
    const store = await open(server);
    try {
      const size = 6_000_000;
      await store.write("in-parts", contentOf(size), { size });
      assert.deepEqual(await digestOf(store.read("in-parts")), await digestOf(contentOf(size)));
    } finally {
      await store.close();
      await server.close();
    }
  });

  it("writes unconditionally if conditional writes are unsupported", async () => {
    const server = await startPlainS3({
      headers: /^if-none-match$/,
      status: 501,
      code: "NotImplemented",
      message: (header) => `${header} is not implemented`,
    });
    const store = await open(server);
    for (const size of [10, 6_000_000]) {
      await store.write(`a-${size.toString()}`, contentOf(size), {});
      const read = await digestOf(store.read(`a-${size.toString()}`));
      assert.deepEqual(read, await digestOf(contentOf(size)));
    }
    assert.ok(server.refused.length > 0);
    await store.close();
    await server.close();
  });

  it("does not fall back on corrupt content or other errors", async () => {
    for (const [status, code, expected] of [
      [400, "BadDigest", "The x-amz-checksum-crc32 that you sent did not match."],
      [403, "AccessDenied", "Access Denied"],
    ] as const) {
      const server = await startPlainS3({ status, code, message: () => expected });
      const store = await open(server);
      await assert.rejects(store.assertWritable(), StoreError);
      assert.equal(server.refused.length, 1);
      await store.close();
      await server.close();
    }
  });
});
