import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { execa } from "execa";
import { nodeNames } from "../../bench/requests/services";
import type { ApplicationCluster } from "./install-database";
import { shellImage } from "./defaults";

export const badVersion = "1.13.4";

/** Makes `badVersion` faulty. The result undoes that. */
export type BadRelease = (cluster: ApplicationCluster) => Promise<() => Promise<unknown>>;

/** The nodes that have last booted `badVersion`, according to the host. */
export async function nodesOnBadVersion(directory: string): Promise<readonly string[]> {
  const slot = (node: string) => readFile(join(directory, "nodes", node, "slots/booted"), "utf8");
  const versions = await Promise.all(nodeNames.map(slot));
  return nodeNames.filter((_, index) => versions[index]?.trim() === badVersion);
}

/** Pod traffic to and from other nodes is dropped. The node and its pods are ready. */
export const podNetwork: BadRelease = ({ nodes }) =>
  dropPackets(
    nodes.directory,
    `table ip overlay {
      chain in { type filter hook prerouting priority -300; iifname "eth0" ip daddr 10.244.0.0/16 drop; }
      chain out { type filter hook postrouting priority 300; oifname "eth0" ip daddr 10.244.0.0/16 drop; }
    }`,
  );

/** The UDP packets that the node's pods send to a Service are lost, as with a wrong checksum. TCP works. */
export const losesDns: BadRelease = ({ nodes }) =>
  dropPackets(
    nodes.directory,
    `table ip dns {
      chain in { type filter hook prerouting priority -300; iifname "cni0" ip daddr 10.96.0.0/12 meta l4proto udp drop; }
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

/** Adds the nftables rules to each node whenever it boots `badVersion`. A reboot removes them. */
async function dropPackets(directory: string, rules: string): ReturnType<BadRelease> {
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
      const affected = await nodesOnBadVersion(directory);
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

const labels = { app: "files" };
const script = `if grep -q v${badVersion} /release; then echo cannot mount; exit 1; fi; touch /tmp/ready; exec sleep infinity`;
const container = {
  name: "files",
  image: shellImage,
  command: ["sh", "-c", script],
  readinessProbe: { exec: { command: ["test", "-e", "/tmp/ready"] }, periodSeconds: 3 },
  volumeMounts: [{ name: "release", mountPath: "/release", readOnly: true }],
};

/** An application cannot start. An upgraded node looks healthy until a later drain moves a replica there. */
export const movedPods: BadRelease = async ({ upgrades }) => {
  // Pod Security admits a hostPath there.
  const kubectl = await upgrades.inNamespace("kube-system");
  const volumes = [{ name: "release", hostPath: { path: "/etc/os-release" } }];
  const pod = { terminationGracePeriodSeconds: 1, volumes, containers: [container] };
  const template = { metadata: { labels }, spec: pod };
  const spec = { replicas: 3, selector: { matchLabels: labels }, template };
  await kubectl("apply -f -", [
    { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "files" }, spec },
  ]);
  await kubectl("rollout status deployment/files --timeout 3m");
  return () => kubectl("delete deployment/files");
};

/** The container runtime does not start, so neither do etcd and the kubelet. The Talos API responds. */
export const containerRuntime: BadRelease = async ({ nodes }) => {
  const file = join(nodes.directory, `root-${badVersion}`, "etc/cri/containerd.toml");
  // The file is a hard link into the build cache.
  await rename(file, `${file}.working`);
  await writeFile(file, "version = [\n");
  return () => rename(`${file}.working`, file);
};
