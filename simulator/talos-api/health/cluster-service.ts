import { create } from "@bufbuild/protobuf";
import type { Duration } from "@bufbuild/protobuf/wkt";
import { status } from "@grpc/grpc-js";
import {
  type ClusterService,
  type HealthCheckProgress,
  HealthCheckProgressSchema,
  type HealthCheckRequest,
} from "../../proto/generated/cluster_pb";
import { nodesForHealth } from "../../cluster/node/join-and-leave";
import { reachNode } from "../router/at-node";
import { type NodeCall, type NodeMethods, runsSince, StatusError } from "../router/node-call";
import {
  allNodes,
  type CheckedCluster,
  type Finding,
  goQuotedList,
  type HealthCheck,
  kubernetesChecks,
  nodeChecks,
} from "./checks";

/** `talosctl health` in server mode. */
export const clusterService: NodeMethods<typeof ClusterService> = { healthCheck: checkHealth };

/** Runs the checks in order, each until it passes. `wait_timeout` is in real time, the polling in simulated time. */
async function checkHealth(
  call: NodeCall,
  request: HealthCheckRequest,
  send: (frame: HealthCheckProgress) => void,
): Promise<void> {
  refuseOnWorker(call);
  const report = (message: string): void => {
    send(create(HealthCheckProgressSchema, { message }));
  };
  const nodes = checkedNodes(call, request);
  report(`discovered nodes: ${goQuotedList(allNodes(nodes()).map(({ address }) => address))}`);
  const deadline = deadlineAfter(call, milliseconds(request.waitTimeout));
  try {
    for (const check of [...nodeChecks, ...kubernetesChecks]) {
      await Promise.race([passes(call, check, { nodes, report }), deadline.passed]);
    }
  } finally {
    deadline.cancel();
  }
}

/** Since 1.13, workers reject the request. Before that, they fail to forward it. */
function refuseOnWorker({ node }: NodeCall): void {
  if (node.role === "controlplane") return;
  throw runsSince(node, "1.13.0")
    ? new StatusError(status.UNIMPLEMENTED, "health check is only available on control plane nodes")
    : new StatusError(status.PERMISSION_DENIED, "no request forwarding");
}

function checkedNodes(
  { sim, node: endpoint, isKubernetesUp }: NodeCall,
  { clusterInfo }: HealthCheckRequest,
): () => CheckedCluster {
  const given = clusterInfo ?? { controlPlaneNodes: [], workerNodes: [] };
  const isGiven = given.controlPlaneNodes.length + given.workerNodes.length > 0;
  const all = [...sim.nodes.values()];
  const named = (targets: readonly string[]) =>
    targets.map(
      (target) => all.find(({ address }) => address === target) ?? reachNode(sim, target),
    );
  const members = nodesForHealth(sim, endpoint);
  const controlPlanes = isGiven
    ? named(given.controlPlaneNodes)
    : members.filter(({ role }) => role === "controlplane");
  const workers = isGiven
    ? named(given.workerNodes)
    : members.filter(({ role }) => role === "worker");
  return () => ({ sim, endpoint, controlPlanes, workers, isKubernetesUp: isKubernetesUp() });
}

function deadlineAfter(
  { realClock }: NodeCall,
  ms: number,
): { passed: Promise<never>; cancel: () => void } {
  let timer: { cancel(): void } | undefined;
  const passed = new Promise<never>((_resolve, reject) => {
    timer = realClock.after(ms, () => {
      reject(deadlineExceeded());
    });
  });
  passed.catch(() => undefined);
  return { passed, cancel: () => timer?.cancel() };
}

function deadlineExceeded(): StatusError {
  return new StatusError(status.DEADLINE_EXCEEDED, "context deadline exceeded");
}

function milliseconds(duration: Duration | undefined): number {
  if (duration === undefined) return 0;
  return Number(duration.seconds) * 1000 + duration.nanos / 1e6;
}

type Report = (message: string) => void;

async function passes(
  call: NodeCall,
  check: HealthCheck,
  { nodes, report }: { nodes: () => CheckedCluster; report: Report },
): Promise<void> {
  const started = call.sim.clock.now();
  let line = `waiting for ${check.name}: ...`;
  report(line);
  while (!call.signal.aborted) {
    const finding = check.attempt(nodes());
    const next = `waiting for ${check.name}: ${textOf(finding)}`.trim();
    if (next !== line) report(next);
    line = next;
    if (finding === "OK" || finding === "SKIP") return;
    if (call.sim.clock.now() - started >= check.timeout) throw deadlineExceeded();
    await new Promise<void>((resolve) => call.sim.clock.after(check.interval, resolve));
  }
}

function textOf(finding: Finding): string {
  return typeof finding === "string" ? finding : finding.wrong;
}
