import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs, {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir, uptime } from "node:os";
import { basename, join } from "node:path";
import {
  makeTemporaryDirectory,
  writeOwnerFile,
  removeAbandoned,
  withTemporaryDirectory,
} from "../../../../../provider/adapters/system/temporary-directory";
import { waitUntil } from "../../../../integration/wire/wait-until";

const modeOf = (path: string): number => statSync(path).mode & 0o777;
const moduleFile = join(
  __dirname,
  "../../../../../provider/adapters/system/temporary-directory.js",
);

describe("makeTemporaryDirectory", () => {
  it("restricts the directory and its files to the owner", () => {
    const umask = process.umask(0);
    const directory = makeTemporaryDirectory();
    try {
      const file = directory.write("talosconfig", "secret");
      assert.equal(modeOf(directory.path), 0o700);
      assert.equal(modeOf(file), 0o600);
      assert.equal(basename(file), "talosconfig");
    } finally {
      process.umask(umask);
      directory.remove();
    }
    assert.equal(existsSync(directory.path), false);
    directory.remove();
  });

  it("never overwrites a file", () => {
    const directory = makeTemporaryDirectory();
    try {
      directory.write("a", "1");
      assert.throws(() => directory.write("a", "2"), /cannot write .*: it already exists/);
    } finally {
      directory.remove();
    }
  });

  it("keeps a transient file while it is in use, even if another use fails", async () => {
    const directory = makeTemporaryDirectory();
    try {
      const file = directory.transientFile("talosconfig", "secret");
      const exists = (): boolean => existsSync(file.path);
      let endFirst = (): void => undefined;
      const first = file.use(() => new Promise<void>((resolve) => (endFirst = resolve)));
      assert.equal(modeOf(file.path), 0o600);
      await assert.rejects(
        file.use(() => Promise.reject(new Error("the use failed"))),
        /the use failed/,
      );
      assert.ok(exists());
      endFirst();
      await first;
      assert.ok(!exists());
      assert.equal(await file.use(() => Promise.resolve(exists())), true);
      assert.ok(!exists());
    } finally {
      directory.remove();
    }
  });

  it("names the parent directory if creation fails", () => {
    assert.throws(() => makeTemporaryDirectory("/does/not/exist"), /\/does\/not\/exist: /);
  });

  it("leaves no directory behind if the owner file cannot be written", () => {
    const parent = mkdtempSync(join(tmpdir(), "scratch-parent-"));
    const { writeFileSync } = fs;
    fs.writeFileSync = () => {
      throw Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" });
    };
    try {
      assert.throws(() => makeTemporaryDirectory(parent), /cannot create a directory in/);
      assert.deepEqual(readdirSync(parent), []);
    } finally {
      fs.writeFileSync = writeFileSync;
      rmSync(parent, { recursive: true });
    }
  });

  it("leaves no listeners behind", () => {
    const before = process.listenerCount("SIGTERM");
    const [one, two] = [makeTemporaryDirectory(), makeTemporaryDirectory()];
    assert.equal(process.listenerCount("SIGTERM"), before + 1);
    one.remove();
    two.remove();
    assert.equal(process.listenerCount("SIGTERM"), before);
  });
});

describe("withTemporaryDirectory", () => {
  it("removes the directory after the work, even if it fails", async () => {
    let path = "";
    await withTemporaryDirectory((directory) => {
      path = directory.path;
      assert.ok(existsSync(path));
      return Promise.resolve();
    });
    assert.equal(existsSync(path), false);
    await assert.rejects(
      withTemporaryDirectory((directory) => {
        path = directory.path;
        return Promise.reject(new Error("broken"));
      }),
      /broken/,
    );
    assert.equal(existsSync(path), false);
  });
});

describe("a temporary directory at process exit", () => {
  let parent: string;
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "scratch-test-"));
  });
  afterEach(() => {
    rmSync(parent, { recursive: true, force: true });
  });

  const program = (ending: string) => `
    const { ${makeTemporaryDirectory.name}: make } = require(${JSON.stringify(moduleFile)});
    make(${JSON.stringify(parent)}).write("key", "secret");
    ${ending}`;
  const start = (ending: string): ChildProcess =>
    spawn(process.execPath, ["-e", program(ending)], { stdio: ["ignore", "pipe", "ignore"] });
  const endOf = (child: ChildProcess) =>
    new Promise<{ code: number | null; signal: string | null }>((resolve) => {
      child.on("exit", (code, signal) => {
        resolve({ code, signal });
      });
    });

  for (const [name, ending] of [
    ["normal", ""],
    ["process.exit", "process.exit(3)"],
    ["an uncaught error", "throw new Error('x')"],
    ["an unhandled rejection", "Promise.reject(new Error('x'))"],
  ] as const) {
    it(`is removed: ${name}`, async () => {
      await endOf(start(ending));
      assert.deepEqual(readdirSync(parent), []);
    });
  }

  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    it(`is removed, and ${signal} still terminates the process`, async () => {
      const child = start("setInterval(() => {}, 1000); console.log('ready')");
      child.stdout?.once("data", () => child.kill(signal));
      assert.deepEqual(await endOf(child), { code: null, signal });
      assert.deepEqual(readdirSync(parent), []);
    });
  }

  it("is removed, and the signal terminates the process, while execa runs a child", async () => {
    const child = start(`import("execa").then(({ execa }) => {
      execa("sleep", ["60"], { reject: false, killSignal: "SIGINT" });
      console.log("ready");
    })`);
    child.stdout?.once("data", () => child.kill("SIGTERM"));
    assert.deepEqual(await endOf(child), { code: null, signal: "SIGTERM" });
    assert.deepEqual(readdirSync(parent), []);
  });

  it("is removed after SIGKILL", async () => {
    const child = start("setInterval(() => {}, 1000); console.log('ready')");
    child.stdout?.once("data", () => child.kill("SIGKILL"));
    assert.deepEqual(await endOf(child), { code: null, signal: "SIGKILL" });
    await waitUntil("the expected state", () => readdirSync(parent).length === 0);
  });

  it("is removed by the next process if it was left behind", async () => {
    const left = join(parent, "pulumi-talos-upgrade-left");
    const script = `const { writeOwnerFile } = require(${JSON.stringify(moduleFile)});
      require("node:fs").mkdirSync(${JSON.stringify(left)});
      writeOwnerFile(${JSON.stringify(left)});`;
    await endOf(spawn(process.execPath, ["-e", script], { stdio: "ignore" }));
    assert.ok(existsSync(join(left, "owner")));
    const directory = makeTemporaryDirectory(parent);
    assert.deepEqual(readdirSync(parent), [basename(directory.path)]);
    directory.remove();
  });

  it("is removed before another listener handles the signal", async () => {
    const child = start(`
      process.on("SIGINT", () => process.exit(7));
      setInterval(() => {}, 1000); console.log('ready')`);
    child.stdout?.once("data", () => child.kill("SIGINT"));
    assert.deepEqual(await endOf(child), { code: 7, signal: null });
    assert.deepEqual(readdirSync(parent), []);
  });
});

describe("removeAbandoned", () => {
  let parent: string;
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "abandoned-test-"));
  });
  afterEach(() => {
    rmSync(parent, { recursive: true, force: true });
  });

  /** Creates a directory and modifies its owner file. */
  function directory(name: string, change: Readonly<Record<string, unknown>> | string = {}): void {
    const path = join(parent, name);
    mkdirSync(path);
    writeOwnerFile(path);
    const file = join(path, "owner");
    const owner = JSON.parse(readFileSync(file, "utf8")) as object;
    const text = typeof change === "string" ? change : JSON.stringify({ ...owner, ...change });
    writeFileSync(file, text);
  }
  const gone = spawnSync(process.execPath, ["-e", ""]).pid;

  it("removes only directories of dead processes on this host", () => {
    directory("ours-of-a-gone-process", { pid: gone });
    directory("ours-of-a-living-process");
    directory("ours-of-another-user's-process", { pid: 1 });
    directory("ours-elsewhere", { pid: gone, place: "another machine" });
    directory("other-prefix", { pid: gone });
    mkdirSync(join(parent, "ours-without-mark"));
    for (const [index, text] of ["", "{", "null", "[]", '{"pid":"1"}'].entries()) {
      directory(`ours-unreadable-${String(index)}`, text);
    }
    const before = readdirSync(parent);
    removeAbandoned(parent, "ours-");
    const expected = before.filter((name) => name !== "ours-of-a-gone-process");
    assert.deepEqual(readdirSync(parent), expected);
  });

  const minute = 60_000;
  const beforeBoot = uptime() * 1000 + minute;
  const elsewhere = { host: "other", boot: "other", place: "other", pid: gone };
  const rows: readonly (readonly [string, Record<string, unknown> | string, number, boolean])[] = [
    ["a live process here that has been stopped", {}, 60 * minute, false],
    ["a process in another container", { place: "other", pid: gone }, 9 * minute, false],
    ["a silent process in another container", { place: "other" }, 11 * minute, true],
    ["a process on another machine", elsewhere, 9 * minute, false],
    ["a silent process on another machine", elsewhere, 11 * minute, true],
    ["a process on a machine with the same name", { boot: "other", pid: gone }, 0, false],
    ["a process from before the boot, whose PID is in use", { boot: "other" }, beforeBoot, true],
    ["a silent process whose owner file did not reach the disk", "", 11 * minute, true],
  ];
  for (const [title, owner, silenceMs, isRemoved] of rows) {
    it(`${isRemoved ? "removes" : "keeps"} the directory of ${title}`, () => {
      directory("ours-1", owner);
      const time = new Date(Date.now() - silenceMs);
      utimesSync(join(parent, "ours-1", "heartbeat"), time, time);
      removeAbandoned(parent, "ours-");
      assert.deepEqual(readdirSync(parent), isRemoved ? [] : ["ours-1"]);
    });
  }

  it("can see that the owner of a temporary directory lives", async () => {
    const { path, remove } = makeTemporaryDirectory(parent);
    const heartbeat = join(path, "heartbeat");
    utimesSync(heartbeat, 0, 0);
    await waitUntil("the heartbeat is updated", () => statSync(heartbeat).mtimeMs > 0);
    remove();
  });

  it("does nothing if the parent directory does not exist", () => {
    removeAbandoned(join(parent, "absent"), "ours-");
  });
});

describe("removeAfterDeath", () => {
  let parent: string;
  let directory: string;
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "remove-after-death-test-"));
    directory = join(parent, "secrets");
    mkdirSync(directory);
    writeFileSync(join(directory, "talosconfig"), "secret");
  });
  afterEach(() => {
    rmSync(parent, { recursive: true, force: true });
  });

  const elsewhere = (script: string) =>
    spawn(
      process.execPath,
      [
        "-e",
        `const cancel = require(${JSON.stringify(moduleFile)}).removeAfterDeath(${JSON.stringify(directory)});
        ${script}`,
      ],
      { stdio: ["ignore", "pipe", "inherit"], detached: true },
    );

  it("removes the directory only after the parent is killed", async () => {
    const owner = elsewhere(
      `setTimeout(() => console.log("still here"), 300); setTimeout(() => {}, 60_000);`,
    );
    await once(owner.stdout, "data");
    assert.equal(existsSync(join(directory, "talosconfig")), true);
    owner.kill("SIGKILL");
    await waitUntil("the expected state", () => !existsSync(directory));
  });

  it("removes it if the parent's process group is killed immediately", async () => {
    const owner = elsewhere(`console.log("begun"); setTimeout(() => {}, 60_000);`);
    await once(owner.stdout, "data");
    process.kill(-(owner.pid ?? Number.NaN), "SIGKILL");
    await waitUntil("the expected state", () => !existsSync(directory));
  });

  it("keeps it if the removal was cancelled", async () => {
    const owner = elsewhere("cancel();");
    assert.deepEqual(await once(owner, "close"), [0, null]);
    assert.equal(existsSync(join(directory, "talosconfig")), true);
  });

  it("does not keep the parent alive", async () => {
    const owner = elsewhere("");
    assert.deepEqual(await once(owner, "exit"), [0, null]);
    await waitUntil("the expected state", () => !existsSync(directory));
  });
});
