import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startSimulator } from "../../../simulator/start-simulator";
import { kubernetesSuite } from "./kubernetes-suite";
import { openAccess } from "./kubernetes-under-test";

kubernetesSuite("the simulator", async () => {
  const directory = await mkdtemp(join(tmpdir(), "contract-"));
  const simulator = await startSimulator({
    directory,
    factor: 0.02,
    sim: { controlPlanes: 1, workers: 0, workloads: [] },
  });
  return {
    ...openAccess(simulator.kubeconfig),
    forgetChanges: () => {
      simulator.forgetChanges();
      return Promise.resolve();
    },
    stop: async () => {
      simulator.stop();
      await rm(directory, { recursive: true, force: true });
    },
  };
});
