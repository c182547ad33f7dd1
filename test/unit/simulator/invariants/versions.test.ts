import assert from "node:assert/strict";
import { setImage } from "../../../../simulator/in-process/talosctl/upgrade-kubernetes";
import {
  isSupportedPair,
  noExtensionLost,
  noUnrequestedDowngrade,
  noUnsupportedPair,
  oneMinorAtATime,
  lastSystemBootable,
} from "../../../../simulator/invariants/versions";
import { armFault } from "../../../../simulator/cluster/faults";
import { applyConfiguration } from "../../../../simulator/cluster/operations/apply-configuration";
import { upgradeOutOfBand } from "../../../../simulator/cluster/operations/upgrade";
import { actAs, notifyListeners } from "../../../../simulator/cluster/record";
import { upgrade, worker } from "../cluster/faults/fixture";
import type { SmallCluster } from "../cluster/fixtures/small-cluster";
import { describeInvariant } from "./fixture";
import { installSystem } from "../../../../simulator/cluster/node/install";

const talos = { talosVersion: "1.13.5" };
const oldKubelet = "ghcr.io/siderolabs/kubelet:v1.34.2";

describeInvariant(noUnrequestedDowngrade, {
  "fails on an older Talos patch": {
    sim: talos,
    act: (at) => upgrade(at, worker, "1.13.4"),
    found: [/runs Talos 1\.13\.5 and is given .*:v1\.13\.4/],
  },
  "allows an older Talos patch with talosMayGoBack": {
    sim: talos,
    act: (at) => upgrade(at, worker, "1.13.4"),
    options: { talosMayGoBack: true },
  },
  "allows a newer patch": { sim: talos, act: (at) => upgrade(at, worker, "1.13.6") },
  "allows a newer Kubernetes component": {
    sim: { kubernetesVersion: "1.34.3" },
    act: ({ sim, controlPlane }) => {
      const image = "registry.k8s.io/kube-scheduler:v1.34.4";
      setImage(sim, controlPlane(1), "kube-scheduler", image);
    },
  },
  "fails on an older Kubernetes component, unless another actor applies it": {
    sim: { kubernetesVersion: "1.34.3" },
    act: ({ sim, worker }) => {
      actAs(sim, "operator", () => setImage(sim, worker(2), "kubelet", oldKubelet));
      setImage(sim, worker(1), "kubelet", oldKubelet);
    },
    found: [new RegExp(`^demo-worker-1 is configured with the older ${oldKubelet}$`)],
  },
});

/** Immediately changes a worker's Talos version. */
const jump =
  (version: string) =>
  ({ sim, worker }: SmallCluster): void =>
    upgradeOutOfBand(sim, worker(1), version);

describeInvariant(noUnsupportedPair, {
  "fails on a Talos version that does not support the running Kubernetes": {
    sim: { kubernetesVersion: "1.30.0" },
    act: jump("1.13.0"),
    found: [/^demo-worker-1 runs Talos 1\.13\.0 with Kubernetes 1\.30\.0$/],
  },
  "ignores an unsupported pair that existed before the run": {
    sim: { kubernetesVersion: "1.29.0" },
    act: jump("1.12.0"),
  },
});

const toKubernetes =
  (...versions: readonly string[]) =>
  ({ sim, worker, rest }: SmallCluster): void => {
    for (const version of versions) {
      const yaml = worker(1).machineConfig.replace(/kubelet:v[\d.]+/, `kubelet:v${version}`);
      applyConfiguration(sim, worker(1), { yaml, mode: "no-reboot", dryRun: false });
      rest();
    }
  };

const toApiServers =
  (...versions: readonly string[]) =>
  ({ sim, rest }: SmallCluster): void => {
    const members = [...sim.nodes.values()].filter(({ role }) => role === "controlplane");
    for (const version of versions)
      for (const node of members) {
        const yaml = node.machineConfig.replace(
          /kube-apiserver:v[\d.]+/,
          `kube-apiserver:v${version}`,
        );
        applyConfiguration(sim, node, { yaml, mode: "no-reboot", dryRun: false });
        rest();
      }
  };

const kubernetes = { kubernetesVersion: "1.33.0" };
const kubeletChanged = [/demo-worker-1 kubelet went from 1\.33\.0/];
const talosChanged = [/demo-worker-1 Talos went from /];
const old = { talosVersion: "1.11.0" };
const young = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };

describeInvariant(oneMinorAtATime, {
  "allows Kubernetes to advance one minor at a time": {
    sim: kubernetes,
    act: toKubernetes("1.34.0", "1.35.0"),
  },
  "fails if Kubernetes skips a minor": {
    sim: kubernetes,
    act: toKubernetes("1.35.0"),
    found: kubeletChanged,
  },
  "allows a kubelet to skip a minor that the API servers have passed": {
    sim: kubernetes,
    act: (cluster) => {
      toApiServers("1.34.0", "1.35.0")(cluster);
      toKubernetes("1.35.0")(cluster);
    },
  },
  "fails if the API servers get four minors ahead of a kubelet": {
    sim: { kubernetesVersion: "1.31.0" },
    act: toApiServers("1.32.0", "1.33.0", "1.34.0", "1.35.0"),
    found: Array.from(
      { length: 3 },
      () => /kube-apiserver went to 1\.35\.0 while a kubelet runs 1\.31\.0/,
    ),
  },
  "fails if Kubernetes goes back a minor": {
    sim: kubernetes,
    act: toKubernetes("1.32.0"),
    found: kubeletChanged,
  },
  "fails if Talos skips a minor": { sim: old, act: jump("1.13.0"), found: talosChanged },
  "allows Talos to skip a minor with talosMinorsPerUpgrade": {
    sim: old,
    act: jump("1.13.0"),
    options: { talosMinorsPerUpgrade: 2 },
  },
  "fails if Talos goes back a minor": { sim: young, act: jump("1.12.11"), found: talosChanged },
  "allows Talos to go back a minor with talosMayGoBack": {
    sim: young,
    act: jump("1.12.11"),
    options: { talosMayGoBack: true },
  },
  "fails if Talos goes back two minors, even with talosMayGoBack": {
    sim: young,
    act: jump("1.11.6"),
    options: { talosMayGoBack: true },
    found: talosChanged,
  },
});

describe("isSupportedPair", () => {
  // The Talos support matrix (pkg/machinery/compatibility).
  const cases: [string, string, boolean][] = [
    ["1.12.0", "1.30.0", true],
    ["1.12.0", "1.35.9", true],
    ["1.12.0", "1.29.9", false],
    ["1.12.0", "1.36.0", false],
    ["1.13.0", "1.36.0", true],
    ["1.2.0", "1.25.0", false],
  ];
  for (const [talos, kubernetes, expected] of cases)
    it(`Talos ${talos} with Kubernetes ${kubernetes}: ${String(expected)}`, () => {
      assert.equal(isSupportedPair(talos, kubernetes), expected);
    });
});

const schematic = "a".repeat(64);

/** Boots a worker with an image that has other versions of these extensions. */
function bootWith(at: SmallCluster, choose: (names: readonly string[]) => readonly string[]): void {
  const node = at.worker(1);
  const { extensions: before, image } = node.running;
  const names = choose(before.map(({ name }) => name));
  const extensions = names.map((name) => ({ name, version: "v9" }));
  at.sim.schematics.set(schematic, extensions);
  const next = image.replace(/[0-9a-f]{64}/, schematic);
  node.running = { ...node.running, image: next, extensions };
  notifyListeners(at.sim, { kind: "node", node: node.name });
}

describeInvariant(noExtensionLost, {
  "allows other extension versions and additional extensions": {
    act: (at) => bootWith(at, (names) => [...names, "siderolabs/more"]),
  },
  "fails on an image that lacks an extension": {
    act: (at) => bootWith(at, (names) => names.slice(1)),
    found: [/^demo-worker-1 lost /],
  },
  "allows a renamed extension": {
    sim: {
      schematic: {
        id: schematic,
        factory: "factory.talos.dev",
        extensions: [{ name: "i915-ucode", version: "1" }],
      },
    },
    act: ({ sim }) => {
      sim.schematics.set(schematic, [{ name: "i915", version: "2" }]);
      notifyListeners(sim, { kind: "node", node: worker });
    },
  },
  "ignores a registry that serves a different image under the same name": {
    sim: { talosVersion: "1.12.0" },
    before: ({ sim }) => armFault(sim, { kind: "extensions-lost", node: worker }),
    act: async (at) => assert.deepEqual((await upgrade(at, worker)).running.extensions, []),
  },
});

const install =
  (times: number) =>
  ({ sim, worker }: SmallCluster): void => {
    for (let done = 0; done < times; done += 1)
      installSystem(sim, worker(1), { ...worker(1).running, talosVersion: "1.13.6" });
  };

describeInvariant(lastSystemBootable, {
  "allows one installation in a boot": { sim: talos, act: install(1) },
  "fails on a second one": { sim: talos, act: install(2), found: [/1\.13\.5.*demo-worker-1/] },
});
