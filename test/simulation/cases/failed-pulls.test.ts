import assert from "node:assert/strict";
import { pullAdvice } from "../../../provider/errors/catalogue/pull-advice";
import { installObjects } from "../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { armFault } from "../../../simulator/cluster/faults";
import { adoptedStack } from "../screens/adopted-stack";

const image = "docker.io/example/shop:1";
const request = { talosVersion: "1.13.14" };

/** The registry fails when the first worker is cordoned, and so after the pulls in advance. */
async function stackWithFailingRegistry(kind: "DaemonSet" | "Deployment") {
  const stack = await adoptedStack({ controlPlanes: 1, workers: 2, workloads: [] });
  const { sim } = stack;
  const pod = { containers: [{ name: "shop", image, imagePullPolicy: "Always" }] };
  installObjects(sim, [
    workloadObject(kind, { namespace: "shop", name: "web", image, replicas: 1, pod }),
  ]);
  await stack.wait(60_000);
  const listener = (): void => {
    if (!sim.log.some(({ action, node }) => action === "cordon" && node?.includes("worker")))
      return;
    sim.listeners.delete(listener);
    armFault(sim, { kind: "image-missing", reference: image });
  };
  sim.listeners.add(listener);
  return stack;
}

describe("the advice for pods that cannot pull their image", () => {
  const settings = { ...request, allow: ["control-plane-downtime"] };

  it("is about the registry before it is about a downgrade, also in status", async () => {
    const stack = await stackWithFailingRegistry("DaemonSet");
    for (const screen of [await stack.up(settings), await stack.status(settings)]) {
      const [beforeWayBack = "", wayBack] = screen.split("config set talosVersion");
      assert.ok(beforeWayBack.includes(pullAdvice) && wayBack !== undefined, screen);
    }
  });

  it("does not give up the old pod of a surge", async () => {
    const stack = await stackWithFailingRegistry("Deployment");
    const screen = await stack.up(settings);
    assert.match(screen, /REPLACEMENT_NOT_READY/);
    assert.ok(screen.includes(pullAdvice) && !screen.includes("drain.surge false"), screen);
  });
});
