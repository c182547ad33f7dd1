import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { armFault } from "../../../simulator/cluster/faults";
import { existingStack, type Stack, versions, worker } from "../cases/existing-stack";

const hour = 3_600_000;
const urn = (stack: string): string =>
  `urn:pulumi:${stack}::clusters::pulumi-nodejs:dynamic/talos:Talos::cluster`;

/** Fails once the node, or any node with that prefix, reports the version. */
function checkAgainst(version: string, node = "demo"): Properties {
  const reported = "(status.nodeInfo.osImage + status.nodeInfo.kubeletVersion)";
  const expr = `!metadata.name.startsWith("${node}") || !${reported}.contains("${version}")`;
  return {
    healthChecks: [{ apiVersion: "v1", kind: "Node", expr, timeout: "30s" }],
    rollbackOnFailure: false,
    __urn: urn("prod"),
  };
}

async function failedStack(request: Properties, start: Properties = {}): Promise<Stack> {
  const stack = await existingStack(start, start);
  assert.notEqual((await stack.up({ ...start, ...request })).code, "done");
  return stack;
}

function running(stack: Stack): readonly string[] {
  const pairs = [...stack.sim.nodes.values()].map(
    (node) => `${node.running.talosVersion}/${node.kubelet.image.replace(/^.*:v/, "")}`,
  );
  return [...new Set(pairs)].toSorted();
}

describe("requesting the version that a failed hop started from", () => {
  const check = checkAgainst("1.13.4");
  const upgrade = { ...check, talosVersion: "1.13.4" };

  it("rolls back after a retry, and a fixed release is one more edit", async () => {
    const stack = await failedStack(upgrade);
    await stack.wait(hour);
    assert.equal((await stack.up(upgrade)).code, "HEALTH_CHECK_CLOSED");

    assert.equal((await stack.up(check)).code, "done");
    assert.deepEqual(running(stack), ["1.13.0/1.35.1"]);
    assert.deepEqual(stack.boots().toSorted(), [0, 0, 0, 2]);

    assert.equal((await stack.up({ ...check, talosVersion: "1.13.6" })).code, "done");
    assert.deepEqual(running(stack), ["1.13.6/1.35.1"]);
    assert.equal((await stack.up(check)).code, "TALOS_DOWNGRADE");
  });

  it("rolls back every changed node, even if that run is killed", async () => {
    const late = checkAgainst("1.13.4", worker);
    const stack = await failedStack({ ...upgrade, ...late });
    stack.at("down", 6, stack.kill);
    assert.notEqual((await stack.up(late)).code, "done");
    await stack.wait(hour);

    assert.equal((await stack.up(late)).code, "done");
    assert.deepEqual([running(stack), stack.boots()], [["1.13.0/1.35.1"], [2, 2, 2, 2]]);
  });

  it("rolls back a Kubernetes patch", async () => {
    const kubelets = checkAgainst("1.35.4");
    const stack = await failedStack({ ...kubelets, kubernetesVersion: "1.35.4" });
    assert.equal(
      (await stack.up({ ...kubelets, kubernetesVersion: "1.35.2" })).code,
      "KUBERNETES_DOWNGRADE",
    );

    assert.equal((await stack.up(kubelets)).code, "done");
    assert.deepEqual(running(stack), ["1.13.0/1.35.1"]);
  });

  const oldEtcd = { talosVersion: "1.10.9", kubernetesVersion: "1.33.4" };
  const refusals: readonly (readonly [string, () => Promise<Stack>, Properties, string])[] = [
    [
      "another older version",
      () => failedStack(upgrade),
      { talosVersion: "1.13.2" },
      "TALOS_DOWNGRADE",
    ],
    ["a second stack", () => failedStack(upgrade), { __urn: urn("other") }, "TALOS_DOWNGRADE"],
    ["a node that was upgraded further manually", withManualUpgrade, {}, "TALOS_DOWNGRADE"],
    ["a run that was only killed", killedStack, {}, "TALOS_DOWNGRADE"],
    [
      "a Kubernetes minor",
      () => failedStack({ ...checkAgainst("1.36.1"), kubernetesVersion: "1.36.1" }),
      versions,
      "KUBERNETES_DOWNGRADE",
    ],
    [
      "a minor of etcd that every member has reached",
      () => failedStack({ ...checkAgainst("1.11.6", worker), talosVersion: "1.11.6" }, oldEtcd),
      oldEtcd,
      "TALOS_DOWNGRADE",
    ],
  ];

  async function withManualUpgrade(): Promise<Stack> {
    const stack = await failedStack(upgrade);
    armFault(stack.sim, { kind: "operator-upgrades", node: worker, talosVersion: "1.13.6" });
    return stack;
  }

  async function killedStack(): Promise<Stack> {
    const stack = await existingStack();
    stack.at("down", 1, stack.kill);
    await stack.up(upgrade);
    return stack;
  }

  for (const [title, prepare, request, code] of refusals)
    it(`is refused for ${title}`, async () => {
      const stack = await prepare();
      await stack.wait(hour);
      const before = running(stack);
      assert.equal((await stack.up({ ...check, ...request })).code, code);
      assert.deepEqual(running(stack), before);
    });
});
