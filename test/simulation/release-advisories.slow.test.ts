import assert from "node:assert/strict";
import { parse, parseDocument, stringify } from "yaml";
import { isFields } from "../../provider/model/fields";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { watchInvariants } from "../../simulator/invariants";
import { addExtensionService } from "../../simulator/cluster/add-ons/boards";
import type { CreateClusterOptions } from "../../simulator/cluster/create-cluster";
import { setConfigurationValue } from "../../simulator/cluster/machine-configuration/set-value";
import { platformOf } from "../../simulator/cluster/node/hardware";
import { controlPlanesOf } from "../../simulator/cluster/nodes";
import { applyConfiguration } from "../../simulator/cluster/operations/apply-configuration";
import { actAs } from "../../simulator/cluster/record";
import type { SimulatedCluster, SimulatedNode } from "../../simulator/cluster/types";
import { ClusterError } from "../../simulator/cluster/cluster-error";
import { caseCluster, type CaseCluster } from "./cases/case-cluster";
import { hasChanged } from "./reference-clusters/upgrade-cluster";
import { withConfigCommands } from "./runner/config-commands";
import type { Outcome } from "./runner/pulumi";

const on113 = { talosVersion: "1.13.9", kubernetesVersion: "1.36.3", workers: 1, workloads: [] };

const releases = { talos: ["1.15.0"], kubernetes: ["1.38.0"] };

function talosTo(talosVersion: string): Properties {
  const allow = ["etcd-minor-crossing"];
  return { upgradeType: "os", talosVersion, kubernetesVersion: undefined, allow };
}

function codesOf(outcome: Outcome): string {
  const reasons = outcome.kind === "done" ? [] : outcome.reasons;
  return [outcome.kind, ...new Set(reasons.map(({ code }) => code))].join(" ");
}

/** Runs the upgrade on a cluster that changes only when the preview has passed and the run takes its Lease. The damage stays. */
function upWithoutPreflight(
  { sim, up }: CaseCluster,
  request: Properties,
  change: (sim: SimulatedCluster) => void,
): Promise<Outcome> {
  const listener = (): void => {
    if (!sim.log.some(({ detail }) => detail.startsWith("Lease "))) return;
    sim.listeners.delete(listener);
    change(sim);
  };
  sim.listeners.add(listener);
  return up({ ...request, rollbackOnFailure: false });
}

/** Returns the text of the refusal, after checking its code and that nothing was changed. */
async function refusal(
  { sim, up }: CaseCluster,
  request: Properties,
  code: string,
): Promise<string> {
  const outcome = await up(request);
  assert.equal(codesOf(outcome), `refused ${code}`);
  assert.ok(outcome.kind === "refused" && !hasChanged(sim));
  return outcome.reasons.map(({ text }) => text).join("\n");
}

async function assertCompletes(
  { sim, up, preview }: CaseCluster,
  request: Properties,
): Promise<void> {
  const invariants = watchInvariants(sim);
  const outcome = await up(request);
  assert.equal(codesOf(outcome), "done", JSON.stringify(outcome));
  assert.deepEqual(invariants.finish(), []);
  assert.equal(await preview(request), "");
}

function nodeAt({ nodes }: SimulatedCluster, address: string): SimulatedNode {
  return [...nodes.values()].find((node) => node.address === address) ?? assert.fail(address);
}

function apply(sim: SimulatedCluster, node: SimulatedNode, yaml: string): void {
  actAs(sim, "operator", () =>
    applyConfiguration(sim, node, { yaml, mode: "auto", dryRun: false }),
  );
}

/** A strategic merge patch of Talos, in which the deletion of an absent field fails. */
function patched(live: unknown, patch: unknown): unknown {
  if (!isFields(patch)) return patch;
  if (patch["$patch"] === "delete")
    return live === undefined ? assert.fail("lookup failed") : undefined;
  const fields = isFields(live) ? live : {};
  const changes = Object.keys(patch).map((key) => [key, patched(fields[key], patch[key])] as const);
  return { ...fields, ...Object.fromEntries(changes) };
}

/** Runs the `talosctl patch machineconfig` commands in a text, and lets the cluster settle. */
function pastePatches({ sim, clock }: CaseCluster, text: string): void {
  for (const [, addresses = "", patch = ""] of text.matchAll(
    /patch machineconfig -n (\S+) -p '([^']+)'/g,
  ))
    for (const node of addresses.split(",").map((address) => nodeAt(sim, address)))
      apply(sim, node, stringify(patched(parse(node.machineConfig), JSON.parse(patch))));
  while (clock.advanceToNext());
}

function setOnControlPlanes(path: string, value: unknown): (sim: SimulatedCluster) => void {
  return (sim) => {
    for (const node of controlPlanesOf(sim)) setConfigurationValue(node, path.split("."), value);
  };
}

function removeEverywhere(...paths: string[]): (sim: SimulatedCluster) => void {
  return (sim) => {
    for (const node of sim.nodes.values()) {
      const document = parseDocument(node.machineConfig);
      for (const keys of paths.map((path) => path.split(".")))
        if (document.hasIn(keys)) document.deleteIn(keys);
      node.machineConfig = document.toString();
    }
  };
}

function upgradedNodes({ nodes }: SimulatedCluster, version: string): SimulatedNode[] {
  return [...nodes.values()].filter(({ running }) => running.talosVersion === version);
}

const lacksEtcd = (node: SimulatedNode): boolean => node.services.get("etcd")?.state === "Failed";
const lacksApiServer = (node: SimulatedNode): boolean =>
  node.staticPods.get("kube-apiserver")?.isReady === false;

describe("a flag that the new Talos rejects", () => {
  const on110 = { ...on113, talosVersion: "1.10.9", kubernetesVersion: "1.33.1" };
  for (const [code, options, to, path, isBroken] of [
    ["etcd-flag-denied", on113, "1.14.1", "etcd.extraArgs.tls-min-version", lacksEtcd],
    ["etcd-flag-denied", on113, "1.14.1", "etcd.extraArgs.cipher-suites", lacksEtcd],
    ["etcd-flag-removed", on113, "1.14.1", "etcd.extraArgs.experimental-memory-mlock", lacksEtcd],
    ["etcd-legacy-flag-removed", on110, "1.11.6", "etcd.extraArgs.enable-v2", lacksEtcd],
    [
      "apiserver-flag-denied",
      on113,
      "1.14.1",
      "apiServer.extraArgs.tls-min-version",
      lacksApiServer,
    ],
  ] as const) {
    const configure = setOnControlPlanes(`cluster.${path}`, "secret-value");

    it(`${path} breaks the first control-plane node without the preflight check`, async () => {
      const cluster = caseCluster(options);
      const outcome = await upWithoutPreflight(cluster, talosTo(to), configure);
      assert.equal(outcome.kind, "failed");
      assert.deepEqual(upgradedNodes(cluster.sim, to).map(isBroken), [true]);
    });

    it(`${path} is refused as ${code} until the printed commands are run`, async () => {
      const cluster = caseCluster(options);
      configure(cluster.sim);
      const text = await refusal(cluster, talosTo(to), code);
      assert.doesNotMatch(text, /secret-value/);
      pastePatches(cluster, text);
      await assertCompletes(cluster, talosTo(to));
    });
  }

  it("does not include an experimental flag while etcd is pinned at 3.6", async () => {
    const cluster = caseCluster({ ...on113, etcdImage: "registry.k8s.io/etcd:v3.6.9" });
    setOnControlPlanes("cluster.etcd.extraArgs.experimental-memory-mlock", "true")(cluster.sim);
    await assertCompletes(cluster, talosTo("1.14.1"));
  });
});

describe("Talos 1.13.3", () => {
  const options = { ...on113, talosVersion: "1.13.0" };
  const configure = setOnControlPlanes("cluster.scheduler.config", { profiles: [{ maxSkew: 1 }] });

  it("starts no API server with an integer in the scheduler's configuration", async () => {
    const cluster = caseCluster(options);
    assert.equal((await upWithoutPreflight(cluster, talosTo("1.13.3"), configure)).kind, "failed");
    assert.deepEqual(upgradedNodes(cluster.sim, "1.13.3").map(lacksApiServer), [true]);
  });

  it("is refused for such a cluster, and the next patch is not", async () => {
    const cluster = caseCluster(options);
    configure(cluster.sim);
    await refusal(cluster, talosTo("1.13.3"), "scheduler-config-integer");
    await assertCompletes(cluster, talosTo("1.13.4"));
  });

  it("is installed on other clusters, and the plan mentions the problem", async () => {
    const cluster = caseCluster(options);
    assert.match(await cluster.preview(talosTo("1.13.3")), /scheduler\.config/);
    await assertCompletes(cluster, talosTo("1.13.3"));
  });
});

describe("machine configurations without Kubernetes images", () => {
  const strip = removeEverywhere(
    "machine.kubelet.image",
    ...["apiServer", "controllerManager", "scheduler"].map((key) => `cluster.${key}.image`),
  );
  const versionsOf = ({ nodes }: SimulatedCluster): string[] => {
    const parts = [...nodes.values()].flatMap((node) => [
      node.kubelet,
      ...node.staticPods.values(),
    ]);
    return [...new Set(parts.map(({ image }) => image.replace(/.*:v/, "")))].sort();
  };
  const stripped = (options: CreateClusterOptions): CaseCluster => {
    const cluster = caseCluster(options);
    strip(cluster.sim);
    return cluster;
  };

  for (const [talosVersion, kubernetesVersion, to, moved] of [
    ["1.13.9", "1.36.3", "1.14.1", "1.37.0"],
    ["1.13.5", "1.36.2", "1.13.9", "1.36.3"],
  ] as const) {
    const options = { ...on113, talosVersion, kubernetesVersion };

    it(`get Kubernetes ${moved} from Talos ${to} without the preflight check`, async () => {
      const cluster = caseCluster(options);
      await upWithoutPreflight(cluster, talosTo(to), strip);
      assert.ok(versionsOf(cluster.sim).includes(moved));
    });

    it(`are refused for Talos ${to}, and keep their Kubernetes after the printed commands`, async () => {
      const cluster = stripped(options);
      pastePatches(cluster, await refusal(cluster, talosTo(to), "kubernetes-image-unset"));
      await assertCompletes(cluster, talosTo(to));
      assert.deepEqual(versionsOf(cluster.sim), [kubernetesVersion]);
    });
  }

  it("are accepted if Kubernetes is upgraded first", async () => {
    const cluster = stripped(on113);
    const request = { ...talosTo("1.14.1"), upgradeType: "both", kubernetesVersion: "1.36.4" };
    await assertCompletes(cluster, request);
    assert.deepEqual(versionsOf(cluster.sim), ["1.36.4"]);
  });

  it("are accepted for a patch with the same default", async () => {
    const cluster = stripped({ ...on113, talosVersion: "1.13.5", kubernetesVersion: "1.36.2" });
    await assertCompletes(cluster, talosTo("1.13.7"));
    assert.deepEqual(versionsOf(cluster.sim), ["1.36.2"]);
  });
});

function withExtension(name: string, options: CreateClusterOptions = on113): CaseCluster {
  const extensions = [{ name, version: "1" }];
  return caseCluster({
    ...options,
    schematic: { id: "ab".repeat(32), factory: "factory.talos.dev", extensions },
  });
}

describe("the multipath-tools extension on the way to Talos 1.14", () => {
  const request = talosTo("1.14.1");

  function withMultipath(): CaseCluster {
    const cluster = withExtension("multipath-tools");
    const service = { name: "multipathd", waitsFor: 'file "/etc/multipath.conf" to exist' };
    for (const node of cluster.sim.nodes.values()) addExtensionService(cluster.sim, node, service);
    return cluster;
  }

  /** The printed loop: it retries the patch every 10 seconds until the node accepts it. */
  function retryPatch(sim: SimulatedCluster, node: SimulatedNode): void {
    const document = "---\napiVersion: v1alpha1\nkind: EtcFileConfig\nname: multipath.conf\n";
    try {
      apply(sim, node, `${node.machineConfig}${document}`);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      sim.clock.after(10_000, () => {
        retryPatch(sim, node);
      });
    }
  }

  it("rolls the first node back if nobody applies the document", async () => {
    const cluster = withMultipath();
    const text = await refusal(cluster, request, "multipath-config-missing");
    const outcome = await cluster.up(withConfigCommands(request, text));
    assert.equal(codesOf(outcome), "failed ROLLED_BACK");
    assert.match(JSON.stringify(outcome), /ext-multipathd.*\/etc\/multipath\.conf/);
    assert.deepEqual(upgradedNodes(cluster.sim, "1.14.1"), []);
  });

  it("is upgraded unattended with the printed loop and the printed allow command", async () => {
    const cluster = withMultipath();
    const { sim } = cluster;
    const text = await refusal(cluster, request, "multipath-config-missing");
    for (const address of /for node in ([^;]+);/.exec(text)?.[1]?.split(" ") ?? [])
      retryPatch(sim, nodeAt(sim, address));
    await assertCompletes(cluster, withConfigCommands(request, text));
  });

  it("does not hold up a patch of 1.14", async () => {
    const cluster = withExtension("multipath-tools", { ...on113, talosVersion: "1.14.0" });
    await assertCompletes(cluster, request);
  });

  it("is refused if the requested schematic adds it, and not if that drops it", async () => {
    const schematicOf = (name: string): Properties => ({
      customization: { systemExtensions: { officialExtensions: [`siderolabs/${name}`] } },
    });
    const allow = ["etcd-minor-crossing", "generic-image:zfs", "generic-image:multipath-tools"];
    const previewWith = (runs: string, requested: string): Promise<string> =>
      withExtension(runs).preview({ ...request, allow, schematic: schematicOf(requested) });
    assert.match(await previewWith("zfs", "multipath-tools"), /multipath-config-missing/);
    assert.match(
      await previewWith("multipath-tools", "zfs"),
      /^(?![^]*multipath-config-missing)[^]*1\.14\.1/,
    );
  });
});

describe("an extension that the image factory replaces", () => {
  it("is announced, and not counted as lost", async () => {
    const options = { ...on113, releases, talosVersion: "1.14.1" };
    const cluster = withExtension("nonfree-kmod-nvidia-lts", options);
    const request = talosTo("1.15.0");
    assert.equal(codesOf(await cluster.up(request)), "done");
    assert.match(cluster.lines.join("\n"), /nvidia-driver-replaced/);
    for (const { running } of cluster.sim.nodes.values())
      assert.deepEqual(
        running.extensions.map(({ name }) => name),
        ["nvidia-open-gpu-kernel-modules-lts"],
      );
    assert.equal(await cluster.preview(request), "");
  });
});

describe("a feature gate that Kubernetes 1.38 has removed", () => {
  const options = { ...on113, releases, talosVersion: "1.15.0", kubernetesVersion: "1.37.1" };
  const request = { upgradeType: "k8s", talosVersion: undefined, kubernetesVersion: "1.38.0" };
  const configure = setOnControlPlanes("machine.kubelet.extraConfig.featureGates.NodeSwap", true);

  it("stops kubelet without the preflight check", async () => {
    const cluster = caseCluster(options);
    assert.equal((await upWithoutPreflight(cluster, request, configure)).kind, "failed");
    const nodes = [...cluster.sim.nodes.values()];
    assert.equal(
      nodes.filter(({ services }) => services.get("kubelet")?.state === "Failed").length,
      1,
    );
  });

  it("is refused until it is removed", async () => {
    const cluster = caseCluster(options);
    configure(cluster.sim);
    assert.match(await refusal(cluster, request, "setting-removed"), /NodeSwap/);
    removeEverywhere("machine.kubelet.extraConfig")(cluster.sim);
    await assertCompletes(cluster, request);
  });
});

describe("a cloud node with GRUB and without machine.install", () => {
  it("boots as metal from a metal installer of Talos 1.14, which the preview warns of", async () => {
    const { sim, up, lines } = withExtension("zfs", {
      ...on113,
      platform: "hcloud",
      bootloader: "grub",
    });
    removeEverywhere("machine.install")(sim);
    await up({
      ...talosTo("1.14.1"),
      installerImage: `factory.talos.dev/metal-installer/${"ab".repeat(32)}`,
      allow: ["overrule:other-platform@1.14.1"],
    });
    const [first] = upgradedNodes(sim, "1.14.1");
    assert.equal(first && platformOf(sim, first), "metal");
    assert.match(lines.join("\n"), /other-platform/);
  });
});
