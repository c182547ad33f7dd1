import { join } from "node:path";
import { until } from "../../e2e/real/checked-upgrades";
import { resetDaemonSetBackoff } from "../../e2e/real/daemon-set-backoff";
import type { ApplicationCluster } from "../../e2e/real/install-database";
import { readNodeNames } from "../../e2e/real/node-addresses";
import type { RealCluster } from "../../e2e/real/real-cluster";
import { addressPool, placeOn, serviceObjects, services } from "./services";
import { kubernetesReleases } from "../../e2e/real/defaults";
import { deployment } from "../../e2e/real/workloads";

const exclusionLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

/** The first three octets of the nodes' addresses. */
export function nodeNetwork({ registry }: RealCluster): string {
  return registry.split(".").slice(0, 3).join(".");
}

/** Lets the control-plane nodes carry workloads and traffic, and installs MetalLB, an operator and the services. */
export async function installServices({ nodes, upgrades }: ApplicationCluster): Promise<void> {
  const metalLb = await upgrades.inNamespace("metallb-system");
  // Talos refuses to delete the label twice, as on nodes that were measured before.
  if ((await metalLb(`get nodes --selector ${exclusionLabel} --output name`)) !== "") {
    const patch = JSON.stringify({
      cluster: { allowSchedulingOnControlPlanes: true },
      machine: { nodeLabels: { [exclusionLabel]: { $patch: "delete" } } },
    });
    await upgrades.talosctl(
      nodes.controlPlanes,
      "patch",
      "machineconfig",
      "--mode=no-reboot",
      `--patch=${patch}`,
    );
  }
  await metalLb(`apply -f ${join(nodes.directory, "config", "metallb.yaml")}`);
  await metalLb("rollout status deployment/controller daemonset/speaker --timeout 5m");
  const network = nodeNetwork(nodes);
  await until("MetalLB's webhook", async () =>
    Boolean(await metalLb("apply -f -", addressPool(network))),
  );
  const kubectl = await upgrades.inNamespace("default");
  await kubectl(
    "apply -f -",
    services.flatMap((service) => serviceObjects(network, service)),
  );
  await installOperator({ nodes, upgrades });
  await kubectl("rollout status deployment,daemonset --timeout 5m");
}

/** A second kube-controller-manager. Like most operators, it exits when it cannot renew its leader election's Lease for 10 s. */
export async function installOperator({ upgrades }: ApplicationCluster): Promise<void> {
  const kubectl = await upgrades.inNamespace("default");
  const name = "operator";
  const container = {
    name,
    image: `registry.k8s.io/kube-controller-manager:v${kubernetesReleases.running}`,
    args: [
      "--controllers=ttl-after-finished-controller",
      `--leader-elect-resource-name=${name}`,
      "--secure-port=0",
    ],
    resources: { requests: { cpu: "50m" } },
  };
  await kubectl("apply -f -", [
    { apiVersion: "v1", kind: "ServiceAccount", metadata: { name } },
    {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "ClusterRoleBinding",
      metadata: { name },
      roleRef: {
        apiGroup: "rbac.authorization.k8s.io",
        kind: "ClusterRole",
        name: "cluster-admin",
      },
      subjects: [{ kind: "ServiceAccount", namespace: "default", name }],
    },
    deployment(name, { replicas: 1 }, { serviceAccountName: name, containers: [container] }),
  ]);
  await kubectl(`rollout status deployment/${name} --timeout 5m`);
}

const placements = [
  ...services.flatMap(({ name, nodes }) =>
    nodes ? { namespace: "default", name, selector: `app=${name}`, nodes } : [],
  ),
  {
    namespace: "metallb-system",
    name: "controller",
    selector: "component=controller",
    nodes: ["controlplane-2"],
  },
  { namespace: "default", name: "operator", selector: "app=operator", nodes: ["worker-1"] },
  {
    namespace: "kube-system",
    name: "coredns",
    selector: "k8s-app=kube-dns",
    nodes: ["controlplane-1", "controlplane-3"],
  },
];

/** Starts every replica on its given node, so that each procedure has the same work. It uses cordons, which leave the pods free to move. */
export async function resetPlacement(cluster: ApplicationCluster): Promise<void> {
  const nodeNames = readNodeNames(cluster.nodes.directory);
  // Applying MetalLB's namespace again would remove its Pod Security labels, so commands override the namespace.
  const kubectl = await cluster.upgrades.inNamespace("default");
  const scaleTo = async (filled: readonly string[]): Promise<void> => {
    const wanted = placements.map((each, index) => ({
      ...each,
      nodes: placeOn(nodeNames, each.nodes, index).filter((node) => filled.includes(node)),
    }));
    for (const { namespace, name, nodes } of wanted)
      await kubectl(`--namespace ${namespace} scale deployment/${name} --replicas ${nodes.length}`);
    for (const { namespace, name, selector, nodes } of wanted) {
      const pods = `pods --selector ${selector} --field-selector status.phase!=Failed,status.phase!=Succeeded`;
      await until(`${name} to run on [${nodes.join()}]`, async () => {
        const found = await kubectl(
          `--namespace ${namespace} get ${pods} --output jsonpath={.items[*].spec.nodeName}`,
        );
        return found.split(" ").toSorted().join() === nodes.join();
      });
    }
  };
  // Otherwise each measurement would wait longer for its DaemonSets than the one before.
  await resetDaemonSetBackoff(kubectl);
  await scaleTo([]);
  for (const [index, node] of nodeNames.entries()) {
    await kubectl(`cordon ${nodeNames.filter((other) => other !== node).join(" ")}`);
    await kubectl(`uncordon ${node}`);
    await scaleTo(nodeNames.slice(0, index + 1));
  }
  await kubectl(`uncordon ${nodeNames.join(" ")}`);
  for (const namespace of ["default", "kube-system", "metallb-system"])
    await kubectl(`--namespace ${namespace} rollout status deployment,daemonset --timeout 5m`);
}
