import assert from "node:assert/strict";
import type { S3Setting } from "../../../../../provider/model/backup-settings";
import { openBucket } from "../../../../../provider/backup/stores/open-bucket";
import { readObject, writeObject } from "../../../../../provider/backup/stores/bucket-objects";
import { contentOf, textOf } from "../support";
import { digestOf } from "../../../../../provider/backup/content";
import {
  type FaultProxy,
  type ProxyFault,
  shortLimits,
  s3Error,
  type SeenRequest,
  startFaultProxy,
} from "./fault-proxy";
import { useRealS3 } from "./real-bucket";

const size = 12_000_000;

describe("readObject", function () {
  const s3 = useRealS3();
  let setting: S3Setting;
  let proxies: FaultProxy[];
  let pauses: number[];

  before(async () => {
    setting = await s3.server().newBucket();
    await (await s3.open(setting)).write("a", contentOf(size), {});
  });

  beforeEach(() => {
    proxies = [];
    pauses = [];
  });

  afterEach(async () => {
    for (const proxy of proxies) await proxy.close();
  });

  const readThrough = async (
    faultFor: (request: SeenRequest) => ProxyFault | undefined,
    signal?: AbortSignal,
  ) => {
    const proxy = await startFaultProxy(s3.server(), faultFor);
    proxies.push(proxy);
    const { credentials } = s3.server();
    const bucket = await openBucket(
      { ...setting, endpoint: proxy.endpoint },
      { credentials, limits: shortLimits },
    );
    const clock = {
      now: () => 0,
      sleep: (ms: number) => {
        pauses.push(ms);
        return Promise.resolve();
      },
    };
    const chunks = readObject(bucket, "a", { clock, signal });
    return { proxy, chunks };
  };

  const ranges = (proxy: FaultProxy) => proxy.seen.map(({ headers }) => headers.range);

  for (const kind of ["cut", "stuck"] as const) {
    it(`resumes after the connection is ${kind}`, async () => {
      let requests = 0;
      const { proxy, chunks } = await readThrough(() =>
        requests++ < 2 ? { kind, after: 3_000_000 } : undefined,
      );
      assert.deepEqual(await digestOf(chunks), await digestOf(contentOf(size)));
      const [first, second, third] = ranges(proxy);
      assert.equal(first, undefined);
      assert.match(second ?? "", /^bytes=[1-9]\d*-$/);
      assert.match(third ?? "", /^bytes=[1-9]\d*-$/);
      assert.equal(requests, 3);
      assert.deepEqual(pauses, [500, 500]);
    });
  }

  it("gives up with an explanation if the store makes no progress", async () => {
    const { chunks } = await readThrough(() => ({ kind: "cut", after: 10 }));
    await assert.rejects(digestOf(chunks), {
      name: "StoreError",
      message: new RegExp(`^s3://${setting.bucket}/clusters/demo/a: .*ECONNRESET.*network`),
    });
    assert.deepEqual(pauses, [500, 1_000, 2_000, 4_000]);
  });

  it("fails if the object is replaced between requests", async () => {
    const own = await s3.server().newBucket();
    const store = await s3.open(own);
    await store.write("a", contentOf(size), {});
    const shared = setting;
    setting = own;
    try {
      let requests = 0;
      const { chunks } = await readThrough(() =>
        requests++ === 0 ? { kind: "cut", after: 3_000_000 } : undefined,
      );
      const first = await chunks.next();
      assert.equal(first.done, false);
      await store.remove("a");
      await store.write("a", contentOf(size, "b"), {});
      await assert.rejects(digestOf(chunks), /PreconditionFailed \(HTTP 412\)/);
    } finally {
      setting = shared;
    }
  });

  it("rejects a response that ignores the range", async () => {
    let requests = 0;
    const { chunks } = await readThrough(() =>
      requests++ === 0
        ? { kind: "cut", after: 3_000_000 }
        : { kind: "answer", status: 200, body: "from the beginning" },
    );
    await assert.rejects(digestOf(chunks), /range requests/);
  });

  it("stops immediately if aborted while stalled", async () => {
    const controller = new AbortController();
    const { chunks } = await readThrough(
      () => ({ kind: "stuck", after: 100_000 }),
      controller.signal,
    );
    const reading = digestOf(chunks);
    controller.abort(new Error("stopped"));
    await assert.rejects(reading, /^Error: stopped$/);
    assert.deepEqual(pauses, []);
  });
});

const mebibyte = 1_048_576;

describe("writeObject", function () {
  const s3 = useRealS3();

  it("rejects an existing name", async () => {
    const store = await s3.open(await s3.server().newBucket());
    await store.write("a", contentOf(10), {});
    await store.write("ab", contentOf(10), {});
    const refusal = {
      name: "StoreError",
      message: new RegExp(`^${store.place}/a: .*already exists`),
    };
    await assert.rejects(store.write("a", contentOf(20), {}), refusal);
    assert.deepEqual(await digestOf(store.read("a")), await digestOf(contentOf(10)));
  });

  it("rejects a name that another writer takes meanwhile, and leaves no parts", async () => {
    const setting = await s3.server().newBucket();
    const store = await s3.open(setting);
    for (const size of [10, 20 * mebibyte]) {
      const name = `a-${size.toString()}`;
      const overtaken = async function* () {
        await store.write(name, contentOf(5), {});
        yield* contentOf(size);
      };
      await assert.rejects(store.write(name, overtaken(), {}), /already exists/);
      assert.deepEqual(await digestOf(store.read(name)), await digestOf(contentOf(5)));
    }
    assert.deepEqual(await s3.uploadsIn(setting), []);
  });

  it("leaves no object or parts after an aborted, failed or short write", async () => {
    const setting = await s3.server().newBucket();
    const store = await s3.open(setting);
    for (const size of [10, 30 * mebibyte]) {
      const controller = new AbortController();
      const aborting = async function* () {
        yield* contentOf(size);
        controller.abort(new Error("stopped"));
        await new Promise(() => undefined);
      };
      const broken = async function* () {
        yield* contentOf(size);
        throw new Error("the member went away");
      };
      const { signal } = controller;
      await assert.rejects(store.write("a", aborting(), { signal }), /^Error: stopped$/);
      await assert.rejects(store.write("a", broken(), {}), /^Error: the member went away$/);
      await assert.rejects(store.write("a", contentOf(size), { size: size + 1 }), /instead of/);
    }
    assert.deepEqual(await s3.keysIn(setting), []);
    assert.deepEqual(await s3.uploadsIn(setting), []);
  });

  it("starts nothing once aborted", async () => {
    const setting = await s3.server().newBucket();
    const store = await s3.open(setting);
    await store.write("a", contentOf(10), {});
    const signal = AbortSignal.abort(new Error("stopped"));
    await assert.rejects(store.write("b", contentOf(10), { signal }), /^Error: stopped$/);
    await assert.rejects(textOf(store.read("a", { signal })), /^Error: stopped$/);
    assert.deepEqual(await s3.keysIn(setting), ["clusters/demo/a"]);
  });

  const isCompletion = ({ method, url }: SeenRequest) =>
    method === "POST" && url.includes("uploadId=");
  for (const [size, isLast] of [
    [10, ({ method }: SeenRequest) => method === "PUT"],
    [20 * mebibyte, isCompletion],
  ] as const) {
    it(`recognizes its own object of ${size.toString()} bytes after a lost response`, async () => {
      const setting = await s3.server().newBucket();
      let losses = 0;
      const proxy = await startFaultProxy(s3.server(), (request) =>
        isLast(request) && losses++ === 0 ? { kind: "lost" } : undefined,
      );
      const store = await s3.open({ ...setting, endpoint: proxy.endpoint });
      await store.write("a", contentOf(size), {});
      assert.ok(losses >= 1);
      assert.deepEqual(await digestOf(store.read("a")), await digestOf(contentOf(size)));
      await proxy.close();
    });
  }

  it("recognizes its own object if a lost response had completed the upload", async () => {
    const setting = await s3.server().newBucket();
    let completions = 0;
    const proxy = await startFaultProxy(s3.server(), (request) => {
      if (!isCompletion(request)) return undefined;
      return completions++ === 0 ? { kind: "lost" } : s3Error(404, "NoSuchUpload");
    });
    const store = await s3.open({ ...setting, endpoint: proxy.endpoint });
    const size = 20 * mebibyte;
    await store.write("a", contentOf(size), {});
    assert.equal(completions, 2);
    assert.deepEqual(await digestOf(store.read("a")), await digestOf(contentOf(size)));
    await proxy.close();
  });

  it("leaves nothing in a store that fills up or denies access", async () => {
    const setting = await s3.server().newBucket();
    const responses = [
      [s3Error(507, "InsufficientStorage"), /the store is full\. Free space there/],
      [s3Error(403, "QuotaExceeded"), /the store is full\. Free space there/],
      [s3Error(403, "AccessDenied"), /access is denied\. Grant/],
      [s3Error(400, "ExpiredToken"), /the credentials have expired\. Renew them/],
    ] as const;
    for (const [response, pattern] of responses) {
      for (const isRefused of [
        ({ url }: SeenRequest) => url.includes("partNumber=2&"),
        isCompletion,
      ]) {
        const proxy = await startFaultProxy(s3.server(), (request) =>
          isRefused(request) ? response : undefined,
        );
        const store = await s3.open({ ...setting, endpoint: proxy.endpoint });
        await assert.rejects(store.write("a", contentOf(20 * mebibyte), {}), pattern);
        await proxy.close();
      }
    }
    assert.deepEqual(await s3.keysIn(setting), []);
    assert.deepEqual(await s3.uploadsIn(setting), []);
  });

  it("applies backpressure and times out if the store stops responding", async () => {
    const setting = await s3.server().newBucket();
    const proxy = await startFaultProxy(s3.server(), ({ url }) =>
      url.includes("partNumber=") ? { kind: "silence" } : undefined,
    );
    const { credentials } = s3.server();
    const limits = { ...shortLimits, idleMs: 1_000 };
    const bucket = await openBucket(
      { ...setting, endpoint: proxy.endpoint },
      { credentials, limits },
    );
    const passing = counted(contentOf(100 * mebibyte));
    await assert.rejects(
      writeObject(bucket, "a", passing.content, {}),
      /the request timed out\. Check the network/,
    );
    assert.ok(passing.bytes() <= 25 * mebibyte, passing.bytes().toString());
    assert.deepEqual(await s3.uploadsIn(setting), []);
    await proxy.close();
  });

  it("stops at the first failed part", async () => {
    const setting = await s3.server().newBucket();
    const proxy = await startFaultProxy(s3.server(), ({ url }) =>
      url.includes("partNumber=3&") ? s3Error(403, "AccessDenied") : undefined,
    );
    const store = await s3.open({ ...setting, endpoint: proxy.endpoint });
    const passing = counted(contentOf(200 * mebibyte));
    await assert.rejects(store.write("a", passing.content, {}), /access is denied/);
    assert.ok(passing.bytes() < 100 * mebibyte, passing.bytes().toString());
    assert.deepEqual(await s3.uploadsIn(setting), []);
    await proxy.close();
  });

  it("stops immediately if aborted while the store is unresponsive", async () => {
    const setting = await s3.server().newBucket();
    const controller = new AbortController();
    const proxy = await startFaultProxy(s3.server(), ({ url }) => {
      if (!url.includes("partNumber=2&")) return undefined;
      setTimeout(() => {
        controller.abort(new Error("stopped"));
      }, 100);
      return { kind: "silence" };
    });
    const store = await s3.open({ ...setting, endpoint: proxy.endpoint });
    const { signal } = controller;
    const begun = Date.now();
    await assert.rejects(
      store.write("a", contentOf(60 * mebibyte), { signal }),
      /^Error: stopped$/,
    );
    assert.ok(Date.now() - begun < 30_000);
    assert.deepEqual(await s3.uploadsIn(setting), []);
    await proxy.close();
  });
});

/** Passes content through and counts the bytes consumed. */
function counted(content: AsyncIterable<Uint8Array>) {
  let bytes = 0;
  const passing = async function* () {
    for await (const chunk of content) {
      bytes += chunk.length;
      yield chunk;
    }
  };
  return { content: passing(), bytes: () => bytes };
}
