import { join } from "node:path";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import assert from "node:assert/strict";
import {
  quarantine,
  quarantineOnFailure,
} from "../../../../../provider/backup/snapshot/quarantine";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type { Encrypt } from "../../../../../provider/backup/encryption/encrypt";
import { once } from "../../../../../provider/backup/content";
import { tempDirectory, withTempDirectory } from "../../../../support/temp-directory";
import { invertBytes, quietPorts } from "../support";

/** Returns the message and the remaining files when a backup fails after its snapshot was taken. */
async function failing(
  error: Error,
  change: { readonly signal?: AbortSignal; readonly encrypt?: Encrypt } = {},
) {
  const seen = { message: "", names: [""], directory: "" };
  await withTempDirectory(async (dir) => {
    const base = join(dir, "demo");
    const clearPath = join(tempDirectory(), "snapshot");
    const failed = quarantineOnFailure(
      quietPorts,
      { clearPath, base, encrypt: invertBytes, ...change },
      () => {
        writeFileSync(clearPath, "etcd");
        return Promise.reject(error);
      },
    );
    await assert.rejects(failed, (thrown: Error) => {
      seen.message = thrown.message.replaceAll(dir, "");
      return true;
    });
    seen.names = readdirSync(dir);
  });
  return seen;
}

describe("quarantineOnFailure", () => {
  it("returns the result", async () => {
    const place = { clearPath: "/nowhere/snapshot", base: "/nowhere/demo", encrypt: invertBytes };
    assert.equal(await quarantineOnFailure(quietPorts, place, () => Promise.resolve(7)), 7);
  });

  it("keeps the snapshot encrypted, and adds its path to the error", async () => {
    const full = new UpgradeError("DISK_FULL", { values: { directory: "/", reason: "ENOSPC" } });
    const { message, names } = await failing(full);
    assert.deepEqual(names, ["demo.untried.age"]);
    assert.match(message, /ENOSPC\. .*kept at \/demo\.untried\.age, .*not a backup/);
  });

  it("keeps no snapshot that cannot be encrypted", async () => {
    const encrypt = () => Promise.reject(new Error("it broke"));
    const { message, names } = await failing(new TypeError("x"), { encrypt });
    assert.deepEqual([message, names], ["x", []]);
  });

  it("keeps no snapshot if aborted, and preserves unexpected errors", async () => {
    const { message, names } = await failing(new TypeError("x"), { signal: AbortSignal.abort() });
    assert.deepEqual([message, names], ["x", []]);
    assert.match((await failing(new TypeError("y"))).message, /^y\. .*kept at /);
  });
});

describe("quarantine", () => {
  function start(files = quietPorts.files) {
    const [directory, clearPath] = [tempDirectory(), join(tempDirectory(), "snapshot")];
    writeFileSync(clearPath, "etcd");
    const file = { clearPath, encrypt: invertBytes };
    return {
      directory,
      kept: quarantine({ ...quietPorts, files }, file, join(directory, "demo.bad")),
    };
  }

  it("keeps the snapshot encrypted", async () => {
    const { directory, kept } = start();
    assert.equal(await kept, join(directory, "demo.bad.age"));
    assert.equal(
      readFileSync(await kept)
        .map((byte) => byte ^ 255)
        .toString(),
      "etcd",
    );
  });

  it("keeps nothing if the encrypted file does not read back", async () => {
    const stream = (path: string) =>
      path.endsWith(".age") ? once(Buffer.from("rubbish")) : quietPorts.files.stream(path);
    const { directory, kept } = start({ ...quietPorts.files, stream });
    await assert.rejects(kept);
    assert.deepEqual(readdirSync(directory), []);
  });
});
