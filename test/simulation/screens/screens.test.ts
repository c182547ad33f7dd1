import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openScreen } from "../../../provider/errors/screen";
import { createLifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import type { Properties } from "../../../provider/lifecycle/engine/outputs";
import { projectRoot } from "../../../scripts/project-root";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { pastedSettings } from "../../support/paste";
import { withSettings } from "../runner/config-commands";
import { startProcess } from "../runner/engine-process";
import { talosconfig } from "../runner/fixture";
import { up } from "../runner/pulumi";
import { simulatedStack } from "../simulated-stack";

const running = { talosVersion: "1.13.4", kubernetesVersion: "1.35.1" };

/** `preview` and `up` return what Pulumi prints under Diagnostics for the resource. */
async function adoptedStack(options: CreateClusterOptions) {
  const { sim, files, state, settle } = simulatedStack({ ...running, ...options });
  const run = async (isPreview: boolean, request: Properties): Promise<string> => {
    const lines: string[] = [];
    const process = { sim, files, name: `job-${sim.clock.now()}`, onLine: () => undefined };
    const { dependencies } = startProcess(process);
    const lifecycle = createLifecycle({
      ...dependencies,
      openProgress: (urn, screen = openScreen(undefined)) => ({
        ...dependencies.openProgress(urn),
        info: (line, kind) => {
          if (kind !== "progress") lines.push(screen(line));
        },
        warn: (line) => void lines.push(`warning: ${screen(line)}`),
      }),
    });
    const news = {
      ...running,
      talosconfig: await talosconfig(),
      backup: { directory: "/backups" },
      drain: { surge: true },
      __provider: "simulated",
      __urn: "urn:pulumi:prod::clusters::pulumi-nodejs:dynamic/talos:Talos::cluster",
      __run: { isPreview },
      ...request,
    };
    if (isPreview) {
      const { failures } = await settle(lifecycle.check(state.inputs, news));
      lines.push(...failures.map(({ reason }) => `error: ${reason}`));
    } else {
      const outcome = await settle(up(lifecycle, state, news));
      if (outcome.kind !== "done")
        lines.push(...outcome.reasons.map(({ text }) => `error: ${text}`));
    }
    return `${lines.join("\n")}\n`;
  };
  await run(false, {});
  return {
    sim,
    preview: (request: Properties) => run(true, request),
    up: (request: Properties) => run(false, request),
  };
}

/** RECORD=1 rewrites the file. What depends on the simulator's timing is replaced. */
function assertRecorded(name: string, screen: string): void {
  const steady = screen
    .replace(/demo-\d+-\d+T\d+Z/g, "demo-…")
    .replace(/\b[\da-f]{8}\b|(?<=-)[\da-f]{9,10}-\w{5}\b/g, "…")
    .replace(/\d+(?= bytes| keys)|(?<=revision )\d+|(?<=Done in )[^:]+/g, "…");
  const path = join(projectRoot(), "test/simulation/screens", `${name}.txt`);
  if (process.env["RECORD"] === "1") writeFileSync(path, steady);
  assert.equal(steady, readFileSync(path, "utf8"));
}

describe("the screens that users read most", () => {
  it("a refusal on a small cluster, whose pasted commands resolve it", async () => {
    const stack = await adoptedStack({ controlPlanes: 1, workers: 1 });
    injectDefect(stack.sim, { kind: "bare-pod", node: "demo-worker-1" });
    injectDefect(stack.sim, { kind: "budget-without-disruptions", node: "demo-worker-1" });
    const request = { talosVersion: "1.13.14", drain: { surge: true } };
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
    assertRecorded(
      "automatic-rollback",
      await stack.up({ talosVersion: "1.13.14", rollbackOnFailure: true }),
    );
  });
});
