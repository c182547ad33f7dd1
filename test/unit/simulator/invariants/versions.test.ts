import assert from "node:assert/strict";
import { setImage } from "../../../../simulator/in-process/talosctl/upgrade-kubernetes";
import {
  isSupportedPair,
  noExtensionLost,
  noUnaskedDowngrade,
  noUnsupportedPair,
  oneMinorAtATime,
} from "../../../../simulator/invariants/versions";
import { armFault } from "../../../../simulator/cluster/faults";
import { applyConfiguration } from "../../../../simulator/cluster/operations/apply-configuration";
import { upgradeOutOfBand } from "../../../../simulator/cluster/operations/upgrade";
import { actAs, announce } from "../../../../simulator/cluster/record";
import { upgrade, worker } from "../cluster/faults/fixture";
import type { SmallSimulated } from "../cluster/fixtures/small-world";
import { describeInvariant } from "./fixture";

const talos = { talosVersion: "1.13.5" };
const oldKubelet = "ghcr.io/siderolabs/kubelet:v1.34.2";

describeInvariant(noUnaskedDowngrade, {
  "is broken by an older patch of Talos": {
    sim: talos,
    act: (at) => upgrade(at, worker, "1.13.4"),
    found: [/runs Talos 1\.13\.5 and is given .*:v1\.13\.4/],
  },
  "is kept by an older patch where Talos may go back": {
    sim: talos,
    act: (at) => upgrade(at, worker, "1.13.4"),
    options: { talosMayGoBack: true },
  },
  "is kept by a newer patch": { sim: talos, act: (at) => upgrade(at, worker, "1.13.6") },
  "is kept by a newer part of Kubernetes": {
    sim: { kubernetesVersion: "1.34.3" },
    act: ({ sim, controlPlane }) => {
      const image = "registry.k8s.io/kube-scheduler:v1.34.4";
      setImage(sim, controlPlane(1), "kube-scheduler", image);
    },
  },
  "is broken by an older part of Kubernetes, unless others write it": {
    sim: { kubernetesVersion: "1.34.3" },
    act: ({ sim, worker }) => {
      actAs(sim, "operator", () => setImage(sim, worker(2), "kubelet", oldKubelet));
      setImage(sim, worker(1), "kubelet", oldKubelet);
    },
    found: [new RegExp(`^demo-worker-1 is told to run the older ${oldKubelet}$`)],
  },
});

/** Gives a worker another Talos at once. */
const jump =
  (version: string) =>
  ({ sim, worker }: SmallSimulated): void =>
    upgradeOutOfBand(sim, worker(1), version);

describeInvariant(noUnsupportedPair, {
  "is broken by a Talos that does not support the Kubernetes that runs": {
    sim: { kubernetesVersion: "1.30.0" },
    act: jump("1.13.0"),
    found: [/^demo-worker-1 runs Talos 1\.13\.0 with Kubernetes 1\.30\.0$/],
  },
  "does not blame a run for the pair it found": {
    sim: { kubernetesVersion: "1.29.0" },
    act: jump("1.12.0"),
  },
});

const toKubernetes =
  (...versions: readonly string[]) =>
  ({ sim, worker, rest }: SmallSimulated): void => {
    for (const version of versions) {
      const yaml = worker(1).machineConfig.replace(/kubelet:v[\d.]+/, `kubelet:v${version}`);
      applyConfiguration(sim, worker(1), { yaml, mode: "no-reboot", dryRun: false });
      rest();
    }
  };

const kubernetes = { kubernetesVersion: "1.33.0" };
const kubeletWent = [/demo-worker-1 kubelet went from 1\.33\.0/];
const talosWent = [/demo-worker-1 Talos went from /];
const old = { talosVersion: "1.11.0" };
const young = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };

describeInvariant(oneMinorAtATime, {
  "lets Kubernetes move one minor after the other": {
    sim: kubernetes,
    act: toKubernetes("1.34.0", "1.35.0"),
  },
  "is broken by Kubernetes skipping a minor": {
    sim: kubernetes,
    act: toKubernetes("1.35.0"),
    found: kubeletWent,
  },
  "is broken by Kubernetes going back": {
    sim: kubernetes,
    act: toKubernetes("1.32.0"),
    found: kubeletWent,
  },
  "is broken by Talos skipping a minor": { sim: old, act: jump("1.13.0"), found: talosWent },
  "lets Talos skip a minor where that is allowed": {
    sim: old,
    act: jump("1.13.0"),
    options: { talosMinorsPerUpgrade: 2 },
  },
  "is broken by Talos going back": { sim: young, act: jump("1.12.11"), found: talosWent },
  "lets Talos go back where that is allowed": {
    sim: young,
    act: jump("1.12.11"),
    options: { talosMayGoBack: true },
  },
  "is broken by Talos going back more than a minor, even then": {
    sim: young,
    act: jump("1.11.6"),
    options: { talosMayGoBack: true },
    found: talosWent,
  },
});

describe("isSupportedPair", () => {
  // The Talos support matrix (talos.md §2.6).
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

/** Boots a worker with an image that holds other versions of these extensions. */
function bootWith(
  at: SmallSimulated,
  choose: (names: readonly string[]) => readonly string[],
): void {
  const node = at.worker(1);
  const { extensions: before, image } = node.running;
  const names = choose(before.map(({ name }) => name));
  const extensions = names.map((name) => ({ name, version: "v9" }));
  at.sim.schematics.set(schematic, extensions);
  const next = image.replace(/[0-9a-f]{64}/, schematic);
  node.running = { ...node.running, image: next, extensions };
  announce(at.sim, { kind: "node", node: node.name });
}

describeInvariant(noExtensionLost, {
  "is kept by other versions and more extensions": {
    act: (at) => bootWith(at, (names) => [...names, "siderolabs/more"]),
  },
  "is broken by an image that lacks one": {
    act: (at) => bootWith(at, (names) => names.slice(1)),
    found: [/^demo-worker-1 lost /],
  },
  "is kept by an extension that was renamed": {
    sim: {
      schematic: {
        id: schematic,
        factory: "factory.talos.dev",
        extensions: [{ name: "i915-ucode", version: "1" }],
      },
    },
    act: ({ sim }) => {
      sim.schematics.set(schematic, [{ name: "i915", version: "2" }]);
      announce(sim, { kind: "node", node: worker });
    },
  },
  "does not blame us for what a registry serves under the name of the image": {
    sim: { talosVersion: "1.12.0" },
    before: ({ sim }) => armFault(sim, { kind: "extensions-lost", node: worker }),
    act: async (at) => assert.deepEqual((await upgrade(at, worker)).running.extensions, []),
  },
});
