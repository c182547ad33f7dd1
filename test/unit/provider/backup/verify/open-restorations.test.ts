import { join } from "node:path";
import assert from "node:assert/strict";
import {
  type EtcdPlaces,
  findEtcdPrograms,
} from "../../../../../provider/backup/verify/open-restorations";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { withFolder } from "../support";
import { writeProgram } from "./support";

const lines = {
  etcd: (version: string) => `echo "etcd Version: ${version}"`,
  etcdutl: (version: string) => `echo "etcdutl version: ${version}"; echo "API version: 3.6"`,
};

function placesIn(folder: string, given: Partial<EtcdPlaces> = {}): EtcdPlaces {
  return {
    explicit: { etcd: undefined, etcdutl: undefined },
    searchPath: [join(folder, "bin")],
    cacheFolder: join(folder, "cache"),
    platform: "linux",
    arch: "x64",
    ...given,
  };
}

function onPath(folder: string, version: string): { etcd: string; etcdutl: string } {
  return {
    etcd: writeProgram(join(folder, "bin", "etcd"), lines.etcd(version)),
    etcdutl: writeProgram(join(folder, "bin", "etcdutl"), lines.etcdutl(version)),
  };
}

function inCache(folder: string, name: "etcd" | "etcdutl", version: string): string {
  const path = join(folder, "cache", name, version, "linux-x64", name);
  return writeProgram(path, lines[name](version));
}

async function missingIn(places: EtcdPlaces, version?: string): Promise<string> {
  try {
    await findEtcdPrograms(places, version);
  } catch (error) {
    assert.ok(error instanceof UpgradeError && error.code === "ETCD_PROGRAMS_MISSING");
    return error.message;
  }
  return "";
}

describe("findEtcdPrograms", () => {
  it("takes those on PATH", async () => {
    await withFolder(async (folder) => {
      const expected = onPath(folder, "3.6.8");
      inCache(folder, "etcd", "3.7.1");
      assert.deepEqual(await findEtcdPrograms(placesIn(folder)), expected);
    });
  });

  it("takes none of an older minor than the cluster's, and then the newest of the cache", async () => {
    await withFolder(async (folder) => {
      onPath(folder, "3.5.21");
      inCache(folder, "etcd", "3.6.1");
      inCache(folder, "etcdutl", "3.6.1");
      const etcd = inCache(folder, "etcd", "3.6.10");
      const etcdutl = inCache(folder, "etcdutl", "3.6.10");
      assert.deepEqual(await findEtcdPrograms(placesIn(folder), "3.6.0"), { etcd, etcdutl });
      const older = await findEtcdPrograms(placesIn(folder), "3.5.0");
      assert.equal(older.etcd, join(folder, "bin", "etcd"));
    });
  });

  it("looks nowhere else for one that is named", async () => {
    await withFolder(async (folder) => {
      const found = onPath(folder, "3.6.8");
      const explicit = { etcd: join(folder, "absent"), etcdutl: found.etcdutl };
      const message = await missingIn(placesIn(folder, { explicit }));
      assert.match(message, /needs etcd\. Searched: .*absent/);
    });
  });

  it("says what is missing, where it looked, and what is there that will not do", async () => {
    await withFolder(async (folder) => {
      assert.match(await missingIn(placesIn(folder)), /needs etcd and etcdutl\. .* Found: nothing/);
      const { etcdutl } = onPath(folder, "3.5.21");
      writeProgram(join(folder, "bin", "etcd"), "echo nonsense");
      const message = await missingIn(placesIn(folder), "3.6.0");
      assert.match(message, /needs etcd and etcdutl of 3\.6 or newer/);
      assert.ok(message.includes(`${etcdutl} (3.5.21)`));
      assert.match(message, /bin\/etcd \(not usable\)/);
    });
  });
});
