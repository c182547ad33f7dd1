import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { HttpFailure } from "../../../../../provider/adapters/kubernetes/http-exchange";
import { Informer } from "../../../../../provider/adapters/kubernetes/informer";
import type {
  KubernetesClient,
  WatchEvent,
  WatchRequest,
} from "../../../../../provider/adapters/kubernetes/kubernetes-client";
import { readWithRetries } from "../../../../../provider/adapters/kubernetes/lazy-client";

const pod = (key: string, version: number) => {
  const [namespace, name] = key.split("/");
  return { metadata: { namespace, name, resourceVersion: String(version) } };
};

/** An informer whose server and clock the test controls. Its items read `name@version`. */
function open() {
  const server = { version: 5, items: [pod("a/one", 4), pod("b/two", 5)], lists: 0, isDown: false };
  const watches: (WatchRequest & { end: () => void; fail: (error: Error) => void })[] = [];
  const time = { now: 0, onSleep: (): void => undefined };
  const clock = {
    now: () => time.now,
    sleep: (ms: number) => ((time.now += ms), time.onSleep(), Promise.resolve()),
  };
  const client = {
    get: () => {
      server.lists += 1;
      if (server.isDown) return Promise.reject(new Error("ECONNREFUSED"));
      return Promise.resolve({
        items: server.items,
        metadata: { resourceVersion: `${server.version}` },
      });
    },
    watch: (request: WatchRequest) =>
      new Promise<void>((end, fail) => watches.push({ ...request, end, fail })),
  } as unknown as KubernetesClient;
  const informer = new Informer(
    {
      clock,
      client: () => Promise.resolve(client),
      read: (call, send) => readWithRetries(clock, call, () => send(client)),
    },
    {
      path: "/api/v1/pods",
      convert: ({ metadata }: ReturnType<typeof pod>) =>
        `${metadata.name ?? ""}@${metadata.resourceVersion}`,
    },
  );
  const watch = () => watches.at(-1) ?? assert.fail("no watch");
  const send = (type: WatchEvent["type"], object: object): void => {
    try {
      watch().onEvent({ type, object });
    } catch (error) {
      watch().fail(error as Error);
    }
  };
  const list = async (namespaces?: readonly string[]) => {
    await setImmediate();
    const items = await informer.list(namespaces);
    await setImmediate();
    return items;
  };
  return { informer, server, watches, watch, send, list, time };
}

type Opened = ReturnType<typeof open>;

describe("Informer", () => {
  it("lists once, and then applies the changes in the order of a list", async () => {
    const { informer, server, send, list, watch } = open();
    assert.deepEqual(await Promise.all([informer.list(), list(["b"])]), [
      ["one@4", "two@5"],
      ["two@5"],
    ]);
    assert.match(watch().path, /resourceVersion=5$/);
    send("MODIFIED", pod("b/two", 6));
    send("ADDED", pod("a/first", 7));
    send("DELETED", pod("a/one", 8));
    assert.deepEqual([await list(), server.lists], [["first@7", "two@6"], 1]);
  });

  it("renews a watch that has ended on time from its last bookmark", async () => {
    const { server, send, list, watch, time } = open();
    await list();
    send("BOOKMARK", { metadata: { resourceVersion: "40" } });
    time.now += watch().seconds * 1_000;
    watch().end();
    assert.deepEqual([await list(), server.lists], [["one@4", "two@5"], 1]);
    assert.match(watch().path, /resourceVersion=40$/);
  });

  it("waits for the watch to deliver a version that another request has returned", async () => {
    const { informer, server, send, list, time } = open();
    await list();
    informer.witness(pod("a/one", 9));
    time.onSleep = () => void (time.now >= 300 && send("MODIFIED", pod("a/one", 9)));
    assert.deepEqual([await list(), server.lists], [["one@9", "two@5"], 1]);
  });

  const failures: Readonly<Record<string, (opened: Opened) => void>> = {
    breaks: ({ watch }) => watch().fail(new Error("socket hang up")),
    "ends early": ({ watch }) => watch().end(),
    "has expired": ({ send }) => send("ERROR", { code: 410 }),
    "sends something else": ({ send }) => send("ADDED", {}),
    "is behind another request": ({ informer }) => informer.witness(pod("a/one", 9)),
  };
  for (const [failure, fail] of Object.entries(failures))
    it(`lists again if the watch ${failure}`, async () => {
      const opened = open();
      await opened.list();
      const { signal } = opened.watch();
      Object.assign(opened.server, { version: 9, items: [pod("a/one", 9)] });
      fail(opened);
      assert.deepEqual([await opened.list(), signal.aborted], [["one@9"], true]);
    });

  it("follows a cluster whose versions went back with a restore", async () => {
    const { informer, server, list } = open();
    await list();
    informer.witness(pod("a/one", 900));
    await list();
    assert.deepEqual([await list(), server.lists], [["one@4", "two@5"], 2]);
  });

  it("lists less and less often while every watch fails, and knows nothing in between", async () => {
    const { server, list, watch, time } = open();
    const listedAt: number[] = [];
    for (; time.now <= 120_000; time.now += 5_000) {
      if ((await list()) === undefined) continue;
      listedAt.push(time.now / 1_000);
      watch().end();
      await setImmediate();
    }
    assert.deepEqual([listedAt, server.lists], [[0, 5, 20, 50, 110], 5]);
  });

  it("knows nothing while the list fails", async () => {
    const { server, list } = open();
    server.isDown = true;
    assert.equal(await list(), undefined);
  });

  const ends: Readonly<Record<string, (opened: Opened) => void>> = {
    "once it is stopped": ({ informer }) => informer.stop(),
    "once a watch is forbidden": ({ watch }) => watch().fail(new HttpFailure(403, "", {})),
  };
  for (const [when, end] of Object.entries(ends))
    it(`sends no further request ${when}`, async () => {
      const opened = open();
      await opened.list();
      end(opened);
      opened.time.now += 24 * 3_600_000;
      assert.deepEqual(
        [await opened.list(), opened.server.lists, opened.watches.length],
        [undefined, 1, 1],
      );
      assert.ok(opened.watch().signal.aborted);
    });

  it("starts no watch if it is stopped during its list", async () => {
    const { informer, watches } = open();
    const listing = informer.list();
    await Promise.resolve();
    informer.stop();
    assert.deepEqual([await listing, watches.length], [undefined, 0]);
  });
});
