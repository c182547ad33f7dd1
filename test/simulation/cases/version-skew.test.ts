import assert from "node:assert/strict";
import type { ExternalRequest } from "../../../provider/ports/external";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { simulatedStack } from "../simulated-stack";

describe("the version skew of an unfinished upgrade", () => {
  it("closes no health check that counts all alerts", async () => {
    let firingPolls = 0;
    const isFiring = (): boolean => {
      const images = [...stack.sim.nodes.values()].flatMap(({ kubelet, staticPods }) => [
        kubelet.image,
        ...[...staticPods.values()].map(({ image }) => image),
      ]);
      return new Set(images.map((image) => imageVersion(image)?.split(".")[1])).size > 1;
    };
    const send = ({ url }: ExternalRequest) => {
      if (isFiring()) firingPolls += 1;
      const isCounted = isFiring() && !url.includes("KubeVersionMismatch");
      const result = [{ metric: {}, value: [0, isCounted ? "1" : "0"] }];
      return { status: 200, text: JSON.stringify({ data: { resultType: "vector", result } }) };
    };
    const running = { talosVersion: "1.13.9", kubernetesVersion: "1.35.4" };
    const stack = simulatedStack({ ...running, workers: 2 }, { external: { send } });
    const query = 'count(ALERTS{alertstate="firing"}) or vector(0)';
    const { code, text } = await stack.job({
      talosVersion: "1.13.14",
      kubernetesVersion: "1.36.4",
      healthChecks: [{ prometheus: { url: "http://prom.invalid", query, expect: { below: 1 } } }],
    });
    assert.equal(code, "done", text);
    assert.ok(firingPolls > 0);
  });
});
