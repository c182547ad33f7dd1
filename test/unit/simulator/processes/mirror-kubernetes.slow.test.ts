import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { kubernetesApi } from "../../../../provider/adapters/kubernetes/kubernetes-api";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { type Simulator, startSimulator } from "../../../../simulator/start-simulator";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";
import { findEtcd, findKubeApiserver } from "../../../../scripts/find-tools";
import { waitUntil } from "../../../integration/wire/wait-until";

const map = (name: string): KubernetesObject => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace: "default" },
  data: { a: "b" },
});

describe("mirrorKubernetes", function () {
  let directory: string;
  let simulator: Simulator;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), "mirror-"));
    simulator = await startSimulator({
      directory,
      factor: 0.02,
      sim: { controlPlanes: 1, workers: 0, workloads: [] },
      real: { etcd: await findEtcd(), kubeApiserver: await findKubeApiserver() },
    });
  });

  after(async () => {
    await simulator.servers?.stop();
    simulator.stop();
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  });

  it("writes every simulated pod to the API server before it returns", async () => {
    const api = kubernetesApi(simulator.kubeconfig, { clock: systemClock });
    const [node = ""] = simulator.sim.nodes.keys();
    const own = simulator.sim.kubernetes
      .list("Pod")
      .filter(({ spec }) => (spec as { nodeName?: string }).nodeName === node)
      .map(({ metadata }) => metadata.name);
    const there = (await api.podsOnNode(node)).map(({ name }) => name);
    assert.deepEqual(there.toSorted(), own.toSorted());
    assert.ok(own.length > 3);
    // The API server's own roles and leases are not client mutations.
    assert.deepEqual(simulator.sim.log, []);
  });

  it("reports objects that the API server rejects, and continues", async () => {
    const { sim, servers } = simulator;
    assert.ok(servers);
    sim.kubernetes.create(map("Not a name"));
    sim.kubernetes.create(map("a-name"));
    await waitUntil("it is refused", () => servers.mirror.refusals.length > 0);
    assert.match(servers.mirror.refusals.join(" "), /^ConfigMap default\/Not a name: 422 /);
    const [member] = servers.etcd.members.values();
    let found: string | undefined;
    const poll = (): boolean => {
      void member?.gateway.get("/registry/configmaps/default/a-name").then((value) => {
        found = value;
      });
      return found !== undefined;
    };
    await waitUntil("the next one is written", poll);
  });
});
