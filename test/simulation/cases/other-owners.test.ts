import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { operations } from "../../../simulator/cluster/operations";
import { runInVirtualTime } from "../../../simulator/in-process";
import { assertRuns, mutations } from "../assertions";
import type { LogEntry, SimulatedChange } from "../../../simulator/cluster/types";
import { performAction } from "../runner/actions";
import { type CaseCluster, caseCluster } from "./case-cluster";
import { existingStack } from "./existing-stack";

describe("a registry that this machine cannot query", () => {
  const options = { workers: 1, workloads: [] };

  for (const image of ["installer", "registry.k8s.io/kube-proxy:v1.35.1"])
    it(`stops the run before its first change if it lacks ${image}`, async () => {
      const { sim, up } = caseCluster(options);
      const running = sim.nodes.get("demo-worker-1")?.running.image ?? assert.fail();
      const reference = image === "installer" ? running.replace(":v1.12.0", ":v1.13.0") : image;
      armFault(sim, { kind: "factory-unreachable" });
      armFault(sim, { kind: "image-missing", reference });
      assert.match(JSON.stringify(await up()), /IMAGE_NOT_PULLED/);
      assert.deepEqual(
        mutations(sim).filter((line) => !/ pull-image | Lease /.test(line)),
        [],
      );
    });
});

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

describe("machine configurations that moved Kubernetes by two minors", () => {
  const requested = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const start = (kubernetesVersion: string): CaseCluster =>
    caseCluster({ workers: 1, workloads: [], talosVersion: "1.13.0", kubernetesVersion });

  for (const [title, installed, applied, names, allow, minors] of [
    ["back on all nodes", "1.35.1", "1.33.4", /./, [], "1.34,1.35"],
    ["back on the control plane", "1.35.1", "1.33.4", /control/, ["downgrade"], "1.34,1.35"],
    ["back on one API server", "1.35.1", "1.33.4", /plane-2/, [], "1.35"],
    ["forward on all nodes", "1.33.4", "1.35.1", /./, [], ""],
  ] as const)
    it(`${title} are followed by an upgrade through [${minors}]`, async () => {
      const cluster = start(installed);
      await applyVersion(cluster, applied, names);
      const before = mutations(cluster.sim).length;
      const outcome = await cluster.up({ allow: ["unproven-backup", ...allow] });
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
  const codeOf = (outcome: Awaited<ReturnType<CaseCluster["up"]>>) =>
    outcome.kind === "done" ? "done" : outcome.reasons[0]?.code;
  const nothing = () => undefined;

  /** Calls `act` once, at the first log entry that matches. */
  function when(
    { sim }: Pick<CaseCluster, "sim">,
    matches: (entry: LogEntry) => boolean,
    act: () => void,
  ) {
    const listener = (change: SimulatedChange): void => {
      if (change.kind !== "log" || !matches(change.entry)) return;
      sim.listeners.delete(listener);
      act();
    };
    sim.listeners.add(listener);
  }

  for (const [title, matches] of [
    ["the next Kubernetes hop", ({ detail }) => detail.includes("kube-scheduler:v1.35.1")],
    ["a node's upgrade", ({ action }) => action === "cordon"],
  ] as readonly (readonly [string, (entry: LogEntry) => boolean])[])
    it(`stop it during ${title}, and the next run recovers`, async () => {
      const cluster = caseCluster(options);
      const { sim } = cluster;
      const controls = { startAnother: nothing, interrupt: nothing };
      when(cluster, matches, () => performAction(sim, { kind: "stored-configuration" }, controls));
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
        const controls = { startAnother: nothing, interrupt: nothing };
        const overwrite = () => performAction(sim, { kind: "stored-configuration" }, controls);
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
    const controls = { startAnother: nothing, interrupt: nothing };
    let patches = 0;
    // Each node gets two patches from the run, and then kube-proxy's from talosctl.
    when(
      cluster,
      ({ action }) => action === "apply-configuration" && ++patches === 9,
      () => performAction(sim, { kind: "stored-configuration" }, controls),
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

describe("a talconfig.yaml with patches as the profile", () => {
  it("gets a warning in the preview of the hop to Talos 1.14", async () => {
    const versions = { talosVersion: "1.13.9", kubernetesVersion: "1.35.1" };
    const { files, preview, lines } = caseCluster({ ...versions, workers: 0, workloads: [] });
    const talconfig = { ...versions, nodes: [{ ipAddress: "10.5.0.2" }], patches: ["@proxy.yaml"] };
    files.writeBytes("/talconfig.yaml", Buffer.from(JSON.stringify(talconfig)));
    const plan = await preview({ ...versions, talosVersion: "1.14.8", profile: "/talconfig.yaml" });
    assert.match([plan, ...lines].join("\n"), /profile-changes-layout/);
  });
});
