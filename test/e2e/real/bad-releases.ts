import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { execa } from "execa";
import { readNodeNames } from "./node-addresses";
import type { ApplicationCluster } from "./install-database";
import { shellImage } from "./defaults";
import { preferApart } from "./workloads";

export const badVersion = "1.13.4";

/** Makes `badVersion` faulty. The result undoes that. */
export type BadRelease = (cluster: ApplicationCluster) => Promise<() => Promise<unknown>>;

/** The nodes that have last booted `badVersion`, according to the host. */
export async function nodesOnBadVersion(directory: string): Promise<readonly string[]> {
  const slot = (node: string) => readFile(join(directory, "nodes", node, "slots/booted"), "utf8");
  const nodeNames = readNodeNames(directory);
  const versions = await Promise.all(nodeNames.map(slot));
  return nodeNames.filter((_, index) => versions[index]?.trim() === badVersion);
}

/** Pod traffic to and from other nodes is dropped. The node and its pods are ready. */
export const podNetwork: BadRelease = ({ nodes }) => dropPackets(nodes.directory, overlayRules);

/** Like `podNetwork`, on this node only. */
export function podNetworkOf(node: string): BadRelease {
  return ({ nodes }) => dropPackets(nodes.directory, overlayRules, node);
}

const overlayRules = `table ip overlay {
  chain in { type filter hook prerouting priority -300; iifname "eth0" ip daddr 10.244.0.0/16 drop; }
  chain out { type filter hook postrouting priority 300; oifname "eth0" ip daddr 10.244.0.0/16 drop; }
}`;

/** The UDP packets that the node's pods send to a Service are lost, as with a wrong checksum. TCP works. */
export const losesDns: BadRelease = ({ nodes }) =>
  dropPackets(
    nodes.directory,
    `table ip dns {
      chain in { type filter hook prerouting priority -300; iifname "cni0" ip daddr 10.96.0.0/12 meta l4proto udp drop; }
    }`,
  );

/** The node's pods cannot open TCP connections to the pods of other nodes. Hosts still reach every pod, and DNS works. */
export const losesOtherPods: BadRelease = ({ nodes }) =>
  dropPackets(
    nodes.directory,
    `table ip pods {
      chain out { type filter hook forward priority -10; iifname "cni0" oifname != "cni0" ip daddr 10.244.0.0/16 tcp flags == syn drop; }
    }`,
  );

/** Nothing outside the cluster reaches the node's port 6443, as with a wrong firewall rule. Nodes and pods still do. */
export const closedApiPort: BadRelease = ({ nodes }) =>
  dropPackets(
    nodes.directory,
    `table ip closed {
      chain in { type filter hook input priority 0; iifname "eth0" ip saddr != { ${[...nodes.controlPlanes, ...nodes.workers].join()}, 10.244.0.0/16 } tcp dport 6443 drop; }
    }`,
  );

/** Adds the nftables rules to each node, or to `only`, whenever it boots `badVersion`. A reboot removes them. */
async function dropPackets(
  directory: string,
  rules: string,
  only?: string,
): ReturnType<BadRelease> {
  const name = (await readFile(join(directory, "name"), "utf8")).trim();
  const root = join(directory, `root-${badVersion}`);
  const nft = (node: string, command: string) =>
    execa("ip", ["netns", "exec", `${name}-${node}`, "chroot", root, "/usr/sbin/nft", command], {
      reject: false,
    });
  const ended = new AbortController();
  const watch = async (): Promise<void> => {
    const broken = new Set<string>();
    while (!ended.signal.aborted) {
      const booted = await nodesOnBadVersion(directory);
      const affected = booted.filter((node) => node === (only ?? node));
      for (const node of broken) if (!affected.includes(node)) broken.delete(node);
      for (const node of affected) {
        if (!broken.has(node) && !(await nft(node, rules)).failed) broken.add(node);
      }
      await setTimeout(1_000);
    }
  };
  const watching = watch();
  return () => {
    ended.abort();
    return watching;
  };
}

const hasBadVersion = `grep -q v${badVersion} /release`;

/** An application cannot start. An upgraded node looks healthy until a later drain moves a replica there. */
export const movedPods: BadRelease = (cluster) =>
  installFiles(cluster, { replicas: 3, failsIf: hasBadVersion });

/** Like `movedPods`, with a replica on each node. The fault exists only on the nodes that are passed to the result. */
export async function movedPodsOnDemand(
  cluster: ApplicationCluster,
): Promise<(node: string) => Promise<void>> {
  const { directory } = cluster.nodes;
  const marker = "has-fault";
  await installFiles(cluster, {
    replicas: readNodeNames(directory).length,
    failsIf: `${hasBadVersion} && test -e /log/${marker}`,
    affinity: preferApart(labels.app),
  });
  return (node) => writeFile(join(directory, "nodes", node, "disk/var/log", marker), "");
}

/** An application that only this node can run exits a minute after each start. */
export function lateExitOn(node: string): BadRelease {
  return (cluster) =>
    installFiles(cluster, {
      replicas: 1,
      failsIf: `${hasBadVersion} && touch /tmp/ready && sleep 60`,
      nodeSelector: { "kubernetes.io/hostname": node },
    });
}

const labels = { app: "files" };

interface Files {
  readonly replicas: number;
  /** A shell condition. `/release` is the node's /etc/os-release, and `/log` its /var/log. */
  readonly failsIf: string;
  readonly affinity?: object;
  readonly nodeSelector?: object;
}

async function installFiles(
  { upgrades }: ApplicationCluster,
  { replicas, failsIf, ...placement }: Files,
): ReturnType<BadRelease> {
  // Pod Security admits a hostPath there.
  const kubectl = await upgrades.inNamespace("kube-system");
  const volumes = [
    { name: "release", hostPath: { path: "/etc/os-release" } },
    { name: "log", hostPath: { path: "/var/log" } },
  ];
  const script = `if ${failsIf}; then echo cannot mount; exit 1; fi; touch /tmp/ready; exec sleep infinity`;
  const container = {
    name: "files",
    image: shellImage,
    command: ["sh", "-c", script],
    readinessProbe: { exec: { command: ["test", "-e", "/tmp/ready"] }, periodSeconds: 3 },
    volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}`, readOnly: true })),
  };
  const pod = { terminationGracePeriodSeconds: 1, ...placement, volumes, containers: [container] };
  const template = { metadata: { labels }, spec: pod };
  const spec = { replicas, selector: { matchLabels: labels }, template };
  await kubectl("apply -f -", [
    { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "files" }, spec },
  ]);
  await kubectl("rollout status deployment/files --timeout 3m");
  return () => kubectl("delete deployment/files");
}

/** The container runtime does not start, so neither do etcd and the kubelet. The Talos API responds. */
export const containerRuntime: BadRelease = async ({ nodes }) => {
  const file = join(nodes.directory, `root-${badVersion}`, "etc/cri/containerd.toml");
  // The file is a hard link into the build cache.
  await rename(file, `${file}.working`);
  await writeFile(file, "version = [\n");
  return () => rename(`${file}.working`, file);
};
