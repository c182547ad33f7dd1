import assert from "node:assert/strict";
import {
  checkTalosctl,
  recordVersions,
} from "../../../../../../provider/run/upgrade/steps/prepare";
import { simulate } from "../../../../../simulation/simulate";
import { assertLike } from "../../../../../support/assert-like";
import { perform } from "./perform";
import { sampleError } from "../../../../../support/sample-error";

async function adviceOf(talosctlVersion: string, talosVersion: string): Promise<string> {
  const simulation = simulate({ talosctlVersion, sim: { talosVersion } });
  const run = await simulation.start().begin();
  await perform(simulation, run, checkTalosctl);
  return run.progress.talosctl?.advice ?? "missing";
}

describe("step check-talosctl", () => {
  it("has no advice if the client has the cluster's minor version", async () => {
    assert.equal(await adviceOf("1.13.0", "1.13.9"), "");
  });

  it("names the version to install", async () => {
    assertLike(await adviceOf("1.12.0", "1.13.9"), "talosctl 1.12.0 is older … 1.13 … 1.13.9.");
    assert.match(await adviceOf("1.13.0", "1.12.0"), /is newer than the cluster/);
  });

  it("does not fail a finished upgrade if talosctl is missing", async () => {
    const simulation = simulate();
    const engine = simulation.start();
    const run = await engine.begin();
    const error = sampleError("TALOSCTL_NOT_STARTED");
    const talosctl = { ...run.ports.talosctl, version: () => Promise.reject(error) };
    await perform(simulation, { ...run, ports: { ...run.ports, talosctl } }, checkTalosctl);
    assert.equal(run.progress.talosctl, undefined);
    assert.match(engine.ports.reporter.lines.at(-1)?.text ?? "", /Cannot start talosctl/);
  });
});

describe("step record-versions", () => {
  it("logs each node's versions before any change", async () => {
    const simulation = simulate();
    const engine = simulation.start();
    const run = await engine.begin();
    assert.equal(recordVersions.isDue(run), true);
    await perform(simulation, run, recordVersions);
    const lines = engine.ports.reporter.lines.map(({ text }) => text);
    assert.equal(lines.length, 5);
    assert.equal(
      lines[0],
      "demo-control-plane-1: Talos 1.12.0, Kubernetes 1.34.1, schematic 613e1592b2da",
    );
  });
});
