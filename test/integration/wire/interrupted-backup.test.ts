import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { execa } from "execa";
import { findTalosctl } from "../../../scripts/find-tools";
import { tempDirectory } from "../../support/temp-directory";
import { waitUntil } from "./wait-until";
import { useWireCluster, wirePairs } from "./wire-cluster";

const program = resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js");
const marker = "a-value-that-only-etcd-has";

/** Stands in for etcd and etcdutl. It reports the snapshot that it should restore, and then waits for its parent's end. */
const blockingTool = `#!/bin/sh
case "$1" in *version) printf 'etcd Version: 3.7.0\\netcdutl version: 3.7.0\\n'; exit;; esac
printf %s "$3" > "$0.part" && mv "$0.part" "$0.verifying"
while kill -0 "$PPID"; do sleep 0.1; done`;

describe("the command backup, during the verification of its snapshot", () => {
  const pair = wirePairs["1.13"];
  const cluster = useWireCluster(pair, { sim: { controlPlanes: 1, workers: 0, workloads: [] } });

  before(() => {
    const metadata = { namespace: "default", name: "marker" };
    const configMap = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { marker } };
    cluster().simulator.sim.kubernetes.create(configMap);
  });

  async function setUp() {
    const [directory, home] = [tempDirectory(), tempDirectory()];
    const tool = join(home, "etcdutl");
    writeFileSync(tool, blockingTool, { mode: 0o700 });
    const env = {
      HOME: home,
      XDG_CONFIG_HOME: home,
      PULUMI_TALOS_UPGRADE_TALOSCTL: await findTalosctl(pair.client),
      PULUMI_TALOS_UPGRADE_ETCD: tool,
      PULUMI_TALOS_UPGRADE_ETCDUTL: tool,
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: "",
    };
    const { talosconfigPath } = cluster().simulator;
    const args = [program, "backup", "--talosconfig", talosconfigPath, "--directory", directory];
    const start = (level: string) =>
      execa(process.execPath, [...args, "--level", level], { cwd: home, env, reject: false });
    const first = start("restore");
    await waitUntil("the verification has begun", () => existsSync(`${tool}.verifying`), 240_000);
    const snapshot = readFileSync(`${tool}.verifying`, "utf8");
    const inClearText = () =>
      readdirSync(directory, { recursive: true, encoding: "utf8" })
        .map((name) => join(directory, name))
        .filter((path) => statSync(path).isFile() && readFileSync(path).includes(marker));
    assert.deepEqual(inClearText(), [snapshot]);
    assert.equal(statSync(dirname(snapshot)).mode & 0o777, 0o700);
    const backUp = async () => {
      const { exitCode, stderr } = await start("read");
      assert.equal(exitCode, 0, stderr);
    };
    const end = async (signal: NodeJS.Signals) => {
      first.kill(signal);
      assert.equal((await first).signal, signal);
      await waitUntil("its directory is removed", () => !existsSync(dirname(snapshot)));
    };
    return { snapshot, inClearText, backUp, end };
  }

  for (const signal of ["SIGINT", "SIGKILL"] as const) {
    it(`leaves no clear text after ${signal}`, async () => {
      const { inClearText, end } = await setUp();
      await end(signal);
      assert.deepEqual(inClearText(), []);
    });
  }

  it("keeps its snapshot while another backup runs, and the next removes what a power loss has left", async () => {
    const { snapshot, inClearText, backUp, end } = await setUp();
    await backUp();
    assert.deepEqual(inClearText(), [snapshot]);
    const disk = tempDirectory();
    cpSync(dirname(snapshot), disk, { recursive: true });
    await end("SIGKILL");
    cpSync(disk, dirname(snapshot), { recursive: true });
    await backUp();
    assert.deepEqual(inClearText(), []);
  });
});
