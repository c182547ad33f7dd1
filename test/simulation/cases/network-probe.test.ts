import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { projectRoot } from "../../../scripts/project-root";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { assertRuns } from "../assertions";
import { existingStack, type Stack, versions } from "./existing-stack";

const request = { talosVersion: "1.13.4" };

async function addProbe({ sim, wait }: Stack): Promise<void> {
  const text = readFileSync(join(projectRoot(), "stacks/network-probe.yaml"), "utf8");
  injectObjects(sim, [parse(text) as KubernetesObject]);
  await wait(600_000);
}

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
