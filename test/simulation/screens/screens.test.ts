import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { pastedSettings } from "../../support/paste";
import { withSettings } from "../runner/config-commands";
import { adoptedStack, rowsOf } from "./adopted-stack";
import { assertRecorded } from "./recorded";

describe("the screens that users read most", () => {
  it("a refusal on a small cluster, whose pasted commands resolve it", async () => {
    const stack = await adoptedStack({ controlPlanes: 1, workers: 1 });
    injectDefect(stack.sim, { kind: "bare-pod", node: "demo-worker-1" });
    injectDefect(stack.sim, { kind: "budget-without-disruptions", node: "demo-worker-1" });
    const request = { talosVersion: "1.13.14" };
    const screen = await stack.preview(request);
    assertRecorded("refusal", screen);
    assert.doesNotMatch(
      await stack.preview(withSettings(request, pastedSettings(screen))),
      /^error/m,
    );
  });

  it("the preview of a minor upgrade", async () => {
    const stack = await adoptedStack({});
    assertRecorded(
      "preview",
      await stack.preview({ talosVersion: "1.14.8", kubernetesVersion: "1.36.8" }),
    );
  });

  it("a failed health check, whose pasted commands roll back", async () => {
    const stack = await adoptedStack({});
    const versions = () =>
      new Set([...stack.sim.nodes.values()].map((node) => node.running.talosVersion));
    const expr = '!status.nodeInfo.osImage.contains("1.13.14")';
    const request = {
      talosVersion: "1.13.14",
      rollbackOnFailure: false,
      healthChecks: [{ apiVersion: "v1", kind: "Node", expr, timeout: "30s" }],
    };
    const failure = await stack.up(request);
    assertRecorded("failure", failure);
    assert.equal(versions().size, 2);
    assertRecorded("rollback", await stack.up(withSettings(request, pastedSettings(failure))));
    assert.deepEqual([...versions()], ["1.13.4"]);
  });

  // docs/rollback.svg shows this screen.
  it("a bad release that is rolled back by itself", async () => {
    const stack = await adoptedStack({
      workloads: [{ namespace: "shop", name: "web", replicas: 2, minAvailable: 1 }],
    });
    injectDefect(stack.sim, { kind: "pod-network-down", talosVersion: "1.13.14" });
    const request = { talosVersion: "1.13.14" };
    const failure = await stack.up(request);
    assertRecorded("automatic-rollback", failure);
    const nextJob = await stack.up(request);
    assertRecorded("next-job", nextJob);
    assert.ok(rowsOf(nextJob) <= 12);
    const headline = /^error: (.*)/m.exec(failure)?.[1] ?? assert.fail();
    assert.ok(nextJob.startsWith(`error: ${headline}`));
    assert.ok((await stack.status(request)).startsWith(headline));
    for (const screen of [failure, nextJob])
      assert.equal(screen.match(/\b[A-Z]+(?:_[A-Z]+)+\b/g)?.length, 1, screen);
    assertRecorded("way-back", await stack.preview({ ...request, talosVersion: "1.13.4" }));
    await stack.up({ ...request, talosVersion: "1.13.4" });
    assertRecorded("held-release", await stack.preview(request));
  });

  it("a failed check that only guards, whose first advice is to wait in every job", async () => {
    const stack = await adoptedStack({});
    const expr = '!status.nodeInfo.osImage.contains("1.13.14")';
    const check = { apiVersion: "v1", kind: "Node", expr, timeout: "30s", guardOnly: true };
    const request = { talosVersion: "1.13.14", healthChecks: [check] };
    assert.match(await stack.up(request), /^Do next: Wait[^]*talosVersion 1\.13\.4/m);
    assert.match(await stack.status(request), /^.*\n.*\nWait[^]*talosVersion 1\.13\.4/);
  });

  it("the progress line, which moves during a Kubernetes hop", async () => {
    const stack = await adoptedStack({});
    await stack.up({ kubernetesVersion: "1.35.12" });
    const counts = new Set(stack.overviews.flatMap((line) => /^(\d+)\/9 /.exec(line)?.[1] ?? []));
    assert.equal([...counts].join(""), "0123456789");
  });
});
