import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import { assertRuns } from "../assertions";
import { existingStack, versions } from "./existing-stack";
import { addProbe } from "./network-probe";

const request = { talosVersion: "1.13.4" };

describe("stacks/network-probe.yaml", () => {
  it("rolls back a Talos on which pods have no DNS after one node, and lets a fixed one pass", async () => {
    const stack = await existingStack();
    programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.labels?.["app"] === "network-probe",
      failsProbe: ({ node }) => node.running.talosVersion === request.talosVersion,
    });
    await addProbe(stack);
    const { code, text } = await stack.up(request);
    assert.equal(code, "ROLLED_BACK", text);
    assert.deepEqual(stack.boots().toSorted(), [0, 0, 0, 2]);
    assertRuns(stack.sim, versions);

    stack.lines.length = 0;
    assert.equal((await stack.up({ ...request, talosVersion: "1.13.9" })).code, "done");
    assert.doesNotMatch(stack.lines.join("\n"), /Not checked/);
  });
});

describe("what a run cannot check", () => {
  it("is a warning if the run may not start a pod, but can probe others", async () => {
    const stack = await existingStack();
    await addProbe(stack);
    injectDefect(stack.sim, { kind: "missing-permission", verb: "create", resource: "pods" });
    await stack.plan({ ...request, __run: { isPreview: true } });
    assert.match(stack.lines.join("\n"), /^(?!note).*pod-network-unchecked/m);
  });

  it("does not include the checks of Talos after a Kubernetes patch", async () => {
    const stack = await existingStack({ controlPlanes: 1 });
    assert.equal((await stack.up({ kubernetesVersion: "1.35.4" })).code, "done");
    assert.doesNotMatch(
      stack.lines.join("\n"),
      /Not checked: (?:talos-versions|kubelets-reported)/,
    );
  });
});
