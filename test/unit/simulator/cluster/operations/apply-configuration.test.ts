import assert from "node:assert/strict";
import {
  applyConfiguration,
  changeService,
} from "../../../../../simulator/cluster/operations/apply-configuration";
import type { ApplyRequest } from "../../../../../simulator/cluster/operations/apply-configuration";
import type { SimulatedNode } from "../../../../../simulator/cluster/types";
import {
  collectEvents,
  objectOf,
  smallCluster,
  type SmallCluster,
  simulatedError,
} from "../fixtures/small-cluster";

const from = { kubernetesVersion: "1.34.1" };

function apply(at: SmallCluster, node: SimulatedNode, request: Partial<ApplyRequest> = {}) {
  const yaml = node.machineConfig.replaceAll(":v1.34.1", ":v1.35.1");
  return applyConfiguration(at.sim, node, { yaml, mode: "no-reboot", dryRun: false, ...request });
}

function kubeletVersion(at: SmallCluster, node: SimulatedNode): string {
  const { nodeInfo } = objectOf(at.sim, "Node", node.name).status as {
    nodeInfo: { kubeletVersion: string };
  };
  return nodeInfo.kubeletVersion;
}

describe("applyConfiguration", () => {
  it("restarts kubelet and static pods asynchronously, and leaves kube-proxy to its manifest", () => {
    const at = smallCluster(from);
    const node = at.controlPlane(1);
    apply(at, node);
    assert.equal(node.componentVersions["kube-apiserver"], 2);
    assert.equal(kubeletVersion(at, node), "v1.34.1");
    at.rest();
    assert.equal(kubeletVersion(at, node), "v1.35.1");
    const pod = objectOf(at.sim, "Pod", `kube-apiserver-${node.name}`, "kube-system");
    assert.equal(pod.metadata.annotations?.["talos.dev/config-version"], "2");
    assert.match(JSON.stringify(pod), /kube-apiserver:v1\.35\.1.*"type":"Ready","status":"True"/);
    const proxy = objectOf(at.sim, "DaemonSet", "kube-proxy", "kube-system");
    assert.match(JSON.stringify(proxy), /kube-proxy:v1\.34\.1/);
    assert.equal(node.ready, true);
  });

  for (const [component, restartsApiServer] of [
    ["kube-scheduler", true],
    ["kube-controller-manager", false],
  ] as const)
    it(`${restartsApiServer ? "restarts" : "keeps"} kube-apiserver for a new ${component}`, () => {
      const at = smallCluster(from);
      const node = at.controlPlane(1);
      const apiServer = node.staticPods.get("kube-apiserver");
      const before = { ...apiServer };
      const yaml = node.machineConfig.replace(`${component}:v1.34.1`, `${component}:v1.35.1`);
      apply(at, node, { yaml });
      at.clock.advance(at.sim.options.durations.staticPodRestart / 2);
      assert.equal(node.staticPods.get(component)?.isReady, false);
      assert.equal(apiServer?.isReady, !restartsApiServer);
      at.rest();
      assert.deepEqual(apiServer, before);
    });

  it("shows the new kubelet version on the Node before the service is healthy", () => {
    const at = smallCluster(from);
    const node = at.worker(1);
    const seen: string[] = [];
    at.sim.listeners.add((change) => {
      if (change.kind !== "event" || change.event.kind !== "service") return;
      if (change.event.healthy) seen.push(kubeletVersion(at, node));
    });
    const events = collectEvents(at.sim, node);
    apply(at, node);
    at.rest();
    assert.deepEqual(seen, ["v1.35.1"]);
    const actions = events.flatMap((event) => (event.kind === "service" ? [event.action] : []));
    assert.deepEqual(actions, ["Stopping", "Finished", "Preparing", "Running", "Running"]);
  });

  it("rejects a Kubernetes version that the running Talos does not support, since 1.11", () => {
    const at = smallCluster(from);
    const yaml = at.worker(1).machineConfig.replaceAll(":v1.34.1", ":v1.36.0");
    assert.throws(
      () => apply(at, at.worker(1), { yaml }),
      simulatedError("invalid-argument", /1 error occurred:\n\t\* kubelet image is not valid/),
    );
    assert.deepEqual(at.sim.log, []);
  });

  it("changes nothing in a dry run", () => {
    const at = smallCluster(from);
    const before = at.worker(1).machineConfig;
    assert.match(apply(at, at.worker(1), { dryRun: true }).modeDetails, /skipped in dry-run/);
    assert.equal(at.worker(1).machineConfig, before);
    assert.deepEqual(at.sim.log, []);
  });

  it("does not log an unchanged configuration as a mutation", () => {
    const at = smallCluster(from);
    const yaml = `# again\n${at.worker(1).machineConfig}`;
    apply(at, at.worker(1), { yaml });
    assert.deepEqual(
      at.sim.log.map(({ detail, isMutation }) => [detail, isMutation]),
      [["no-reboot, unchanged", false]],
    );
  });

  const retyped = (node: SimulatedNode) => node.machineConfig.replace(/token: \S+/, "token: other");
  it("reboots if needed in mode auto, and rejects the change in mode no-reboot", () => {
    const at = smallCluster(from);
    const node = at.worker(1);
    assert.throws(
      () => apply(at, node, { yaml: retyped(node) }),
      simulatedError("invalid-argument"),
    );
    assert.equal(apply(at, node, { yaml: retyped(node), mode: "auto" }).mode, "reboot");
    at.rest();
    assert.equal(node.bootCount, 2);
    assert.match(node.machineConfig, /token: other/);
    assert.equal(apply(at, node, { mode: "auto" }).mode, "no-reboot");
  });

  it("stages for the next boot", () => {
    const at = smallCluster(from);
    apply(at, at.worker(1), { mode: "staged" });
    at.rest();
    assert.equal(kubeletVersion(at, at.worker(1)), "v1.34.1");
    assert.match(at.worker(1).machineConfig, /kubelet:v1\.34\.1/);
  });

  it("reverts mode try after a minute", () => {
    const at = smallCluster(from);
    apply(at, at.worker(1), { mode: "try" });
    at.clock.advance(30_000);
    assert.equal(kubeletVersion(at, at.worker(1)), "v1.35.1");
    at.rest();
    assert.equal(kubeletVersion(at, at.worker(1)), "v1.34.1");
  });

  it("lets the last of two changes win", () => {
    const at = smallCluster(from);
    const node = at.controlPlane(1);
    apply(at, node);
    at.clock.advance(6_000);
    apply(at, node, { yaml: node.machineConfig.replaceAll(":v1.35.1", ":v1.35.2") });
    at.rest();
    assert.equal(kubeletVersion(at, node), "v1.35.2");
    for (const pod of node.staticPods.values())
      assert.deepEqual(
        [pod.configVersion, pod.isReady, pod.image.endsWith(":v1.35.2")],
        [3, true, true],
      );
    assert.equal(node.ready, true);
  });
});

// v1.12.0 internal/app/machined/pkg/system/services: only kubelet may be started and restarted.
describe("changeService", () => {
  it("restarts kubelet", () => {
    const { sim, rest, worker } = smallCluster();
    const answer = changeService(sim, worker(1), { id: "kubelet", action: "restart" });
    assert.deepEqual(answer, { response: 'Service "kubelet" restarted' });
    assert.equal(worker(1).services.get("kubelet")?.state, "Finished");
    rest();
    assert.equal(worker(1).services.get("kubelet")?.healthy, true);
    assert.equal(worker(1).ready, true);
  });

  it("rejects operations that Talos does not allow", () => {
    const { sim, controlPlane } = smallCluster();
    const refused = [
      ["kubelet", "stop", /doesn't support stop operation via API/],
      ["etcd", "restart", /doesn't support restart operation via API/],
      ["toaster", "start", /not registered/],
    ] as const;
    for (const [id, action, reason] of refused)
      assert.throws(
        () => changeService(sim, controlPlane(1), { id, action }),
        simulatedError("unknown", reason),
      );
    assert.deepEqual(sim.log, []);
  });

  it("does not restart a running kubelet on start", () => {
    const { sim, clock, worker } = smallCluster();
    changeService(sim, worker(1), { id: "kubelet", action: "start" });
    assert.equal(clock.advanceToNext(), false);
    assert.equal(worker(1).services.get("kubelet")?.healthy, true);
  });
});
