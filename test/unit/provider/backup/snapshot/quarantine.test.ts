import { join } from "node:path";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import assert from "node:assert/strict";
import { setAside, setAsideOnFailure } from "../../../../../provider/backup/snapshot/quarantine";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type { Seal } from "../../../../../provider/backup/encryption/encrypt";
import { once } from "../../../../../provider/backup/content";
import { turned, unheard, withFolder } from "../support";

/** What is told, and what lies there, when a backup fails with an error after its snapshot was taken. */
async function failing(error: Error, change: { readonly signal?: AbortSignal } = {}) {
  const seen = { message: "", names: [""], folder: "" };
  await withFolder(async (folder) => {
    const base = join(folder, "demo");
    const failed = setAsideOnFailure(unheard, { base, seal: turned, ...change }, () => {
      writeFileSync(`${base}.unproven`, "etcd");
      return Promise.reject(error);
    });
    await assert.rejects(failed, (told: Error) => {
      seen.message = told.message.replaceAll(folder, "");
      return true;
    });
    seen.names = readdirSync(folder);
  });
  return seen;
}

describe("setAsideOnFailure", () => {
  it("gives what the work gives", async () => {
    const place = { base: "/nowhere/demo", seal: undefined };
    assert.equal(await setAsideOnFailure(unheard, place, () => Promise.resolve(7)), 7);
  });

  it("leaves the snapshot encrypted, and names it in the error", async () => {
    const full = new UpgradeError("DISK_FULL", { values: { directory: "/", reason: "ENOSPC" } });
    const { message, names } = await failing(full);
    assert.deepEqual(names, ["demo.untried.age"]);
    assert.match(
      message,
      /ENOSPC\. The etcd snapshot stays at \/demo\.untried\.age, but is not a backup/,
    );
  });

  it("leaves nothing of a backup that was ended, and hides no mistake", async () => {
    const { message, names } = await failing(new TypeError("x"), { signal: AbortSignal.abort() });
    assert.deepEqual([message, names], ["x", []]);
    assert.match((await failing(new TypeError("y"))).message, /^y\. The etcd snapshot stays at /);
  });
});

/** What lies there after a snapshot was set aside as `.bad`, and what was warned of. */
async function left(seal: Seal | undefined, files = unheard.files) {
  const seen = { names: [""], content: Buffer.alloc(0), warnings: [""].slice(1) };
  await withFolder(async (folder) => {
    const path = join(folder, "demo.unproven");
    writeFileSync(path, "etcd");
    const reporter = { ...unheard.reporter, warn: (line: string) => void seen.warnings.push(line) };
    const as = join(folder, "demo.bad");
    const kept = await setAside({ ...unheard, files, reporter }, { path, as, seal });
    seen.names = readdirSync(folder);
    seen.content = readFileSync(kept);
  });
  return seen;
}

describe("setAside", () => {
  it("keeps it under its new name, encrypted where backups are", async () => {
    const clear = await left(undefined);
    assert.deepEqual([clear.names, clear.content.toString()], [["demo.bad"], "etcd"]);
    const sealed = await left(turned);
    assert.deepEqual(sealed.names, ["demo.bad.age"]);
    assert.equal(sealed.content.map((byte) => byte ^ 255).toString(), "etcd");
    assert.deepEqual([...clear.warnings, ...sealed.warnings], []);
  });

  it("loses nothing where it cannot be encrypted, and warns of the clear text", async () => {
    const broken = await left(() => Promise.reject(new Error("it broke")));
    const stream = (path: string) =>
      path.endsWith(".age") ? once(Buffer.from("rubbish")) : unheard.files.stream(path);
    const altered = await left(turned, { ...unheard.files, stream });
    for (const { names, content, warnings } of [broken, altered]) {
      assert.deepEqual([names, content.toString()], [["demo.bad"], "etcd"]);
      assert.match(warnings.join(), /demo\.bad stays unencrypted, because encrypting it failed: /);
    }
  });
});
