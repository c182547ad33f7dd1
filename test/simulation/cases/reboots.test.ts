import assert from "node:assert/strict";
import { readCopy } from "../../../cli/rehearse/cluster-copy";
import { anonymized } from "../../../cli/rehearse/copy/anonymize";
import { differenceInPlan, runScenario } from "../../../cli/rehearse/run-scenario";
import { distinctScenarios } from "../../../cli/rehearse/scenarios";
import { parseRequest } from "../../../provider/inputs/parse-request";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { previewUpgrade } from "../../../provider/lifecycle/engine/preview";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf } from "../../../simulator/cluster/internals";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { stageConfiguration } from "../../../simulator/cluster/machine-configuration/stage";
import { operations } from "../../../simulator/cluster/operations";
import { watchInvariants } from "../../../simulator/invariants";
import { startProcess } from "../runner/engine-process";
import { newStack } from "../runner/pulumi";
import { simulatedStack } from "../simulated-stack";
import { joinWorker } from "../../../simulator/cluster/node/join-and-leave";
import {
  existingStack,
  member,
  secret,
  type Stack,
  versions,
  worker,
  settings,
} from "./existing-stack";
import { decryptInMemory } from "../../support/decrypt-in-memory";

const first = { rebootRequest: "first" };
const ifStaged = { rebootIfStaged: true };

/** Kills the run when the second reboot has been requested, and lets that node come back. */
async function killHalfWay({ at, kill, up, wait }: Stack, request: Properties): Promise<void> {
  at("reboot", 2, kill);
  assert.equal((await up(request)).code, "killed");
  await wait(600_000);
}

function removeFromNodes({ sim }: Stack, names: readonly string[]): void {
  const { store } = internalsOf(sim);
  for (const node of sim.kubernetes.list("Node")) {
    if (!names.includes(node.metadata.name)) continue;
    const kept = Object.entries(node.metadata.annotations ?? {}).filter(
      ([key]) => !key.includes("/reboot-request"),
    );
    store.write({ ...node, metadata: { ...node.metadata, annotations: Object.fromEntries(kept) } });
  }
}

describe("a reboot on request", () => {
  it("lists each node, reboots it once with every check, and leaves an empty preview", async () => {
    const { sim, up, plan, boots, logged, state, commands } = await existingStack({ workers: 3 });
    const request = {
      ...first,
      rebootMode: "powercycle",
      workers: { parallel: 2 },
      hooks: { beforeNode: [{ command: ["hook"] }] },
      healthChecks: [{ command: ["check"] }],
    };
    const lines = await plan(request);
    assert.equal(lines.filter((line) => line.includes("reboot for rebootRequest")).length, 6);
    const invariants = watchInvariants(sim, { workersDown: 2 });
    assert.equal((await up(request)).code, "done");
    assert.deepEqual(invariants.finish(), []);
    assert.deepEqual(boots(), [1, 1, 1, 1, 1, 1]);
    assert.deepEqual([...new Set(logged("reboot").map(({ detail }) => detail))], ["powercycle"]);
    assert.deepEqual([logged("cordon").length, logged("pull-image").length], [6, 0]);
    assert.equal(commands.filter((name) => name === "hook").length, 6);
    assert.ok(commands.filter((name) => name === "check").length >= 6);
    assert.match(JSON.stringify(state.outputs["report"]), /"reboots"/);
    assert.deepEqual(await plan(request), []);
    assert.equal((await up(request)).code, "same");
  });

  it("is not made by the value with which the stack is created, but by the next", async () => {
    const { up, boots } = await existingStack({}, first);
    assert.equal((await up(first)).code, "same");
    assert.deepEqual(boots(), [0, 0, 0, 0]);
    assert.equal((await up({ rebootRequest: 2, nodes: [worker] })).code, "done");
    assert.deepEqual(boots(), [0, 0, 0, 1]);
  });

  it("is served by an upgrade, also by one that is killed", async () => {
    const stack = await existingStack();
    const request = { ...first, talosVersion: "1.13.4" };
    await killHalfWay(stack, request);
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(stack.boots(), [1, 1, 1, 1]);
  });

  it("waits for a maintenance window without being forgotten", async () => {
    const { up, boots, clock } = await existingStack();
    const [start, end] = [6, 7].map((hours) =>
      new Date(clock.now() + hours * 3_600_000).toISOString().slice(11, 16),
    );
    const closed = { maintenanceWindows: [{ start, end }], onClosedWindow: "wait" };
    assert.equal((await up({ ...first, ...closed })).code, "done");
    assert.deepEqual(boots(), [0, 0, 0, 0]);
    assert.equal((await up(first)).code, "done");
    assert.deepEqual(boots(), [1, 1, 1, 1]);
  });

  const events: Readonly<Record<string, (stack: Stack) => void>> = {
    "a worker joins": ({ sim, node }) => {
      assert.ok(joinWorker(sim, "demo-late", node(worker)));
    },
    "two Nodes are registered again": (stack) => {
      removeFromNodes(stack, [worker, member]);
    },
    "the Lease is deleted": ({ sim }) => {
      for (const { metadata } of sim.kubernetes.list("Lease"))
        if (metadata.name.includes("upgrade"))
          internalsOf(sim).store.delete("Lease", metadata.namespace, metadata.name);
    },
    "Pulumi's state is lost": ({ state }) => void Object.assign(state, newStack()),
    "the last node reboots by itself": ({ sim, node }) =>
      void operations.reboot(sim, node(worker), "default"),
  };
  for (const [title, happen] of Object.entries(events)) {
    it(`continues with the remaining nodes if, after a kill, ${title}`, async () => {
      const stack = await existingStack();
      await killHalfWay(stack, first);
      happen(stack);
      await stack.wait(600_000);
      assert.equal((await stack.up(first)).code, "done");
      assert.deepEqual(stack.boots(), [1, 1, 1, 1]);
      assert.equal(stack.logged("down").length, 4);
      assert.deepEqual(await stack.plan(first), []);
    });
  }

  it("is not repeated after a restore of etcd has removed it from the Nodes", async () => {
    const stack = await existingStack();
    assert.equal((await stack.up(first)).code, "done");
    removeFromNodes(stack, stack.names);
    assert.deepEqual(await stack.plan(first), []);
  });

  it("skips a node that reboots by itself during its drain", async () => {
    const { sim, up, boots, at, node, clock } = await existingStack();
    const reboot = () => void operations.reboot(sim, node(worker), "default");
    at("cordon", 1, () => clock.after(0, reboot));
    const request = { ...first, nodes: [worker] };
    await up(request);
    await up(request);
    assert.deepEqual(boots(), [0, 0, 0, 1]);
  });

  it("starts over for a new value, and ends when the value is removed", async () => {
    const stack = await existingStack();
    await killHalfWay(stack, first);
    assert.equal((await stack.up({})).code, "done");
    assert.deepEqual(stack.boots().toSorted(), [0, 0, 1, 1]);
    assert.equal((await stack.up({ rebootRequest: "second" })).code, "done");
    assert.deepEqual(stack.boots().toSorted(), [1, 1, 2, 2]);
  });

  for (const onClosedWindow of ["wait", "fail"])
    it(`is cancelled by a revert after its window has closed, with onClosedWindow: ${onClosedWindow}`, async () => {
      const { up, plan, boots, wait, clock } = await existingStack();
      await up(first);
      await wait(2 * 3_600_000 - clock.now());
      const maintenanceWindows = [{ start: "02:00", end: "02:03" }];
      await up({ rebootRequest: "second", maintenanceWindows, onClosedWindow });
      const halfWay = boots();
      assert.deepEqual(new Set(halfWay), new Set([1, 2]));
      assert.equal((await up(first)).code, "done");
      assert.deepEqual([boots(), await plan(first)], [halfWay, []]);
    });

  it("is made once by two stacks that share a cluster and the value", async () => {
    const { up, boots, state } = await existingStack();
    const talosStack = { ...state };
    const kubernetesOnly = { upgradeType: "k8s", __urn: "urn:two" };
    Object.assign(state, newStack());
    await up(kubernetesOnly);
    assert.equal((await up({ ...first, ...kubernetesOnly })).code, "done");
    Object.assign(state, talosStack);
    assert.equal((await up({ ...first, upgradeType: "os" })).code, "same");
    assert.deepEqual(boots(), [1, 1, 1, 1]);
  });

  it("stops at a node that does not come back, and takes no other", async () => {
    const { sim, up, boots } = await existingStack({ workers: 3 });
    armFault(sim, { kind: "node-stays-down", node: worker });
    const request = { ...first, workers: { parallel: 2 } };
    const { code, text } = await up(request);
    assert.equal(code, "NODE_NOT_BACK");
    assert.doesNotMatch(text, /retry-fallback|rollback/);
    assert.notEqual((await up(request)).code, "done");
    assert.deepEqual(boots(), [1, 1, 1, 1, 0, 0]);
  });

  it("can be rehearsed, also anonymously", async () => {
    const { sim, files, settle, stage } = await existingStack();
    stage([worker]);
    const { dependencies } = startProcess({ sim, files, name: "cli", onLine: () => undefined });
    for (const [extra, count] of [
      [first, 4],
      [ifStaged, 1],
    ] as const) {
      const given = { ...versions, ...extra };
      const parsed = parseRequest({ ...given, talosconfig: "none" }, dependencies.inputContext());
      assert.ok(parsed.kind === "request");
      const { request } = parsed;
      const { snapshot, planned, matrix } = await settle(previewUpgrade(request, dependencies));
      const upgrade = { snapshot, plan: planned.plan, matrix, request, given };
      const cluster = await settle(dependencies.openCluster(request));
      const copy = anonymized(await settle(readCopy(cluster, upgrade)));
      assert.equal(await differenceInPlan(copy), undefined);
      assert.ok(distinctScenarios(copy).every(({ kind }) => !/fallback|pull/.test(kind)));
      const { problem, report } = await runScenario(copy, { seed: 0, faults: [] });
      assert.equal(problem, undefined);
      assert.equal(report.tracks.filter(({ of }) => of === "node").length, count);
    }
  });
});

describe("a reboot for a staged configuration", () => {
  it("activates it before Kubernetes is upgraded, and shows no value", async () => {
    const stack = await existingStack();
    const { up, plan, stage, names, node, lines, state } = stack;
    stage(names);
    assert.deepEqual(await plan({}), []);
    const request = { ...ifStaged, kubernetesVersion: "1.36.1" };
    await killHalfWay(stack, request);
    assert.equal((await up(request)).code, "done");
    assert.deepEqual(stack.boots(), [1, 1, 1, 1]);
    for (const name of names) assert.ok(node(name).machineConfig.includes(secret), name);
    assert.deepEqual(await plan(request), []);
    assert.match(lines.join("\n"), /It changes machine\.env/);
    assert.ok(!JSON.stringify([lines, state, stack.sim.kubernetes.list("Lease")]).includes(secret));
  });

  for (const count of [1, 4])
    it(`of ${count} nodes is served by a Talos upgrade, which finishes before that of Kubernetes`, async () => {
      const { up, stage, names, node, boots, logged } = await existingStack();
      const staged = names.slice(0, count);
      stage(staged);
      const request = { ...ifStaged, talosVersion: "1.13.4", kubernetesVersion: "1.35.2" };
      assert.equal((await up(request)).code, "done");
      assert.deepEqual(boots(), [1, 1, 1, 1]);
      for (const name of staged) assert.ok(node(name).machineConfig.includes(secret), name);
      const lastBoot = logged("down").at(-1) ?? assert.fail();
      assert.ok((logged("apply-configuration").at(-1)?.at ?? 0) > lastBoot.at);
    });

  it("does not happen for a configuration that is only being tried", async () => {
    const { sim, up, node, boots } = await existingStack();
    const tried = { ...node(worker) };
    const apply = (mode: "no-reboot" | "try") =>
      operations.applyConfiguration(sim, node(worker), {
        yaml: tried.machineConfig,
        mode,
        dryRun: false,
      });
    apply("no-reboot");
    setConfigurationValue(tried, ["machine", "nodeLabels", "tried"], "yes");
    apply("try");
    assert.equal((await up(ifStaged)).code, "done");
    assert.deepEqual(boots(), [0, 0, 0, 0]);
  });

  for (const [code, path, value] of [
    ["etcd-legacy-flag-removed", ["cluster", "etcd", "extraArgs"], { "enable-v2": "true" }],
    [
      "setting-removed",
      ["machine", "kubelet", "extraConfig", "featureGates"],
      { SizeMemoryBackedVolumes: true },
    ],
    ["configuration-rejected", ["machine", "type"], "neither"],
    [
      "STAGED_KUBERNETES_VERSION",
      ["machine", "kubelet", "image"],
      "ghcr.io/siderolabs/kubelet:v1.34.1",
    ],
  ] as const) {
    it(`is refused with ${code}`, async () => {
      const { up, stage, boots } = await existingStack();
      stage([member], [...path], value);
      assert.equal((await up(ifStaged)).code, code);
      assert.deepEqual(boots(), [0, 0, 0, 0]);
    });
  }

  it("stops before a node on which an invalid one is staged during the run", async () => {
    const request = { talosVersion: "1.13.4" };
    const { up, at, stage, boots, logged } = await existingStack();
    at("down", 1, () => stage([worker], ["machine", "type"], secret));
    const { code, text } = await up(request);
    assert.equal(code, "STAGED_CONFIGURATION_REJECTED");
    assert.ok(!text.includes(secret));
    assert.deepEqual(boots(), [1, 1, 1, 0]);
    assert.ok(logged("cordon").every(({ node }) => node !== worker));
    assert.equal((await up(request)).code, "configuration-rejected");
    stage([worker], ["machine", "type"], "worker");
    assert.equal((await up(request)).code, "done");
    assert.deepEqual(boots(), [1, 1, 1, 1]);
  });

  const brokenEtcd = [["cluster", "etcd", "extraArgs"], { "no-such-flag": secret }] as const;
  const brokenKubelet = [
    ["machine", "kubelet", "extraConfig", "featureGates"],
    { NoSuchGate: true },
  ] as const;
  for (const [title, role, [path, value], request] of [
    ["etcd", "controlplane", brokenEtcd, ifStaged],
    ["etcd during an upgrade", "controlplane", brokenEtcd, { talosVersion: "1.13.4" }],
    ["the kubelet", "worker", brokenKubelet, { ...ifStaged, workers: { parallel: 2 } }],
  ] as const) {
    it(`stops at the first node if it breaks ${title}, and prints how to undo it`, async () => {
      const { sim, up, stage, names, node, boots, files, wait, logged } = await existingStack({
        workers: 3,
      });
      const before = new Map(names.map((name) => [name, node(name).machineConfig]));
      const staged = names.filter((name) => node(name).role === role);
      stage(staged, [...path], value);
      const job = () => up({ ...request, rollbackOnFailure: false });
      const [failure, retry] = [await job(), await job()];
      assert.equal(failure.code, "CHECKS_FAILED");
      assert.equal(boots().filter((times) => times > 0).length, 1);
      const broken = logged("down")[0]?.node ?? "";
      for (const { text } of [failure, retry]) {
        assert.match(
          text,
          new RegExp(`${broken} activated a staged .* ${path.slice(0, 3).join(".")}`),
        );
        assert.equal(text.includes("config set talosVersion"), "talosVersion" in request);
        assert.ok(!text.includes(secret));
      }
      const file = /read-backup .*?(\S+\.age) \| talosctl apply-config/.exec(retry.text)?.[1];
      const yaml = String(await decryptInMemory(sim, files, file ?? ""));
      assert.equal(yaml, before.get(broken));

      const restore = (name: string): void => {
        const previous = { yaml: before.get(name) ?? "", mode: "staged", dryRun: false } as const;
        operations.applyConfiguration(sim, node(name), previous);
      };
      restore(broken);
      operations.reboot(sim, node(broken), "default");
      await wait(600_000);
      assert.equal((await up(request)).code, "STAGED_CHANGE_REVERTED");
      staged.forEach(restore);
      assert.equal((await up(request)).code, "done");
    });
  }

  it("is not announced as an upgrade", async () => {
    const texts: string[] = [];
    const send = ({ body }: { readonly body?: unknown }) => {
      texts.push((body as { readonly text: string }).text);
      return { status: 200, text: "" };
    };
    const { sim, job } = simulatedStack(
      { ...versions, workers: 1, workloads: [] },
      { external: { send } },
    );
    stageConfiguration(sim, worker, ["machine", "env", "KEY"], "value");
    const webhooks = [{ webhook: "https://chat.example/hook" }];
    await job({ ...settings, ...ifStaged, hooks: { beforeRun: webhooks, afterRun: webhooks } });
    assert.deepEqual(
      texts.map((text) => text.match(/reboot|upgrade|→/g)),
      [["reboot"], ["reboot"]],
    );
  });

  it("prints how to undo it once, and only until that is done", async () => {
    const { sim, up, plan, stage, node, wait, lines } = await existingStack();
    const yaml = node(member).machineConfig;
    stage([member], [...brokenEtcd[0]], brokenEtcd[1]);
    assert.equal((await up({ ...ifStaged, rollbackOnFailure: false })).code, "CHECKS_FAILED");
    lines.length = 0;
    const { text } = await up(ifStaged);
    assert.equal([text, ...lines].join().match(/talosctl apply-config/g)?.length, 1);

    operations.applyConfiguration(sim, node(member), { yaml, mode: "staged", dryRun: false });
    operations.reboot(sim, node(member), "default");
    await wait(600_000);
    stage([member]);
    lines.length = 0;
    await plan(ifStaged);
    assert.match(lines.join(), /last-run-failed/);
    assert.doesNotMatch(lines.join(), /talosctl (?:apply-config|reboot)/);
  });

  it("takes a new backup for a worker whose configuration is staged during the run", async () => {
    const { up, stage, at, logged, boots } = await existingStack();
    stage([member]);
    at("reboot", 1, () => {
      stage([worker]);
    });
    assert.equal((await up({ ...ifStaged, backup: { maxAgeSeconds: 86_400 } })).code, "done");
    assert.deepEqual(boots(), [1, 0, 0, 1]);
    assert.equal(logged("etcd-snapshot").length, 2);
  });
});
