import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { watchInvariants } from "../../../simulator/invariants";
import {
  addBoards,
  addExtensionService,
  boardsOptions,
  changeUuidOnUpgrade,
  communityInstaller,
  useCommunityBuild,
} from "../../../simulator/cluster/add-ons/boards";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import { armFault } from "../../../simulator/cluster/faults";
import { isCordoned } from "../../../simulator/cluster/kubernetes/read-objects";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import type { SimulatedCluster, SimulatedNode } from "../../../simulator/cluster/types";
import { sample } from "../../support/sample";
import { caseCluster, type CaseCluster } from "../cases/case-cluster";
import type { Outcome } from "../runner/pulumi";
import { watchOneRun } from "../assertions";

const talosOnly = { upgradeType: "os", kubernetesVersion: undefined, rollbackOnFailure: false };

function nodeOf({ nodes }: SimulatedCluster, name: string): SimulatedNode {
  const node = nodes.get(`demo-${name}`);
  assert.ok(node);
  return node;
}

function boards(options: CreateClusterOptions = {}, isConfigured = true): CaseCluster {
  const cluster = caseCluster({ ...boardsOptions, ...options });
  addBoards(cluster.sim, { isConfigured });
  return cluster;
}

async function assertCompletes(
  { sim, up, preview }: CaseCluster,
  request: Properties = {},
  invariants = watchInvariants(sim),
): Promise<void> {
  assert.deepEqual(await up(request), { kind: "done", touched: true });
  assert.deepEqual(invariants.finish(), []);
  assert.deepEqual(sim.kubernetes.list("Node").filter(isCordoned), []);
  assert.equal(await preview(request), "");
}

/** The text of the only reason, after checking how the run ended. */
function reasonOf(outcome: Outcome, kind: "refused" | "failed", code: string): string {
  assert.ok(outcome.kind === kind, JSON.stringify(outcome));
  assert.deepEqual(
    outcome.reasons.map((reason) => reason.code),
    [code],
  );
  return outcome.reasons[0]?.text ?? "";
}

function assertUnchanged({ log }: SimulatedCluster): void {
  assert.deepEqual(
    log.filter(({ isMutation }) => isMutation),
    [],
  );
}

function assertVerified({ lines }: CaseCluster): void {
  assert.deepEqual(
    lines.filter((line) => /Not checked: (talos-versions|kubelets-reported)/.test(line)),
    [],
  );
}

describe("the reference cluster of boards", () => {
  for (const [talosVersion, reboots] of sample(1, [
    ["1.11.6", 2],
    ["1.12.0", 1],
  ] as const)) {
    it(`is upgraded from Talos ${talosVersion} and verified with default settings`, async () => {
      const cluster = boards({ talosVersion });
      const nodes = [...cluster.sim.nodes.values()];
      const uuids = nodes.map(({ uuid }) => uuid);
      assert.deepEqual(
        await cluster.check({ talosVersion: "1.13.0", kubernetesVersion: "1.35.1" }),
        [],
      );
      await assertCompletes(cluster, {});
      for (const node of nodes) {
        assert.equal(node.running.talosVersion, "1.13.0");
        assert.equal(node.running.overlay, node.board.overlay);
        assert.equal(node.bootCount, 1 + reboots);
        assert.ok(!uuids.includes(node.uuid));
      }
    });
  }
});

describe("a community build", () => {
  const withBuild = (options: Parameters<typeof useCommunityBuild>[2]) => {
    const cluster = caseCluster({ workers: 2 });
    const node = nodeOf(cluster.sim, "worker-1");
    useCommunityBuild(cluster.sim, node, options);
    return { ...cluster, node };
  };

  it("counts as its release, so requesting that release plans nothing", async () => {
    const { preview } = withBuild({ isConfigured: false });
    assert.equal(await preview({ talosVersion: "1.12.0", kubernetesVersion: "1.34.1" }), "");
  });

  it("keeps the suffix of its installer's tag", async () => {
    const cluster = withBuild({ versionSuffix: "-rpi5", tagSuffix: "-rpi5" });
    await assertCompletes(cluster, talosOnly);
    assert.equal(cluster.node.running.image, `${communityInstaller}:v1.13.0-rpi5`);
  });

  it("is refused while its installer is unknown, and upgraded after the printed patch", async () => {
    const cluster = boards({}, false);
    const text = reasonOf(await cluster.up(), "refused", "INSTALLER_CUSTOM_BUILD");
    assertUnchanged(cluster.sim);
    const [, address, patch = ""] = /patch machineconfig -n (\S+) -p '([^']+)'/.exec(text) ?? [];
    const node = nodeOf(cluster.sim, "worker-2");
    assert.equal(address, node.address);
    const filledIn = patch.replace("<registry>/<repository>", communityInstaller);
    const { machine } = JSON.parse(filledIn) as { machine: { install: { image: string } } };
    setConfigurationValue(node, ["machine", "install", "image"], machine.install.image);
    await assertCompletes(cluster);
  });

  it("is upgraded after the printed pulumi config set command", async () => {
    const cluster = caseCluster();
    for (const node of cluster.sim.nodes.values())
      useCommunityBuild(cluster.sim, node, { isConfigured: false });
    const [, name = "", value = ""] =
      /pulumi config set (\S+) '([^']+)'/.exec(await cluster.preview()) ?? [];
    await assertCompletes(cluster, {
      [name]: value.replace("<registry>/<repository>", communityInstaller),
    });
  });

  it("is skipped after the printed kubectl command", async () => {
    const cluster = withBuild({ isConfigured: false });
    const [, name = "", key = "", value = ""] =
      /kubectl annotate node (\S+) (\S+)=([\w-]+)/.exec(await cluster.preview()) ?? [];
    const object = cluster.sim.kubernetes.get("Node", undefined, name);
    assert.ok(object);
    cluster.sim.kubernetes.update({
      ...object,
      metadata: { ...object.metadata, annotations: { [key]: value } },
    });
    assert.equal((await cluster.up({ upgradeType: "os" })).kind, "done");
    assert.equal(cluster.node.bootCount, 1);
  });
});

describe("an extension service that does not start", () => {
  const diagnosis = (address: string): RegExp =>
    new RegExp(`ext-tailscale.*/var/etc/tailscale/auth\\.env[^]*talosctl services -n ${address}`);

  for (const name of ["control-plane-1", "worker-1"]) {
    it(`on ${name} is a blocker in the preview until it has what it waits for`, async () => {
      const cluster = caseCluster();
      const node = nodeOf(cluster.sim, name);
      const provide = addExtensionService(cluster.sim, node, {
        startsAfterMs: Infinity,
        isWaiting: true,
      });
      assert.match(
        reasonOf(await cluster.up(), "refused", "node-booting"),
        diagnosis(node.address),
      );
      assertUnchanged(cluster.sim);
      provide();
      await assertCompletes(cluster);
    });

    it(`on ${name} after its reboot is named by the run and by the next preview`, async () => {
      const cluster = caseCluster();
      const node = nodeOf(cluster.sim, name);
      const provide = addExtensionService(cluster.sim, node, { startsAfterMs: Infinity });
      assert.match(
        reasonOf(await cluster.up(talosOnly), "failed", "CHECKS_FAILED"),
        diagnosis(node.address),
      );
      assert.match(
        reasonOf(await cluster.up(talosOnly), "refused", "node-booting"),
        diagnosis(node.address),
      );
      assert.equal(cluster.sim.kubernetes.list("Node").filter(isCordoned).length, 1);
      provide();
      await assertCompletes(cluster, talosOnly, watchOneRun(cluster.sim, {}));
      assert.equal(node.bootCount, 2);
    });
  }
});

describe("a board whose UUID changes with its bootloader", () => {
  const withNewUuids = (options: CreateClusterOptions = {}): CaseCluster => {
    const cluster = caseCluster(options);
    for (const node of cluster.sim.nodes.values()) changeUuidOnUpgrade(cluster.sim, node);
    return cluster;
  };

  it("is verified after several hops, also next to other workers in flight", async () => {
    const cluster = withNewUuids({ talosVersion: "1.11.6", workers: 4 });
    assert.equal((await cluster.up({ ...talosOnly, workers: { parallel: 2 } })).kind, "done");
    assertVerified(cluster);
  });

  it("is not reported as replaced when its kubelet fails, and is verified after a resume", async () => {
    const cluster = withNewUuids();
    const { sim } = cluster;
    const node = nodeOf(sim, "worker-1");
    let repair: (() => void) | undefined;
    sim.listeners.add(() => {
      if (node.isUp || repair !== undefined) return;
      repair = () => undefined;
      repair = armFault(sim, { kind: "kubelet-not-ready", node: node.name });
    });
    const text = reasonOf(await cluster.up(talosOnly), "failed", "CHECKS_FAILED");
    assert.doesNotMatch(text, /another machine/);
    assert.match(text, /Talos 1\.12\.0 → 1\.13\.0 on 4 nodes/);
    repair?.();
    assert.equal((await cluster.up(talosOnly)).kind, "done");
    assertVerified(cluster);
  });

  it("differs from a machine that replaces an upgraded worker and needs its own upgrade", async () => {
    const cluster = withNewUuids();
    const { sim } = cluster;
    const [first, second] = [nodeOf(sim, "worker-1"), nodeOf(sim, "worker-2")];
    const original = first.running;
    let isReplaced = false;
    sim.listeners.add(() => {
      if (second.isUp || isReplaced) return;
      isReplaced = true;
      first.running = original;
      armFault(sim, { kind: "operator-replaces-worker", node: first.name });
    });
    assert.deepEqual(await cluster.up(talosOnly), { kind: "done", touched: true });
    const replacement = nodeOf(sim, "worker-1");
    assert.notEqual(replacement, first);
    assert.deepEqual([replacement.running.talosVersion, replacement.bootCount], ["1.13.0", 2]);
  });
});
