import assert from "node:assert/strict";
import { probeLabel } from "../../../provider/model/probe-pod";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { cutPodNetwork } from "../../../simulator/cluster/kubernetes/pod-network";
import { addPodPolicy } from "../../../simulator/cluster/kubernetes/pod-policies";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { connectionOf } from "../../../simulator/in-process/connection";
import { addApplication, denyIngress } from "../bad-changes/node-losses";
import { withPrintedEntry } from "../runner/config-commands";
import { existingStack, type Stack, worker } from "./existing-stack";
import { addProbe } from "./network-probe";

const talosVersion = "1.13.4";
const allow = ["control-plane-downtime"];
const hidden: Defect = { kind: "private-api-servers" };
const cut = (node?: string): Defect => ({
  kind: "pod-network-down",
  talosVersion,
  ...(node && { node }),
});
const without = (verb: string, resource: string): Defect => ({
  kind: "missing-permission",
  verb,
  resource,
});

function probePods({ sim }: Stack): readonly unknown[] {
  return sim.kubernetes.list("Pod").filter(({ metadata }) => metadata.labels?.[probeLabel]);
}

async function stackWith(controlPlanes: number, workers: number, defects: readonly Defect[]) {
  const stack = await existingStack({ controlPlanes, workers });
  for (const defect of defects) injectDefect(stack.sim, defect);
  return stack;
}

describe("a changed node without a pod to probe", () => {
  for (const [title, controlPlanes, workers, defects, broken] of [
    ["the last worker", 3, 3, [cut("demo-worker-3")], "demo-worker-3"],
    [
      "a worker, without the nodes' API servers",
      3,
      2,
      [hidden, cut("demo-worker-2")],
      "demo-worker-2",
    ],
    [
      "the node behind the endpoint",
      3,
      0,
      [hidden, cut("demo-control-plane-1")],
      "demo-control-plane-1",
    ],
    [
      "another control-plane node",
      3,
      0,
      [hidden, cut("demo-control-plane-3")],
      "demo-control-plane-3",
    ],
  ] as const) {
    it(`is rolled back if it has lost its pod network: ${title}`, async () => {
      const stack = await stackWith(controlPlanes, workers, defects);
      const { code, text } = await stack.up({ talosVersion, allow });
      assert.equal(code, "ROLLED_BACK", text);
      assert.deepEqual([stack.node(broken).running.talosVersion, probePods(stack)], ["1.13.0", []]);
    });

    it(`passes, and is checked, if it is healthy: ${title}`, async () => {
      const stack = await stackWith(controlPlanes, workers, defects.slice(0, -1));
      assert.equal((await stack.up({ talosVersion, allow })).code, "done");
      assert.doesNotMatch(stack.lines.join("\n"), /Not checked: the pod network/);
      assert.deepEqual(probePods(stack), []);
    });
  }

  it("stops the upgrade if it is one end of the only path, and has lost its pod network", async () => {
    const stack = await stackWith(1, 1, [cut(worker)]);
    assert.equal((await stack.up({ talosVersion, allow })).code, "CHANGED_NODE_DEGRADED");
  });

  for (const request of [{ talosVersion }, { kubernetesVersion: "1.35.4" }])
    it(`is not blamed for ${JSON.stringify(request)} if it was cut off before`, async () => {
      const stack = await stackWith(3, 3, []);
      cutPodNetwork(stack.sim, ({ name }) => name === "demo-worker-3");
      const { code, text } = await stack.up(request);
      assert.equal(code, "done", text);
    });

  it("is rolled back if its new kubelet cuts the pod network", async () => {
    const stack = await stackWith(3, 3, []);
    cutPodNetwork(
      stack.sim,
      ({ name, kubelet }) => name === "demo-worker-3" && kubelet.image.endsWith("1.35.4"),
    );
    const { code, text } = await stack.up({ kubernetesVersion: "1.35.4" });
    assert.equal(code, "ROLLED_BACK", text);
  });

  it("keeps no pod of a run that was killed", async () => {
    const stack = await stackWith(3, 2, []);
    stack.sim.listeners.add(function killAtProbe() {
      if (probePods(stack).length === 0) return;
      stack.sim.listeners.delete(killAtProbe);
      stack.kill();
    });
    assert.equal((await stack.up({ talosVersion })).code, "killed");
    await stack.wait(3_600_000);
    assert.notDeepEqual(probePods(stack), []);
    assert.equal((await stack.up({ talosVersion })).code, "done");
    assert.deepEqual(probePods(stack), []);
  });
});

describe("a node that does not list its images", () => {
  /** Fails each node's listings for five seconds, at most once a minute. */
  function failListings({ sim }: Stack): void {
    const failsSince = new Map<string | undefined, number>();
    connectionOf(sim).disturb = ({ name, node }) => {
      if (name !== "podImages") return undefined;
      const now = sim.clock.now();
      if (now - (failsSince.get(node) ?? -Infinity) > 60_000) failsSince.set(node, now);
      return now - (failsSince.get(node) ?? now) < 5_000 ? { loses: "request" } : undefined;
    };
  }

  for (const [release, defects, expected] of [
    ["a healthy release", [], "done"],
    ["a release that cuts its pod network", [cut("demo-worker-3")], "ROLLED_BACK"],
  ] as const)
    it(`is asked again, and ends as ${expected} with ${release}`, async () => {
      const stack = await stackWith(3, 3, defects);
      failListings(stack);
      const { code, text } = await stack.up({ talosVersion });
      assert.equal(code, expected, text);
    });

  it("is not waited for once it has left the cluster", async () => {
    const stack = await stackWith(1, 2, []);
    stack.at("down", 1, () => {
      armFault(stack.sim, { kind: "operator-removes-worker", node: "demo-worker-2" });
    });
    const { code, text } = await stack.up({ talosVersion, allow });
    assert.equal(code, "done", text);
  });
});

describe("a cluster that lets no temporary pod start", () => {
  const policy = { name: "policy", namespace: "kube-system", operation: "CREATE" } as const;
  const isProbe = ({ metadata }: KubernetesObject): boolean =>
    probeLabel in (metadata.labels ?? {});
  const deny = ({ sim }: Stack): void =>
    addPodPolicy(sim, { ...policy, validate: (pod) => (isProbe(pod) ? "no team" : undefined) });
  const useMirror = ({ sim }: Stack): void =>
    addPodPolicy(sim, {
      ...policy,
      mutate: (pod) =>
        isProbe(pod)
          ? (JSON.parse(
              JSON.stringify(pod).replace(/"image":"/, "$&mirror.example.org/"),
            ) as KubernetesObject)
          : pod,
    });
  const obstacles: Record<string, readonly [(stack: Stack) => unknown, RegExp]> = {
    "the permission to create": [
      ({ sim }) => injectDefect(sim, without("create", "pods")),
      /may not create/,
    ],
    "the permission to delete": [
      ({ sim }) => injectDefect(sim, without("delete", "pods")),
      /may not delete/,
    ],
    admission: [deny, /admission denies.*no team/],
    "a mirror without the image": [
      (stack) => {
        useMirror(stack);
        const reference = "mirror.example.org/registry.k8s.io/pause:3.10";
        armFault(stack.sim, { kind: "image-missing", reference });
      },
      /mirror\.example\.org.* cannot be pulled/,
    ],
  };
  for (const [title, [arrange, reason]] of Object.entries(obstacles))
    it(`is refused for ${title}, and rolls a bad release back once it has the DaemonSet`, async () => {
      const stack = await stackWith(3, 2, []);
      arrange(stack);
      cutPodNetwork(
        stack.sim,
        (node) => node.role === "worker" && node.running.talosVersion === talosVersion,
      );
      const { text } = await stack.up({ talosVersion });
      assert.deepEqual(stack.logged("cordon"), []);
      assert.match(text, reason);
      assert.match(text, /kubectl apply -f \S+network-probe\.yaml.*overrule:pod-network/s);

      await addProbe(stack);
      assert.equal((await stack.up({ talosVersion })).code, "ROLLED_BACK");
      assert.equal((await stack.up({ talosVersion: "1.13.9" })).code, "done");
      assert.deepEqual(probePods(stack), []);
    });

  it("is checked in full if a policy only rewrites the images to those of a mirror", async () => {
    const stack = await stackWith(3, 2, []);
    useMirror(stack);
    assert.equal((await stack.up({ talosVersion })).code, "done");
    assert.doesNotMatch(stack.lines.join("\n"), /Not checked: (?:the pod network|.* from pods)/);
  });

  it("needs no pod on its only control-plane node", async () => {
    const stack = await stackWith(1, 2, []);
    deny(stack);
    addApplication(stack);
    assert.equal((await stack.up({ talosVersion, allow })).code, "done");
  });

  it("finishes a hop that has begun", async () => {
    const stack = await stackWith(3, 2, []);
    stack.at("uncordon", 1, stack.endJob);
    assert.equal((await stack.up({ talosVersion })).code, "RUN_STOPPED");
    deny(stack);
    assert.equal((await stack.up({ talosVersion })).code, "done");
    assert.match(
      stack.lines.join("\n"),
      /Not checked: .* from pods .*no team.*network-probe\.yaml/,
    );
  });
});

describe("a cluster in which no node can be checked", () => {
  const obstacles: Record<string, (stack: Stack) => void> = {
    "without the permission for pods/proxy": ({ sim }) =>
      void injectDefect(sim, without("get", "pods/proxy")),
    "behind a NetworkPolicy": (stack) => denyIngress(stack),
    "behind a firewall that no preview sees": ({ sim }) => cutPodNetwork(sim, () => true),
  };
  for (const [title, arrange] of Object.entries(obstacles))
    for (const request of [{ talosVersion }, { kubernetesVersion: "1.35.4" }])
      it(`refuses ${JSON.stringify(request)} ${title}, until the printed entry is set`, async () => {
        const stack = await stackWith(3, 2, []);
        arrange(stack);
        const { text } = await stack.up(request);
        assert.deepEqual([stack.logged("cordon"), stack.logged("apply-configuration")], [[], []]);
        assert.equal(
          (await stack.up(withPrintedEntry(request, text, "overrule:pod-network@"))).code,
          "done",
        );
      });

  it("needs no check if it has one node", async () => {
    const stack = await stackWith(1, 0, [without("get", "pods/proxy")]);
    assert.equal((await stack.up({ talosVersion, allow })).code, "done");
  });
});
