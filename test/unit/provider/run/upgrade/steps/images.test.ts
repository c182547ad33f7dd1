import assert from "node:assert/strict";
import { simulate, type SimulationOptions } from "../../../../../simulation/simulate";
import { backup, perform } from "./perform";
import {
  listPulls,
  prepareInstallerImages,
  pullUncheckedImages,
  pullInstallerImages,
} from "../../../../../../provider/run/upgrade/steps/images";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { leaveCluster } from "../../../../../../simulator/cluster/node/join-and-leave";
import { mutations } from "../../../../../simulation/assertions";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import type { UpgradeNode } from "../../../../../../provider/model/plan";

const reached = { sim: { kubernetesVersion: "1.35.1" } };

describe("step pull-unchecked-images", () => {
  const names = (pulls: readonly { readonly image: string }[]): string[] =>
    pulls.map(({ image }) => image.replace(/^.*\/(?:[0-9a-f]{64})?/, "")).toSorted();

  it("lists each image of each hop once", async () => {
    const { planned, snapshot } = await simulate().start().begin();
    assert.deepEqual(names(listPulls(planned.plan, snapshot)), [
      ":v1.13.0",
      "kube-apiserver:v1.35.1",
      "kube-controller-manager:v1.35.1",
      "kube-proxy:v1.35.1",
      "kube-scheduler:v1.35.1",
      "kubelet:v1.35.1",
    ]);
  });

  it("keeps the kubelet's repository and suffix, and omits a kube-proxy that does not run", async () => {
    const { planned, snapshot } = await simulate().start().begin();
    const images = { kubelet: "mirror.test/kubelet:v1.34.1-fat" };
    const nodes = snapshot.nodes.map(({ configuration, ...node }) => ({
      ...node,
      configuration: configuration && { ...configuration, images },
    }));
    const pulls = listPulls(planned.plan, { ...snapshot, nodes, kubeProxy: [] });
    assert.deepEqual(
      pulls.map(({ image }) => image).filter((image) => /kubelet|proxy/.test(image)),
      ["mirror.test/kubelet:v1.35.1-fat"],
    );
  });

  it("is not due if this machine has checked every image", async () => {
    assert.equal(pullUncheckedImages.isDue(await simulate().start().begin()), false);
  });
});

describe("step pull-installer-images", () => {
  it("pulls the hop's image on every pending node", async () => {
    const simulation = simulate(reached);
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    await perform(simulation, run, pullInstallerImages);
    for (const node of simulation.sim.nodes.values()) {
      const pulled = [...node.images.system].filter((image) => image.includes("-installer/"));
      assert.equal(pulled.length, 1, node.name);
      assert.match(pulled[0] ?? "", /:v1\.13\.0/);
    }
  });

  it("skips a worker that an autoscaler has removed since the plan", async () => {
    const simulation = simulate(reached);
    const { sim } = simulation;
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    leaveCluster(sim, sim.nodes.get("demo-worker-1") ?? assert.fail());
    await perform(simulation, run, pullInstallerImages);
    for (const { images } of sim.nodes.values())
      assert.match([...images.system].join(), /-installer\/\w+:v1\.13\.0/);
  });

  it("is not due for a Kubernetes-only upgrade", async () => {
    const simulation = simulate({ request: { upgradeType: "k8s", talosVersion: undefined } });
    const run = await simulation.start().begin();
    assert.equal(pullInstallerImages.isDue(run), false);
  });

  it("stops the hop before any node is touched if an image cannot be pulled", async () => {
    const simulation = simulate(reached);
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    const image = run.planned.plan.changes.flatMap((change) =>
      change.kind === "upgrade-worker" ? [change.image] : [],
    )[0];
    assert.ok(image);
    armFault(simulation.sim, { kind: "image-missing", reference: image });
    const error: unknown = await perform(simulation, run, pullInstallerImages).catch(
      (thrown: unknown) => thrown,
    );
    assert.match(String(error), /Code: IMAGE_NOT_PULLED$/);
    // Several nodes have failed, and the suggested command is for one.
    assert.match(String(error), /, demo-[^]*talosctl image pull \S+ system \S+ -n [\d.]+/);
    const touched = mutations(simulation.sim).filter((line) => !line.startsWith("image-pull"));
    assert.deepEqual(touched, []);
  });

  it("starts no pull after a stop request", async () => {
    const simulation = simulate(reached);
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    run.stopping.requestStop({ cause: "cancelled", reason: "the user cancelled it" });
    const pulls: string[] = [];
    const pullImage: typeof run.ports.talosctl.pullImage = (node, ...given) => {
      pulls.push(node);
      return run.ports.talosctl.pullImage(node, ...given);
    };
    const ports = { ...run.ports, talosctl: { ...run.ports.talosctl, pullImage } };
    const pulling = perform(simulation, { ...run, ports }, pullInstallerImages);
    await assert.rejects(pulling, /Code: RUN_STOPPED$/);
    assert.deepEqual(pulls, []);
    assert.deepEqual(mutations(simulation.sim), []);
  });

  it("cancels running pulls on a stop request, and reports the stop", async () => {
    const simulation = simulate(reached);
    const { clock } = simulation;
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    const pullImage: typeof run.ports.talosctl.pullImage = (_node, _image, { signal }) =>
      new Promise((resolve) => {
        signal?.addEventListener("abort", () => {
          const ended = { exitCode: undefined, signal: "SIGINT", timedOut: false } as const;
          resolve({ ...ended, stdout: "", stderr: "", durationMs: clock.now() });
        });
      });
    const ports = { ...run.ports, talosctl: { ...run.ports.talosctl, pullImage } };
    clock.after(10_000, () => {
      run.stopping.requestStop({ cause: "cancelled", reason: "Pulumi was interrupted" });
    });
    await assert.rejects(
      perform(simulation, { ...run, ports }, pullInstallerImages),
      /Code: RUN_STOPPED$/,
    );
    assert.ok(clock.now() < 20_000);
  });

  it("runs at most 16 pulls at once, and starts none after a failure", async () => {
    const sim = { ...reached.sim, workers: 17 };
    const simulation = simulate({ sim });
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    const pulls: string[] = [];
    const pullImage: typeof run.ports.talosctl.pullImage = (node) => {
      pulls.push(node);
      return Promise.resolve(buildCommandResult({ exitCode: 1, stderr: "no such image" }));
    };
    const ports = { ...run.ports, talosctl: { ...run.ports.talosctl, pullImage } };
    await assert.rejects(
      perform(simulation, { ...run, ports }, pullInstallerImages),
      /no such image[^]*Code: IMAGE_NOT_PULLED$/,
    );
    assert.equal(new Set(pulls).size, 16);
  });
});

async function prepareWith(
  image: (change: UpgradeNode) => string,
  options: SimulationOptions = {},
): Promise<readonly string[]> {
  // Kubernetes is up to date, so the first hop upgrades Talos.
  const simulation = simulate({
    ...options,
    sim: { ...options.sim, kubernetesVersion: "1.35.1" },
  });
  const engine = simulation.start();
  const run = await engine.begin();
  run.progress.backup = backup;
  const hops = run.planned.plan.hops.map((hop) => ({
    ...hop,
    changes: hop.changes.map((change) =>
      change.kind === "upgrade-worker" ? { ...change, image: image(change) } : change,
    ),
  }));
  run.planned = { kind: "plan", plan: { ...run.planned.plan, hops } };
  await perform(simulation, run, prepareInstallerImages);
  return engine.ports.reporter.lines.map(({ text }) => text);
}

describe("step prepare-installer-images", () => {
  it("logs each image once, with its nodes", async () => {
    const lines = await prepareWith(({ image }) => image);
    assert.equal(lines.length, 1);
    assert.match(
      lines[0] ?? "",
      /^demo-control-plane-1, .*, demo-worker-2: will install factory\.talos\.dev[^]*:v1\.13\.0$/,
    );
  });

  it("is not due for a Kubernetes-only upgrade", async () => {
    const simulation = simulate({ request: { upgradeType: "k8s", talosVersion: undefined } });
    assert.equal(prepareInstallerImages.isDue(await simulation.start().begin()), false);
  });

  it("stops before a node would lose its schematic", async () => {
    const bare = "ghcr.io/siderolabs/installer:v1.13.0";
    await assert.rejects(
      prepareWith(() => bare),
      /demo-worker-1 runs schematic 613e1592[^]*Code: SCHEMATIC_NOT_KEPT$/,
    );
  });

  it("accepts a schematic that the user chose", async () => {
    const id = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba";
    const image = `factory.talos.dev/metal-installer/${id}:v1.13.0`;
    const schematic = { id: "a".repeat(64), factory: "factory.talos.dev", extensions: [] };
    const lines = await prepareWith(() => image, {
      sim: { schematic },
      request: { schematicId: id },
    });
    assert.ok(lines.some((line) => line.endsWith(`demo-worker-2: will install ${image}`)));
  });
});
