import assert from "node:assert/strict";
import { injectDefect } from "../../../../../simulator/cluster/defects/inject-defect";
import { operations } from "../../../../../simulator/cluster/operations";
import { handleRequest } from "../../../../../simulator/kubernetes-api/handle-request";
import { objectOf, smallCluster } from "../fixtures/small-cluster";
import { containersOf } from "../../../../../simulator/cluster/node/containers";

function withProxy(kubernetesVersion: string, defective = kubernetesVersion) {
  const { sim, clock, controlPlane } = smallCluster({
    kubernetesVersion,
    controlPlanes: 1,
    workers: 0,
  });
  injectDefect(sim, { kind: "proxy-cannot-sync", kubernetesVersion: defective });
  const names = sim.kubernetes.list("Pod").map(({ metadata }) => metadata.name);
  const named = (prefix: string) => names.find((name) => name.startsWith(prefix)) ?? assert.fail();
  const setting = { sim, operations, calendar: (at: number) => new Date(at) };
  const get = (path: string) => {
    const url = new URL(
      `https://kubernetes/api/v1/namespaces/kube-system/pods/${named("kube-proxy")}${path}`,
    );
    return handleRequest(setting, {
      method: "GET",
      url,
      body: { mediaType: "", value: undefined },
    });
  };
  clock.advance(100_000);
  return {
    sim,
    clock,
    codes: () => ["healthz", "livez"].map((path) => get(`:10256/proxy/${path}`).code),
    failures: () =>
      containersOf(sim, controlPlane(1)).flatMap(({ log }) => log.match(/"Sync failed"/g) ?? [])
        .length,
    changeEndpoints: () => sim.kubernetes.delete("Pod", "kube-system", named("coredns")),
  };
}

describe("the simulated kube-proxy", () => {
  it("fails its health checks a minute after a change that it cannot write", () => {
    const { clock, codes, changeEndpoints } = withProxy("1.34.1");
    changeEndpoints();
    clock.advance(59_000);
    assert.deepEqual(codes(), [200, 200]);
    clock.advance(1_000);
    assert.deepEqual(codes(), [503, 503]);
  });

  it("stays healthy and silent in another version", () => {
    const { clock, codes, failures, changeEndpoints } = withProxy("1.34.1", "1.34.3");
    changeEndpoints();
    clock.advance(600_000);
    assert.deepEqual([codes(), failures()], [[200, 200], 0]);
  });

  it("retries its first sync only before 1.34", () => {
    assert.equal(withProxy("1.33.1").failures(), 4);
    assert.equal(withProxy("1.34.1").failures(), 1);
  });

  it("fails only /healthz on a node that the autoscaler removes", () => {
    const { sim, codes } = withProxy("1.34.1", "1.34.3");
    const taints = [{ key: "ToBeDeletedByClusterAutoscaler", effect: "NoSchedule" }];
    sim.kubernetes.update({ ...objectOf(sim, "Node", "demo-control-plane-1"), spec: { taints } });
    assert.deepEqual(codes(), [503, 200]);
  });
});
