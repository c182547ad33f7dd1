import assert from "node:assert/strict";
import { join } from "node:path";
import { parse } from "yaml";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { put } from "../unit/provider/backup/stored-backups";
import { programDirectory } from "./runner/engine-process";
import { destroy } from "./runner/pulumi";
import { simulatedStack } from "./simulated-stack";

const dayMs = 86_400_000;
const current = "/home/operator/state/backups";
const previous = join(programDirectory, "talos-backups");

function openStack() {
  const lines: string[] = [];
  const options = { controlPlanes: 1, workers: 0, workloads: [], kubernetesVersion: "1.35.1" };
  const stack = simulatedStack(
    { ...options, talosVersion: "1.13.0" },
    { onLine: ({ text }) => void lines.push(text) },
  );
  const uid = stack.sim.kubernetes.get("Namespace", undefined, "kube-system")?.metadata.uid ?? "";
  const upgrade = async (patch: number, settings: Properties = {}): Promise<void> => {
    const versions = { talosVersion: "1.13.0", kubernetesVersion: `1.35.${String(patch)}` };
    const { code, text } = await stack.job({ ...versions, ...settings });
    assert.equal(code, "done", text);
  };
  return { ...stack, lines, uid, upgrade };
}

describe("backups without settings", () => {
  it("leave no key of the cluster in clear text, and nothing in the project", async () => {
    const { sim, files, lines, upgrade } = openStack();
    await upgrade(2);
    await upgrade(3);
    const [node] = sim.nodes.values();
    const { machine, cluster } = parse(node?.machineConfig.split("\n---")[0] ?? "") as {
      machine: { ca: { key: string } };
      cluster: { ca: { key: string }; secretboxEncryptionSecret: string };
    };
    const secrets = [
      machine.ca.key,
      cluster.ca.key,
      cluster.secretboxEncryptionSecret,
      "/registry/",
    ];
    for (const [path, bytes] of files.contents) {
      assert.ok(!path.startsWith(`${programDirectory}/`), path);
      for (const secret of secrets) assert.ok(!Buffer.from(bytes).includes(secret), path);
    }
    const paths = [...files.contents.keys()];
    assert.equal(paths.filter((path) => path.endsWith(".snapshot.age")).length, 2);
    assert.equal(lines.filter((line) => line.includes("backup-key.txt")).length, 1);
  });
});

describe("a backup is deleted only with the user's consent", () => {
  const retention = { newest: 1 };
  const stores = [{ kind: "folder", directory: "/nas" }];
  // The settings, and the directories whose old backup of this cluster they permit to delete.
  const rows: readonly [string, Properties, readonly string[]][] = [
    ["no settings", {}, []],
    ["a store", { stores }, []],
    ["another directory", { directory: "/nas" }, []],
    ["reuse", { maxAgeSeconds: 3_600 }, []],
    ["retention", { retention }, [current]],
    ["retention in another directory", { retention, directory: "/nas" }, ["/nas"]],
    ["retention in a store", { retention, stores }, ["/nas"]],
  ];
  for (const [title, backup, permitted] of rows)
    it(`with ${title}, through two upgrades and a destroy`, async () => {
      const { files, uid, wait, upgrade, settle, start, state } = openStack();
      for (const at of [current, previous, "/nas"])
        for (const owner of [uid, "another"]) {
          const base = `demo-${owner === uid ? "1" : "2"}-20200101T000000Z`;
          await put(files, base, { at, cluster: { name: "demo", uid: owner }, takenAt: 0 });
        }
      const before = [...files.contents.keys()];
      await upgrade(2, { backup });
      await wait(2 * dayMs);
      await upgrade(3, { backup });
      await settle(destroy(start(), state));
      assert.deepEqual(
        before.filter((path) => !files.contents.has(path)),
        before.filter((path) => permitted.some((at) => path.startsWith(`${at}/demo-1-`))),
      );
      const taken = [...files.contents.keys()].filter((path) => path.endsWith(".snapshot.age"));
      assert.equal(taken.length, "retention" in backup ? 1 : 2);
    });

  it("but a successful run prints the command for those in the previous directory", async () => {
    const { files, uid, lines, upgrade } = openStack();
    await put(files, "demo-1", { at: previous, cluster: { name: "demo", uid }, takenAt: 0 });
    await upgrade(2);
    assert.match(lines.join("\n"), /rm \S+\/talos-backups\/demo-1\S*\.\*[^]*\(old-backups\)/);
  });
});
