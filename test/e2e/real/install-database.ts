import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { coreDns, database } from "./applications";
import { type CheckedUpgrades, type Kubectl, until } from "./checked-upgrades";
import type { RealCluster } from "./real-cluster";

/** Nodes that were started with `--applications`. */
export interface ApplicationCluster {
  readonly nodes: RealCluster;
  readonly upgrades: CheckedUpgrades;
}

export const controlPlaneNames: readonly string[] = [1, 2, 3].map((each) => `controlplane-${each}`);

/** Installs CloudNativePG, and CoreDNS, which its replicas need. */
export async function installOperator({ nodes, upgrades }: ApplicationCluster): Promise<void> {
  const dns = await upgrades.inNamespace("dns");
  await dns("apply -f -", coreDns);
  const operator = await upgrades.inNamespace("cnpg-system");
  await operator(`apply --server-side -f ${join(nodes.directory, "cloudnative-pg.yaml")}`);
  await operator("rollout status deployment cnpg-controller-manager");
  await dns("rollout status deployment coredns");
}

/** Creates a database with an instance on each of these nodes, and waits until it is healthy. */
export async function installDatabase(
  { nodes, upgrades }: ApplicationCluster,
  namespace: string,
  hosts: readonly string[],
): Promise<Kubectl> {
  for (const host of hosts)
    await mkdir(join(nodes.directory, "nodes", host, "disk/var/lib/kubelet", namespace));
  const kubectl = await upgrades.inNamespace(namespace);
  await until("the operator's webhook", async () =>
    Boolean(await kubectl("apply -f -", database(namespace, hosts))),
  );
  await untilReady(kubectl, hosts.length);
  return kubectl;
}

export const untilReady = (kubectl: Kubectl, instances: number): Promise<string> =>
  kubectl(`wait cluster/db --for=jsonpath={.status.readyInstances}=${instances} --timeout=10m`);

/** Each promotion starts a new timeline. */
export async function countSwitchovers(kubectl: Kubectl): Promise<number> {
  return Number(await kubectl("get cluster/db --output=jsonpath={.status.timelineID}")) - 1;
}

/** Of the versions 1.13.0 and 1.13.4, the one that the nodes do not run. */
export async function otherTalos({ nodes, upgrades }: ApplicationCluster): Promise<string> {
  const running = await upgrades.talosctl(nodes.controlPlanes.slice(0, 1), "get", "version");
  return running.includes("v1.13.0") ? "1.13.4" : "1.13.0";
}
