import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import {
  CreateMultipartUploadCommand,
  GetBucketVersioningCommand,
  ListObjectVersionsCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  PutObjectLegalHoldCommand,
  PutObjectRetentionCommand,
} from "@aws-sdk/client-s3";
import { StoreError } from "../../../../../provider/backup/ports";
import { assertWritable, openS3Store } from "../../../../../provider/backup/stores/s3-store";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import type { S3Setting } from "../../../../../provider/model/backup-settings";
import { openBucket } from "../../../../../provider/backup/stores/open-bucket";
import { contentOf, textOf } from "../support";
import { digestOf } from "../../../../../provider/backup/content";
import { assertLike } from "../../../../support/assert-like";
import { type ProxyFault, shortLimits, s3Error, startFaultProxy } from "./fault-proxy";
import { useRealS3 } from "./real-bucket";
import type { S3Server } from "./s3-server";

const mebibyte = 1_048_576;
const dayMs = 86_400_000;

describe("openS3Store", function () {
  const s3 = useRealS3();

  it("round-trips and lists a 40 MiB multipart upload", async () => {
    const setting = await s3.server().newBucket();
    const store = await s3.open(setting);
    const size = 40 * mebibyte + 1;
    assert.deepEqual(await store.list(), []);
    await store.assertWritable();
    await store.write("a.snapshot", contentOf(size), { size });
    await store.write("a.json", contentOf(10), {});
    await store.write("empty", contentOf(0), {});
    assert.deepEqual(await digestOf(store.read("a.snapshot")), await digestOf(contentOf(size)));
    assert.deepEqual(await digestOf(store.read("empty")), await digestOf(contentOf(0)));
    const listed = await store.list();
    assert.deepEqual(
      listed.map(({ name, size }) => [name, size]),
      [
        ["a.json", 10],
        ["a.snapshot", size],
        ["empty", 0],
      ],
    );
    const ago = Date.now() - (listed[0]?.modified ?? 0);
    assert.ok(Math.abs(ago) < 60_000, `written ${ago.toString()} ms ago`);
    assert.deepEqual(await s3.keysIn(setting), [
      "clusters/demo/a.json",
      "clusters/demo/a.snapshot",
      "clusters/demo/empty",
    ]);
    await store.close();
  });

  it("is identified by its URL", async () => {
    const setting = await s3.server().newBucket({ prefix: "" });
    const store = await s3.open(setting);
    assert.equal(store.place, `s3://${setting.bucket}`);
    assert.equal(store.placeOf("a"), `s3://${setting.bucket}/a`);
    await store.write("a", contentOf(1), {});
    assert.deepEqual(await s3.keysIn(setting), ["a"]);
    await assert.rejects(store.write("b/c", contentOf(1), {}), StoreError);
  });

  it("explains a wrong bucket, region, file or credentials", async () => {
    const setting = await s3.server().newBucket();
    const elsewhere = await s3.open({ ...setting, bucket: "not-there" });
    await assert.rejects(elsewhere.assertWritable(), {
      name: "StoreError",
      message: /^s3:\/\/not-there\/clusters\/demo: the bucket does not exist\. Create/,
    });
    const far = await s3.open({ ...setting, region: "eu-west-1" });
    await assert.rejects(far.list(), /another region: us-east-1\. Set region/);
    const store = await s3.open(setting);
    await assert.rejects(
      textOf(store.read("a")),
      /demo\/a: the file does not exist\. Check whether/,
    );
    const secretAccessKey = "a-secret-that-is-wrong";
    const credentials = { ...s3.server().credentials, secretAccessKey };
    const stranger = await openS3Store(setting, { credentials, clock: systemClock });
    await assert.rejects(stranger.write("a", contentOf(1), {}), (error: Error) => {
      assert.match(error.message, /rejected the credentials \(SignatureDoesNotMatch\)/);
      assert.ok(!error.message.includes(secretAccessKey));
      return !error.message.includes(credentials.accessKeyId);
    });
  });

  it("paginates, and skips other prefixes and invalid names", async () => {
    const setting = await s3.server().newBucket();
    const names = Array.from({ length: 1_005 }, (_, index) => `f-${index.toString()}`);
    const others = ["clusters/demo/below/x", "clusters/demo-2/x", "clusters/demo/with space"];
    const keys = [...names.map((name) => `clusters/demo/${name}`), ...others];
    for (let from = 0; from < keys.length; from += 50) {
      const some = keys.slice(from, from + 50).map((Key) => ({ Bucket: setting.bucket, Key }));
      await Promise.all(
        some.map((input) => s3.server().client.send(new PutObjectCommand({ ...input, Body: "x" }))),
      );
    }
    const store = await s3.open(setting);
    assert.deepEqual(
      (await store.list()).map(({ name }) => name),
      names.toSorted(),
    );
  });
});

describe("remove", function () {
  const s3 = useRealS3();

  it("keeps earlier versions in a versioned bucket", async () => {
    const setting = await s3.server().newBucket();
    const { bucket: Bucket } = setting;
    const VersioningConfiguration = { Status: "Enabled" } as const;
    await s3
      .server()
      .client.send(new PutBucketVersioningCommand({ Bucket, VersioningConfiguration }));
    const versioning = await s3.server().client.send(new GetBucketVersioningCommand({ Bucket }));
    assert.equal(versioning.Status, "Enabled");
    const store = await s3.open(setting);
    await store.write("a", contentOf(10), {});
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    assert.deepEqual(await store.list(), []);
    await store.write("b", contentOf(20), {});
    const { Versions = [] } = await s3
      .server()
      .client.send(new ListObjectVersionsCommand({ Bucket }));
    assert.deepEqual(Versions.map(({ Size }) => Size).sort(), [10, 20]);
  });

  it("keeps objects under a lock or legal hold, and removes the rest", async () => {
    const setting = await s3.server().newBucket({ withLocks: true });
    const store = await s3.open(setting);
    for (const name of ["locked", "held", "free"]) await store.write(name, contentOf(10), {});
    const addressOf = (name: string) => ({
      Bucket: setting.bucket,
      Key: `clusters/demo/${name}`,
    });
    const until = new Date(Date.now() + dayMs);
    await s3.server().client.send(
      new PutObjectRetentionCommand({
        ...addressOf("locked"),
        Retention: { Mode: "GOVERNANCE", RetainUntilDate: until },
      }),
    );
    await s3
      .server()
      .client.send(
        new PutObjectLegalHoldCommand({ ...addressOf("held"), LegalHold: { Status: "ON" } }),
      );
    const locked = await store.remove("locked");
    assert.equal(locked.kind, "held");
    assert.match(locked.reason, /^it is locked in governance mode until 20\d\d-.*Z$/);
    assertLike(await store.remove("held"), {
      kind: "held",
      reason: "… legal hold",
    });
    assert.deepEqual(await store.remove("free"), { kind: "removed" });
    assert.deepEqual(await store.remove("never-there"), { kind: "removed" });
    const names = (await store.list()).map(({ name }) => name);
    assert.deepEqual(names, ["held", "locked"]);
    const later = await s3.open(setting, until.getTime());
    assert.deepEqual(await later.remove("locked"), { kind: "removed" });
  });

  it("distinguishes a lock reported on deletion from a missing permission", async () => {
    const setting = await s3.server().newBucket();
    await (await s3.open(setting)).write("a", contentOf(10), {});
    const responses = [
      s3Error(403, "AccessDenied", "Object is WORM protected and cannot be overwritten"),
      s3Error(403, "AccessDenied", "not authorized to perform: s3:DeleteObject on resource"),
    ];
    const proxy = await startFaultProxy(s3.server(), ({ method }) =>
      method === "DELETE" ? responses.shift() : undefined,
    );
    const store = await s3.open({ ...setting, endpoint: proxy.endpoint });
    const reason = "… locked";
    assertLike(await store.remove("a"), { kind: "held", reason });
    await assert.rejects(
      store.remove("a"),
      /demo\/a: access is denied \(s3:DeleteObject\)\. Grant/,
    );
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    await proxy.close();
  });
});

const limits = { ...shortLimits, attempts: 2 };

describe("assertWritable", function () {
  const s3 = useRealS3();

  /** Probes a bucket with a fault in every request of one method, and returns the number of such requests. */
  const tryWith = async (method: string, fault: ProxyFault): Promise<number> => {
    const setting = await s3.server().newBucket();
    const proxy = await startFaultProxy(s3.server(), (request) =>
      request.method === method ? fault : undefined,
    );
    const { credentials } = s3.server();
    const bucket = await openBucket(
      { ...setting, endpoint: proxy.endpoint },
      { credentials, limits },
    );
    try {
      await assertWritable(bucket, Date.now());
    } finally {
      bucket.client.destroy();
      await proxy.close();
    }
    return proxy.seen.filter((request) => request.method === method).length;
  };

  const scenarios: readonly (readonly [string, string, ProxyFault, RegExp])[] = [
    ["is read-only", "PUT", s3Error(403, "AccessDenied"), /: access is denied\. Grant /],
    ["is full", "PUT", s3Error(507, "InsufficientStorage"), /: the store is full\. Free space/],
    ["is over its quota", "PUT", s3Error(403, "QuotaExceeded"), /: the store is full\. Free/],
    [
      "finds the credentials expired",
      "PUT",
      s3Error(400, "ExpiredToken"),
      /: the credentials have expired\. Renew them/,
    ],
    [
      "deletes what was just written",
      "GET",
      s3Error(404, "NoSuchKey"),
      /: a test file disappeared.*Check the store/,
    ],
    [
      "returns another object",
      "GET",
      { kind: "answer", status: 200, body: "another" },
      /: a test file read back differently.*Check the store/,
    ],
    ["may be written but not read", "GET", s3Error(403, "AccessDenied"), /: access is denied\./],
    ["never responds", "PUT", { kind: "silence" }, /: the request timed out\. Check/],
    [
      "stays unavailable",
      "PUT",
      s3Error(503, "SlowDown"),
      /overloaded or unavailable \(SlowDown\)/,
    ],
  ];
  for (const [name, method, fault, pattern] of scenarios) {
    it(`rejects a store that ${name}`, async () => {
      await assert.rejects(tryWith(method, fault), (error: unknown) => {
        assert.ok(error instanceof StoreError);
        assert.match(error.message, /^s3:\/\/bucket-[0-9a-f]+\/clusters\/demo: /);
        assert.match(error.message, pattern);
        return true;
      });
    });
  }

  it("rejects a store that refuses connections", async () => {
    const { credentials } = s3.server();
    const bucket = await openBucket(await s3.server().newBucket(), { credentials, limits });
    const refused = Object.assign(new Error("connect ECONNREFUSED"), { code: "ECONNREFUSED" });
    bucket.client.config.requestHandler.handle = () => Promise.reject(refused);
    await assert.rejects(
      assertWritable(bucket, Date.now()),
      /: the store refused the connection\. Correct/,
    );
  });

  it("accepts a store that denies deletion", async () => {
    assert.equal(await tryWith("DELETE", s3Error(403, "AccessDenied")), 1);
  });

  it("leaves nothing", async () => {
    const setting = await s3.server().newBucket();
    await (await s3.open(setting)).assertWritable();
    assert.deepEqual(await s3.keysIn(setting), []);
  });

  it("aborts day-old uploads of killed processes, and no others", async () => {
    const setting = await s3.server().newBucket();
    await uploadAndDie(s3.server(), setting);
    assert.deepEqual(await s3.uploadsIn(setting), [
      "clusters/demo/demo-7-20261123T013000Z.snapshot",
    ]);
    assert.deepEqual(await s3.keysIn(setting), []);
    const others = [
      "clusters/demo/film.mp4",
      "clusters/demo/virtual-machine.snapshot",
      "clusters/other/demo-7-20261123T013000Z.snapshot",
    ];
    for (const Key of others) {
      const command = new CreateMultipartUploadCommand({ Bucket: setting.bucket, Key });
      await s3.server().client.send(command);
    }
    const all = ["clusters/demo/demo-7-20261123T013000Z.snapshot", ...others];
    await (await s3.open(setting, Date.now() + dayMs - 60_000)).assertWritable();
    assert.deepEqual((await s3.uploadsIn(setting)).toSorted(), all);
    await (await s3.open(setting, Date.now() + dayMs)).assertWritable();
    assert.deepEqual((await s3.uploadsIn(setting)).toSorted(), others);
  });

  it("tolerates a store that denies listing uploads", async () => {
    const setting = await s3.server().newBucket();
    const proxy = await startFaultProxy(s3.server(), ({ url }) =>
      /[?&]uploads\b/.test(url) ? s3Error(403, "AccessDenied") : undefined,
    );
    await (await s3.open({ ...setting, endpoint: proxy.endpoint })).assertWritable();
    assert.ok(proxy.seen.some(({ url }) => /[?&]uploads\b/.test(url)));
    await proxy.close();
  });

  async function bucketWithProbes() {
    const setting = await s3.server().newBucket();
    const names = [".write-probe-a", ".write-probe-b", ".other", "a.snapshot"];
    for (const name of names) {
      const Key = `clusters/demo/${name}`;
      const command = new PutObjectCommand({ Bucket: setting.bucket, Key, Body: "x" });
      await s3.server().client.send(command);
    }
    const left = async () => (await s3.keysIn(setting)).map((key) => key.slice(14)).toSorted();
    return { setting, names, left };
  }

  it("removes day-old probe files, and nothing else", async () => {
    const { setting, names, left } = await bucketWithProbes();
    await (await s3.open(setting, Date.now() + dayMs - 60_000)).assertWritable();
    assert.deepEqual(await left(), names.toSorted());
    await (await s3.open(setting, Date.now() + dayMs)).assertWritable();
    assert.deepEqual(await left(), [".other", "a.snapshot"]);
  });

  it("stops removing probe files once deletion is denied", async () => {
    const { setting, left } = await bucketWithProbes();
    const denied = (url: string) => /write-probe-[ab]\b/.test(url);
    const proxy = await startFaultProxy(s3.server(), ({ method, url }) =>
      method === "DELETE" && denied(url) ? s3Error(403, "AccessDenied") : undefined,
    );
    const store = await s3.open({ ...setting, endpoint: proxy.endpoint }, Date.now() + dayMs);
    await store.assertWritable();
    const deletions = proxy.seen.filter(({ method, url }) => method === "DELETE" && denied(url));
    assert.equal(deletions.length, 1);
    assert.equal((await left()).length, 4);
    await proxy.close();
  });
});

/** Uploads from a child process, and kills it while parts are in flight. */
async function uploadAndDie(server: S3Server, setting: S3Setting): Promise<void> {
  const script = join(__dirname, "upload-for-ever.js");
  const child = spawn(process.execPath, [script, JSON.stringify(setting)], {
    stdio: ["ignore", "pipe", "inherit"],
    env: {
      AWS_ACCESS_KEY_ID: server.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: server.credentials.secretAccessKey,
      AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: "true",
    },
  });
  const exit = once(child, "exit");
  await once(child.stdout, "data");
  child.kill("SIGKILL");
  await exit;
}
