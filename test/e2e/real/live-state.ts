// What real nodes run, read without the product.
import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { V1NodeList } from "@kubernetes/client-node";
import type { Versions } from "../accept/evaluate";
import { pollApi } from "./api-servers";
import type { Kubectl } from "./checked-upgrades";
import type { RealCluster } from "./real-cluster";

export const onlyActivePods = "--field-selector status.phase!=Failed,status.phase!=Succeeded";

/** All nodes are in service, and they, the control plane and kube-proxy have these versions. A kubelet may have any of `kubelets`. */
export async function assertVersions(
  kubectl: Kubectl,
  { talos, kubernetes }: Versions,
  kubelets: readonly string[] = [kubernetes],
): Promise<void> {
  const nodes = await kubectl("get nodes --no-headers --output wide");
  for (const row of nodes.trim().split("\n"))
    assert.match(row, new RegExp(` Ready .* v(${kubelets.join("|")}) .*Talos \\(v${talos}\\)`));
  // The tests' own pods use kube-proxy's image for its shell, and lack this label.
  const images = await kubectl(
    `get pods --namespace kube-system --selector k8s-app ${onlyActivePods} --output jsonpath={.items[*].spec.containers[*].image}`,
  );
  assert.deepEqual(new Set(images.match(/(?<=\/kube-[\w-]+:v)\S+/g)), new Set([kubernetes]));
}

export async function readPodUids(kubectl: Kubectl, namespace: string): Promise<readonly string[]> {
  const uids = await kubectl(
    `get pods --namespace ${namespace} ${onlyActivePods} --output jsonpath={.items[*].metadata.uid}`,
  );
  return uids.split(" ");
}

/** For each node. */
export function countKubeletStarts(nodes: RealCluster): Promise<readonly number[]> {
  return mapConsoles(
    nodes,
    (log, node) =>
      log.match(/Started task kubelet/g)?.length ?? assert.fail(`${node} has started no kubelet`),
  );
}

/** For each node. */
export function countReboots(nodes: RealCluster): Promise<readonly number[]> {
  return mapConsoles(nodes, (log) => log.split("the node has ended").length - 1);
}

/** The Nodes, once a second until `end`. */
export function pollNodes(nodes: RealCluster, end: Promise<unknown>): AsyncIterable<V1NodeList> {
  return pollApi<V1NodeList>(nodes, { path: "/api/v1/nodes", intervalMs: 1_000 }, end);
}

/** The name of a node for each time that it is cordoned before `end`. */
export async function listCordons(
  nodes: RealCluster,
  end: Promise<unknown>,
): Promise<readonly string[]> {
  const cordons: string[] = [];
  let previous: readonly string[] = [];
  for await (const { items } of pollNodes(nodes, end)) {
    const cordoned = items.flatMap(({ metadata, spec }) =>
      spec?.unschedulable ? (metadata?.name ?? "") : [],
    );
    cordons.push(...cordoned.filter((name) => !previous.includes(name)));
    previous = cordoned;
  }
  return cordons;
}

async function mapConsoles(
  { directory }: RealCluster,
  count: (log: string, node: string) => number,
): Promise<readonly number[]> {
  const read = async (node: string): Promise<number> =>
    count(await readFile(join(directory, "log", node), "latin1"), node);
  return Promise.all((await readdir(join(directory, "nodes"))).map(read));
}
