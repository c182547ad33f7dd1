import { clusterCommand, shellCommand } from "../shell-commands";
import { addToAllow, cliCommand, configSetCommand, placeholder, pulumiUp } from "../commands";
import { type Message, msg } from "../message";
import { optional, optionalMessage } from "../error-entry";
import { newTalosconfig } from "./credential-advice";
import { namesProxy } from "../proxy-name";

/** Advice for a TLS or authorization failure, chosen by its message. */
function accessAdvice(reason: string, isKubernetes: boolean): Message {
  const file = isKubernetes ? "kubeconfig" : "talosconfig";
  const another = isKubernetes
    ? msg`Get a new one: ${clusterCommand`talosctl kubeconfig -n <control-plane node>`}.`
    : msg`Use the talosconfig of this cluster, or create a new one with a talosconfig that still works: ${shellCommand`talosctl config new ${newTalosconfig} --roles os:admin -n <control-plane node>`}.`;
  if (/expired|not yet valid/i.test(reason))
    return msg`A certificate is outside its validity period, or a clock is wrong: compare the date on this machine with that of a node: ${clusterCommand`talosctl time -n <node>`}. If both are correct, the ${file} has expired. ${another}`;
  if (/altnames/i.test(reason))
    return "The server's certificate is not valid for this address: use an endpoint that it lists, or add the address to machine.certSANs.";
  if (/not authorized|forbidden|\b403\b/i.test(reason))
    return msg`The ${file} lacks a role. ${another}`;
  if (/signature|issuer|self.signed|authority|verify/i.test(reason))
    return msg`The server belongs to a different cluster than the ${file}, or the cluster was rebuilt or its CA was rotated. ${another}`;
  return msg`The ${file} belongs to another cluster, has expired, or predates a CA rotation. ${another}`;
}

export const observeErrors = {
  CLUSTER_UNREACHABLE: {
    title: "The cluster cannot be reached.",
    why: ({ api = "", reason = "", run = optional() }) =>
      `The ${api}: ${reason}.${run === "" ? "" : ` ${run}`}`,
    next: ({ api = "", reason = "", remedy = optionalMessage() }) => {
      if (remedy !== "") return remedy;
      if (namesProxy(reason))
        return "Start the proxy or correct its address. If this machine can reach the cluster without it, add the cluster's addresses to NO_PROXY.";
      if (api !== "Kubernetes API")
        return msg`If the only control-plane node is being upgraded, wait until it has booted. Otherwise try: ${clusterCommand`talosctl version -n <node>`}. Check the talosconfig's endpoints and the network from this machine, then run ${pulumiUp}.`;
      // How Node.js reports a failed DNS lookup.
      if (/getaddrinfo|ENOTFOUND|EAI_AGAIN/.test(reason))
        return "This machine cannot resolve the name of the Kubernetes API; perhaps only the nodes can. Add the name to the hosts file of this machine, or set kubeconfigPath to a kubeconfig whose server is an address of the control plane.";
      return msg`If the only control-plane node is being upgraded, wait until it has booted. Otherwise try: ${clusterCommand`kubectl get nodes`}. If this machine reaches the Kubernetes API at another address, set kubeconfigPath to a kubeconfig with that address.`;
    },
  },
  ACCESS_REJECTED: {
    title: "The cluster is reachable, but rejected the credentials.",
    why: ({ api = "", reason = "" }) => `The ${api}: ${reason}.`,
    next: ({ api = "", reason = "" }) =>
      msg`Retrying will not help. ${accessAdvice(reason, api === "Kubernetes API")} Then run ${pulumiUp}.`,
  },
  INSTALLER_CUSTOM_BUILD: {
    title: "A node runs a custom build of Talos and would get an official image.",
    why: ({ node = "", runs = "" }) =>
      `${node} runs ${runs}. An official image may lack the kernel or overlay that it needs to boot.`,
    next: ({
      custom = configSetCommand("installerImage", "<registry>/<repository>"),
      patch = msg``,
      official = msg`set installerImage to the official image`,
      skip = msg`omit it from nodes`,
    }) =>
      msg`If all nodes run this build, set its installer: ${custom}.${patch === "" ? "" : msg` To set it for this node only: ${patch}.`} To upgrade only Talos on the other nodes: ${skip}. If the official image supports all your machines: ${official}`,
  },
  ETCD_WITHOUT_LEADER: {
    title: "etcd has lost its data or its quorum, so the Kubernetes API is unavailable.",
    why: ({ states = "", run = optional() }) => `${states}.${run === "" ? "" : ` ${run}`}`,
    next: ({ backup = optional(), takenAt = optional(), unread = optional() }) =>
      msg`If a control-plane node is booting, wait a few minutes. Start those that are down: etcd recovers on its own once more than half of its members are running. etcd that stays in state Preparing has no data. For other states, see: ${clusterCommand`talosctl logs etcd -n <node>`}. ${unread === "" ? "" : `${unread}. The newest backup may be there. `}Only if the data or the quorum is lost permanently, restore etcd from ${backup === "" ? msg`a backup. Find it with: ${cliCommand("list-backups")}. Then run: ${cliCommand("restore-help", { words: [placeholder("its snapshot")] })}` : msg`the newest backup that was found, taken ${takenAt}: ${cliCommand("restore-help", { words: [backup] })}`}`,
  },
  CLUSTER_EMPTY: {
    title: "Cannot read any node of the cluster.",
    why: ({ reasons = "", run = optional() }) => `${reasons}.${run === "" ? "" : ` ${run}`}`,
    next: () =>
      msg`If an upgrade is rebooting the only node, wait for it. Otherwise try: ${clusterCommand`talosctl get members -n <control-plane node>`}. Also see: ${clusterCommand`kubectl get nodes -o wide`}.`,
  },
  NODE_UNKNOWN: {
    title: "The nodes argument lists a node that is not in the cluster.",
    why: ({ strangers = "", known = "" }) =>
      `${strangers}: not found in Talos or Kubernetes. Known nodes: ${known}.`,
    next: () => "Correct the nodes argument, or omit it to upgrade every node.",
  },
  CLUSTER_WITHOUT_KUBERNETES: {
    title: "This Talos cluster does not run Kubernetes.",
    why: () =>
      "Its machine configuration has no Kubernetes CA. An upgrade needs the Kubernetes API for its Lease, drains and health checks.",
    next: () =>
      msg`Upgrade the nodes one at a time: ${clusterCommand`talosctl upgrade -n <node> --image <installer>`}. If you meant another cluster, check the context of the talosconfig.`,
  },
  CLUSTER_MISMATCH: {
    title: "The talosconfig and the kubeconfig belong to different clusters.",
    why: ({ difference = "" }) => `${difference}.`,
    next: () =>
      "Set the kubeconfig of the talosconfig's cluster, or omit kubeconfig to get the right one from Talos.",
  },
  CLUSTER_CHANGED: {
    title: "This is not the cluster in the Pulumi state.",
    why: ({ stored = "", live = "" }) =>
      `The cluster in the state has kube-system UID ${stored}; the live cluster has ${live}.`,
    next: () =>
      msg`Set the talosconfig of the cluster in the state. If you rebuilt the cluster on purpose, ${addToAllow("cluster-changed")}.`,
  },
};
