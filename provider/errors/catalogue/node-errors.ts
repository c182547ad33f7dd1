import type { ErrorEntry, ErrorValues } from "../error-entry";

const again = "run pulumi up again: it skips what is done.";

// A node that fell back is not written to again: its last good slot is all it has.
const clear = ({ node = "<node>" }: ErrorValues): string =>
  `It is not upgraded again until you request another image, or add "retry-fallback:${node}" to allow.`;

export const rebootErrors = {
  LEADER_NOT_HANDED_OFF: {
    title: "The etcd leader did not hand off its leadership.",
    why: ({ node = "the node", reason = "it still leads" }) =>
      `${node} must not reboot while it leads etcd; ${reason}.`,
    next: ({ node = "<node>" }) =>
      `Check the members with: talosctl etcd status -n <control-plane node>. Try: talosctl etcd forfeit-leadership -n ${node}. When another member leads, ${again}`,
    blame: "cluster",
  },
  NODE_NOT_UPGRADED: {
    title: "A node did not upgrade.",
    why: ({ node = "the node", to = "", image = "the image", outcome = "" }) =>
      `${node} has not rebooted into Talos ${to} (${image}); ${outcome}.`,
    next: ({ node = "the node" }) =>
      `Check with: talosctl dmesg -n ${node}. Repair the cause, then ${again}`,
    blame: "cluster",
  },
  NODE_BUSY: {
    title: "Someone else is changing a node.",
    why: ({ node = "the node", outcome = "", tries = "all" }) =>
      `${node} refused the upgrade ${tries} times; ${outcome}.`,
    next: ({ node = "<node>" }) =>
      `See who it is: talosctl events -n ${node}, talosctl etcd members -n <control-plane node>. When that has ended, ${again}`,
    blame: "cluster",
  },
  NODE_FELL_BACK: {
    title: "A node came back on its old system.",
    why: ({ node = "the node", runs = "", to = "", image = "its image" }) =>
      `${node} has rebooted and runs Talos ${runs} from its old slot, not ${image} with Talos ${to}: the new system did not boot.`,
    next: (values) =>
      `See why the new system does not boot: look at its console, talosctl -n ${values["node"] ?? "<node>"} dmesg, talosctl -n ${values["node"] ?? "<node>"} get metakeys. ${clear(values)}`,
    blame: "cluster",
  },
  NODE_CAME_BACK_DIFFERENT: {
    title: "A node came back with a different image than it was given.",
    why: ({ node = "the node", to = "", found = "another image" }) =>
      `${node} has rebooted and runs Talos ${to}, but ${found}.`,
    next: (values) =>
      `Check with: talosctl -n ${values["node"] ?? "<node>"} get extensions. Check what the factory or the registry delivers for ${values["image"] ?? "the image"}. ${clear(values)}`,
    blame: "cluster",
  },
  NODE_IN_MAINTENANCE: {
    title: "A node came back without its machine configuration.",
    why: ({ node = "the node", reason = "it is in maintenance mode" }) =>
      `${node} has rebooted and waits for a configuration; ${reason}.`,
    next: (values) =>
      `Check with: talosctl -n ${values["node"] ?? "<node>"} get volumestatus --insecure. Bring its STATE partition back, or apply its configuration again with talosctl apply-config --insecure. ${clear(values)}`,
    blame: "cluster",
  },
  NODE_RENAMED: {
    title: "A node came back from its upgrade under another name.",
    why: ({ node = "The node", name = "another name", to = "" }) =>
      `${node} runs Talos ${to} and is called ${name} now, as happens where the machine configuration sets no name. Other nodes may lose theirs, too.`,
    next: ({ node = "<node>", name = "the new name" }) =>
      `Set the name of every node in its machine configuration (HostnameConfig, before Talos 1.12 machine.network.hostname). If this one stays ${name}, type kubectl delete node ${node}. If it gets its old name back, delete ${name} instead. Then ${again}`,
    blame: "cluster",
  },
  NODE_NOT_BACK: {
    title: "A node did not come back from its upgrade in time.",
    why: ({ node = "the node", to = "", lastAnswer = "it does not answer" }) =>
      `Waited for ${node} to boot Talos ${to}: ${lastAnswer}.`,
    next: (values) =>
      `Look at the console of ${values["node"] ?? "the node"} and bring it back. Once it answers, see why: talosctl -n ${values["node"] ?? "<node>"} dmesg. ${clear(values)}`,
    blame: "cluster",
  },
} as const satisfies Record<string, ErrorEntry>;

const less = {
  why: ({ missing = "something that was ready", after = "until the timeout" }) =>
    `Waited ${after} for pods and resources to recover. Still missing: ${missing}.`,
  next: ({ node = "<node>", cordoned, ignorePods, ignoreResources }) => {
    if (cordoned !== undefined) {
      return `Someone had cordoned ${cordoned} before the run, so no pod can start there. If these can run nowhere else, type kubectl uncordon ${cordoned}, then ${again}`;
    }
    return [
      `Find the cause (kubectl describe) and fix it, then ${again}`,
      ignorePods !== undefined && `If those pods were broken anyway, ignore them (${ignorePods}).`,
      ignoreResources !== undefined &&
        `If those amounts change by themselves, ignore them (${ignoreResources}).`,
      node !== "" &&
        `If something is gone for good, accept that: kubectl annotate node ${node} talos-upgrade.pulumi.com/belongings-`,
    ]
      .filter((sentence) => sentence !== false)
      .join(" ");
  },
  blame: "cluster",
} as const satisfies Omit<ErrorEntry, "title">;

/** What stops the roll over the nodes, beside the drain itself and the reboot. */
export const rollErrors = {
  DRAIN_HAS_MANY_BUDGETS: {
    title: "More than one disruption budget guards a pod, so Kubernetes does not evict it.",
    why: ({ node = "the node", pod = "a pod", budgets = "several budgets" }) =>
      `Pod ${pod} on ${node} is guarded by ${budgets}. For such a pod the eviction API always answers with an internal error.`,
    next: ({ budgets = "the budgets" }) =>
      `Narrow the selectors of ${budgets} until only one guards the pod, or add "force-drain" to allow to delete such pods, then ${again}`,
    blame: "cluster",
  },
  DRAIN_OVERRULED: {
    title: "Someone uncordoned or locked a node during its drain.",
    why: ({ node = "the node", reason = "it was uncordoned" }) =>
      `${node}: ${reason} while its pods were leaving. The node stays up.`,
    next: ({ node = "<node>" }) =>
      `Find out who did it and why: kubectl describe node ${node}. When the node may reboot, ${again}`,
    blame: "operator",
  },
  NODE_HAS_LESS: { title: "Pods or resources did not recover after a node's upgrade.", ...less },
  LAST_REPLICA_NOT_BACK: {
    title: "A workload has no ready replica since its node was drained.",
    ...less,
  },
  SOAK_FAILED: {
    title: "Something stopped being ready while upgraded nodes were watched.",
    ...less,
  },
  CLUSTER_KEEPS_CHANGING: {
    title: "New nodes that need the upgrade keep joining the cluster.",
    why: ({ times = 0, nodes = "nodes" }) =>
      `The plan grew ${times} times during this run, most recently by ${nodes}.`,
    next: () =>
      "Create new nodes with the requested Talos version and image, or create none for a while, then run pulumi up again.",
    blame: "cluster",
  },
} as const satisfies Record<string, ErrorEntry>;
