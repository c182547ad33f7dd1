import assert from "node:assert/strict";
import { fieldsOf } from "../../provider/model/fields";
import type { CommandResult } from "../../provider/ports";
import { isServing, type PodFacts } from "../../provider/workloads/pod";
import { isKind, workloadName, workloadOf } from "../../provider/workloads/workload";
import type { SimulatedNode } from "../../simulator/cluster/types";
import { type InProcess, inProcessPorts } from "../../simulator/in-process";
import type { Stack } from "../simulation/cases/existing-stack";

export interface LoopRequest {
  readonly talosVersion?: string;
  readonly kubernetesVersion?: string;
  readonly workers?: { readonly parallel: number };
}

const options = { deadlineMs: 36_000_000 };

/**
 * The seconds that `requests/loop` takes on a simulated cluster, with its workers in batches. For Kubernetes, it is
 * `talosctl upgrade-k8s`, which has no parallelism.
 */
export async function timeLoop(
  { sim, clock, settle }: Stack,
  request: LoopRequest,
): Promise<number> {
  const started = clock.now();
  const ports = inProcessPorts(sim, { talosctlVersion: "1.13.0" });
  await settle(runLoop(ports, [...sim.nodes.values()], request));
  return (clock.now() - started) / 1_000;
}

async function runLoop(
  ports: InProcess,
  nodes: readonly SimulatedNode[],
  { talosVersion, kubernetesVersion, workers }: LoopRequest,
): Promise<void> {
  const { talosctl, kubernetes } = ports;
  const { address } = nodes[0] ?? assert.fail();
  await succeed(talosctl.health(address, options));
  await talosctl.etcdSnapshot(address, "/snapshot", options);
  if (kubernetesVersion !== undefined) {
    const upgrade = { node: address, to: kubernetesVersion, prune: false };
    const { exitCode, stderr } = await talosctl.upgradeKubernetes(upgrade, options);
    // talosctl gives up on kube-proxy's rollout after five minutes, and the user then waits for it.
    assert.ok(exitCode === 0 || stderr.includes("waiting for kube-proxy"), stderr);
    if (exitCode !== 0) await until(ports, () => isProxyRolledOut(ports));
    await succeed(talosctl.health(address, options));
  }
  if (talosVersion === undefined) return;
  const pending = [...nodes];
  while (pending.length > 0) {
    const batch = pending.splice(0, pending[0]?.role === "worker" ? (workers?.parallel ?? 1) : 1);
    for (const { name } of batch) await setCordon(ports, name, true);
    await Promise.all(batch.map((node) => upgradeNode(ports, node, talosVersion)));
    await succeed(talosctl.health(address, options));
    await until(ports, async () => (await kubernetes.podsIn("default")).every(isServing));
  }
}

async function isProxyRolledOut({ kubernetes }: InProcess): Promise<boolean> {
  const selection = { apiVersion: "apps/v1", kind: "DaemonSet", namespace: "kube-system" };
  const [proxy] = (await kubernetes.objects({ ...selection, name: "kube-proxy" })) ?? [];
  const { desiredNumberScheduled, updatedNumberScheduled, numberReady } = fieldsOf(
    proxy?.["status"],
  );
  return (
    updatedNumberScheduled === desiredNumberScheduled && numberReady === desiredNumberScheduled
  );
}

/** talosctl 1.13 pulls, installs, drains and reboots, in this order. */
async function upgradeNode(ports: InProcess, node: SimulatedNode, version: string): Promise<void> {
  const { talosctl, talos, kubernetes } = ports;
  const { name, address, bootId } = node;
  // From Talos 1.14 on, only the image factory has installers.
  const image = `factory.talos.dev/metal-installer/${node.running.schematicId ?? ""}:v${version}`;
  await moveSingleReplicas(ports, name);
  await succeed(talosctl.pullImage(address, image, { ...options, namespace: "system" }));
  const installed = await talos.install(address, image, options);
  assert.ok(installed.kind === "exited" && installed.exitCode === 0);
  await until(ports, async () => {
    const pods = await movablePods(ports, name);
    for (const pod of pods) if (!pod.terminating) await kubernetes.evict(pod);
    return pods.length === 0;
  });
  await succeed(talosctl.reboot({ node: address, endpoints: [], rebootMode: "default" }, options));
  await until(ports, () => node.isUp && node.bootId !== bootId && node.ready);
  await setCordon(ports, name, false);
}

async function moveSingleReplicas(ports: InProcess, node: string): Promise<void> {
  const { kubernetes, clock } = ports;
  const singles = (await movablePods(ports, node)).filter(({ name }) => name.startsWith("single"));
  for (const pod of singles) await kubernetes.setPodDetached(pod, true);
  await until(ports, async () => {
    const pods = await kubernetes.podsIn("default");
    const moved = pods.filter((pod) => pod.node !== node && isServing(pod)).map(workloadName);
    return singles.every((pod) => moved.includes(workloadName(pod)));
  });
  for (const pod of singles) await kubernetes.deletePod(pod);
  // For load balancers to stop sending it traffic.
  await clock.sleep(3_000);
}

async function movablePods({ kubernetes }: InProcess, node: string): Promise<readonly PodFacts[]> {
  return (await kubernetes.podsOnNode(node)).filter((pod) => isKind(workloadOf(pod), "Deployment"));
}

/** Retries, because the node's own API server may still be starting. */
function setCordon(ports: InProcess, node: string, unschedulable: boolean): Promise<void> {
  return until(ports, () =>
    ports.kubernetes.patchNode(node, { unschedulable, annotations: {} }).then(
      () => true,
      () => false,
    ),
  );
}

async function until({ clock }: InProcess, holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await clock.sleep(1_000);
}

async function succeed(command: Promise<CommandResult>): Promise<void> {
  const { exitCode, stderr } = await command;
  assert.equal(exitCode, 0, stderr);
}
