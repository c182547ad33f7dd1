import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  backupStoresPort,
  filesOnDisk,
  memoryFiles,
  restorationsPort,
} from "../../../../simulator/in-process/memory-files";
import { armFault } from "../../../../simulator/cluster/faults";
import { createProcessLifetime } from "../../../../simulator/in-process/process-lifetime";
import { snapshotEtcd } from "../../../../simulator/cluster/operations/etcd";
import { smallCluster } from "../cluster/fixtures/small-cluster";
import { startCluster } from "./start-cluster";

describe("memoryFiles", () => {
  it("stores text and bytes by path", async () => {
    const files = memoryFiles();
    assert.equal(await files.readText("/a"), undefined);
    assert.equal(await files.size("/a"), undefined);
    await files.writeText("/a", "grüße", 0o600);
    assert.equal(await files.readText("/a"), "grüße");
    assert.equal(await files.size("/a"), 7);
    files.writeBytes("/b", Uint8Array.of(1, 2, 3, 4));
    assert.deepEqual([...(await files.readBytes("/b", 1, 2))], [2, 3]);
  });

  it("hashes the requested number of bytes", async () => {
    const files = memoryFiles();
    await files.writeText("/a", "abcdef", 0o600);
    const wanted = createHash("sha256").update("abc").digest("hex");
    assert.equal(await files.sha256("/a", 3), wanted);
  });

  it("renames and removes files, and fails with ENOENT for missing ones", async () => {
    const files = memoryFiles();
    await files.makeDirectory("/folder", 0o700);
    await files.writeText("/a", "x", 0o600);
    await files.rename("/a", "/b");
    assert.deepEqual([...files.contents.keys()], ["/b"]);
    await files.remove("/b");
    await files.remove("/b");
    await assert.rejects(files.rename("/b", "/c"), { code: "ENOENT" });
    await assert.rejects(files.readBytes("/b", 0, 1), { code: "ENOENT" });
    await assert.rejects(files.sha256("/b", 1), { code: "ENOENT" });
  });

  it("streams files, and lists a directory non-recursively", async () => {
    const files = memoryFiles();
    await files.writeText("/a/one", "12", 0o600);
    await files.writeText("/a/inner/two", "3", 0o600);
    await files.writeStream("/a/three", files.stream("/a/one"), 0o600);
    assert.equal(await files.readText("/a/three"), "12");
    assert.deepEqual(await files.list("/a"), [
      { name: "one", size: 2, modified: 0 },
      { name: "three", size: 2, modified: 0 },
    ]);
    assert.deepEqual(await files.list("/b"), []);
  });
});

describe("filesOnDisk", () => {
  it("rejects writes but allows reads while the disk is full", async () => {
    const { sim } = startCluster();
    const files = filesOnDisk(sim, memoryFiles());
    await files.writeText("/a", "text", 0o600);
    const clear = armFault(sim, { kind: "disk-full" });
    const isFull = { code: "ENOSPC", message: "cannot write /b: the disk is full" };
    await assert.rejects(files.writeText("/b", "text", 0o600), isFull);
    assert.throws(() => files.writeBytes("/b", new Uint8Array()), isFull);
    await assert.rejects(files.makeDirectory("/c", 0o700), { code: "ENOSPC" });
    assert.equal(await files.readText("/a"), "text");
    assert.equal(sim.fired.get("disk-full"), 3);
    clear();
    await files.writeText("/b", "text", 0o600);
    assert.equal(files.contents.size, 2);
  });

  it("makes talosctl's snapshot fail", async () => {
    const { sim, ports, settle } = startCluster();
    armFault(sim, { kind: "disk-full" });
    const result = await settle(
      ports.talosctl.etcdSnapshot("demo-control-plane-1", "/a", { deadlineMs: 60_000 }),
    );
    assert.equal(result.exitCode, 1);
    assert.match(result.stderr, /the disk is full/);
  });
});

describe("backupStoresPort", () => {
  it("opens only directory stores", async () => {
    const files = memoryFiles();
    await files.writeText("/local", "etcd", 0o600);
    const port = backupStoresPort(files);
    const store = await port.open({ kind: "folder", directory: "/kept" });
    await store.assertWritable();
    await store.write("a", files.stream("/local"), { size: 4 });
    assert.deepEqual(await store.list(), [{ name: "a", size: 4, modified: 0 }]);
    for await (const piece of store.read("a")) assert.equal(Buffer.from(piece).toString(), "etcd");
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    assert.deepEqual(await store.list(), []);
    await assert.rejects(
      port.open({ kind: "module", module: "m", options: {} }),
      /no module store/,
    );
  });
});

describe("restorationsPort", () => {
  it("restores only unmodified snapshots of the cluster, and needs disk space", async () => {
    const { sim, controlPlane, play } = smallCluster();
    const files = memoryFiles();
    const port = restorationsPort(sim, createProcessLifetime(sim), files);
    const file = snapshotEtcd(sim, controlPlane(1));
    files.writeBytes("/good", file);
    const damaged = Uint8Array.from(file);
    damaged[5_000] = (damaged[5_000] ?? 0) ^ 1;
    files.writeBytes("/bad", damaged);
    await port.assertReady();
    const task = {
      etcdVersion: undefined,
      revision: 1,
      prefixes: ["/registry/pods/"],
      deadlineMs: 1,
    };
    const result = await play(port.restore({ ...task, path: "/good" }));
    assert.ok(result.kind === "restored");
    const pods = sim.kubernetes.list("Pod").length;
    assert.deepEqual(result.content.counts, { "/registry/pods/": pods });
    assert.equal((await play(port.restore({ ...task, path: "/bad" }))).kind, "failed");
    assert.equal(
      (await play(port.restore({ ...task, path: "/absent" })).catch(() => ({ kind: "failed" })))
        .kind,
      "failed",
    );
    armFault(sim, { kind: "disk-full" });
    assert.equal((await play(port.restore({ ...task, path: "/good" }))).kind, "untried");
  });
});
