import { optional } from "../error-entry";

const again = "run pulumi up again: it skips what is done.";

// A node that fell back is not upgraded again automatically: it has only one working boot slot left.
const retryAdvice = (node: string, image: string): string =>
  image === ""
    ? `Then ${again}`
    : `It is not upgraded again until you request another image, or add "retry-fallback:${node}" to allow.`;

export const rebootErrors = {
  LEADER_NOT_HANDED_OFF: {
    title: "The etcd leader did not transfer its leadership.",
    why: ({ node = "", reason = "" }) =>
      `${node} must not reboot while it is the etcd leader; ${reason}.`,
    next: ({ node = "<node>" }) =>
      `Check the members with: talosctl etcd status -n <control-plane node>. Try: talosctl etcd forfeit-leadership -n ${node}. When another member is the leader, ${again}`,
  },
  STAGED_CONFIGURATION_REJECTED: {
    title: "A node's reboot would activate an invalid machine configuration.",
    why: ({ node = "", reason = "" }) =>
      `The target's talosctl rejects the configuration that is staged on ${node}: ${reason}.`,
    next: ({ node = "<node>" }) =>
      `Stage a corrected one: talosctl apply-config -n ${node} --mode=staged --file <file>. Then ${again}`,
  },
  NODE_NOT_UPGRADED: {
    title: "A node did not upgrade.",
    why: ({ node = "", to = "", image = "", outcome = "" }) =>
      `${node} has not rebooted${image && ` into Talos ${to} (${image})`}; ${outcome}.`,
    next: ({ node = "the node" }) =>
      `Check with: talosctl dmesg -n ${node}. Fix the cause, then ${again}`,
  },
  NODE_BUSY: {
    title: "Another operation is in progress on a node.",
    why: ({ node = "", outcome = "", tries = 0 }) =>
      `${node} refused the upgrade ${tries} times; ${outcome}.`,
    next: ({ node = "<node>" }) =>
      `Find the operation with: talosctl events -n ${node}, talosctl etcd members -n <control-plane node>. When it has finished, ${again}`,
  },
  NODE_FELL_BACK: {
    title: "A node fell back to its previous Talos installation.",
    why: ({
      node = "",
      runs = "",
      to = "",
      image = "",
      cause = optional(),
      outcome = optional(),
    }) =>
      cause === "install"
        ? `The installer failed on ${node}, or a step before it, so the node has rebooted into Talos ${runs} instead of ${image}; ${outcome}.`
        : `${node} has rebooted and runs Talos ${runs} from its previous boot slot, not ${image} with Talos ${to}: the new installation did not boot.`,
    next: ({ node = "<node>", image = "the image", cause = optional() }) =>
      cause === "install"
        ? `The reboot has cleared the installer's log. A common cause is a full boot partition (boot-partition-small in the preview). Check its size: talosctl -n ${node} get discoveredvolumes. ${retryAdvice(node, image)}`
        : `Find out why the new installation does not boot: check the console, talosctl -n ${node} dmesg, talosctl -n ${node} get metakeys. ${retryAdvice(node, image)}`,
  },
  NODE_CAME_BACK_DIFFERENT: {
    title: "A node booted a different image than the one requested.",
    why: ({ node = "", to = "", found = "" }) =>
      `${node} has rebooted and runs Talos ${to}, but ${found}.`,
    next: ({ node = "<node>", image = "the image" }) =>
      `Check with: talosctl -n ${node} get extensions. Check what the factory or the registry serves for ${image}. ${retryAdvice(node, image)}`,
  },
  NODE_IN_MAINTENANCE: {
    title: "A node came back without its machine configuration.",
    why: ({ node = "", reason = "" }) =>
      `${node} has rebooted and waits for a configuration; ${reason}.`,
    next: ({ node = "<node>", image = "the image" }) =>
      `Check with: talosctl -n ${node} get volumestatus --insecure. Restore its STATE partition, or apply its configuration again with talosctl apply-config --insecure. ${retryAdvice(node, image)}`,
  },
  NODE_RENAMED: {
    title: "A node came back from its upgrade with a different hostname.",
    why: ({ node = "", name = "", to = "" }) =>
      `${node} runs Talos ${to} and is now named ${name}. This can happen when the machine configuration sets no hostname, so other nodes may be renamed too.`,
    next: ({ node = "<node>", name = "the new name" }) =>
      `Set the hostname of every node in its machine configuration (HostnameConfig, before Talos 1.12 machine.network.hostname). If this node keeps the name ${name}, run kubectl delete node ${node}. If it gets its old name back, delete ${name} instead. Then ${again}`,
  },
  NODE_NOT_BACK: {
    title: "A node did not come back from its upgrade in time.",
    why: ({ node = "", to = "", lastAnswer = "" }) =>
      `Waited for ${node} to boot Talos ${to}: ${lastAnswer}.`,
    next: ({ node = "<node>", image = "the image" }) =>
      `Check the console of ${node} and get it running again. Once it is reachable, find the cause: talosctl -n ${node} dmesg. ${retryAdvice(node, image)}`,
  },
};

const notRecovered = {
  why: ({ missing = "", after = "" }) =>
    `Waited ${after} for pods and resources to recover. Still missing: ${missing}.`,
  next: ({
    node = "<node>",
    cordoned = optional(),
    action = optional(),
    recovering = optional(),
    longer = optional(),
    ignorePods = optional(),
    ignoreHealth = optional(),
    ignoreResources = optional(),
  }) => {
    if (cordoned !== "") {
      return `${cordoned} was already cordoned before the run, so no pod can be scheduled there. If these pods can run nowhere else, run kubectl uncordon ${cordoned}, then ${again}`;
    }
    return [
      action === ""
        ? `Find the cause (kubectl describe) and fix it, then ${again}`
        : `${action} Then ${again}`,
      longer !== "" && `If it is still recovering, wait longer (${longer}).`,
      ignorePods !== "" &&
        `If those pods fail regardless of the upgrade, ignore them (${ignorePods}).`,
      ignoreHealth !== "" && `If that status is harmless, exempt the resource (${ignoreHealth}).`,
      ignoreResources !== "" &&
        `If those quantities vary on their own, ignore them (${ignoreResources}).`,
      // What is still recovering is not gone, and without the baseline its siblings would be taken down next.
      node !== "" &&
        recovering === "" &&
        `If something is gone permanently, clear the workload baseline: kubectl annotate node ${node} talos-upgrade.pulumi.com/belongings-`,
    ]
      .filter((sentence) => sentence !== false)
      .join(" ");
  },
};

/** Errors of the rolling upgrade, other than the reboot errors above and the drain errors in run-errors.ts. */
export const rollErrors = {
  DRAIN_HAS_MANY_BUDGETS: {
    title: "A pod is covered by more than one PodDisruptionBudget and cannot be evicted.",
    why: ({ node = "", pod = "", pdbs = "" }) =>
      `Pod ${pod} on ${node} is covered by ${pdbs}. The Eviction API always returns an internal error for such a pod.`,
    next: ({ pdbs = "the PDBs" }) =>
      `Narrow the selectors of ${pdbs} until only one covers the pod, or add "force-drain" to allow to delete such pods, then ${again}`,
  },
  DRAIN_OVERRULED: {
    title: "A node was uncordoned or locked during its drain.",
    why: ({ node = "", reason = "" }) =>
      `${node}: ${reason} while its pods were being evicted. The node stays up.`,
    next: ({ node = "<node>" }) =>
      `Find out who did it and why: kubectl describe node ${node}. When the node may reboot, ${again}`,
  },
  NODE_HAS_LESS: {
    title: "Pods or resources did not recover after a node's upgrade.",
    ...notRecovered,
  },
  LAST_REPLICA_NOT_BACK: {
    title: "A workload has no ready replica since its node was drained.",
    ...notRecovered,
  },
  SOAK_FAILED: {
    title: "Something became unready during the soak period.",
    ...notRecovered,
  },
  CLUSTER_KEEPS_CHANGING: {
    title: "New nodes that need the upgrade keep joining the cluster.",
    why: ({ times = 0, nodes = "" }) =>
      `The plan grew ${times} times during this run, most recently by ${nodes}.`,
    next: () =>
      "Create new nodes with the requested Talos version and image, or pause adding nodes, then run pulumi up again.",
  },
};
