import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { mutations } from "../assertions";
import { caseCluster } from "./case-cluster";

describe("a registry that this machine cannot query", () => {
  const options = { workers: 1, workloads: [] };

  for (const image of ["installer", "registry.k8s.io/kube-proxy:v1.35.1"])
    it(`stops the run before its first change if it lacks ${image}`, async () => {
      const { sim, up } = caseCluster(options);
      const running = sim.nodes.get("demo-worker-1")?.running.image ?? assert.fail();
      const reference = image === "installer" ? running.replace(":v1.12.0", ":v1.13.0") : image;
      armFault(sim, { kind: "factory-unreachable" });
      armFault(sim, { kind: "image-missing", reference });
      assert.match(JSON.stringify(await up()), /IMAGE_NOT_PULLED/);
      assert.deepEqual(
        mutations(sim).filter((line) => !/ pull-image | Lease /.test(line)),
        [],
      );
    });
});
