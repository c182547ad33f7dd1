import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startSandbox } from "../../../simulator/start-simulator";
import { kubernetesSuite } from "./kubernetes-suite";
import { openAccess } from "./kubernetes-under-test";

kubernetesSuite("the sandbox", async () => {
  const directory = await mkdtemp(join(tmpdir(), "contract-"));
  const sandbox = await startSandbox({
    directory,
    factor: 0.02,
    world: { controlPlanes: 1, workers: 0, workloads: [] },
  });
  return {
    ...openAccess(sandbox.kubeconfig),
    forgetChanges: () => {
      sandbox.forgetChanges();
      return Promise.resolve();
    },
    stop: async () => {
      sandbox.stop();
      await rm(directory, { recursive: true, force: true });
    },
  };
});
