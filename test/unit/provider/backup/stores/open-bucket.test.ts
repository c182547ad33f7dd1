import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type { S3Setting, ServerSideEncryption } from "../../../../../provider/backup/settings";
import {
  describeObject,
  openBucket,
  s3Limits,
} from "../../../../../provider/backup/stores/open-bucket";
import { ask } from "../../../../../provider/backup/stores/explain-s3-failure";
import { type BackupStore, StoreError } from "../../../../../provider/backup/ports";
import { openS3Store } from "../../../../../provider/backup/stores/s3-store";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { contentOf } from "../support";
import { tallyOf } from "../../../../../provider/backup/content";
import { type Degradation, type SeenRequest, startHostileProxy } from "./hostile-proxy";
import { settingOf } from "./s3-server";
import { type PlainS3, type Refusal, startPlainS3 } from "./plain-s3";

// No host can have a name below .invalid (RFC 2606).
const setting = settingOf({ endpoint: "https://s3.invalid" });
const told = ["AWS_REGION", "AWS_DEFAULT_REGION", "AWS_CONFIG_FILE", "AWS_PROFILE"];

async function withoutRegion(test: () => Promise<void>): Promise<void> {
  const before = told.map((name) => [name, process.env[name]] as const);
  for (const name of told) Reflect.deleteProperty(process.env, name);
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
    ["s3.example.com", /the endpoint is no URL such as https:\/\/s3\.example\.com\./],
    ["https://key:secret@s3.example.com", /the endpoint holds credentials or a query\./],
    ["https://s3.example.com/?sig=secret", /the endpoint holds credentials or a query\./],
    ["ftp://s3.example.com", /the endpoint begins neither with https:\/\/ nor with http:\/\/\./],
  ] as const;
  for (const [endpoint, words] of reasons) {
    it(`refuses an endpoint of which ${words.source}`, async () => {
      await assert.rejects(openBucket({ ...setting, endpoint }, {}), (error: unknown) => {
        assert.ok(error instanceof UpgradeError && error.code === "BACKUP_STORE_UNUSABLE");
        assert.match(error.message, words);
        return !error.message.includes("secret");
      });
    });
  }

  it("takes the region that is set, and asks nobody", async () => {
    const bucket = await openBucket({ ...setting, region: "eu-west-1" }, {});
    assert.equal(await bucket.client.config.region(), "eu-west-1");
    assert.equal(bucket.client.config.forcePathStyle, true);
    assert.equal(bucket.place, "s3://backups/clusters/demo");
  });

  it("takes the region of the chain before one that an endpoint of its own would do with", async () => {
    await withoutRegion(async () => {
      const unset = { ...setting, region: undefined };
      assert.equal(await (await openBucket(unset, {})).client.config.region(), "us-east-1");
      process.env["AWS_REGION"] = "eu-north-1";
      assert.equal(await (await openBucket(unset, {})).client.config.region(), "eu-north-1");
    });
  });

  it("does not wait for ever for credentials", async () => {
    const limits = { ...s3Limits, credentialsMs: 1 };
    const credentials = () => new Promise<never>(() => undefined);
    const { client, sdk } = await openBucket(setting, { limits, credentials });
    const request = () => client.send(new sdk.ListBucketsCommand({}));
    await assert.rejects(ask("s3://backups", request), /no credentials came in time\. See/);
  });

  it("goes by the proxy that talosctl would take, and names it where it does not help", async () => {
    const asked: string[] = [];
    const proxy = createServer().on("connect", ({ url = "" }, socket) => {
      asked.push(url);
      socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n");
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    const { port } = proxy.address() as AddressInfo;
    const variables = {
      HTTPS_PROXY: `http://127.0.0.1:${String(port)}`,
      NO_PROXY: "direct.invalid",
    };
    const limits = { ...s3Limits, attempts: 1, connectMs: 1_000 };
    const credentials = { accessKeyId: "key", secretAccessKey: "not-told" };
    const { client, sdk } = await openBucket(setting, { limits, credentials, variables });
    const request = () => client.send(new sdk.ListBucketsCommand({}));
    await assert.rejects(
      ask("s3://b", request),
      /HTTPS_PROXY does not lead to the store\. Correct/,
    );
    assert.deepEqual(asked, ["s3.invalid:443"]);
    client.destroy();
    proxy.close();
  });

  it("wants a region of AWS itself", async () => {
    await withoutRegion(async () => {
      const unset = { ...setting, region: undefined, endpoint: undefined };
      await assert.rejects(openBucket(unset, {}), (error: unknown) => {
        assert.ok(error instanceof UpgradeError && error.code === "BACKUP_STORE_UNUSABLE");
        return error.message.includes("neither AWS_REGION nor the profile names one");
      });
    });
  });
});

describe("describeObject", () => {
  const described = (changed: Partial<S3Setting>) =>
    describeObject({ setting: { ...setting, ...changed } }, "a");

  it("puts the prefix before the name, where there is one", () => {
    assert.deepEqual(described({}), {
      Bucket: "backups",
      Key: "clusters/demo/a",
      ContentType: "application/octet-stream",
    });
    assert.equal(described({ prefix: "" }).Key, "a");
  });

  it("asks for the encryption that is wanted", () => {
    const encryptionOf = (serverSideEncryption: ServerSideEncryption) => {
      const { ServerSideEncryption, SSEKMSKeyId } = described({ serverSideEncryption });
      return [ServerSideEncryption, SSEKMSKeyId];
    };
    assert.deepEqual(encryptionOf({ kind: "s3" }), ["AES256", undefined]);
    assert.deepEqual(encryptionOf({ kind: "kms", keyId: "k" }), ["aws:kms", "k"]);
    assert.deepEqual(encryptionOf({ kind: "kms", keyId: undefined }), ["aws:kms", undefined]);
  });
});

describe("a store that accepts connections and falls silent", () => {
  const limits = { ...s3Limits, connectMs: 1_000, idleMs: 300, answerMs: 1_000, attempts: 2 };
  const nothing: Degradation = { kind: "answer", status: 200, body: "<ListBucketResult/>" };
  const begun: Degradation = {
    kind: "answer",
    status: 200,
    body: "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
  };
  const silent = /: the store did not answer in time\. Check the network/;

  const asked = async (
    degradationOf: (request: SeenRequest) => Degradation | undefined,
    call: (store: BackupStore) => Promise<unknown>,
  ) => {
    const proxy = await startHostileProxy(
      { endpoint: "" },
      (request) => degradationOf(request) ?? { kind: "silence" },
    );
    const credentials = { accessKeyId: "key", secretAccessKey: "not-told" };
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
    read: (store) => tallyOf(store.read("a")),
    list: (store) => store.list(),
    remove: (store) => store.remove("a"),
  };
  for (const [name, call] of Object.entries(calls)) {
    it(`is given up by ${name}`, async () => {
      await assert.rejects(
        asked(() => undefined, call),
        silent,
      );
    });
  }

  it("is given up while it is written to, in one request or in parts", async () => {
    for (const size of [10, 30_000_000]) {
      const degradationOf = ({ method, url }: SeenRequest) => {
        if (url.includes("list-type=2")) return nothing;
        return method === "POST" ? begun : undefined;
      };
      const write = (store: BackupStore) => store.write("a", contentOf(size), {});
      await assert.rejects(asked(degradationOf, write), silent);
    }
  });
});

const credentials = { accessKeyId: "key", secretAccessKey: "not-told" };
const limits = { ...s3Limits, connectMs: 10_000, idleMs: 10_000, answerMs: 60_000, attempts: 1 };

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

describe("doWithoutNewerFeatures", function () {
  const open = ({ endpoint }: PlainS3) =>
    openS3Store(settingOf({ endpoint }), { credentials, limits, clock: systemClock });

  for (const [who, refusal] of Object.entries(refusals)) {
    it(`keeps backups where ${who} refuses the checksum headers`, async () => {
      const server = await startPlainS3(refusal);
      try {
        const store = await open(server);
        await store.assertWritable();
        assert.equal(server.refused.length, 1, "it is told once");
        const size = 6_000_000;
        await store.write("in-parts", contentOf(size), { size });
        await store.write("whole", contentOf(10), { size: 10 });
        assert.deepEqual(await tallyOf(store.read("in-parts")), await tallyOf(contentOf(size)));
        assert.equal(server.refused.length, 1);
        assert.deepEqual(server.unproven, [], "the MD5 stands for the checksum");
        const reader = await open(server);
        assert.deepEqual(await tallyOf(reader.read("whole")), await tallyOf(contentOf(10)));
        await Promise.all([store.close(), reader.close()]);
      } finally {
        await server.close();
      }
    });
  }

  it("writes without a condition where the store knows none", async () => {
    const server = await startPlainS3({
      headers: /^if-none-match$/,
      status: 501,
      code: "NotImplemented",
      message: (header) => `${header} is not implemented`,
    });
    const store = await open(server);
    for (const size of [10, 6_000_000]) {
      await store.write(`a-${size.toString()}`, contentOf(size), {});
      const read = await tallyOf(store.read(`a-${size.toString()}`));
      assert.deepEqual(read, await tallyOf(contentOf(size)));
    }
    assert.ok(server.refused.length > 0);
    await store.close();
    await server.close();
  });

  it("takes damaged content and other refusals for what they are", async () => {
    for (const [status, code, words] of [
      [400, "BadDigest", "The x-amz-checksum-crc32 that you sent did not match."],
      [403, "AccessDenied", "Access Denied"],
    ] as const) {
      const server = await startPlainS3({ status, code, message: () => words });
      const store = await open(server);
      await assert.rejects(store.assertWritable(), StoreError);
      assert.equal(server.refused.length, 1);
      await store.close();
      await server.close();
    }
  });
});
