import assert from "node:assert/strict";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import { imagesOf } from "../../../simulator/cluster/kubernetes/read-objects";
import { shipAddOns } from "../../../simulator/cluster/kubernetes/shipped-add-ons";
import {
  crashesIf,
  hasNewTalos,
  type HourlyStack,
  kubernetesPatch,
  openHourlyStack,
  talosPatch,
} from "../cuts/hourly-stack";
import { crash } from "./applications";

/** As 0.9.0 did once its record was full. */
function dropEntries({ store }: HourlyStack, dropped: readonly string[]): void {
  const key = "talos-upgrade.pulumi.com/run";
  const lease = store.get("Lease", "kube-system", "pulumi-talos-upgrade") ?? assert.fail();
  const record = JSON.parse(lease.metadata.annotations?.[key] ?? "") as {
    hop: { nodes: { node: string }[] };
  };
  record.hop.nodes = record.hop.nodes.filter(({ node }) => !dropped.includes(node));
  const annotations = { ...lease.metadata.annotations, [key]: JSON.stringify(record) };
  store.update({ ...lease, metadata: { ...lease.metadata, annotations } });
}

describe("a changed node that the run record does not list", () => {
  async function forgetFirstWorker(isBad: boolean) {
    const stack = await openHourlyStack("1+5", talosPatch);
    let first = "";
    stack.add("DaemonSet", "agent");
    stack.program(
      "agent",
      crashesIf(({ name }) => isBad && name === first),
    );
    stack.when(() => stack.workers.filter(hasNewTalos).length === 2, stack.endJob);
    assert.equal((await stack.job()).code, "RUN_STOPPED");
    stack.later(1, () => (first = stack.workers.find(hasNewTalos)?.name ?? ""));
    await stack.wait(10);
    dropEntries(stack, [first]);
    return { stack, first, result: await stack.job() };
  }

  it("stops the upgrade if a pod fails on it, and is not rolled back", async () => {
    const { stack, first, result } = await forgetFirstWorker(true);
    assert.notEqual(result.code, "done");
    assert.deepEqual([stack.workers.filter(hasNewTalos).length, stack.reverts.talos], [2, 0]);
    assert.ok(stack.lines.some((line) => line.includes(first) && line.includes("No record")));
  });

  it("does not keep a healthy upgrade from finishing", async () => {
    assert.equal((await forgetFirstWorker(false)).result.code, "done");
  });
});

describe("a node that had the new Talos before the upgrade", () => {
  it("does not excuse a DaemonSet that fails on that Talos", async () => {
    const stack = await openHourlyStack("1+4", talosPatch);
    assert.equal((await stack.job({ nodes: "demo-worker-4" })).code, "done");
    stack.program("agent", crashesIf(hasNewTalos));
    stack.add("DaemonSet", "agent");
    assert.equal((await stack.job()).code, "CHANGED_NODE_UNHEALTHY");
    assert.deepEqual(
      stack.logged("down").map(({ node }) => node),
      ["demo-worker-4"],
    );
  });
});

describe("a pod that brokenPods exempts", () => {
  it("does not spoil the rollback of a bad add-on", async () => {
    const stack = await openHourlyStack("1+2", { ...kubernetesPatch, brokenPods: "app=flaky" });
    const { sim } = stack;
    let isDown = false;
    stack.program(
      "flaky",
      crashesIf(() => isDown),
    );
    stack.add("Deployment", "flaky");
    programContainers(sim, {
      selects: ({ metadata }) => metadata.name.startsWith("kube-flannel"),
      behave: ({ pod }) => (imagesOf(pod).join().includes("0.99.0") ? crash : {}),
    });
    shipAddOns(sim, () => ({ flannel: "0.99.0" }));
    stack.at("apply-configuration", 1, () => stack.later(1_000, () => (isDown = true)));
    const { code, text } = await stack.job();
    assert.equal(code, "ROLLED_BACK", text);
  });
});
