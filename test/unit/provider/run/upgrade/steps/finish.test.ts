import assert from "node:assert/strict";
import {
  updateProfile,
  verifyCluster,
  verifyKubernetes,
  verifyTalos,
} from "../../../../../../provider/run/upgrade/steps/finish";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { nothingUnresolved } from "../../../../../../provider/model/unresolved";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { backup, perform } from "./perform";

const sim = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

describe("step verify-cluster", () => {
  it("is due only in a run with changes, or after an unfinished run", async () => {
    const run = await simulate({ sim }).start().begin();
    assert.equal(verifyCluster.isDue(run), false);
    assert.equal(
      verifyCluster.isDue({ ...run, unresolved: { ...nothingUnresolved, isUnverified: true } }),
      true,
    );
    run.progress.backup = backup;
    assert.equal(verifyCluster.isDue(run), true);
  });

  it("passes on a healthy cluster", async () => {
    const simulation = simulate({ sim });
    await perform(simulation, await simulation.start().begin(), verifyCluster);
  });

  it("does not pass while anything is pending", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    await assert.rejects(
      perform(simulation, run, verifyCluster),
      /hop 1 of 2: Kubernetes 1\.34\.1 → 1\.35\.1[^]*Code: STILL_PENDING$/,
    );
  });

  it("reports the lost Lease if that is why changes are pending", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    run.stopping.requestStop({ cause: "lease-lost", reason: "somebody has taken it" });
    await assert.rejects(perform(simulation, run, verifyCluster), { code: "LEASE_LOST" });
  });

  it("does not pass while a machine reports a problem", async () => {
    const simulation = simulate({ sim });
    const run = await simulation.start().begin();
    const node = simulation.sim.nodes.get("demo-worker-1");
    node?.diagnostics.push({ message: "address is in use twice", details: [] });
    await assert.rejects(
      perform(simulation, run, verifyCluster),
      /diagnostics: demo-worker-1: address is in use twice[^]*Code: CHECKS_FAILED$/,
    );
  });
});

const done = { kind: "plan", plan: { changes: [], hops: [], hazards: [], lines: [] } } as const;

describe("step verify-kubernetes", () => {
  it("is due only after Kubernetes was upgraded", async () => {
    const run = await simulate().start().begin();
    assert.equal(verifyKubernetes.isDue(run), false);
    run.progress.verification.schedule("kubernetes");
    assert.equal(verifyKubernetes.isDue(run), true);
  });

  it("passes if everything runs the requested version, and names what does not", async () => {
    const reached = simulate({ sim: { kubernetesVersion: "1.35.1" } });
    const good = await reached.start().begin();
    good.progress.backup = backup;
    await perform(reached, good, verifyKubernetes);
    const behind = simulate();
    const bad = await behind.start().begin();
    bad.progress.backup = backup;
    bad.planned = done;
    await assert.rejects(
      perform(behind, bad, verifyKubernetes),
      /kubelet-versions: demo-control-plane-1 runs kubelet 1\.34\.1, not 1\.35\.1/,
    );
  });
});

describe("step verify-talos", () => {
  it("is due after nodes were upgraded, if another hop is left", async () => {
    const run = await simulate().start().begin();
    assert.equal(verifyTalos.isDue(run), false);
    run.progress.verification.schedule("talos");
    assert.equal(verifyTalos.isDue(run), true);
    run.planned = { kind: "plan", plan: { changes: [], hops: [], hazards: [], lines: [] } };
    assert.equal(verifyTalos.isDue(run), false);
  });

  it("is no longer due after passing on a healthy cluster", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    run.progress.verification.schedule("talos");
    await perform(simulation, run, verifyTalos);
    assert.equal(verifyTalos.isDue(run), false);
  });

  it("blocks the next hop if a node runs the wrong version", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    run.changes.noteBoot("demo-worker-2", { to: "1.12.11", previousBootId: "" });
    await assert.rejects(
      perform(simulation, run, verifyTalos),
      /before the next hop; talos-versions: demo-worker-2 runs 1\.12\.0, not 1\.12\.11[^]*Code: CHECKS_FAILED$/,
    );
  });
});

const profile = "/srv/program/cluster.yaml";

async function beginWith(
  simulation: Simulation,
  text: string,
): Promise<{ run: RunState; read: () => Promise<string | undefined> }> {
  const engine = simulation.start();
  await engine.ports.files.writeText(profile, text, 0o644);
  return { run: await engine.begin(), read: () => engine.ports.files.readText(profile) };
}

describe("step update-profile-after-hop", () => {
  const text = (talos: string, kubernetes: string): string =>
    `talosVersion: ${talos}\nkubernetesVersion: ${kubernetes}\n`;

  for (const [title, before, after] of [
    // The kubelets get 1.35 in the hop that fails.
    ["writes the finished hops", text("1.12.0", "1.33.1"), text("1.12.0", "1.34.11")],
    ["keeps requested versions", text("1.13.0", "1.35.1"), text("1.13.0", "1.35.1")],
  ] as const)
    it(`${title} if a later hop fails`, async () => {
      const cluster = { kubernetesVersion: "1.33.1", workers: 1, workloads: [] };
      const simulation = simulate({ sim: cluster, request: { profile } });
      armFault(simulation.sim, { kind: "installer-fails", node: "demo-worker-1" });
      const { read } = await beginWith(simulation, before);
      assert.equal((await simulation.start().run()).kind, "failed");
      assert.equal(await read(), after);
    });
});

describe("step update-profile", () => {
  it("changes the two versions and keeps everything else", async () => {
    const simulation = simulate({ sim, request: { profile } });
    const text = 'talos: # pinned\n  kubernetes_version: "v1.34.1"\n  version: 1.12.0\nother: 1\n';
    const { run, read } = await beginWith(simulation, text);
    assert.equal(updateProfile.isDue(run), true);
    await perform(simulation, run, updateProfile);
    assert.equal(
      await read(),
      'talos: # pinned\n  kubernetes_version: "v1.35.1"\n  version: 1.13.0\nother: 1\n',
    );
    assert.equal(updateProfile.isDue(run), false);
  });

  it("does not write a Talos version that excluded nodes do not run", async () => {
    const request = { profile, talosVersion: "1.13.4", nodes: [] };
    const simulation = simulate({ sim, request });
    const text = "talos:\n  version: v1.13.0\n  kubernetes_version: v1.34.1\n";
    const { run, read } = await beginWith(simulation, text);
    await perform(simulation, run, updateProfile);
    assert.equal(await read(), text.replace("v1.34.1", "v1.35.1"));
  });

  it("does not write what the cluster has not reached", async () => {
    const simulation = simulate({ request: { profile } });
    const text = "talos:\n  version: v1.12.0\n  kubernetes_version: v1.34.1\n";
    const { run, read } = await beginWith(simulation, text);
    await assert.rejects(perform(simulation, run, updateProfile), /Code: STILL_PENDING$/);
    assert.equal(await read(), text);
  });

  it("notices that nothing was written", async () => {
    const simulation = simulate({ sim, request: { profile } });
    const text = "talos:\n  version: v1.12.0\n  kubernetes_version: v1.34.1\n";
    const { run } = await beginWith(simulation, text);
    const idle = { ...run, updateProfile: () => Promise.resolve() };
    await assert.rejects(perform(simulation, idle, updateProfile), /Code: PROFILE_NOT_UPDATED$/);
  });

  it("is not due without a profile", async () => {
    assert.equal(updateProfile.isDue(await simulate({ sim }).start().begin()), false);
  });
});
