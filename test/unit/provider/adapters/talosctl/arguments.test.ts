import assert from "node:assert/strict";
import fc from "fast-check";
import * as talosctl from "../../../../../provider/adapters/talosctl/arguments";
import { exec } from "../../../../../provider/adapters/talosctl/exec";
import { realTalosctl, testedVersions, testEnvironment } from "./real-talosctl";

const target = { talosconfigPath: "/s/t", context: "prod", node: "10.5.0.2", endpoints: [] };
const connection = ["--talosconfig", "/s/t", "--context", "prod", "--nodes", "10.5.0.2"];
const image = "factory.talos.dev/metal-installer/3765:v1.13.0";

type UpgradeTask = Parameters<typeof talosctl.upgradeArguments>[0];
const upgrade = (clientVersion: string, more: Partial<UpgradeTask> = {}) =>
  talosctl.upgradeArguments({
    ...{ target, clientVersion, image, legacy: false, rebootMode: "default", wait: true },
    deadlineMs: 1_800_000,
    ...more,
  });
const upgradeTo = ["upgrade", ...connection, "--image", image, "--wait=true", "--timeout", "1790s"];
const withoutDrain = ["--drain=false", "--progress", "plain"];

type KubernetesTask = Parameters<typeof talosctl.upgradeKubernetesArguments>[0];
const upgradeKubernetes = (clientVersion: string, more: Partial<KubernetesTask> = {}) =>
  talosctl.upgradeKubernetesArguments({
    ...{ target, clientVersion, to: "1.35.1", prune: false },
    ...more,
  });
const toKubernetes = ["upgrade-k8s", ...connection, "--to", "1.35.1"];
const withoutTexts = ["--with-docs=false", "--with-examples=false"];
const customOptions = {
  from: "1.34.1",
  endpoint: "10.5.0.2:6443",
  images: { kubelet: "harbor.lan/k8s/kubelet", "kube-proxy": "harbor.lan/k8s/proxy" },
};

const nodes = { controlPlane: ["10.5.0.2", "10.5.0.3"], workers: [] };
const health = ["health", ...connection, "--server=true", "--wait-timeout", "590s"];

const cases: readonly (readonly [name: string, given: string[], expected: string[]])[] = [
  ["upgrade, by client 1.9", upgrade("1.9.5"), upgradeTo],
  ["upgrade, by client 1.9, legacy", upgrade("1.9.5", { legacy: true }), upgradeTo],
  ["upgrade, by client 1.12, legacy", upgrade("1.12.11", { legacy: true }), upgradeTo],
  ["upgrade, by client 1.13", upgrade("1.13.0"), [...upgradeTo, ...withoutDrain]],
  [
    "upgrade, by client 1.13, legacy",
    upgrade("1.13.9", { legacy: true }),
    [...upgradeTo, ...withoutDrain, "--legacy"],
  ],
  [
    "upgrade without waiting",
    upgrade("1.13.0", { wait: false }),
    [...upgradeTo.map((flag) => flag.replace("--wait=true", "--wait=false")), ...withoutDrain],
  ],
  ["upgrade, by a pre-release", upgrade("1.14.0-rc.1"), [...upgradeTo, ...withoutDrain]],
  [
    "upgrade with a cold boot",
    upgrade("1.9.5", { rebootMode: "powercycle" }),
    [...upgradeTo, "--reboot-mode", "powercycle"],
  ],
  ["Kubernetes, by client 1.9", upgradeKubernetes("1.9.5"), [...toKubernetes, ...withoutTexts]],
  ["Kubernetes, by client 1.12", upgradeKubernetes("1.12.0"), [...toKubernetes, ...withoutTexts]],
  [
    "Kubernetes, by client 1.13",
    upgradeKubernetes("1.13.0"),
    [...toKubernetes, ...withoutTexts, "--manifests-no-prune"],
  ],
  [
    "Kubernetes, by client 1.13, pruning",
    upgradeKubernetes("1.13.0", { prune: true }),
    [...toKubernetes, ...withoutTexts],
  ],
  [
    "Kubernetes, by a pre-release",
    upgradeKubernetes("1.14.0-rc.1"),
    [...toKubernetes, ...withoutTexts, "--manifests-no-prune"],
  ],
  [
    "Kubernetes, with --from, an endpoint and custom images",
    upgradeKubernetes("1.12.0", customOptions),
    [
      ...["upgrade-k8s", ...connection, "--from", "1.34.1", "--to", "1.35.1"],
      ...["--endpoint", "10.5.0.2:6443", "--kubelet-image", "harbor.lan/k8s/kubelet"],
      ...["--proxy-image", "harbor.lan/k8s/proxy", ...withoutTexts],
    ],
  ],
  [
    "an image pull into the system namespace",
    talosctl.imagePullArguments(target, "a/b:v1"),
    ["image", "pull", ...connection, "--namespace", "system", "a/b:v1"],
  ],
  [
    "a snapshot of etcd",
    talosctl.etcdSnapshotArguments(target, "/backups/etcd.db"),
    ["etcd", "snapshot", ...connection, "/backups/etcd.db"],
  ],
  [
    "leadership of etcd",
    talosctl.forfeitLeadershipArguments(target),
    ["etcd", "forfeit-leadership", ...connection],
  ],
  ["health", talosctl.healthArguments(target, { deadlineMs: 600_000 }), health],
  [
    "health of named nodes",
    talosctl.healthArguments(target, { deadlineMs: 600_000, nodes }),
    [...health, "--control-plane-nodes", "10.5.0.2,10.5.0.3"],
  ],
  [
    "validation of a file, without a cluster",
    talosctl.validateArguments("/s/c", "cloud"),
    ["validate", "--config", "/s/c", "--mode", "cloud"],
  ],
  [
    "explicit endpoints with the talosconfig's current context",
    talosctl.forfeitLeadershipArguments({
      ...target,
      context: undefined,
      endpoints: ["a:1", "b:2"],
    }),
    [
      ...["etcd", "forfeit-leadership", "--talosconfig", "/s/t", "--endpoints", "a:1,b:2"],
      ...["--nodes", "10.5.0.2"],
    ],
  ],
];

describe("talosctl arguments", () => {
  for (const [name, given, expected] of cases) {
    it(`for ${name}`, () => {
      assert.deepEqual(given, expected);
    });
  }

  it("set a timeout of at least one second that expires before our deadline", () => {
    const secondsOf = (deadlineMs: number): number => {
      const duration = talosctl.healthArguments(target, { deadlineMs }).at(-1) ?? "";
      return Number(/^(\d+)s$/.exec(duration)?.[1]);
    };
    assert.equal(secondsOf(60_000), 54);
    fc.assert(
      fc.property(fc.integer({ min: 2_000, max: 100_000_000 }), (deadlineMs) => {
        const seconds = secondsOf(deadlineMs);
        assert.ok(seconds >= 1 && seconds * 1000 < deadlineMs);
      }),
    );
  });
});

const allNodes = { controlPlane: ["10.5.0.2"], workers: ["10.5.1.2"] };
const allImages = Object.fromEntries(
  [...["kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"]].map(
    (part) => [part, "a/b"],
  ),
);

/** Each subcommand with every flag that this package can pass. */
const commands: Readonly<Record<string, (version: string) => readonly string[]>> = {
  upgrade: (version) => [
    ...upgrade(version, { rebootMode: "powercycle" }),
    ...upgrade(version, { legacy: true }),
  ],
  "upgrade-k8s": (version) => upgradeKubernetes(version, { ...customOptions, images: allImages }),
  reboot: () => talosctl.rebootArguments(target, "powercycle"),
  "image pull": () => talosctl.imagePullArguments(target, "a/b:v1"),
  "etcd snapshot": () => talosctl.etcdSnapshotArguments(target, "/x"),
  "etcd forfeit-leadership": () => talosctl.forfeitLeadershipArguments(target),
  health: () => talosctl.healthArguments(target, { deadlineMs: 1000, nodes: allNodes }),
  validate: () => talosctl.validateArguments("/s/c", "metal"),
};

describe("talosctl flags", () => {
  for (const version of testedVersions) {
    for (const [command, argumentsOf] of Object.entries(commands)) {
      it(`are supported by ${command} in ${version}`, async function () {
        const path = await realTalosctl(this, version);
        const help = { path, arguments: [...command.split(" "), "--help"] };
        const { stdout } = await exec(
          { ...help, environment: testEnvironment },
          { deadlineMs: 20_000 },
        );
        const known = new Set(stdout.match(/--[a-z0-9-]+/g));
        const flags = argumentsOf(version).flatMap((word) => /^--[a-z0-9-]+/.exec(word)?.[0] ?? []);
        assert.ok(flags.length > 0);
        assert.deepEqual(
          flags.filter((flag) => !known.has(flag)),
          [],
        );
      });
    }
  }
});
