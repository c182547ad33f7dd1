import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { kubernetesApi } from "../../../../provider/adapters/kubernetes/kubernetes-api";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { startSimulator, type Simulator } from "../../../../simulator/start-simulator";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { findEtcd, findKubeApiserver } from "../../../../scripts/find-tools";
import { waitUntil } from "../../../integration/wire/wait-until";

describe("the simulator with real servers", () => {
  let directory: string;
  let simulator: Simulator;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), "servers-"));
    simulator = await startSimulator({
      directory,
      factor: 0.02,
      sim: {
        controlPlanes: 1,
        workers: 2,
        workloads: [{ namespace: "shop", name: "web", replicas: 2, minAvailable: 1 }],
      },
      real: { etcd: await findEtcd(), kubeApiserver: await findKubeApiserver() },
    });
  });

  after(async () => {
    await simulator.servers?.stop();
    simulator.stop();
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  });

  it("serve the simulated objects and apply client changes to the simulated cluster", async function () {
    // On a busy machine, the replacement pod may be ready before the second eviction.
    this.retries(3);
    const { sim, servers, kubeconfig } = simulator;
    const api = kubernetesApi(kubeconfig, { clock: systemClock });
    const nodes = await api.nodes();
    assert.deepEqual(nodes.map(({ name }) => name).toSorted(), [...sim.nodes.keys()].toSorted());
    assert.deepEqual(servers?.mirror.refusals, []);
    const [first, second] = (
      await Promise.all([...sim.nodes.keys()].map((name) => api.podsOnNode(name)))
    )
      .flat()
      .filter(({ namespace }) => namespace === "shop");
    assert.ok(first && second);
    assert.deepEqual(await api.evict(first), { kind: "accepted" });
    assert.equal((await api.evict(second)).kind, "refused");
    await waitUntil("the simulated cluster has the eviction", () =>
      sim.log.some(({ action, detail }) => action === "evict" && detail === `shop/${first.name}`),
    );
    const budgets = () => sim.kubernetes.list("PodDisruptionBudget", "shop");
    await waitUntil("another pod serves", () =>
      budgets().some(({ status }) => (status as { currentHealthy: number }).currentHealthy === 2),
    );
    await waitUntilAsync(async () => (await api.evict(second)).kind === "accepted");
  });

  it("restart with the API server's node without losing data", async () => {
    const { sim, servers, kubeconfig } = simulator;
    const [node] = sim.nodes.values();
    assert.ok(node && servers);
    const member = servers.etcd.members.get(node.name);
    const { stopServices, boot } = sim.options.durations;
    const { bootId } = node;
    reboot(sim, node, "default");
    const patience = (stopServices + boot) * simulator.factor + 20_000;
    await waitUntil("it has booted", () => node.isUp && node.bootId !== bootId, patience);
    await servers.apiserver.ready();
    assert.deepEqual([member?.process.starts(), servers.apiserver.process.starts()], [2, 2]);
    const api = kubernetesApi(kubeconfig, { clock: systemClock });
    const ready = async (): Promise<boolean> => {
      const found = (await api.nodes()).find(({ name }) => name === node.name);
      return found?.bootId === node.bootId && found.ready;
    };
    await waitUntilAsync(ready);
  });
});

async function waitUntilAsync(holds: () => Promise<boolean>): Promise<void> {
  let last = false;
  let asking = false;
  await waitUntil("it holds", () => {
    if (!asking) {
      asking = true;
      void holds()
        .then(
          (answer) => (last = answer),
          () => undefined,
        )
        .finally(() => (asking = false));
    }
    return last;
  });
}
