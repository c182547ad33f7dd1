import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tmpdir } from "node:os";
import {
  openFolder,
  requireFile,
  webFolder,
} from "../../../../../cli/backup/restore/open-location";
import { type BackupStores, StoreError } from "../../../../../provider/backup/ports";
import { systemFiles } from "../../../../../provider/adapters/system/files";

describe("webFolder", () => {
  const asked: (string | undefined)[] = [];
  let server: Server;
  let address: string;
  /** This server by a name that does not count as loopback: a request that is not refused ends here, too. */
  let notLoopback: string;

  const answer: RequestListener = ({ url = "" }, response) => {
    asked.push(url);
    const { pathname } = new URL(url, "http://host");
    switch (pathname) {
      case "/b/demo.snapshot":
        return response.end("snapshot");
      case "/b/moved.snapshot":
        return response.writeHead(302, { location: "demo.snapshot" }).end();
      case "/b/round.snapshot":
        return response.writeHead(302, { location: "round.snapshot" }).end();
      case "/b/cut.snapshot":
        response.writeHead(200, { "content-length": "100" });
        response.write("begin", () => response.destroy());
        return;
      case "/b/plain.snapshot":
        return response.writeHead(302, { location: `${notLoopback}/x?signature=secret` }).end();
      default:
        return response.writeHead(pathname === "/b/none.snapshot" ? 404 : 403).end("secret");
    }
  };

  before(async () => {
    server = createServer(answer);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    address = `http://127.0.0.1:${String(port)}`;
    notLoopback = `http://[::ffff:127.0.0.1]:${String(port)}`;
  });

  after(() => {
    server.close();
  });

  async function read(name: string, most?: number): Promise<string> {
    const folder = webFolder(`${address}/b/demo.snapshot?signature=secret`, most);
    const pieces: Uint8Array[] = [];
    for await (const piece of folder.read(name)) pieces.push(piece);
    await folder.close();
    return Buffer.concat(pieces).toString();
  }

  it("reads a file by its whole URL, and what lies beside it likewise", async () => {
    assert.equal(await read("demo.snapshot"), "snapshot");
    assert.equal(asked.at(-1), "/b/demo.snapshot?signature=secret");
    assert.equal(await read("moved.snapshot"), "snapshot");
  });

  for (const [name, message] of [
    ["none.snapshot", /answers 404: there is no such file$/],
    ["forbidden.snapshot", /answers 403: .*a URL that was signed may have expired$/],
    ["round.snapshot", /redirects too often$/],
    ["cut.snapshot", /cannot be reached: it closes the connection$/],
    ["plain.snapshot", /^\[::ffff:7f00:1\]:\d+ would be asked over plain HTTP/],
  ] as const) {
    it(`tells what is the matter with ${name}, and no signature`, async () => {
      await assert.rejects(read(name), (error: Error) => {
        assert.ok(error instanceof StoreError);
        assert.match(error.message, message);
        assert.doesNotMatch(error.message, /secret/);
        return true;
      });
      assert.ok(!asked.some((url) => url?.startsWith("/x")));
    });
  }

  it("reads no more than can be a snapshot", async () => {
    await assert.rejects(read("demo.snapshot", 4), /returned more than 4 bytes$/);
  });
});

const access = { endpoint: undefined, region: undefined, pathStyle: false };

describe("openFolder", () => {
  it("opens the store around a snapshot, and none for a web address", async () => {
    const opened: unknown[] = [];
    const open: BackupStores["open"] = (setting) => {
      opened.push(setting);
      return Promise.reject(new Error("opened"));
    };
    await assert.rejects(openFolder({ open }, { kind: "file", path: "/srv/a" }, access), /opened/);
    assert.deepEqual(opened, [{ kind: "folder", directory: "/srv" }]);
    await openFolder({ open }, { kind: "web", url: "https://host/a" }, access);
    assert.equal(opened.length, 1);
  });
});

describe("requireFile", () => {
  const folder = mkdtempSync(join(tmpdir(), "require-file-"));
  const require = (path: string) => requireFile(systemFiles, { kind: "file", path });

  after(() => {
    rmSync(folder, { recursive: true });
  });

  it("names the newest snapshots of a folder", async () => {
    for (let day = 1; day <= 7; day += 1) {
      const path = join(folder, `demo-${String(day)}.snapshot`);
      writeFileSync(path, "");
      utimesSync(path, day, day);
    }
    writeFileSync(join(folder, "demo-7.manifest.json"), "");
    const message =
      /: it is a folder; write the path of a snapshot\. It has demo-7\.snapshot, demo-6.*, demo-3\.snapshot and 2 older\./;
    await assert.rejects(require(folder), { code: "BACKUP_UNREADABLE", message });
  });

  it("says that there are none", async () => {
    const empty = join(folder, "empty");
    mkdirSync(empty);
    await assert.rejects(require(empty), /There is none in it\./);
  });

  it("leaves files to whoever reads them, also such as are not there", async () => {
    await require(join(folder, "demo-1.snapshot"));
    await require(join(folder, "nowhere"));
    await requireFile(systemFiles, { kind: "web", url: "https://host/a.snapshot" });
  });
});
