import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readFile, rm, stat } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CoreV1Api, KubeConfig } from "@kubernetes/client-node";
import { servedSnapshot, startSimulator } from "../../../simulator/start-simulator";
import { smallCluster } from "./cluster/fixtures/small-cluster";

describe("servedSnapshot", () => {
  it("serves the file from any node that is up, and logs it", async () => {
    const { sim, controlPlane } = smallCluster();
    const file = Buffer.from("bytes");
    const snapshot = servedSnapshot(() => file);
    assert.equal(await snapshot(sim, controlPlane(1)), file);
    assert.ok(
      sim.log.some(({ node, action }) => {
        return node === controlPlane(1).name && action === "etcd-snapshot";
      }),
    );
  });
});

describe("startSimulator", () => {
  let directory = "";

  before(async () => {
    directory = join(await mkdtemp(join(tmpdir(), "simulator-")), "inside");
  });

  after(() => rm(join(directory, ".."), { recursive: true }));

  it("writes its secrets with owner-only permissions", async () => {
    const simulator = await startSimulator({ directory });
    try {
      assert.equal((await stat(directory)).mode & 0o777, 0o700);
      for (const path of [simulator.talosconfigPath, simulator.kubeconfigPath]) {
        assert.equal((await stat(path)).mode & 0o777, 0o600);
      }
      assert.equal(await readFile(simulator.talosconfigPath, "utf8"), simulator.talosconfig);
      const endpoints = [...simulator.endpoints.values()];
      assert.equal(new Set(endpoints).size, 3);
      for (const endpoint of endpoints) assert.ok(simulator.talosconfig.includes(endpoint));
    } finally {
      simulator.stop();
    }
  });

  it("serves a Kubernetes client", async () => {
    const simulator = await startSimulator({ directory, sim: { controlPlanes: 1, workers: 1 } });
    try {
      const config = new KubeConfig();
      config.loadFromString(simulator.kubeconfig);
      const { items } = await config.makeApiClient(CoreV1Api).listNode();
      const names = items.map(({ metadata }) => metadata?.name);
      assert.deepEqual(names, [...simulator.sim.nodes.keys()]);
    } finally {
      simulator.stop();
    }
  });

  it("starts the invariant checker on request", async () => {
    const alone = await startSimulator({ directory, sim: { controlPlanes: 1, workers: 0 } });
    alone.stop();
    assert.equal(alone.checker, undefined);
    const watched = await startSimulator({ directory, checker: {} });
    watched.stop();
    assert.deepEqual(watched.checker?.violations(), []);
  });

  it("closes its listeners when stopped", async () => {
    const simulator = await startSimulator({ directory });
    simulator.stop();
    const [address = ""] = simulator.endpoints.values();
    const socket = connect(Number(address.split(":")[1]), "127.0.0.1");
    await assert.rejects(once(socket, "connect"), { code: "ECONNREFUSED" });
  });
});
