import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { goDown } from "../../../simulator/cluster/sequences/shutdown";
import { addAgent } from "../bad-changes/node-losses";
import { bad, before, type RepairStack, repairStack } from "../repairs/repair-stack";
import { withPrintedEntry } from "../runner/config-commands";
import { worker } from "./existing-stack";
import { deployment, injectObjects } from "../../../simulator/cluster/defects/workload-defects";

const { talosVersion, kubernetesVersion } = bad;
const diagnostic = { id: "address-overlap", message: "addresses overlap", details: [] };

function openStack(): Promise<RepairStack> {
  return repairStack({}, { rollbackOnFailure: true });
}

describe("overruling a check", () => {
  it("gets one upgrade past a lasting diagnostic, and says so", async () => {
    const stack = await openStack();
    stack.node(worker).diagnostics.push(diagnostic);
    const error = await stack.ends({ talosVersion }, "HEALTH_CHECK_FAILED");
    assert.doesNotMatch(error, /repair-from/);
    const request = withPrintedEntry({ talosVersion }, error, "overrule:diagnostics");

    await stack.plan({ ...before, ...request });
    assert.match(stack.lines.join("\n"), /diagnostics.*\(overruled\)/);
    await stack.ends(request, "done");
    assert.match(stack.lines.at(-1) ?? "", /diagnostics/);
    assert.match(JSON.stringify(stack.state), /overrules.*addresses overlap/);
    stack.assertHealthyOn({ ...before, talosVersion });

    for (const next of [{ kubernetesVersion }, { talosVersion: "1.13.9" }]) {
      await stack.ends({ ...request, ...next }, "HEALTH_CHECK_FAILED");
      assert.match(stack.lines.join("\n"), /allow-unused/);
    }
  });

  it("releases the version that the check has rolled back", async () => {
    const stack = await openStack();
    const node = stack.node(worker);
    stack.sim.listeners.add(() => {
      node.diagnostics.length = 0;
      if (node.running.talosVersion === talosVersion) node.diagnostics.push(diagnostic);
    });
    await stack.ends({ talosVersion }, "ROLLED_BACK");
    await stack.ends({ talosVersion, allow: [`overrule:diagnostics@${talosVersion}`] }, "done");
  });
});

describe("overruling findings", () => {
  it("takes one edit for several blockers", async () => {
    const stack = await openStack();
    stack.inject({ kind: "managed-elsewhere", by: "omni" });
    stack.inject({ kind: "managed-elsewhere", by: "cluster-api" });
    const request = withPrintedEntry(bad, await stack.fails(bad), "overrule:");
    await stack.ends(request, "done");
    stack.assertHealthyOn(bad);
  });
});

describe("overruling a signal", () => {
  const request = { talosVersion, allow: [`overrule:pod-network@${talosVersion}`] };

  async function rollBackForNetwork() {
    const stack = await openStack();
    addAgent(stack);
    injectDefect(stack.sim, { kind: "pod-network-down", talosVersion });
    return { stack, error: await stack.ends({ talosVersion }, "ROLLED_BACK") };
  }

  it("takes one edit after a rollback, which no job offers", async () => {
    const { stack, error } = await rollBackForNetwork();
    const refusal = await stack.ends({ talosVersion }, "NODE_FELL_BACK_BEFORE");
    assert.doesNotMatch(error + refusal, /overrule:/);
    const other = { talosVersion, allow: [`overrule:link@${talosVersion}`] };
    await stack.ends(other, "NODE_FELL_BACK_BEFORE");
    await stack.ends(request, "done");
    stack.assertHealthyOn({ ...before, talosVersion });
  });

  it("takes one edit after a rollback of Kubernetes", async () => {
    const stack = await openStack();
    addAgent(stack);
    const image = `registry.k8s.io/kube-proxy:v${kubernetesVersion}`;
    stack.inject({ kind: "image-cuts-pod-network", image });
    await stack.ends(bad, "ROLLED_BACK");
    await stack.ends({ ...bad, allow: [`overrule:pod-network@${kubernetesVersion}`] }, "done");
    stack.assertHealthyOn(bad);
  });

  it("takes one edit after a rollback for a workload, with that workload's own entry", async () => {
    const stack = await openStack();
    injectObjects(stack.sim, [deployment({ name: "shop", replicas: 2 })]);
    stack.inject({ kind: "pods-crash", app: "shop", talosVersion });
    const error = await stack.ends({ talosVersion }, "ROLLED_BACK");
    await stack.ends(
      withPrintedEntry({ talosVersion }, error, "lose-workload:default/shop"),
      "done",
    );
  });

  it("still rolls back and holds the version for another failure", async () => {
    const { stack } = await rollBackForNetwork();
    stack.inject({ kind: "inventory-lost", item: "default-route", talosVersion });
    await stack.ends(request, "ROLLED_BACK");
    await stack.ends(request, "NODE_FELL_BACK_BEFORE");
  });

  it("still holds the version if it then fails to boot", async () => {
    const { stack } = await rollBackForNetwork();
    for (const node of stack.names) armFault(stack.sim, { kind: "boot-fallback", node });
    await stack.ends(request, "NODE_FELL_BACK");
    await stack.ends(request, "NODE_FELL_BACK_BEFORE");
  });

  it("does not wait for a changed node to stay up after a reboot of its own", async () => {
    const stack = await repairStack();
    stack.at("down", 5, () => goDown(stack.sim, stack.node(worker), "power"));
    await stack.ends({ talosVersion, allow: [`overrule:boots@${talosVersion}`] }, "done");
    assert.match(stack.lines.join("\n"), /overrules boots/);
  });
});
