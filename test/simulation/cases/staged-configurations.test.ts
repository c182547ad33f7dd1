import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { operations } from "../../../simulator/cluster/operations";
import { existingStack, member, type Stack, worker, secret, versions } from "./existing-stack";
import { internalsOf } from "../../../simulator/cluster/internals";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { assertRuns } from "../assertions";

const gates = ["machine", "kubelet", "extraConfig", "featureGates"];
const workers = [worker, "demo-worker-2", "demo-worker-3"];
const ifStaged = { rebootIfStaged: true };
const upgrade = { talosVersion: "1.13.4" };
const quick = {
  allow: ["control-plane-downtime"],
  timeouts: { verifySeconds: 120 },
  rollbackOnFailure: false,
};

/** Returns a stack whose first worker a staged configuration has broken, and that worker's previous configuration. */
async function breakWorker(request: object, { isKilled = false } = {}) {
  const stack = await existingStack({ controlPlanes: 1, workers: 3 });
  const previous = stack.node(worker).machineConfig;
  stack.stage(workers, gates, { NoSuchGate: true });
  if (isKilled) stack.at("down", 1, stack.kill);
  assert.equal(
    (await stack.up({ ...quick, ...request })).code,
    isKilled ? "killed" : "CHECKS_FAILED",
  );
  await stack.wait(300_000);
  return { stack, previous };
}

function reboot({ sim, node, wait }: Stack, name: string): Promise<void> {
  operations.reboot(sim, node(name), "default");
  return wait(1_800_000);
}

function correct(stack: Stack, name = worker): Promise<void> {
  stack.stage([name], gates, { KubeletTracing: true });
  return reboot(stack, name);
}

const repairs = {
  "gets its previous configuration": (stack, yaml) => {
    operations.applyConfiguration(stack.sim, stack.node(worker), {
      yaml,
      mode: "staged",
      dryRun: false,
    });
    return reboot(stack, worker);
  },
  "gets a corrected one": (stack) => correct(stack),
  "is deleted": ({ sim, node, wait }) => {
    leaveCluster(sim, node(worker));
    return wait(1_800_000);
  },
} satisfies Record<string, (stack: Stack, previous: string) => Promise<void>>;

describe("a staged configuration that has broken a node", () => {
  for (const request of [ifStaged, { rebootRequest: "settings" }, upgrade])
    for (const [title, repair] of Object.entries(repairs))
      it(`reaches no other through ${Object.keys(request).join()} after that node ${title}`, async () => {
        const { stack, previous } = await breakWorker(request);
        await repair(stack, previous);
        assert.equal((await stack.up({ ...quick, ...request })).code, "STAGED_CHANGE_REVERTED");
        assert.deepEqual(stack.boots().slice(2), [0, 0]);
        stack.stage(workers.slice(1), gates, { KubeletTracing: true });
        // A deleted node cannot show that its new Talos was not the cause.
        const allow = title === "is deleted" ? [`retry-fallback:${worker}`] : [];
        assert.equal((await stack.up({ ...quick, ...request, allow })).code, "done");
      });

  it("is held back although the run was killed, and another has succeeded since", async () => {
    const { stack } = await breakWorker(ifStaged, { isKilled: true });
    await correct(stack);
    assert.equal((await stack.up({})).code, "done");
    assert.equal((await stack.up({ ...quick, ...upgrade })).code, "STAGED_CHANGE_REVERTED");
  });

  it("can be accepted by name, which does not cover the next failure", async () => {
    const { stack } = await breakWorker(ifStaged);
    await correct(stack);
    const [name] = /retry-configuration:\w+/.exec((await stack.up(ifStaged)).text) ?? [];
    const accepted = { ...quick, ...ifStaged, allow: [name] };
    assert.equal((await stack.up(accepted)).code, "CHECKS_FAILED");
    await correct(stack, "demo-worker-2");
    assert.equal((await stack.up(accepted)).code, "STAGED_CHANGE_REVERTED");
    assert.equal(stack.boots()[3], 0);
  });
});

describe("a staged configuration", () => {
  it("is rolled out further once a node that failed for another reason is healthy with it", async () => {
    const { sim, up, stage, wait, boots } = await existingStack({ controlPlanes: 1, workers: 3 });
    stage(workers);
    const repair = armFault(sim, { kind: "node-stays-down", node: worker });
    assert.equal((await up(ifStaged)).code, "NODE_NOT_BACK");
    repair();
    await wait(600_000);
    assert.equal((await up(ifStaged)).code, "done");
    assert.deepEqual(boots(), [0, 1, 1, 1]);
  });

  for (const action of ["cordon", "lifecycle-upgrade"])
    it(`is not activated unchecked if it arrives after the ${action}`, async () => {
      const { up, stage, at, boots } = await existingStack();
      const request = { ...upgrade, nodes: [worker] };
      at(action, 1, () =>
        stage([worker], ["machine", "kubelet", "image"], "ghcr.io/siderolabs/kubelet:v1.34.1"),
      );
      assert.equal((await up(request)).code, "STAGED_CONFIGURATION_CHANGED");
      assert.equal((await up(request)).code, "STAGED_KUBERNETES_VERSION");
      assert.deepEqual(boots(), [0, 0, 0, 0]);
    });

  it("is checked against the advisories if it arrives during the run", async () => {
    const { up, stage, at, names, logged } = await existingStack();
    at("down", 1, () => {
      const others = names.slice(0, 3).filter((name) => name !== logged("down")[0]?.node);
      stage(others, ["cluster", "etcd", "extraArgs"], { "enable-v2": "true" });
    });
    assert.equal((await up(upgrade)).code, "STAGED_CONFIGURATION_REJECTED");
    assert.equal(logged("down").length, 1);
  });

  it("does not hide an invalid active one from an upgrade, but can replace it in a reboot", async () => {
    const { up, stage, node } = await existingStack();
    stage([member]);
    node(member).machineConfig = node(member).machineConfig.replace(/^( +)install:/m, "$1instal:");
    assert.equal((await up(upgrade)).code, "configuration-rejected");
    assert.equal((await up(ifStaged)).code, "done");
  });
});

describe("a configuration that is staged before a Kubernetes hop", () => {
  const kubernetesVersion = "1.35.4";
  const stagedOn = ({ sim }: Stack, name: string) =>
    internalsOf(sim).stagedConfigurations.get(name) ?? "";

  const isStaged = (stack: Stack, name: string) =>
    stagedOn(stack, name) !== stack.node(name).machineConfig;

  async function stagedStack(): Promise<Stack> {
    const stack = await existingStack({ workers: 2 });
    stack.stage(stack.names);
    return stack;
  }

  function assertStaged(stack: Stack, version: string): void {
    for (const name of stack.names) {
      const text = stagedOn(stack, name);
      assert.ok(text.includes(secret), `${name} has lost it`);
      assert.deepEqual([...new Set(text.match(/(?<=\/kube[\w-]+:v)[\d.]+/g))], [version], name);
    }
  }

  it("stays staged with the new images, so that a reboot changes no version", async () => {
    const stack = await stagedStack();
    assert.equal((await stack.up({ kubernetesVersion })).code, "done");
    assertStaged(stack, kubernetesVersion);
    assert.equal((await stack.up({ kubernetesVersion, rebootIfStaged: true })).code, "done");
    assertRuns(stack.sim, { ...versions, kubernetesVersion });
    assert.ok(stack.names.every((name) => stack.node(name).machineConfig.includes(secret)));
  });

  it("stays staged with the previous images after a revert", async () => {
    const stack = await stagedStack();
    injectDefect(stack.sim, { kind: "proxy-cannot-sync", kubernetesVersion });
    injectDefect(stack.sim, {
      kind: "component-crashes",
      component: "kube-scheduler",
      kubernetesVersion,
    });
    assert.equal((await stack.up({ kubernetesVersion })).code, "ROLLED_BACK");
    assertStaged(stack, versions.kubernetesVersion);
  });

  /** Kills the run right after this many patches or other writes have discarded a staged configuration. */
  async function killAfterDiscard(stack: Stack, times: number, request: object): Promise<void> {
    let discards = 0;
    const had = new Set(stack.names);
    stack.sim.listeners.add(() => {
      for (const name of stack.names)
        if (isStaged(stack, name)) had.add(name);
        else if (had.delete(name) && (discards += 1) === times) stack.kill();
    });
    assert.equal((await stack.up({ ...request })).code, "killed");
    await stack.wait(3_600_000);
  }

  for (const times of [1, 5, 8])
    it(`is staged again from the backup after a kill at discard ${times}`, async () => {
      const stack = await stagedStack();
      await killAfterDiscard(stack, times, { kubernetesVersion });
      const { code, text } = await stack.up({ kubernetesVersion });
      assert.equal(code, "done", text);
      assertStaged(stack, kubernetesVersion);
    });

  it("fails one job after such a kill if the backup is gone, and names the node", async () => {
    const stack = await stagedStack();
    await killAfterDiscard(stack, 1, { kubernetesVersion });
    const [lost = ""] = stack.names.filter((name) => !isStaged(stack, name));
    for (const path of [...stack.files.contents.keys()]) await stack.files.remove(path);
    const { code, text } = await stack.up({ kubernetesVersion });
    assert.deepEqual([code, text.includes(lost)], ["STAGED_CONFIGURATION_CHANGED", true]);
    assert.equal((await stack.up({ kubernetesVersion })).code, "done");
  });

  it("stays held back with its new images, if it has broken another node", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 3 });
    stack.stage(workers, gates, { NoSuchGate: true });
    const settings = { ...quick, rollbackOnFailure: true };
    assert.equal((await stack.up({ ...settings, rebootIfStaged: true })).code, "ROLLED_BACK");
    assert.equal((await stack.up({ ...settings, kubernetesVersion })).code, "done");
    const { text } = await stack.up({ ...settings, kubernetesVersion, rebootIfStaged: true });
    assert.match(text, /STAGED_CHANGE_REVERTED/);
  });

  it("is rolled back to the new Kubernetes by a later job, if the Talos hop activates it and it breaks the node", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 3 });
    stack.stage(workers, gates, { NoSuchGate: true });
    const request = {
      ...quick,
      rollbackOnFailure: true,
      kubernetesVersion,
      talosVersion: "1.13.4",
    };
    stack.at("down", 2, stack.kill);
    assert.equal((await stack.up(request)).code, "killed");
    await stack.wait(3_600_000);
    const { code, text } = await stack.up(request);
    assert.equal(code, "ROLLED_BACK", text);
    for (const name of workers) {
      const { machineConfig, kubelet } = stack.node(name);
      assert.ok(
        !machineConfig.includes("NoSuchGate") && kubelet.image.endsWith(kubernetesVersion),
        name,
      );
    }
  });
});
