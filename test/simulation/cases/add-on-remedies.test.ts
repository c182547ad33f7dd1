import assert from "node:assert/strict";
import { installCloudNativePg } from "../../../simulator/cluster/add-ons/cloudnative-pg";
import { installLonghorn } from "../../../simulator/cluster/add-ons/longhorn";
import { drainPolicyOf, replicasOf } from "../../../simulator/cluster/add-ons/longhorn-volumes";
import { harmOf } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { withPrintedEntry } from "../runner/config-commands";
import { existingStack, type Stack, worker } from "./existing-stack";
import { pasteKubectl } from "./kubectl";

const request = {
  talosVersion: "1.13.4",
  allow: ["control-plane-downtime"],
  drain: { surge: false },
};

async function refusal(stack: Stack, code: string): Promise<string> {
  await stack.wait(300_000);
  const result = await stack.up(request);
  assert.equal(result.code, code, result.text);
  return result.text;
}

function deletions({ lines }: Stack): readonly string[] {
  return lines.flatMap((line) => /deleting pod (\S+) despite/.exec(line)?.[1] ?? []);
}

describe("the printed command for a Longhorn volume with one replica", () => {
  for (const [workers, policy, isCopied] of [
    [2, "block-for-eviction-if-contains-last-replica", true],
    [1, "allow-if-replica-is-stopped", false],
  ] as const)
    it(`${isCopied ? "copies" : "stops"} the volume, as its sentence says`, async () => {
      const stack = await existingStack({ controlPlanes: 1, workers });
      const { sim } = stack;
      installLonghorn(sim, { replicas: 1, volumes: 1 });
      const text = await refusal(stack, "volume-with-one-copy");
      const replicas = () => replicasOf(sim).map(({ metadata }) => metadata.uid);
      const before = replicas();
      pasteKubectl(sim, text);
      assert.equal(drainPolicyOf(sim), policy);
      assert.equal((await stack.up(request)).code, "done");
      assert.equal(replicas().join() !== before.join(), isCopied);
      assert.equal(/Longhorn copy/.test(text), isCopied);
      assert.deepEqual([deletions(stack), harmOf(sim)], [[], []]);
    });

  it("is still needed after another application's force-drain", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 2 });
    installLonghorn(stack.sim, { replicas: 1, volumes: 1 });
    injectDefect(stack.sim, { kind: "budget-without-disruptions", node: worker });
    const text = await refusal(stack, "drain-blocked-by-budget");
    const forced = withPrintedEntry(request, text, "force-drain");
    const second = await stack.up(forced);
    assert.equal(second.code, "volume-with-one-copy");
    pasteKubectl(stack.sim, second.text);
    assert.equal((await stack.up(forced)).code, "done");
    const owners = deletions(stack).map((pod) => pod.startsWith("default/guarded-"));
    assert.deepEqual(new Set(owners), new Set([true]));
  });
});

describe("the printed command for a single CloudNativePG instance", () => {
  it("is first an entry that ends with this upgrade", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 2 });
    installCloudNativePg(stack.sim, { instances: 1 });
    const text = await refusal(stack, "drain-blocked-by-budget");
    assert.match(text, /force-drain:\S+@[^]*enablePDB/);
    assert.equal((await stack.up(withPrintedEntry(request, text, "force-drain"))).code, "done");
  });

  it("lets the upgrade pass without deleting a pod despite a PDB", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 2 });
    installCloudNativePg(stack.sim, { instances: 1, storage: "network" });
    const text = await refusal(stack, "drain-blocked-by-budget");
    assert.ok(pasteKubectl(stack.sim, text) > 0);
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual([deletions(stack), harmOf(stack.sim)], [[], []]);
  });
});
