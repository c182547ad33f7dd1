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
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import {
  makeScratchFolder,
  markAsOurs,
  removeAbandoned,
  withScratchFolder,
} from "../../../../../provider/adapters/system/temporary-directory";

const modeOf = (path: string): number => statSync(path).mode & 0o777;
const moduleFile = join(
  __dirname,
  "../../../../../provider/adapters/system/temporary-directory.js",
);

describe("makeScratchFolder", () => {
  it("is for its owner alone, and so are its files", () => {
    const umask = process.umask(0);
    const folder = makeScratchFolder();
    try {
      const file = folder.write("talosconfig", "secret");
      assert.equal(modeOf(folder.path), 0o700);
      assert.equal(modeOf(file), 0o600);
      assert.equal(basename(file), "talosconfig");
    } finally {
      process.umask(umask);
      folder.remove();
    }
    assert.equal(existsSync(folder.path), false);
    folder.remove();
  });

  it("never writes over a file", () => {
    const folder = makeScratchFolder();
    try {
      folder.write("a", "1");
      assert.throws(() => folder.write("a", "2"), /cannot write .*: it already exists/);
    } finally {
      folder.remove();
    }
  });

  it("keeps a lent file while it is in use, also where a use fails", async () => {
    const folder = makeScratchFolder();
    try {
      const file = folder.lend("talosconfig", "secret");
      const lies = (): boolean => existsSync(file.path);
      let endFirst = (): void => undefined;
      const first = file.use(() => new Promise<void>((resolve) => (endFirst = resolve)));
      assert.equal(modeOf(file.path), 0o600);
      await assert.rejects(
        file.use(() => Promise.reject(new Error("the use failed"))),
        /the use failed/,
      );
      assert.ok(lies());
      endFirst();
      await first;
      assert.ok(!lies());
      assert.equal(await file.use(() => Promise.resolve(lies())), true);
      assert.ok(!lies());
    } finally {
      folder.remove();
    }
  });

  it("says where it could not be made", () => {
    assert.throws(() => makeScratchFolder("/does/not/exist"), /\/does\/not\/exist: there is no/);
  });

  it("leaves no folder behind where the disk takes no mark in it", () => {
    const parent = mkdtempSync(join(tmpdir(), "scratch-parent-"));
    const { writeFileSync } = fs;
    fs.writeFileSync = () => {
      throw Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" });
    };
    try {
      assert.throws(() => makeScratchFolder(parent), /cannot make a folder in/);
      assert.deepEqual(readdirSync(parent), []);
    } finally {
      fs.writeFileSync = writeFileSync;
      rmSync(parent, { recursive: true });
    }
  });

  it("leaves no listeners behind", () => {
    const before = process.listenerCount("SIGTERM");
    const [one, two] = [makeScratchFolder(), makeScratchFolder()];
    assert.equal(process.listenerCount("SIGTERM"), before + 1);
    one.remove();
    two.remove();
    assert.equal(process.listenerCount("SIGTERM"), before);
  });
});

describe("withScratchFolder", () => {
  it("removes the folder after the work, also after a failure", async () => {
    let path = "";
    await withScratchFolder((folder) => {
      path = folder.path;
      assert.ok(existsSync(path));
      return Promise.resolve();
    });
    assert.equal(existsSync(path), false);
    await assert.rejects(
      withScratchFolder((folder) => {
        path = folder.path;
        return Promise.reject(new Error("broken"));
      }),
      /broken/,
    );
    assert.equal(existsSync(path), false);
  });
});

describe("the end of a process with a scratch folder", () => {
  let parent: string;
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "scratch-test-"));
  });
  afterEach(() => {
    rmSync(parent, { recursive: true, force: true });
  });

  const program = (ending: string) => `
    const { makeScratchFolder } = require(${JSON.stringify(moduleFile)});
    makeScratchFolder(${JSON.stringify(parent)}).write("key", "secret");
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
    it(`removes it: ${name}`, async () => {
      await endOf(start(ending));
      assert.deepEqual(readdirSync(parent), []);
    });
  }

  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    it(`removes it and dies of ${signal}, as it would have without`, async () => {
      const child = start("setInterval(() => {}, 1000); console.log('ready')");
      child.stdout?.once("data", () => child.kill(signal));
      assert.deepEqual(await endOf(child), { code: null, signal });
      assert.deepEqual(readdirSync(parent), []);
    });
  }

  it("removes it and dies of the signal also while execa runs a child", async () => {
    const child = start(`import("execa").then(({ execa }) => {
      execa("sleep", ["60"], { reject: false, killSignal: "SIGINT" });
      console.log("ready");
    })`);
    child.stdout?.once("data", () => child.kill("SIGTERM"));
    assert.deepEqual(await endOf(child), { code: null, signal: "SIGTERM" });
    assert.deepEqual(readdirSync(parent), []);
  });

  it("has it removed after SIGKILL", async () => {
    const child = start("setInterval(() => {}, 1000); console.log('ready')");
    child.stdout?.once("data", () => child.kill("SIGKILL"));
    assert.deepEqual(await endOf(child), { code: null, signal: "SIGKILL" });
    await waitUntil(() => readdirSync(parent).length === 0);
  });

  it("removes at the next start what an earlier process left", async () => {
    const left = join(parent, "pulumi-talos-upgrade-left");
    const mark = `const { markAsOurs } = require(${JSON.stringify(moduleFile)});
      require("node:fs").mkdirSync(${JSON.stringify(left)});
      markAsOurs(${JSON.stringify(left)});`;
    await endOf(spawn(process.execPath, ["-e", mark], { stdio: "ignore" }));
    assert.ok(existsSync(join(left, "owner")));
    const folder = makeScratchFolder(parent);
    assert.deepEqual(readdirSync(parent), [basename(folder.path)]);
    folder.remove();
  });

  it("leaves the end to another listener", async () => {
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

  /** A folder whose mark is changed as given. */
  function folder(name: string, change: Readonly<Record<string, unknown>> | string = {}): void {
    const path = join(parent, name);
    mkdirSync(path);
    markAsOurs(path);
    const file = join(path, "owner");
    const mark = JSON.parse(readFileSync(file, "utf8")) as object;
    const text = typeof change === "string" ? change : JSON.stringify({ ...mark, ...change });
    writeFileSync(file, text);
  }
  const gone = spawnSync(process.execPath, ["-e", ""]).pid;

  it("removes what a process of this machine left behind, and nothing else", () => {
    folder("ours-of-a-gone-process", { pid: gone });
    folder("ours-of-a-living-process");
    folder("ours-of-another-user's-process", { pid: 1 });
    folder("ours-elsewhere", { pid: gone, place: "another machine" });
    folder("other-prefix", { pid: gone });
    mkdirSync(join(parent, "ours-without-mark"));
    for (const [index, text] of ["", "{", "null", "[]", '{"pid":"1"}'].entries()) {
      folder(`ours-unreadable-${String(index)}`, text);
    }
    const before = readdirSync(parent);
    removeAbandoned(parent, "ours-");
    const expected = before.filter((name) => name !== "ours-of-a-gone-process");
    assert.deepEqual(readdirSync(parent), expected);
  });

  it("does nothing where there is no folder", () => {
    removeAbandoned(join(parent, "absent"), "ours-");
  });
});

describe("removeAfterDeath", () => {
  let parent: string;
  let folder: string;
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "remove-after-death-test-"));
    folder = join(parent, "secrets");
    mkdirSync(folder);
    writeFileSync(join(folder, "talosconfig"), "secret");
  });
  afterEach(() => {
    rmSync(parent, { recursive: true, force: true });
  });

  const elsewhere = (script: string) =>
    spawn(
      process.execPath,
      [
        "-e",
        `const takeBack = require(${JSON.stringify(moduleFile)}).removeAfterDeath(${JSON.stringify(folder)});
        ${script}`,
      ],
      { stdio: ["ignore", "pipe", "inherit"], detached: true },
    );

  it("removes it when we are killed, while it stays as long as we live", async () => {
    const us = elsewhere(
      `setTimeout(() => console.log("still here"), 300); setTimeout(() => {}, 60_000);`,
    );
    await once(us.stdout, "data");
    assert.equal(existsSync(join(folder, "talosconfig")), true);
    us.kill("SIGKILL");
    await waitUntil(() => !existsSync(folder));
  });

  it("removes it when our whole group is killed right after we began", async () => {
    const us = elsewhere(`console.log("begun"); setTimeout(() => {}, 60_000);`);
    await once(us.stdout, "data");
    process.kill(-(us.pid ?? Number.NaN), "SIGKILL");
    await waitUntil(() => !existsSync(folder));
  });

  it("leaves it where that was taken back", async () => {
    const us = elsewhere("takeBack();");
    assert.deepEqual(await once(us, "close"), [0, null]);
    assert.equal(existsSync(join(folder, "talosconfig")), true);
  });

  it("does not keep us alive", async () => {
    const us = elsewhere("");
    assert.deepEqual(await once(us, "exit"), [0, null]);
    await waitUntil(() => !existsSync(folder));
  });
});

async function waitUntil(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise((resolve) => setTimeout(resolve, 20));
}
