import assert from "node:assert/strict";
import { likelyDataDirectories } from "../../../../provider/disruption/local-data";

describe("likelyDataDirectories", () => {
  const mounts = [
    ["data", "/var/loki", true],
    ["ollama-data", "/var/lib/ollama", true],
    ["pgdata", "/var/lib/postgresql", true],
    ["alertmanager-main-db", "/alertmanager", true],
    ["storage-volume", "/prometheus", true],
    ["empty-dir", "/bitnami/redis/data/", true],
    ["data", "/usr/local/etc/haproxy", false],
    ["scratch-data", "/controller", false],
    ["socket-dir", "/csi-data", false],
    ["metadata", "/var/info", false],
    ["data", "/var/cache/nginx", false],
    ["plugins", "/plugins", false],
  ] as const;
  for (const [name, path, isData] of mounts)
    it(`${isData ? "lists" : "skips"} the volume ${name} at ${path}`, () => {
      const directories = likelyDataDirectories({ emptyDirMounts: [{ name, path }] });
      assert.deepEqual(directories, isData ? [path] : []);
    });
});
