import assert from "node:assert/strict";
import type { CreateClusterOptions } from "../../../../../simulator/cluster/create-cluster";
import { emptySchematic } from "../../../../../simulator/cluster/factory/registry";
import { armFault } from "../../../../../simulator/cluster/faults";
import {
  storedImage,
  prepareInstall,
  pullImage,
  type PullProgress,
  runInstaller,
} from "../../../../../simulator/cluster/node/install";
import { runRequest } from "../../../../../simulator/cluster/procedure";
import { goDown } from "../../../../../simulator/cluster/sequences/shutdown";
import {
  imageOf,
  type SmallCluster,
  smallCluster,
  simulatedError,
} from "../fixtures/small-cluster";

async function install(
  at: SmallCluster,
  image: string,
): Promise<{ exitCode: number; lines: string[] }> {
  const { sim, worker, play } = at;
  const lines: string[] = [];
  const procedure = runInstaller(sim, worker(1), { image, path: "lifecycle" }, (line) =>
    lines.push(line),
  );
  return { exitCode: await play(runRequest(sim, worker(1), procedure)), lines };
}

function kernelArguments(options: CreateClusterOptions, path: "legacy" | "lifecycle"): unknown {
  const { sim, worker } = smallCluster({ extraKernelArgs: ["quiet"], ...options });
  const prepared = prepareInstall(sim, worker(1), { image: imageOf(sim, "1.13.0"), path });
  return prepared.kind === "ready" ? prepared.system.extraKernelArgs : prepared.line;
}

describe("the installer", () => {
  it("writes the other slot, which the next boot uses", async () => {
    const at = smallCluster();
    const { exitCode, lines } = await install(at, imageOf(at.sim, "1.13.0"));
    const node = at.worker(1);
    assert.equal(exitCode, 0);
    assert.equal(lines.at(-1), "installation of v1.13.0 complete");
    assert.equal(node.running.talosVersion, "1.12.0");
    assert.equal(node.bootTarget.talosVersion, "1.13.0");
    assert.equal(node.fallback, node.running);
    assert.equal(node.upgradeTag, true);
    assert.equal(at.clock.now(), at.sim.options.durations.install);
  });

  it("rejects a host that is too old before it writes anything", async () => {
    const at = smallCluster({ talosVersion: "1.10.0", kubernetesVersion: "1.33.0" });
    const { exitCode, lines } = await install(at, imageOf(at.sim, "1.13.0"));
    assert.equal(exitCode, 1);
    assert.match(lines.join("\n"), /pre-flight checks failed: host version 1\.10\.0 is too old/);
    assert.equal(at.worker(1).bootTarget, at.worker(1).running);
  });

  it("of 1.14 indicates the kind of error in its exit code", async () => {
    const at = smallCluster({ talosVersion: "1.11.0" });
    assert.equal((await install(at, imageOf(at.sim, "1.14.0"))).exitCode, 4);
  });

  it("checks Kubernetes versions only up to 1.10", async () => {
    const old = smallCluster({ talosVersion: "1.9.5", kubernetesVersion: "1.27.0" });
    const { exitCode, lines } = await install(old, imageOf(old.sim, "1.10.0"));
    assert.equal(exitCode, 1);
    assert.match(lines.join("\n"), /component kubelet version issue: .*1\.27\.0 is too old/);
    const young = smallCluster({ talosVersion: "1.10.0", kubernetesVersion: "1.28.0" });
    assert.equal((await install(young, imageOf(young.sim, "1.11.0"))).exitCode, 0);
  });

  it("fails or does nothing under the installer faults", async () => {
    const at = smallCluster();
    const image = imageOf(at.sim, "1.13.0");
    const clear = armFault(at.sim, { kind: "installer-fails", node: at.worker(1).name });
    assert.equal((await install(at, image)).exitCode, 1);
    clear();
    armFault(at.sim, { kind: "upgrade-exits-without-doing", node: at.worker(1).name });
    assert.equal((await install(at, image)).exitCode, 0);
    assert.equal(at.worker(1).bootTarget, at.worker(1).running);
  });

  it("installs exactly the extensions of the image", async () => {
    const at = smallCluster();
    await install(at, `factory.talos.dev/metal-installer/${emptySchematic}:v1.13.0`);
    assert.deepEqual(at.worker(1).bootTarget.extensions, []);
  });

  // siderolabs/talos#13967.
  const grub = { bootloader: "grub" } as const;
  const old = { talosVersion: "1.11.0" };
  it("preserves extra kernel arguments on GRUB only on the legacy path", () => {
    assert.deepEqual(kernelArguments({ ...grub, ...old }, "legacy"), ["quiet"]);
    assert.deepEqual(kernelArguments({ ...grub, ...old }, "lifecycle"), []);
  });

  it("leaves them to the schematic with systemd-boot", () => {
    assert.deepEqual(kernelArguments(old, "legacy"), []);
  });

  it("refuses them together with grubUseUKICmdline", () => {
    const { sim, worker } = smallCluster({ bootloader: "grub" });
    worker(1).machineConfig = worker(1).machineConfig.replace(
      "grubUseUKICmdline: true",
      "grubUseUKICmdline: true\n        extraKernelArgs: [quiet]",
    );
    const image = imageOf(sim, "1.13.0");
    const prepared = prepareInstall(sim, worker(1), { image, path: "legacy" });
    assert.notEqual(prepared.kind, "ready");
  });
});

describe("pullImage", () => {
  const ignore = () => undefined;

  it("takes time, reports progress, and stores the image in its namespace", async () => {
    const { sim, clock, play, worker } = smallCluster({ talosVersion: "1.13.0" });
    const progress: PullProgress[] = [];
    const request = { namespace: "system", image: imageOf(sim, "1.13.1") } as const;
    const { name } = await play(pullImage(sim, worker(1), request, (one) => progress.push(one)));
    assert.match(name, /^[^:]+@sha256:[0-9a-f]{64}$/);
    assert.equal(clock.now(), sim.options.durations.pullImage);
    assert.equal(progress.filter(({ isComplete }) => isComplete).length, 2);
    assert.ok(progress.every(({ offset, total }) => offset <= total));
    assert.equal(storedImage(worker(1), { ...request, image: name }), request.image);
    assert.equal(storedImage(worker(1), { ...request, namespace: "cri" }), undefined);
  });

  for (const { title, nodes, least, most } of [
    { title: "shares a node's bandwidth between its pulls", nodes: [1, 1, 1], least: 1.9, most: 2 },
    { title: "shares no bandwidth between nodes", nodes: [1, 2], least: 1, most: 1 },
  ])
    it(title, async () => {
      const { sim, clock, play, worker } = smallCluster({ workers: 2 });
      const pulls = nodes.map((node, index) => {
        const request = { namespace: "cri", image: `docker.io/example/app:${index}` } as const;
        return pullImage(sim, worker(node), request, ignore);
      });
      await play(Promise.all(pulls));
      const ratio = clock.now() / sim.options.durations.pullImage;
      assert.ok(ratio >= least && ratio <= most, String(ratio));
    });

  it("completes immediately if the image is present", async () => {
    const { sim, clock, play, worker } = smallCluster();
    const request = { namespace: "cri", image: "registry.k8s.io/kube-apiserver:v1.35.1" } as const;
    await play(pullImage(sim, worker(1), request, ignore));
    const before = clock.now();
    await play(pullImage(sim, worker(1), request, () => assert.fail("progress")));
    assert.equal(clock.now(), before);
    assert.equal(sim.log.length, 1);
  });

  it("fails quickly for an image that does not exist", async () => {
    const { sim, clock, play, worker } = smallCluster();
    const request = { namespace: "system", image: imageOf(sim, "1.13.99") } as const;
    const pulled = play(pullImage(sim, worker(1), request, ignore));
    await assert.rejects(pulled, simulatedError("not-found", /1\.13\.99/));
    assert.ok(clock.now() < sim.options.durations.pullImage);
    assert.deepEqual(sim.log, []);
  });

  it("supports the namespace inmem since 1.13", async () => {
    const { sim, play, worker } = smallCluster();
    const request = { namespace: "inmem", image: imageOf(sim, "1.13.0") } as const;
    const pulled = play(pullImage(sim, worker(1), request, ignore));
    await assert.rejects(pulled, simulatedError("invalid-argument"));
  });

  it("fails when the node goes down", async () => {
    const { sim, play, worker } = smallCluster();
    const request = { namespace: "system", image: imageOf(sim, "1.13.0") } as const;
    const pulled = pullImage(sim, worker(1), request, ignore);
    goDown(sim, worker(1), "test");
    await assert.rejects(play(pulled), simulatedError("unavailable"));
    assert.equal(storedImage(worker(1), request), undefined);
  });
});
