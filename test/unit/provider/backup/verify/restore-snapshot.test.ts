import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  askEtcd,
  countKeys,
  type ProgramTask,
  runProgram,
} from "../../../../../provider/backup/verify/restore-snapshot";
import { withSocketServer, writeProgram } from "./support";
import { waitUntil } from "../../../../integration/wire/wait-until";
import { withFolder } from "../support";

interface Range {
  readonly key: string;
  readonly range_end: string;
  readonly revision: string;
  readonly count_only: boolean;
}

const text = (base64: string): string => Buffer.from(base64, "base64").toString("latin1");

describe("countKeys", () => {
  it("counts all keys, and those with each prefix, at the revision", async () => {
    const ranges: string[] = [];
    await withSocketServer(
      (_path, body, response) => {
        const range = JSON.parse(body) as Range;
        assert.deepEqual([range.revision, range.count_only], ["77", true]);
        ranges.push(`${text(range.key)} ${text(range.range_end)}`);
        const count = text(range.key) === "/b/" ? {} : { count: "5" };
        response.end(JSON.stringify({ header: { revision: "80" }, ...count }));
      },
      async (socket) => {
        assert.deepEqual(await countKeys(socket, { revision: 77, prefixes: ["/a/", "/b/"] }), {
          keys: 5,
          counts: { "/a/": 5, "/b/": 0 },
        });
      },
    );
    assert.deepEqual(ranges.toSorted(), ["\0 \0", "/a/ /a0", "/b/ /b0"]);
  });

  it("rejects with etcd's words where it refuses", async () => {
    await withSocketServer(
      (_path, _body, response) => {
        response.end('{"code":11,"message":"required revision has been compacted"}');
      },
      async (socket) => {
        await assert.rejects(countKeys(socket, { revision: 1, prefixes: [] }), /been compacted/);
      },
    );
  });
});

describe("askEtcd", () => {
  it("asks over a socket file, with a body as JSON", async () => {
    const asked: string[] = [];
    await withSocketServer(
      (path, body, response) => {
        asked.push(`${path} ${body}`);
        response.end('{"health":"true"}');
      },
      async (socket) => {
        assert.deepEqual(await askEtcd(socket, "/health"), { health: "true" });
        await askEtcd(socket, "/v3/kv/range", { count_only: true });
      },
    );
    assert.deepEqual(asked, ["/health ", '/v3/kv/range {"count_only":true}']);
  });

  it("rejects where nobody answers, or not with JSON", async () => {
    await assert.rejects(askEtcd("/nowhere/localhost:1", "/health"), /ENOENT/);
    await withSocketServer(
      (_path, _body, response) => {
        response.writeHead(503).end("no");
      },
      async (socket) => {
        await assert.rejects(askEtcd(socket, "/health"), /etcd answers 503/);
      },
    );
    await withSocketServer(
      (_path, _body, response) => {
        response.destroy();
      },
      async (socket) => {
        await assert.rejects(askEtcd(socket, "/health"), /socket hang up/);
      },
    );
  });
});

const endless = "echo $$ > pid; while true; do sleep 0.05; done";

function run(folder: string, script: string, given: Partial<ProgramTask> = {}) {
  return runProgram({
    path: writeProgram(join(folder, "program"), script),
    arguments: [],
    directory: folder,
    secretsFolder: folder,
    deadlineMs: 30_000,
    signal: undefined,
    ...given,
  });
}

describe("runProgram", () => {
  it("tells nothing of one that ended well, which ran in its folder without our variables", async () => {
    await withFolder(async (folder) => {
      const { ended } = run(folder, 'pwd > where; env > variables; echo "$@" > given', {
        arguments: ["a", "b c"],
      });
      assert.equal(await ended, undefined);
      assert.ok(readFileSync(join(folder, "where"), "utf8").trim().endsWith(folder));
      assert.equal(readFileSync(join(folder, "given"), "utf8"), "a b c\n");
      assert.doesNotMatch(readFileSync(join(folder, "variables"), "utf8"), /^HOME=/m);
    });
  });

  it("tells the last words of one that failed", async () => {
    await withFolder(async (folder) => {
      const failing = run(folder, "echo first >&2; echo 'Error: no hash' >&2; exit 1");
      assert.equal(await failing.ended, "Error: no hash");
      const trace = "for line in $(seq 200); do echo /main.go:$line >&2; done";
      const panicking = run(folder, `echo 'panic: no lease' >&2; ${trace}; exit 2`);
      assert.equal(await panicking.ended, "panic: no lease");
      const silent = run(folder, "exit 3");
      assert.equal(await silent.ended, "it ended with exit code 3");
    });
  });

  it("tells of one that cannot be started", async () => {
    await withFolder(async (folder) => {
      const directory = join(folder, "absent");
      assert.match((await run(folder, "true", { directory }).ended) ?? "", /does not start it/);
      const path = join(folder, "no-program");
      assert.match((await run(folder, "true", { path }).ended) ?? "", /does not start it: ENOENT/);
    });
  });

  it("ends one that is to end, and waits until it has", async () => {
    await withFolder(async (folder) => {
      const program = run(folder, endless);
      const pidFile = join(folder, "pid");
      const hasBegun = () => existsSync(pidFile) && readFileSync(pidFile, "utf8").endsWith("\n");
      await waitUntil("it runs", hasBegun);
      await program.end();
      assert.equal(await program.ended, undefined);
      const pid = Number(readFileSync(pidFile, "utf8"));
      assert.throws(() => process.kill(pid, 0), { code: "ESRCH" });
    });
  });

  it("ends one that takes too long, and one whose run is stopped", async () => {
    await withFolder(async (folder) => {
      const slow = run(folder, endless, { deadlineMs: 1_000 });
      assert.equal(await slow.ended, "it did not end within 1 s");
      const stop = new AbortController();
      const stopped = run(folder, endless, { signal: stop.signal });
      stop.abort();
      assert.equal(await stopped.ended, "it was stopped");
    });
  });
});
