import type { ErrorEntry } from "../error-entry";

/** What to do about the words with which TLS or a server turned us away. */
function remedyOf(reason: string, isKubernetes: boolean): string {
  const file = isKubernetes ? "kubeconfig" : "talosconfig";
  const another = isKubernetes
    ? "Get a new one: talosctl kubeconfig -n <control-plane node>."
    : "Use the talosconfig of this cluster, or make a new one with a talosconfig that still works: talosctl config new new-talosconfig --roles os:admin -n <control-plane node>.";
  if (/expired|not yet valid/i.test(reason))
    return `A certificate is out of date, or a clock is wrong: compare date on this machine with talosctl time -n <node>. If both are right, the ${file} is too old. ${another}`;
  if (/altnames/i.test(reason))
    return "The certificate of the server does not name this address: use an endpoint that it names, or add the address to machine.certSANs.";
  if (/not authorized|forbidden|\b403\b/i.test(reason))
    return `The ${file} lacks a role. ${another}`;
  if (/signature|issuer|self.signed|authority|verify/i.test(reason))
    return `The server belongs to another cluster than the ${file}, or the cluster was built anew or got a new authority. ${another}`;
  return `The ${file} is of another cluster, has expired, or is older than the cluster's authority. ${another}`;
}

export const observeErrors = {
  CLUSTER_UNREACHABLE: {
    title: "The cluster cannot be reached.",
    why: ({ api = "Talos API", reason = "it does not answer", run = "" }) =>
      `The ${api}: ${reason}.${run === "" ? "" : ` ${run}`}`,
    next: ({ api = "", reason = "", remedy = "" }) => {
      if (remedy !== "") return String(remedy);
      if (/\bthe proxy \S+:\/\//.test(String(reason)))
        return "Start the proxy or correct its address. If this machine reaches the cluster without it, name the cluster's addresses in NO_PROXY.";
      if (api !== "Kubernetes API")
        return "If someone is upgrading the only control-plane node, wait until it has booted. Otherwise try: talosctl version -n <node>, with the same talosconfig. Check its endpoints and the network from this machine, then run pulumi up again.";
      // The words of Node.js for a name that does not resolve.
      if (/getaddrinfo|ENOTFOUND|EAI_AGAIN/.test(String(reason)))
        return "This machine cannot resolve the name of the Kubernetes API; perhaps only the nodes can. Add the name to the hosts file of this machine, or set kubeconfigPath to a kubeconfig whose server is an address of the control plane.";
      return "If someone is upgrading the only control-plane node, wait until it has booted. Otherwise try: kubectl get nodes, with the same kubeconfig. If this machine reaches the Kubernetes API at another address, set kubeconfigPath to a kubeconfig with that address.";
    },
    blame: "cluster",
  },
  ACCESS_REJECTED: {
    title: "The cluster answers, but rejects this access.",
    why: ({ api = "Talos API", reason = "it does not accept the certificate" }) =>
      `The ${api}: ${reason}.`,
    next: ({ api = "", reason = "" }) =>
      `Waiting does not help. ${remedyOf(String(reason), api === "Kubernetes API")} Then run pulumi up again.`,
    blame: "operator",
  },
  INSTALLER_CUSTOM_BUILD: {
    title: "A node runs a custom build of Talos and would get an official image.",
    why: ({ node = "A node", runs = "a version with a suffix" }) =>
      `${node} runs ${runs}. An official image may lack the kernel or overlay that it needs to boot.`,
    next: ({
      custom = "pulumi config set installerImage '<registry>/<repository>'",
      patch = "",
      official = "set installerImage to the official image",
      skip = "leave it out of nodes",
    }) =>
      `If all nodes run this build, name its installer: ${custom}.${patch === "" ? "" : ` To name it for this node only: ${patch}.`} To upgrade only Talos on the other nodes: ${skip}. If the official image supports all your machines: ${official}`,
    blame: "operator",
  },
  ETCD_WITHOUT_LEADER: {
    title: "etcd has no leader, so Kubernetes does not answer.",
    why: ({ states = "no member knows a leader", run = "" }) =>
      `${states}.${run === "" ? "" : ` ${run}`}`,
    next: ({ backup = "" }) =>
      `If a control-plane node is booting, wait some minutes. Bring back those that are down: once more than half of the members run, etcd goes on by itself. Only if so many are lost for good, restore etcd from a backup${backup === "" ? ": find the newest with pulumi-talos-upgrade list-backups <folder or bucket>, then type pulumi-talos-upgrade restore-help <its snapshot>" : ` (this is the newest in backup.directory): pulumi-talos-upgrade restore-help ${backup}`}`,
    blame: "cluster",
  },
  CLUSTER_EMPTY: {
    title: "Cannot read any node of the cluster.",
    why: ({ reasons = "neither Talos nor Kubernetes knows a node", run = "" }) =>
      `${reasons}.${run === "" ? "" : ` ${run}`}`,
    next: () =>
      "If an upgrade is rebooting the only node, wait for it. Otherwise try: talosctl get members -n <control-plane node>, and kubectl get nodes -o wide.",
    blame: "cluster",
  },
  NODE_UNKNOWN: {
    title: "The argument nodes names a node that is not in the cluster.",
    why: ({ strangers = "a name", known = "none" }) =>
      `Neither Talos nor Kubernetes knows ${strangers}. They know ${known}.`,
    next: () => "Correct the argument nodes, or leave it out to upgrade every node.",
    blame: "operator",
  },
  CLUSTER_WITHOUT_KUBERNETES: {
    title: "This Talos cluster does not run Kubernetes.",
    why: () =>
      "Its machine configuration has no Kubernetes CA. An upgrade needs the Kubernetes API for its Lease, drains and health checks.",
    next: () =>
      "Upgrade the nodes one at a time: talosctl upgrade -n <node> --image <installer>. If you meant another cluster, check the context of the talosconfig.",
    blame: "operator",
  },
  CLUSTER_MISMATCH: {
    title: "The talosconfig and the kubeconfig belong to different clusters.",
    why: ({ difference = "their identities differ" }) => `${difference}.`,
    next: () =>
      "Set the kubeconfig of the talosconfig's cluster, or leave kubeconfig out: Talos provides the right one.",
    blame: "operator",
  },
  CLUSTER_CHANGED: {
    title: "This is not the cluster in the Pulumi state.",
    why: ({ stored = "another", live = "this one" }) =>
      `The cluster in the state has kube-system UID ${stored}; the live cluster has ${live}.`,
    next: () =>
      'Set the talosconfig of the cluster in the state. If you rebuilt the cluster on purpose, add "cluster-changed" to allow.',
    blame: "operator",
  },
} as const satisfies Record<string, ErrorEntry>;
