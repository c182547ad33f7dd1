import assert from "node:assert/strict";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { adoptedStack } from "./adopted-stack";

const request = { talosVersion: "1.13.14", kubernetesVersion: "1.35.12" };

describe("the summary of an upgrade", () => {
  it("is the same in a stop, the preview and status, and agrees with the cluster", async () => {
    const stack = await adoptedStack({ controlPlanes: 3, workers: 3 });
    const stop = await stack.up({ ...request, timeouts: { runSeconds: 540 } });
    assert.match(stop, /RUN_STOPPED/);

    const nodes = [...stack.sim.nodes.values()];
    const talos = nodes.filter(({ running }) => running.talosVersion === request.talosVersion);
    const kubelets = nodes.filter(
      ({ kubelet }) => imageVersion(kubelet.image) === request.kubernetesVersion,
    );
    assert.ok(talos.length > 0 && kubelets.length < 5, "The stop must be in the Talos hop.");
    const counts = `control plane 3/3, kube-proxy 6/6, kubelets ${kubelets.length}/6, Talos ${talos.length}/6`;
    const [preview, status] = [await stack.preview(request), await stack.status(request)];
    for (const screen of [stop, preview, status]) assert.ok(screen.includes(counts), screen);

    const changed = /^Changed so far: .*/m.exec(stop)?.[0] ?? "";
    assert.match(changed, /control plane [^;]* on 3 nodes; kube-proxy [^;]* on all 6 nodes;/);
    const pending = new RegExp(
      `^(?:Plan|Pending): .* ${6 - kubelets.length} kubelets 1.35.1 → 1.35.12`,
      "m",
    );
    for (const screen of [preview, status]) assert.match(screen, pending);
  });

  it("says in the preview's first line how many workers go down at once", async () => {
    const stack = await adoptedStack({ controlPlanes: 3, workers: 12 });
    assert.match(await stack.preview(request), /^Plan: .* 3 workers at once/);
    assert.doesNotMatch(await stack.preview({ ...request, workers: { parallel: 1 } }), /at once/);
  });
});
