import assert from "node:assert/strict";
import { operations } from "../../../simulator/cluster/operations";
import { runInVirtualTime } from "../../../simulator/in-process";
import { assertRuns, mutations } from "../assertions";
import type { LogEntry, SimulatedChange, SimulatedCluster } from "../../../simulator/cluster/types";
import { performAction } from "../runner/actions";
import { type CaseCluster, caseCluster } from "./case-cluster";
import { existingStack } from "./existing-stack";

/** Applies machine configurations with the images of another Kubernetes version, as their owner would. */
async function applyVersion(
  { sim, clock }: CaseCluster,
  version: string,
  names = /./,
): Promise<void> {
  for (const node of sim.nodes.values()) {
    if (!names.test(node.name)) continue;
    const yaml = node.machineConfig.replaceAll(
      `:v${sim.options.kubernetesVersion}`,
      `:v${version}`,
    );
    operations.applyConfiguration(sim, node, { yaml, mode: "auto", dryRun: false });
  }
  await runInVirtualTime({ clock }, new Promise<void>((done) => clock.after(180_000, done)));
}

/** Applies the configurations that the cluster was created with. */
function applyStoredConfigurations(sim: SimulatedCluster): void {
  const unused = (): never => assert.fail("This action controls no run.");
  performAction(sim, { kind: "stored-configuration" }, { startAnother: unused, interrupt: unused });
}

function codeOf(outcome: Awaited<ReturnType<CaseCluster["up"]>>): string | undefined {
  return outcome.kind === "done" ? "done" : outcome.reasons[0]?.code;
}

/** Calls `act` once, at the first log entry that matches. */
function when(
  { sim }: Pick<CaseCluster, "sim">,
  matches: (entry: LogEntry) => boolean,
  act: () => void,
): void {
  const listener = (change: SimulatedChange): void => {
    if (change.kind !== "log" || !matches(change.entry)) return;
    sim.listeners.delete(listener);
    act();
  };
  sim.listeners.add(listener);
}

describe("machine configurations that moved Kubernetes by two minors", () => {
  const requested = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const start = (kubernetesVersion: string): CaseCluster =>
    caseCluster({ workers: 1, workloads: [], talosVersion: "1.13.0", kubernetesVersion });

  const cases = [
    { title: "back on all nodes", names: /./, minors: "1.34,1.35" },
    {
      title: "back on the control plane",
      names: /control/,
      allow: ["downgrade"],
      minors: "1.34,1.35",
    },
    { title: "back on one API server", names: /plane-2/, minors: "1.35" },
    {
      title: "forward on all nodes",
      installed: "1.33.4",
      applied: "1.35.1",
      names: /./,
      minors: "",
    },
  ];
  for (const {
    title,
    installed = "1.35.1",
    applied = "1.33.4",
    names,
    allow = [],
    minors,
  } of cases)
    it(`${title} are followed by an upgrade through [${minors}]`, async () => {
      const cluster = start(installed);
      await applyVersion(cluster, applied, names);
      const before = mutations(cluster.sim).length;
      const outcome = await cluster.up({ allow });
      assert.deepEqual(outcome, { kind: "done", touched: true });
      assertRuns(cluster.sim, requested);
      const changes = mutations(cluster.sim)
        .slice(before)
        .filter((line) => line.includes("apply-configuration"));
      const reached = changes.flatMap((line) => /kube-apiserver:v(1\.\d+)/.exec(line)?.[1] ?? []);
      assert.equal([...new Set(reached)].join(), minors);
    });

  it("do not lead to a kubelet downgrade that is not allowed", async () => {
    const cluster = start("1.35.1");
    await applyVersion(cluster, "1.33.4", /control/);
    assert.match(JSON.stringify(await cluster.up()), /"refused".*HAZARD_NOT_ALLOWED/);
  });
});

describe("machine configurations that are applied under a run", () => {
  const options = {
    workers: 2,
    workloads: [],
    talosVersion: "1.12.0",
    kubernetesVersion: "1.33.4",
  };

  for (const [title, matches] of [
    ["the next Kubernetes hop", ({ detail }) => detail.includes("kube-scheduler:v1.35.1")],
    ["a node's upgrade", ({ action }) => action === "cordon"],
  ] as readonly (readonly [string, (entry: LogEntry) => boolean])[])
    it(`stop it during ${title}, and the next run recovers`, async () => {
      const cluster = caseCluster(options);
      const { sim } = cluster;
      when(cluster, matches, () => applyStoredConfigurations(sim));
      assert.equal(codeOf(await cluster.up()), "VERSIONS_CHANGED");
      assert.ok(sim.log.filter(({ action }) => action === "down").length <= 1);
      cluster.clock.advance(300_000);
      assert.equal(codeOf(await cluster.up()), "done");
      assertRuns(sim, { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
    });

  for (const component of ["kube-apiserver", "kubelet"])
    for (const delayMs of [0, 3_000])
      it(`stop it ${delayMs} ms after its patch of a ${component}, and do not count against the version`, async () => {
        const stack = await existingStack();
        const { sim, clock } = stack;
        const request = { kubernetesVersion: "1.35.4", rollbackOnFailure: true };
        const image = `${component}:v1.35.4`;
        const overwrite = () => applyStoredConfigurations(sim);
        when(
          stack,
          ({ action, detail }) => action === "apply-configuration" && detail.includes(image),
          () => clock.after(delayMs, overwrite),
        );
        const { code, text } = await stack.up(request);
        assert.equal(code, "VERSIONS_CHANGED", text);
        await stack.wait(3_600_000);
        assert.equal((await stack.up(request)).code, "done");
      });

  it("stop it before another attempt of talosctl could upgrade the control plane", async () => {
    const cluster = caseCluster({ ...options, controlPlanes: 3 });
    const { sim } = cluster;
    const isLastPatchDone = (): boolean =>
      [...sim.nodes.values()]
        .filter(({ role }) => role === "controlplane")
        .every(({ machineConfig }) => machineConfig.includes("kube-proxy:v1.34"));
    when(
      cluster,
      ({ action }) => action === "apply-configuration" && isLastPatchDone(),
      () => applyStoredConfigurations(sim),
    );
    assert.equal(codeOf(await cluster.up()), "VERSIONS_CHANGED");
    for (const { machineConfig } of sim.nodes.values())
      assert.doesNotMatch(machineConfig, /kube-apiserver:v1\.34/);
  });

  it("stop it during its backup, before its first change", async () => {
    const cluster = caseCluster(options);
    const { sim } = cluster;
    const worker = sim.nodes.get("demo-worker-1") ?? assert.fail();
    const yaml = worker.machineConfig.replace(":v1.33.4", ":v1.33.3");
    when(
      cluster,
      ({ action }) => action === "etcd-snapshot",
      () => operations.applyConfiguration(sim, worker, { yaml, mode: "auto", dryRun: false }),
    );
    assert.equal(codeOf(await cluster.up()), "VERSIONS_CHANGED");
    assert.equal(
      mutations(sim).filter((line) => /apply-configuration|cordon/.test(line)).length,
      1,
    );
  });

  const asPreview = {
    talosVersion: "1.13.0",
    kubernetesVersion: "1.35.1",
    __run: { isPreview: true },
  };

  it("stop it after its preview, once", async () => {
    const cluster = caseCluster(options);
    assert.deepEqual(await cluster.check(asPreview), []);
    await applyVersion(cluster, "1.34.1");
    const before = mutations(cluster.sim).length;
    assert.equal(codeOf(await cluster.up()), "VERSIONS_CHANGED");
    assert.equal(mutations(cluster.sim).length, before);
    assert.equal(codeOf(await cluster.up()), "done");
  });

  it("are not confused with another run of this package after the preview", async () => {
    const cluster = caseCluster(options);
    assert.deepEqual(await cluster.check(asPreview), []);
    const other = {
      __urn: "urn:pulumi:other::p::t::n",
      talosVersion: "1.12.0",
      kubernetesVersion: "1.34.1",
    };
    assert.equal(codeOf(await cluster.up(other)), "done");
    assert.equal(codeOf(await cluster.up()), "done");
  });
});
