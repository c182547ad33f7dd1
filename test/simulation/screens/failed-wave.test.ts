import assert from "node:assert/strict";
import { wrapDiagnostic } from "../../../provider/adapters/system/wrap-diagnostic";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { commandLines } from "../../support/paste";
import { adoptedStack } from "./adopted-stack";
import { assertRecorded } from "./recorded";

const talosVersion = "1.13.14";

/** The new Talos cuts the pod network of 3+12 nodes once ten of them run it, so that a whole wave fails. */
async function failWave(request: Record<string, unknown>) {
  const workloads = [{ namespace: "shop", name: "web", replicas: 3, minAvailable: 1 }];
  const stack = await adoptedStack({ controlPlanes: 3, workers: 12, workloads });
  const { sim } = stack;
  const listener = (): void => {
    const nodes = [...sim.nodes.values()];
    if (nodes.filter(({ running }) => running.talosVersion === talosVersion).length < 10) return;
    sim.listeners.delete(listener);
    sim.clock.after(1, () => injectDefect(sim, { kind: "pod-network-down", talosVersion }));
  };
  sim.listeners.add(listener);
  const screen = await stack.up(request);
  return { error: screen.slice(screen.indexOf("error: ")), status: await stack.status(request) };
}

/** Below Pulumi's indentation on a terminal of 100 columns, with the commands. */
function allRowsOf(text: string): number {
  const lines = wrapDiagnostic(text.trimEnd(), { width: 100 }).split("\n");
  return lines.reduce((rows, { length }) => rows + Math.ceil((4 + length) / 100), 0);
}

describe("the error of a failed wave", () => {
  it("fits one screen, and has its cause once, also in status", async () => {
    const { error, status } = await failWave({ talosVersion });
    assertRecorded("failed-wave", error.replace(/(?<=probe-)\w{5}/, "…"));
    assert.ok(allRowsOf(error) <= 25, error);
    for (const screen of [error, status]) {
      assert.equal(screen.match(/cannot reach/g)?.length, 1, screen);
      const cause = /^.*cannot reach.*/m.exec(screen)?.[0] ?? "";
      assert.equal(new Set(cause.match(/demo-worker-\d+/g)).size, 3, screen);
    }
  });

  it("fits with both versions too, and has one way back", async () => {
    const { error, status } = await failWave({ talosVersion, kubernetesVersion: "1.35.12" });
    assert.ok(allRowsOf(error) <= 25, error);
    const commands = (screen: string, word: string) =>
      commandLines(screen).filter((line) => line.includes(word));
    assert.equal(commands(error, "read-backup").length, 1, error);
    for (const screen of [error, status]) {
      assert.deepEqual(commands(screen, "talosctl"), [], screen);
      assert.match(screen, /set talosVersion 1\.13\.4.*&&\n.*set kubernetesVersion 1\.35\.1 /);
    }
    const [uncordon = "", ...others] = commands(status, "kubectl uncordon");
    assert.deepEqual([uncordon.match(/demo-worker-\d+/g)?.length, others], [3, []], status);
  });
});
