import assert from "node:assert/strict";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import type { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { openCluster } from "../../../../../provider/lifecycle/connect/open-cluster";
import { workerEndpointFindings } from "../../../../../provider/lifecycle/connect/worker-endpoints";
import { type Simulator, startSimulator } from "../../../../../simulator/start-simulator";
import { buildRequest } from "../../../../support/request-builder";
import { tempDirectory } from "../../../../support/temp-directory";
import { lenientClock } from "../support/lenient-clock";

describe("a talosconfig with a worker among its endpoints", () => {
  let simulator: Simulator;
  let controlPlane: string;
  let worker: string;

  before(async () => {
    const sim = { controlPlanes: 1, workers: 1, workloads: [] };
    simulator = await startSimulator({ sim, directory: tempDirectory(), hasWorkerEndpoints: true });
    [controlPlane = "", worker = ""] = simulator.endpoints.values();
  });

  after(() => simulator.stop());

  function open(endpoints: readonly string[]) {
    const list = `endpoints: ${JSON.stringify(endpoints)}\n`;
    const content = simulator.talosconfig.replace(/endpoints:\n(?: +- .*\n)+/, list);
    const request = buildRequest({ talosconfig: { kind: "content", content } });
    return openCluster(request, { clock: lenientClock, files: systemFiles });
  }

  it("reads every node through the others, gives talosctl only those, and warns", async () => {
    const cluster = await open([worker, controlPlane]);
    try {
      const { nodes, unreadable } = await cluster.observe();
      assert.deepEqual([nodes.length, unreadable.length], [2, 0]);
      const roles = (await cluster.talosEndpoints?.()) ?? assert.fail();
      assert.deepEqual(roles, { workers: [worker], others: [controlPlane] });
      assert.deepEqual(await cluster.talos.otherEndpoints(nodes[0]?.address ?? ""), [controlPlane]);
      const [finding] = workerEndpointFindings(roles);
      assert.equal(finding?.code, "worker-endpoint");
      assert.ok(finding.message.includes(worker));
    } finally {
      cluster.close();
    }
  });

  it("is refused with the worker's address and the setting if it has no other", async () => {
    await assert.rejects(open([worker]), ({ code, message }: UpgradeError) => {
      assert.equal(code, "CLUSTER_UNREACHABLE");
      return message.includes(worker) && message.includes("config endpoint");
    });
  });
});
