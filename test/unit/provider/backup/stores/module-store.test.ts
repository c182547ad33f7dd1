import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tmpdir } from "node:os";
import assert from "node:assert/strict";
import { mock } from "node:test";
import { openModuleStore } from "../../../../../provider/backup/stores/module-store";
import { StoreError } from "../../../../../provider/backup/ports";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { contentOf, textOf } from "../support";
import { tallyOf } from "../../../../../provider/backup/content";

/** A store as a user may write one: files in a map, in the order in which they came. */
const inMemory = `
const files = new Map();
exports.openStore = async ({ place, broken = {} }) => ({
  place,
  isRemote: true,
  placeOf: (name) => place + "/" + name,
  assertWritable: async () => {},
  write: async (name, content) => {
    const pieces = [];
    for await (const piece of content) pieces.push(piece);
    files.set(name, Buffer.concat(pieces));
  },
  read: async function* (name) {
    if (!files.has(name)) throw new Error("no such file.");
    yield files.get(name);
  },
  list: async () => [...files].map(([name, { length: size }]) => ({ name, size, modified: 5 })),
  remove: async (name) => (files.delete(name), { kind: "removed" }),
  close: async () => {},
  ...Object.fromEntries(Object.entries(broken).map(([key, answer]) => [key, () => answer])),
});`;

describe("openModuleStore", () => {
  let directory: string;

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "module-store-"));
    await writeFile(join(directory, "mine.js"), inMemory);
  });

  afterEach(() => rm(directory, { recursive: true }));

  const open = (broken: object = {}, module = join(directory, "mine.js")) =>
    openModuleStore(
      { kind: "module", module, options: { place: "mine://a", broken } },
      { directory },
    );

  it("lends a user's store the manners of the others", async () => {
    const store = await open();
    assert.equal(store.isRemote, true);
    assert.equal(store.placeOf("a"), "mine://a/a");
    await store.assertWritable();
    await store.write("b", contentOf(600_000), { size: 600_000 });
    await store.write("a", contentOf(10), {});
    assert.deepEqual(await tallyOf(store.read("b")), await tallyOf(contentOf(600_000)));
    assert.deepEqual(await store.list(), [
      { name: "a", size: 10, modified: 5 },
      { name: "b", size: 600_000, modified: 5 },
    ]);
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    await store.close();
  });

  it("never asks it for a name that leads elsewhere", async () => {
    const store = await open();
    assert.throws(() => store.placeOf("../a"), StoreError);
    await assert.rejects(store.write("../a", contentOf(1), {}), StoreError);
    await assert.rejects(store.remove("../a"), StoreError);
    assert.deepEqual(await store.list(), []);
  });

  it("has a place without the password and the signature that lead there", async () => {
    const place = "https://ann:quiet@files?sig=quiet";
    const options = { place, broken: { placeOf: `${place}&name=a` } };
    const module = join(directory, "mine.js");
    const store = await openModuleStore({ kind: "module", module, options }, { directory });
    const clean = "https://[redacted]@files?sig=[redacted]";
    assert.deepEqual([store.place, store.placeOf("a")], [clean, `${clean}&name=a`]);
  });

  it("tells its failures at their place", async () => {
    const store = await open();
    await assert.rejects(textOf(store.read("a")), {
      name: "StoreError",
      message: "mine://a: no such file. Check the module of this store.",
    });
  });

  it("lets content fail by its own error, also where the store takes that for an end", async () => {
    const ended = async function* () {
      yield* contentOf(10);
      throw new Error("the member went away");
    };
    const store = await open();
    await assert.rejects(store.write("a", ended(), {}), /^Error: the member went away$/);
    await assert.rejects(store.write("a", contentOf(10), { size: 11 }), /in place of 11/);
    const signal = AbortSignal.abort(new Error("stopped"));
    await assert.rejects(store.write("a", contentOf(10), { signal }), /^Error: stopped$/);
    await assert.rejects(textOf(store.read("a", { signal })), /^Error: stopped$/);
  });

  const answers = [
    ["list", "files", /the result of list is not an array of/],
    ["list", [{ name: "a" }], /the result of list is not an array of/],
    ["remove", undefined, /the result of remove is neither/],
    ["remove", { kind: "held" }, /the result of remove is neither/],
  ] as const;
  for (const [method, answer, words] of answers) {
    it(`refuses ${JSON.stringify({ answer })} from ${method}`, async () => {
      const store = await open({ [method]: answer });
      const asked = method === "list" ? store.list() : store.remove("a");
      await assert.rejects(asked, (error: unknown) => {
        assert.ok(error instanceof StoreError);
        return words.test(error.message);
      });
    });
  }

  it("hides what no store of ours would hold, and passes a hold on", async () => {
    const list = [{ name: "../a", size: 1, modified: 1 }];
    const remove = { kind: "held", reason: "a vault keeps it", secret: "x" };
    const store = await open({ list, remove });
    assert.deepEqual(await store.list(), []);
    assert.deepEqual(await store.remove("a"), { kind: "held", reason: "a vault keeps it" });
  });

  it("loads modules of either kind, and packages from the program's folder", async () => {
    const esm = inMemory.replace("exports.openStore =", "export const openStore =");
    await writeFile(join(directory, "mine.mjs"), esm);
    assert.equal((await open({}, join(directory, "mine.mjs"))).place, "mine://a");
    const place = join(directory, "node_modules", "a-store");
    await mkdir(place, { recursive: true });
    await writeFile(join(place, "index.js"), inMemory);
    assert.equal((await open({}, "a-store")).place, "mine://a");
    const indirect = `const all = require("./mine.js"); module.exports = { ...all };`;
    await writeFile(join(directory, "indirect.js"), indirect);
    assert.equal((await open({}, "./indirect.js")).place, "mine://a");
  });

  const sources = [
    ["nothing of that name", undefined, /the module cannot be loaded: Cannot find module/],
    ["a module that breaks", "throw new Error('boom');", /the module cannot be loaded: boom/],
    ["no openStore", "exports.open = 1;", /it exports no function openStore/],
    [
      "an openStore that fails",
      "exports.openStore = () => { throw new Error('no'); };",
      /openStore failed: no/,
    ],
    [
      "an openStore that gives nothing",
      "exports.openStore = () => undefined;",
      /has no place \(string\), no isRemote \(boolean\), no placeOf/,
    ],
    [
      "a store without remove",
      inMemory.replace("remove:", "delete:"),
      /openStore has no remove \(function\)\./,
    ],
  ] as const;
  for (const [name, source, words] of sources) {
    it(`refuses ${name}`, async () => {
      if (source !== undefined) await writeFile(join(directory, "theirs.js"), source);
      await assert.rejects(open({}, "./theirs.js"), (error: unknown) => {
        assert.ok(error instanceof UpgradeError && error.code === "BACKUP_STORE_UNUSABLE");
        assert.match(error.message, words);
        return true;
      });
    });
  }
});

describe("a store whose code never answers", () => {
  it("is not waited for without end where it is opened", async () => {
    const folder = await mkdtemp(join(tmpdir(), "silent-store-"));
    mock.timers.enable({ apis: ["setTimeout"] });
    try {
      const module = join(folder, "never-open.cjs");
      await writeFile(module, "exports.openStore = () => new Promise(() => undefined);");
      const refused = assert.rejects(
        openModuleStore({ kind: "module", module, options: {} }, { directory: folder }),
        /openStore failed: no answer after 30 min/,
      );
      const ticks = setInterval(() => {
        mock.timers.tick(1_800_000);
      }, 20);
      await refused.finally(() => {
        clearInterval(ticks);
      });
    } finally {
      mock.timers.reset();
      await rm(folder, { recursive: true });
    }
  });

  it("is not waited for without end", async () => {
    const folder = await mkdtemp(join(tmpdir(), "silent-store-"));
    mock.timers.enable({ apis: ["setTimeout"] });
    try {
      const module = join(folder, "silent.js");
      await writeFile(module, silent);
      const store = await openModuleStore(
        { kind: "module", module, options: {} },
        { directory: folder },
      );
      const piece = store.read("a.snapshot")[Symbol.asyncIterator]().next();
      const refused = [store.list(), store.close(), piece].map((call: Promise<unknown>) =>
        assert.rejects(call, { name: "StoreError", message: /silence: no answer after 30 min/ }),
      );
      await new Promise((resolve) => setImmediate(resolve));
      mock.timers.tick(1_800_000);
      await Promise.all(refused);
    } finally {
      mock.timers.reset();
      await rm(folder, { recursive: true });
    }
  });
});

const silent = `
  const never = () => new Promise(() => undefined);
  exports.openStore = () => ({
    place: "memory://silence",
    isRemote: true,
    placeOf: (name) => name,
    assertWritable: never,
    write: never,
    read: () => ({ [Symbol.asyncIterator]: () => ({ next: never }) }),
    list: never,
    remove: never,
    close: never,
  });
`;
