import assert from "node:assert/strict";
import { pauseAnnotation } from "../../../provider/state/pause";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../simulator/cluster/internals";
import { addAgent } from "../bad-changes/node-losses";
import { withConfigCommands, withPrintedEntry } from "../runner/config-commands";
import { bad, before, repairStack } from "./repair-stack";

const request = { talosVersion: bad.talosVersion };

async function breakPodNetwork(rollbackOnFailure: boolean) {
  const stack = await repairStack({}, { rollbackOnFailure });
  addAgent(stack);
  injectDefect(stack.sim, { kind: "pod-network-down", ...request });
  return { stack, error: await stack.fails(request) };
}

describe("the refusal of a release that has cut the pod network", () => {
  it("first offers the previous version, and last a retry that keeps every check", async () => {
    const { stack } = await breakPodNetwork(true);
    const refusal = await stack.ends(request, "NODE_FELL_BACK_BEFORE");
    assert.match(refusal, /config set talosVersion 1\.13\.4.* versions.*"retry-fallback:/s);
    await stack.ends(withPrintedEntry(request, refusal, "retry-fallback:"), "CHANGE_BREAKS_NODE");
    assert.equal(stack.boots().filter(Boolean).length, 1);
    await stack.ends({ talosVersion: before.talosVersion }, "done");
    stack.assertHealthyOn(before);
  });

  it("is announced during a pause, which lets the preview pass", async () => {
    const { stack } = await breakPodNetwork(true);
    const { store } = internalsOf(stack.sim);
    const lease = store.get("Lease", "kube-system", "pulumi-talos-upgrade") ?? assert.fail();
    const annotations = { ...lease.metadata.annotations, [pauseAnnotation]: "restored" };
    store.update({ ...lease, metadata: { ...lease.metadata, annotations } });
    stack.lines.length = 0;
    await stack.plan({ ...before, ...request });
    assert.match(stack.lines.join("\n"), /NODE_FELL_BACK_BEFORE.*refused-after-pause/s);
  });
});

describe("the way back from a node that has lost the pod network", () => {
  it("does not advise uncordoning it", async () => {
    const { stack, error } = await breakPodNetwork(false);
    assert.doesNotMatch(error, /overrule:/);
    await stack.ends(withConfigCommands(request, error), "done");
    assert.doesNotMatch(stack.lines.join("\n"), /node-contained|kubectl uncordon/);
    stack.assertHealthyOn(before);
  });
});
