// What else may explain a path that keeps failing on a changed node.
import { type Fields, fieldsOf, listOf } from "../../../model/fields";
import { isSelected } from "../../../model/kubernetes-objects";
import { probeLabel, probeNamespace } from "../../../model/probe-pod";
import { unlessPortError } from "../../../ports";
import type { FailedPath, PathEvidence, PathResult } from "../../../verify/pod-paths";
import type { PodFacts } from "../../../workloads/pod";
import { unchangedNodes } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { isUsable, maxPeers } from "./peer-nodes";
import { isDnsPod, testPaths } from "./pod-paths";

export interface Control {
  readonly node: string;
  readonly result: PathResult;
}

/** Tests the failed path of a node from nodes without the change. */
export async function testControls(
  run: RunState,
  node: string,
  { path, hosts }: FailedPath,
  targets: readonly string[],
): Promise<readonly Control[]> {
  // A node that has all the pods of DNS reaches them even if its network is the broken one.
  const isOnlyHost = (name: string): boolean => hosts.length === 1 && hosts[0] === name;
  const others = unchangedNodes(run)
    .filter((name) => name !== node && isUsable(run, name) && !isOnlyHost(name))
    .slice(0, maxPeers);
  const controls = others.map(async (name) => {
    const test = { paths: [path], targets, avoided: node };
    const result = (await unlessPortError(testPaths(run, name, test)))?.[path];
    return result === undefined ? [] : [{ node: name, result }];
  });
  return (await Promise.all(controls)).flat();
}

/** The state of the NetworkPolicies at both ends of a path. None applies to kube-proxy. */
export async function readPathPolicies(
  run: RunState,
  { path }: FailedPath,
  since: number,
): Promise<PathEvidence["policies"]> {
  if (path === "IPv4" || path === "IPv6") return "unchanged";
  const selection = { namespace: probeNamespace };
  const pods = await unlessPortError(run.ports.kubernetes.listPods(selection, "watch"));
  const targets = path === "service" ? [] : (pods ?? []).filter(isDnsPod);
  const labels = [{ [probeLabel]: "true" }, ...targets.map((pod) => pod.labels)];
  return readPolicies(run, { namespace: probeNamespace, labels }, since);
}

/** Whether a NetworkPolicy that selects a pod with one of these sets of labels was written since that time. */
export async function readPolicies(
  { ports }: RunState,
  {
    namespace,
    labels,
  }: { readonly namespace: string; readonly labels: readonly PodFacts["labels"][] },
  since: number,
): Promise<PathEvidence["policies"]> {
  const selection = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", namespace };
  const policies = await unlessPortError(ports.kubernetes.objects(selection));
  if (policies === undefined) return "unreadable";
  const selecting = policies.filter(({ spec }) =>
    labels.some((each) => isSelected(fieldsOf(fieldsOf(spec)["podSelector"]), each)),
  );
  return selecting.flatMap(writeTimes).some((time) => time >= since) ? "changed" : "unchanged";
}

function writeTimes({ metadata }: Fields): readonly number[] {
  const { creationTimestamp, managedFields } = fieldsOf(metadata);
  const times = [creationTimestamp, ...listOf(managedFields).map(({ time }) => time)];
  return times.map((time) => Date.parse(String(time)));
}
