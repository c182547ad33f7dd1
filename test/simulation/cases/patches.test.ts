import assert from "node:assert/strict";
import semver from "semver";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { builtInMatrix } from "../../../provider/releases/matrix";
import { inProcessPorts, runInVirtualTime } from "../../../simulator/in-process";
import { memoryFiles } from "../../../simulator/in-process/memory-files";
import { virtualClock } from "../../../simulator/cluster/clocks";
import { createCluster, defaultClusterOptions } from "../../../simulator/cluster/create-cluster";
import { publishCustomBuild } from "../../../simulator/cluster/factory/registry";
import { changeFactory } from "../../../simulator/cluster/factory/releases";
import { armFault } from "../../../simulator/cluster/faults";
import { bundledPatch } from "../../support/releases";
import { type ProcessOptions, startProcess } from "../runner/engine-process";
import { newStack, preview, up } from "../runner/pulumi";
import { talosconfig } from "../runner/fixture";

/** The patch of 1.12 that is so many after the one in the bundled data. */
const patch = (offset: number): string =>
  `1.12.${semver.patch(bundledPatch("talos", "1.12")) + offset}`;

const dayMs = 24 * 3_600_000;

/** An upgrade from Talos 1.11 through 1.12 to 1.13, with a factory whose newest 1.12 is `patch(1)`. */
async function upgradeThroughMinor(changes: Properties = {}) {
  const clock = virtualClock();
  const start = { talosVersion: "1.11.6", kubernetesVersion: "1.33.4" };
  const sim = createCluster({ ...start, controlPlanes: 1, workers: 1, workloads: [] }, clock);
  changeFactory(sim, { published: [patch(1)] });
  const request = {
    ...{ talosconfig: await talosconfig(), talosVersion: "1.13.9", kubernetesVersion: "1.34.1" },
    allow: ["control-plane-downtime"],
    ...changes,
  };
  const machine = { files: memoryFiles(), lines: [] as string[], processes: 0 };
  const launch = (place: Partial<ProcessOptions> = {}) => {
    machine.lines = [];
    machine.processes += 1;
    return startProcess({
      ...{ sim, files: machine.files, name: `process-${machine.processes}` },
      onLine: ({ text }) => void machine.lines.push(text),
      ...place,
    }).lifecycle;
  };
  const play = <T>(promise: Promise<T>): Promise<T> => runInVirtualTime({ clock }, promise);
  const installed = new Set<string>();
  sim.listeners.add(() => {
    for (const node of sim.nodes.values()) installed.add(node.running.talosVersion);
  });
  return {
    ...{ sim, machine, launch, play, request },
    preview: async (place?: Partial<ProcessOptions>) =>
      (await play(preview(launch(place), newStack(), request))).join("\n"),
    up: async (place?: Partial<ProcessOptions>) =>
      (await play(up(launch(place), newStack(), request))).kind,
    /** The patches of 1.12 that any node has run. */
    installed: () => patchesIn([...installed].join(" ")),
    findings: (code: string) => machine.lines.filter((line) => line.endsWith(`(${code})`)),
    /** Interrupts the run as soon as the condition holds. */
    stoppingWhen: (condition: () => boolean): Partial<ProcessOptions> => ({
      stopSource: (stop) => {
        const listener = (): void => {
          if (condition()) stop({ cause: "cancelled", reason: "Pulumi was interrupted" });
        };
        sim.listeners.add(listener);
        return () => void sim.listeners.delete(listener);
      },
    }),
  };
}

function patchesIn(text: string): readonly string[] {
  return [...new Set(text.match(/\b1\.12\.\d+/g))];
}

function matrixFile(latest: string): string {
  return `talos:
  - { minor: 1.12, latest: ${latest}, etcd: 3.6, upgradeApi: legacy, installers: [factory],
      hosts: { from: 1.10, to: 1.13 }, kubernetes: { from: 1.30, to: 1.35 } }`;
}

describe("the Talos patch of an intermediate hop", () => {
  // The parser is loaded on demand, and virtual time does not wait for real I/O.
  before(() => import("../../../provider/inputs/support-matrix-file.js"));

  for (const [title, factory, expected] of [
    ["is the newest that the factory lists", {}, patch(1)],
    ["is not a broken one", { published: [patch(2)], broken: [patch(2)] }, patch(1)],
    ["is not a pre-release", { published: [`${patch(2)}-rc.1`] }, patch(1)],
    ["is found on an older factory", { ignoresBrokenQuery: true }, patch(1)],
    ["is older than the data if the factory lags", { missing: [patch(0), patch(1)] }, patch(-1)],
  ] as const) {
    it(title, async () => {
      const cluster = await upgradeThroughMinor();
      changeFactory(cluster.sim, factory);
      assert.deepEqual(patchesIn(await cluster.preview()), [expected]);
      assert.deepEqual(cluster.findings("talos-patches-bundled"), []);
      assert.equal(cluster.findings("talos-patch-older").length, expected === patch(-1) ? 1 : 0);
    });
  }

  it("is one that a mirror has, whatever the factory behind it lists", async () => {
    const path = `mirror.test/talos/metal-installer/${defaultClusterOptions.schematic?.id ?? ""}`;
    const cluster = await upgradeThroughMinor({ installerImage: path });
    const contents = { extensions: [], versionSuffix: "", tagSuffix: "" };
    publishCustomBuild(cluster.sim, path, contents);
    for (const offset of [1, 0, -1])
      armFault(cluster.sim, { kind: "image-missing", reference: `${path}:v${patch(offset)}` });
    assert.deepEqual(patchesIn(await cluster.preview()), [patch(-2)]);
  });

  it("is the one in the user's file, even after an earlier preview", async () => {
    const cluster = await upgradeThroughMinor({ supportMatrix: "/matrix.yaml" });
    await cluster.machine.files.writeText("/matrix.yaml", "talos: []", 0o600);
    assert.deepEqual(patchesIn(await cluster.preview()), [patch(1)]);
    await cluster.machine.files.writeText("/matrix.yaml", matrixFile("1.12.5"), 0o600);
    assert.deepEqual(patchesIn(await cluster.preview()), ["1.12.5"]);
  });

  it("is not one that the user's file forbids", async () => {
    const cluster = await upgradeThroughMinor({ supportMatrix: "/matrix.yaml" });
    const entry = `{ code: ours, to: ${patch(1)}, effect: forbid, problem: p, remedy: r, source: s }`;
    await cluster.machine.files.writeText("/matrix.yaml", `badReleases: [${entry}]`, 0o600);
    assert.deepEqual(patchesIn(await cluster.preview()), [patch(0)]);
  });

  it("comes from the bundled data offline, which one note says with the date", async () => {
    const cluster = await upgradeThroughMinor();
    armFault(cluster.sim, { kind: "factory-unreachable" });
    assert.deepEqual(patchesIn(await cluster.preview()), [patch(0)]);
    const notes = cluster.findings("talos-patches-bundled");
    assert.deepEqual(
      notes.map((line) => line.includes(builtInMatrix.updated)),
      [true],
    );
  });

  it("needs no note offline if there is no such hop", async () => {
    const cluster = await upgradeThroughMinor({ talosVersion: "1.12.5" });
    armFault(cluster.sim, { kind: "factory-unreachable" });
    assert.deepEqual(patchesIn(await cluster.preview()), ["1.12.5"]);
    assert.deepEqual(cluster.findings("talos-patches-bundled"), []);
    assert.equal(cluster.machine.files.contents.size, 0);
  });
});

describe("the requests to the factory", () => {
  const counting = (calls: string[]): Partial<ProcessOptions> => ({
    isSilent: (call) => {
      if (call.startsWith("factory.")) calls.push(call);
      return false;
    },
  });

  it("list its versions once for a whole pulumi up", async () => {
    const cluster = await upgradeThroughMinor();
    const calls: string[] = [];
    assert.equal(await cluster.up(counting(calls)), "done");
    assert.equal(calls.filter((call) => call === "factory.versions").length, 1);
  });

  it("end when it does not respond", async () => {
    const cluster = await upgradeThroughMinor();
    armFault(cluster.sim, { kind: "factory-unreachable" });
    const calls: string[] = [];
    await cluster.preview(counting(calls));
    assert.deepEqual(calls, ["factory.versions", "factory.brokenVersions"]);
  });
});

describe("a plan, when a patch is published", () => {
  it("after the preview stays the same for pulumi up", async () => {
    const cluster = await upgradeThroughMinor();
    const plan = await cluster.preview();
    changeFactory(cluster.sim, { published: [patch(2)] });
    assert.equal(await cluster.preview(), plan);
    assert.equal(await cluster.up(), "done");
    assert.equal(cluster.findings("talos-patch-kept").length, 1);
    assert.deepEqual(cluster.installed(), [patch(1)]);
  });

  it("takes it a week after the last preview, or once the cache file is removed", async () => {
    const cluster = await upgradeThroughMinor();
    const after = async (days: number) => {
      const { sim } = cluster;
      await cluster.play(
        inProcessPorts(sim, { talosctlVersion: "1.13.0" }).clock.sleep(days * dayMs),
      );
      return patchesIn(await cluster.preview());
    };
    await cluster.preview();
    changeFactory(cluster.sim, { published: [patch(2)] });
    assert.deepEqual([await after(6), await after(6)], [[patch(1)], [patch(1)]]);
    assert.deepEqual(await after(8), [patch(2)]);
    changeFactory(cluster.sim, { published: [patch(3)] });
    await cluster.preview();
    const [, path = ""] = / rm (\S+)/.exec(cluster.findings("talos-patch-kept").join()) ?? [];
    await cluster.machine.files.remove(path);
    assert.deepEqual(await after(0), [patch(3)]);
  });

  it("between check and the run stays the same, even without a writable cache", async () => {
    const cluster = await upgradeThroughMinor();
    const { files } = cluster.machine;
    const writeText: typeof files.writeText = (path, ...rest) =>
      path.startsWith("/cache/")
        ? Promise.reject(new Error("EROFS"))
        : files.writeText(path, ...rest);
    const lifecycle = cluster.launch({ files: { ...files, writeText } });
    const { inputs } = await cluster.play(lifecycle.check({}, cluster.request));
    changeFactory(cluster.sim, { published: [patch(2)] });
    await cluster.play(lifecycle.create(inputs));
    assert.deepEqual(cluster.installed(), [patch(1)]);
  });

  it("after a stop before the hop is resumed unchanged on another machine", async () => {
    const cluster = await upgradeThroughMinor();
    const hasBegun = () => cluster.sim.log.some(({ action }) => action === "apply-configuration");
    assert.equal(await cluster.up(cluster.stoppingWhen(hasBegun)), "failed");
    assert.deepEqual(cluster.installed(), []);
    changeFactory(cluster.sim, { published: [patch(2)] });
    cluster.machine.files = memoryFiles();
    assert.equal(await cluster.up(), "done");
    assert.deepEqual(cluster.installed(), [patch(1)]);
  });

  it("finishes a hop on the patch that a node runs, without any record", async () => {
    const cluster = await upgradeThroughMinor();
    const [first] = cluster.sim.nodes.keys();
    const alone = { ...cluster.request, talosVersion: patch(1), upgradeType: "os", nodes: [first] };
    assert.equal((await cluster.play(up(cluster.launch(), newStack(), alone))).kind, "done");
    changeFactory(cluster.sim, { published: [patch(2)] });
    assert.deepEqual(patchesIn(await cluster.preview()), [patch(1)]);
  });
});

describe("a plan, when the factory", () => {
  for (const isOfflineFirst of [true, false]) {
    it(`becomes ${isOfflineFirst ? "reachable" : "unreachable"} stays the same`, async () => {
      const cluster = await upgradeThroughMinor();
      const previewWhile = async (isOffline: boolean) => {
        const restore = isOffline && armFault(cluster.sim, { kind: "factory-unreachable" });
        const plan = await cluster.preview();
        if (restore) restore();
        return plan;
      };
      const plan = await previewWhile(isOfflineFirst);
      assert.deepEqual(patchesIn(plan), [patch(isOfflineFirst ? 0 : 1)]);
      assert.equal(await previewWhile(!isOfflineFirst), plan);
    });
  }

  it("marks its patch as broken takes another one, and warns in every preview", async () => {
    const cluster = await upgradeThroughMinor();
    await cluster.preview();
    changeFactory(cluster.sim, { broken: [patch(1)] });
    for (const isOffline of [false, false, true]) {
      if (isOffline) armFault(cluster.sim, { kind: "factory-unreachable" });
      assert.deepEqual(patchesIn(await cluster.preview()), [patch(0)]);
      assert.match(cluster.findings("talos-patch-dropped").join(), /broken/);
    }
  });

  it("marks a half-installed patch as broken installs it on no other node", async () => {
    const cluster = await upgradeThroughMinor();
    assert.equal(
      await cluster.up(cluster.stoppingWhen(() => cluster.installed().length > 0)),
      "failed",
    );
    changeFactory(cluster.sim, { broken: [patch(1)] });
    assert.equal(await cluster.up(), "done");
    assert.equal(cluster.findings("talos-patch-dropped").length, 1);
    assert.deepEqual(cluster.installed(), [patch(1), patch(0)]);
  });

  it("marks the requested version as broken is refused with a good patch", async () => {
    const cluster = await upgradeThroughMinor({ talosVersion: patch(1) });
    changeFactory(cluster.sim, { broken: [patch(1)] });
    const refusal = await cluster.preview();
    assert.match(refusal, /\(talos-version-broken\)$/);
    assert.ok(refusal.includes(`pulumi config set talosVersion ${patch(0)}`), refusal);
  });
});
