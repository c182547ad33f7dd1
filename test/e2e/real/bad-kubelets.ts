import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { execa } from "execa";
import type { Kubectl } from "./checked-upgrades";

/** The nftables match of the pod addresses that a node's kubelet cannot probe. */
export type KubeletFault = (kubectl: Kubectl, node: string) => Promise<string>;

/** The applications' readiness probes fail, so running pods leave their Services. The node is Ready. */
export const failingProbes: KubeletFault = () => Promise.resolve("ip daddr 10.244.0.0/16");

/** The pods that the kubelet starts never become ready. Those that already run are not affected. */
export const failingNewPods: KubeletFault = async (kubectl, node) => {
  const selection = `--all-namespaces --field-selector spec.nodeName=${node}`;
  const running = await kubectl(`get pods ${selection} --output jsonpath={.items[*].status.podIP}`);
  const addresses = new Set(running.trim().split(/\s+/));
  return `ip daddr 10.244.0.0/16 ip daddr != { ${[...addresses].join(", ")} }`;
};

/** By node name, without the leading `v`. */
export async function readKubelets(kubectl: Kubectl): Promise<ReadonlyMap<string, string>> {
  const columns = "custom-columns=:.metadata.name,:.status.nodeInfo.kubeletVersion";
  const rows = await kubectl(`get nodes --no-headers --request-timeout 3s --output ${columns}`);
  return new Map(
    [...rows.matchAll(/^(\S+) +v(\S+)/gm)].map(([, node = "", version = ""]) => [node, version]),
  );
}

interface BadKubelet {
  /** Of the nodes. */
  readonly directory: string;
  readonly talosVersion: string;
  readonly version: string;
  readonly fault: KubeletFault;
  /** The only node with the fault. Default: all. */
  readonly only?: string;
}

/** Keeps the fault on each node whose kubelet reports the version. The result ends that, and says how long each node had it. */
export async function breakKubelets(
  kubectl: Kubectl,
  { directory, talosVersion, version, fault, only }: BadKubelet,
): Promise<() => Promise<ReadonlyMap<string, number>>> {
  const name = (await readFile(join(directory, "name"), "utf8")).trim();
  const root = join(directory, `root-${talosVersion}`);
  const nft = (node: string, command: string) =>
    execa("ip", ["netns", "exec", `${name}-${node}`, "chroot", root, "/usr/sbin/nft", command]);
  const brokenSince = new Map<string, number>();
  const durations = new Map<string, number>();
  const repair = async (node: string): Promise<void> => {
    // A reboot may have removed the table already.
    await nft(node, "add table ip kubelet; delete table ip kubelet");
    durations.set(node, Date.now() - (brokenSince.get(node) ?? NaN));
    brokenSince.delete(node);
  };
  const update = async (): Promise<void> => {
    // The API server restarts during the upgrade.
    for (const [node, runs] of await readKubelets(kubectl).catch(() => [])) {
      if (node !== (only ?? node)) continue;
      if (runs !== version && brokenSince.has(node)) await repair(node);
      // A reboot removes the table, but does not cure a kubelet.
      if (runs !== version || (await nft(node, "list tables")).stdout.includes("ip kubelet"))
        continue;
      const rule = `oifname != "eth0" ${await fault(kubectl, node)} tcp dport 8080 reject with tcp reset`;
      await nft(
        node,
        `table ip kubelet { chain out { type filter hook output priority 0; ${rule}; }; }`,
      );
      brokenSince.set(node, brokenSince.get(node) ?? Date.now());
    }
  };
  const ended = new AbortController();
  const watch = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      await update().catch(console.error);
      await setTimeout(2_000);
    }
  };
  const watching = watch();
  return async () => {
    ended.abort();
    await watching;
    for (const node of [...brokenSince.keys()]) await repair(node);
    return durations;
  };
}
