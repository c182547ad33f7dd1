import assert from "node:assert/strict";
import { installObjects, withBehavior } from "../../../simulator/cluster/add-ons/install-objects";
import { isRunning, workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { injectObjects, networkProbe } from "../../../simulator/cluster/defects/workload-defects";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf } from "../../../simulator/cluster/internals";
import { nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { cordonedNodes } from "../node-objects";
import { withConfigCommands } from "../runner/config-commands";
import { simulatedStack, type SimulatedStack } from "../simulated-stack";
import { addPodPolicy } from "../../../simulator/cluster/kubernetes/pod-policies";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const nodes = ["demo-worker-1", "demo-worker-2", "demo-worker-3"];
const request = { ...versions, talosVersion: "1.13.9", nodes };
const image = "docker.io/example/database:16.4.0";
const done = { code: "done", text: "" };

type Kind = Parameters<typeof workloadObject>[0];

function stackWith(
  kind: Kind,
  replicas: number,
  { pod = {}, container = {} } = {},
): SimulatedStack {
  const stack = simulatedStack({ ...versions, controlPlanes: 1, workers: 3, workloads: [] });
  const metadata = { namespace: "apps", name: "db" };
  const envFrom = [{ configMapRef: { name: "db" } }, { secretRef: { name: "db" } }];
  const containers = [{ name: "db", image, envFrom, ...container }];
  installObjects(stack.sim, [
    { apiVersion: "v1", kind: "ConfigMap", metadata },
    { apiVersion: "v1", kind: "Secret", metadata },
    workloadObject(kind, { ...metadata, image, replicas, pod: { containers, ...pod } }),
  ]);
  return stack;
}

function countServing(sim: SimulatedCluster): number {
  return sim.kubernetes.list("Pod", "apps").filter((pod) => isRunning(sim, pod)).length;
}

async function releaseBrokenTemplate({ sim, wait }: SimulatedStack, kind: Kind): Promise<void> {
  await wait(60_000);
  const live = sim.kubernetes.get(kind, "apps", "db") ?? assert.fail();
  sim.kubernetes.update(withBehavior(live, { crashes: true }));
  if (kind === "StatefulSet") sim.kubernetes.delete("Pod", "apps", "db-2");
  await wait(120_000);
}

/** The job stops without harm, also when it is retried, and the printed command lets the next one complete. */
async function assertRefused(
  { sim, job }: SimulatedStack,
  code: string,
  named: string,
): Promise<void> {
  const serving = countServing(sim);
  assert.equal((await job(request)).code, code);
  const result = await job(request);
  assert.ok(result.text.includes(named), result.text);
  assert.equal(countServing(sim), serving);
  assert.deepEqual(cordonedNodes(sim), []);
  assert.deepEqual(await job(withConfigCommands(request, result.text)), done);
}

describe("a workload that would not start again", () => {
  for (const kind of ["ConfigMap", "Secret"])
    it(`is refused in the preview if its ${kind} was deleted`, async () => {
      const stack = stackWith("Deployment", 2);
      stack.sim.kubernetes.delete(kind, "apps", "db");
      await assertRefused(stack, "pod-cannot-restart", `${kind} db`);
      assert.equal(countServing(stack.sim), 0);
    });

  it("stops the run if its ConfigMap is deleted after the preview", async () => {
    const stack = stackWith("Deployment", 1, {
      pod: { nodeSelector: { "kubernetes.io/hostname": nodes[2] } },
    });
    const { store } = internalsOf(stack.sim);
    stack.sim.listeners.add(() => {
      if (cordonedNodes(stack.sim).length > 0 && store.peek("ConfigMap", "apps", "db"))
        store.delete("ConfigMap", "apps", "db");
    });
    await assertRefused(stack, "POD_CANNOT_RESTART", "ConfigMap db");
  });

  it("is not suspected because Secrets may not be listed", async () => {
    const { sim, job } = stackWith("Deployment", 2);
    injectDefect(sim, { kind: "missing-permission", verb: "list", resource: "secrets" });
    assert.deepEqual(await job(request), done);
  });

  for (const kind of ["StatefulSet", "DaemonSet"] as const)
    it(`is refused in the preview if the rollout of its ${kind} is stuck`, async () => {
      const stack = stackWith(kind, 3);
      await releaseBrokenTemplate(stack, kind);
      await assertRefused(stack, "pod-cannot-restart", "CrashLoopBackOff");
    });

  it("does not include a Deployment whose rollout is stuck", async () => {
    const stack = stackWith("Deployment", 3);
    await releaseBrokenTemplate(stack, "Deployment");
    assert.deepEqual(await stack.job(request), done);
  });

  const pinned = { nodeSelector: { "kubernetes.io/hostname": nodes[0] } };
  for (const [title, options, isRefused] of [
    ["it would move", {}, true],
    ["it waits for its node, which has a copy", { pod: pinned }, false],
    [
      "it waits for its node, but always pulls",
      { pod: pinned, container: { imagePullPolicy: "Always" } },
      true,
    ],
  ] as const)
    it(`${isRefused ? "stops" : "does not stop"} the run if its image is gone and ${title}`, async () => {
      const stack = stackWith("StatefulSet", 1, options);
      const { sim } = stack;
      const home = nodeNameOf(sim.kubernetes.get("Pod", "apps", "db-0") ?? assert.fail());
      sim.nodes.get(home ?? "")?.images.cri.add(image);
      armFault(sim, { kind: "image-missing", reference: image });
      if (isRefused) await assertRefused(stack, "POD_CANNOT_RESTART", image);
      else assert.deepEqual(await stack.job(request), done);
    });

  it("stays on its node for as long as the registry rejects the pulls of all others", async () => {
    const { sim, job } = stackWith("StatefulSet", 1);
    const home = nodeNameOf(sim.kubernetes.get("Pod", "apps", "db-0") ?? assert.fail());
    const repairs = nodes
      .filter((node) => node !== home)
      .map((node) => armFault(sim, { kind: "pull-fails", node }));
    assert.equal((await job({ ...request, nodes: [home] })).code, "POD_CANNOT_RESTART");
    assert.ok(sim.log.every(({ action }) => action !== "evict"));
    repairs[0]?.();
    assert.deepEqual(await job({ ...request, nodes: [home] }), done);
  });

  for (const [title, repair] of [
    ["rollback", { ...versions, allow: ["downgrade-from:1.13.4"] }],
    ["upgrade to a fixed version", {}],
  ] as const)
    it(`does not block the ${title} of a node that the run has broken`, async () => {
      const { sim, job } = stackWith("DaemonSet", 1);
      injectDefect(sim, { kind: "plugin-crashes", talosVersion: "1.13.4" });
      assert.equal(
        (await job({ ...request, talosVersion: "1.13.4", rollbackOnFailure: false })).code,
        "NODE_HAS_LESS",
      );
      sim.kubernetes.delete("ConfigMap", "apps", "db");
      await job({ ...request, ...repair });
      const running = nodes.map((name) => sim.nodes.get(name)?.running.talosVersion);
      assert.deepEqual(running, [{ ...request, ...repair }.talosVersion, "1.13.0", "1.13.0"]);
    });
});

describe("a workload whose new pods admission would deny", () => {
  const privileged = { pod: { hostNetwork: true } };
  const surging = { ...request, drain: { surge: true } };
  const policy = { name: "policy.example.org", namespace: "apps", operation: "CREATE" } as const;

  function enforce(sim: SimulatedCluster, level: string): void {
    const namespace = sim.kubernetes.get("Namespace", undefined, "apps") ?? assert.fail();
    namespace.metadata.labels = { "pod-security.kubernetes.io/enforce": level };
    sim.kubernetes.update(namespace);
  }

  for (const kind of ["Deployment", "StatefulSet", "DaemonSet"] as const)
    it(`is refused in the preview until Pod Security admits its ${kind} again`, async () => {
      const { sim, job } = stackWith(kind, 1, privileged);
      const before = sim.kubernetes.list("Pod", "apps");
      enforce(sim, "baseline");
      const { code, text } = await job(request);
      assert.equal(code, "pod-cannot-restart");
      assert.match(text, /apps\/db.*hostNetwork=true/);
      assert.deepEqual(sim.kubernetes.list("Pod", "apps"), before);
      enforce(sim, /enforce=(\w+)/.exec(text)?.[1] ?? assert.fail(text));
      assert.deepEqual(await job(request), done);
    });

  it("stops the run before its node's cordon if the policy is newer than the preview", async () => {
    const stack = stackWith("Deployment", 1, {
      pod: { nodeSelector: { "kubernetes.io/hostname": nodes[2] } },
    });
    const hasBegun = (): boolean => stack.sim.log.some(({ action }) => action === "cordon");
    addPodPolicy(stack.sim, { ...policy, validate: () => (hasBegun() ? "unsigned" : undefined) });
    await assertRefused(stack, "POD_CANNOT_RESTART", "unsigned");
  });

  it("is named with its denial, and not given up, if dry runs are not permitted", async () => {
    const { sim, job } = stackWith("Deployment", 1, privileged);
    enforce(sim, "baseline");
    injectDefect(sim, { kind: "missing-permission", verb: "create", resource: "pods" });
    injectObjects(sim, [networkProbe()]);
    const stopped = await job(surging);
    assert.deepEqual([stopped.code, countServing(sim)], ["REPLACEMENT_NOT_READY", 1]);
    assert.match(stopped.text, /PodSecurity/);
    assert.deepEqual(withConfigCommands(surging, stopped.text), surging);
    assert.match(
      (await job({ ...request, drain: { surge: false } })).text,
      /PodSecurity[^]*LAST_REPLICA_NOT_BACK/,
    );
  });

  it("does not surge once its loss is accepted", async () => {
    const { sim, job } = stackWith("Deployment", 1, privileged);
    enforce(sim, "baseline");
    assert.deepEqual(await job(withConfigCommands(surging, (await job(surging)).text)), done);
  });

  it("does not include one that a mutation makes valid, under a policy against bare pods", async () => {
    const { sim, job } = stackWith("Deployment", 2);
    addPodPolicy(sim, {
      ...policy,
      mutate: (pod) => ({ ...pod, metadata: { ...pod.metadata, annotations: { team: "a" } } }),
      validate: ({ metadata }) =>
        metadata.annotations?.["team"] && metadata.ownerReferences ? undefined : "no owner",
    });
    assert.deepEqual(await job(request), done);
  });

  it("is not suspected because a webhook does not support dry runs", async () => {
    const { sim, job } = stackWith("Deployment", 2);
    addPodPolicy(sim, { ...policy, hasSideEffects: true });
    assert.deepEqual(await job(request), done);
  });

  it("takes one dry run for all replicas, and none without a pending reboot", async () => {
    const { sim, job } = stackWith("Deployment", 6);
    let requests = 0;
    addPodPolicy(sim, { ...policy, validate: () => `request ${(requests += 1)}` });
    const drain = { kubelets: "never" };
    assert.deepEqual(await job({ ...versions, kubernetesVersion: "1.35.4", drain }), done);
    assert.equal(requests, 0);
    const { code } = await job({ ...request, kubernetesVersion: "1.35.4" });
    assert.deepEqual([code, requests], ["pod-cannot-restart", 1]);
  });
});
