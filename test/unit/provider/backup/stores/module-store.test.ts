import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import assert from "node:assert/strict";
import { mock } from "node:test";
import { openModuleStore } from "../../../../../provider/backup/stores/module-store";
import { StoreError } from "../../../../../provider/backup/ports";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { tempDirectory } from "../../../../support/temp-directory";
import { contentOf, textOf } from "../support";
import { digestOf } from "../../../../../provider/backup/content";

/** A custom store that keeps files in a map, in insertion order. */
const inMemory = `
const files = new Map();
exports.openStore = async ({ place, broken = {} }) => ({
  place,
  placeOf: (name) => place + "/" + name,
  assertWritable: async () => {},
  write: async (name, content) => {
    const chunks = [];
    for await (const chunk of content) chunks.push(chunk);
    files.set(name, Buffer.concat(chunks));
  },
  read: async function* (name) {
    if (!files.has(name)) throw new Error("no such file.");
    yield files.get(name);
  },
  list: async () => [...files].map(([name, { length: size }]) => ({ name, size, modified: 5 })),
  remove: async (name) => (files.delete(name), { kind: "removed" }),
  close: async () => {},
  ...Object.fromEntries(Object.entries(broken).map(([key, result]) => [key, () => result])),
});`;

describe("openModuleStore", () => {
  let directory: string;

  beforeEach(async () => {
    directory = tempDirectory();
    await writeFile(join(directory, "mine.js"), inMemory);
  });

  const open = (broken: object = {}, module = join(directory, "mine.js")) =>
    openModuleStore(
      { kind: "module", module, options: { place: "mine://a", broken } },
      { directory },
    );

  it("wraps a custom store", async () => {
    const store = await open();
    assert.equal(store.placeOf("a"), "mine://a/a");
    await store.assertWritable();
    await store.write("b", contentOf(600_000), { size: 600_000 });
    await store.write("a", contentOf(10), {});
    assert.deepEqual(await digestOf(store.read("b")), await digestOf(contentOf(600_000)));
    assert.deepEqual(await store.list(), [
      { name: "a", size: 10, modified: 5 },
      { name: "b", size: 600_000, modified: 5 },
    ]);
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    await store.close();
  });

  it("never passes an invalid name to the store", async () => {
    const store = await open();
    assert.throws(() => store.placeOf("../a"), StoreError);
    await assert.rejects(store.write("../a", contentOf(1), {}), StoreError);
    await assert.rejects(store.remove("../a"), StoreError);
    assert.deepEqual(await store.list(), []);
  });

  it("redacts passwords and signatures in locations", async () => {
    const place = "https://ann:quiet@files?sig=quiet";
    const options = { place, broken: { placeOf: `${place}&name=a` } };
    const module = join(directory, "mine.js");
    const store = await openModuleStore({ kind: "module", module, options }, { directory });
    const clean = "https://[redacted]@files?sig=[redacted]";
    assert.deepEqual([store.place, store.placeOf("a")], [clean, `${clean}&name=a`]);
  });

  it("reports failures with the store's location", async () => {
    const store = await open();
    await assert.rejects(textOf(store.read("a")), {
      name: "StoreError",
      message: /^mine:\/\/a: no such file\. [^.]*module/,
    });
  });

  it("propagates errors of the content, even if the store ignores them", async () => {
    const ended = async function* () {
      yield* contentOf(10);
      throw new Error("the member went away");
    };
    const store = await open();
    await assert.rejects(store.write("a", ended(), {}), /^Error: the member went away$/);
    await assert.rejects(store.write("a", contentOf(10), { size: 11 }), /instead of 11/);
    const signal = AbortSignal.abort(new Error("stopped"));
    await assert.rejects(store.write("a", contentOf(10), { signal }), /^Error: stopped$/);
    await assert.rejects(textOf(store.read("a", { signal })), /^Error: stopped$/);
  });

  const results = [
    ["list", "files", /list .*array/],
    ["list", [{ name: "a" }], /list .*array/],
    ["remove", undefined, /remove .*neither/],
    ["remove", { kind: "held" }, /remove .*neither/],
  ] as const;
  for (const [method, result, pattern] of results) {
    it(`rejects ${JSON.stringify({ result })} from ${method}`, async () => {
      const store = await open({ [method]: result });
      const call = method === "list" ? store.list() : store.remove("a");
      await assert.rejects(call, (error: unknown) => {
        assert.ok(error instanceof StoreError);
        return pattern.test(error.message);
      });
    });
  }

  it("filters invalid names from listings, and passes a hold through", async () => {
    const list = [{ name: "../a", size: 1, modified: 1 }];
    const remove = { kind: "held", reason: "a vault keeps it", secret: "x" };
    const store = await open({ list, remove });
    assert.deepEqual(await store.list(), []);
    assert.deepEqual(await store.remove("a"), { kind: "held", reason: "a vault keeps it" });
  });

  it("loads CommonJS and ES modules, and packages from the program's directory", async () => {
    const esm = inMemory.replace("exports.openStore =", "export const openStore =");
    await writeFile(join(directory, "mine.mjs"), esm);
    assert.equal((await open({}, join(directory, "mine.mjs"))).place, "mine://a");
    const packageDirectory = join(directory, "node_modules", "a-store");
    await mkdir(packageDirectory, { recursive: true });
    await writeFile(join(packageDirectory, "index.js"), inMemory);
    assert.equal((await open({}, "a-store")).place, "mine://a");
    const indirect = `const all = require("./mine.js"); module.exports = { ...all };`;
    await writeFile(join(directory, "indirect.js"), indirect);
    assert.equal((await open({}, "./indirect.js")).place, "mine://a");
  });

  const sources = [
    ["a missing module", undefined, /loaded: Cannot find module/],
    ["a module that throws", "throw new Error('boom');", /loaded: boom/],
    ["no openStore", "exports.open = 1;", /export .*openStore/],
    [
      "an openStore that fails",
      "exports.openStore = () => { throw new Error('no'); };",
      /openStore failed: no/,
    ],
    [
      "an openStore that returns nothing",
      "exports.openStore = () => undefined;",
      /has no place \(string\), no placeOf/,
    ],
    [
      "a store without remove",
      inMemory.replace("remove:", "delete:"),
      /openStore has no remove \(function\)\./,
    ],
  ] as const;
  for (const [name, source, pattern] of sources) {
    it(`rejects ${name}`, async () => {
      if (source !== undefined) await writeFile(join(directory, "theirs.js"), source);
      await assert.rejects(open({}, "./theirs.js"), (error: unknown) => {
        assert.ok(error instanceof UpgradeError && error.code === "BACKUP_STORE_UNUSABLE");
        assert.match(error.message, pattern);
        return true;
      });
    });
  }
});

describe("a store that hangs", () => {
  it("times out while opening", async () => {
    const dir = tempDirectory();
    mock.timers.enable({ apis: ["setTimeout"] });
    try {
      const module = join(dir, "never-open.cjs");
      await writeFile(module, "exports.openStore = () => new Promise(() => undefined);");
      const refused = assert.rejects(
        openModuleStore({ kind: "module", module, options: {} }, { directory: dir }),
        /openStore failed: .*30 min/,
      );
      const ticks = setInterval(() => {
        mock.timers.tick(1_800_000);
      }, 20);
      await refused.finally(() => {
        clearInterval(ticks);
      });
    } finally {
      mock.timers.reset();
    }
  });

  it("times out on every call", async () => {
    const dir = tempDirectory();
    mock.timers.enable({ apis: ["setTimeout"] });
    try {
      const module = join(dir, "silent.js");
      await writeFile(module, silent);
      const store = await openModuleStore(
        { kind: "module", module, options: {} },
        { directory: dir },
      );
      const chunk = store.read("a.snapshot")[Symbol.asyncIterator]().next();
      const refused = [store.list(), store.close(), chunk].map((call: Promise<unknown>) =>
        assert.rejects(call, { name: "StoreError", message: /silence: .*30 min/ }),
      );
      await new Promise((resolve) => setImmediate(resolve));
      mock.timers.tick(1_800_000);
      await Promise.all(refused);
    } finally {
      mock.timers.reset();
    }
  });
});

const silent = `
  const never = () => new Promise(() => undefined);
  exports.openStore = () => ({
    place: "memory://silence",
    placeOf: (name) => name,
    assertWritable: never,
    write: never,
    read: () => ({ [Symbol.asyncIterator]: () => ({ next: never }) }),
    list: never,
    remove: never,
    close: never,
  });
`;
