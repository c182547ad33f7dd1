import { clusterCommand, shellCommand } from "../shell-commands";
import {
  addToAllow,
  allowCommand,
  configSetCommand,
  nodeFlag,
  pulumiPreview,
  pulumiUp,
  explainAllow,
} from "../commands";
import { joinMessages, type Message, msg } from "../message";
import { optional, optionalMessage } from "../error-entry";
import { acceptAdvice } from "./accept-advice";

const again = msg`run the update again, which skips what is done: ${pulumiUp}.`;

// A node that fell back is not upgraded again automatically: it has only one working boot slot left.
const retryAdvice = (node: string, image: string): Message =>
  image === ""
    ? msg`Then ${again}`
    : msg`It is not upgraded again until you request another image, or ${addToAllow(`retry-fallback:${node}`)}.`;

// Talos reverts the boot entry if kexec cannot load the new kernel (talos#14692), and some hardware hangs after kexec.
const powercycleAdvice = msg`If kexec is the cause, reboot all nodes through their firmware, which takes longer: ${configSetCommand("rebootMode", "powercycle")}.`;

/**
 * The boot menu and GRUB's own fallback leave the failed entry as the default, and an installer overwrites the other one
 * (v1.13.9 …/bootloader/grub/upgrade.go, …/bootloader/sdboot/sdboot.go). If Talos has reverted the entry itself, the
 * same command boots the failed one.
 */
export function bootMenuAdvice(target: Message): Message {
  return msg`Only if the old system was started from the boot menu, by you or by GRUB's own fallback: the next installation would delete it. First make it the default again, with one run of this command, which reboots the node:\n  ${clusterCommand`talosctl rollback ${target}`}`;
}

/** For a node that came back by itself. Talos has then usually reverted the entry, so the command is not offered. */
const bootMenuWarning =
  'If the old system was started from the boot menu, by you or by GRUB\'s own fallback, the next installation would delete it. Read "A node failed to upgrade" in docs/troubleshooting.md first.';

export const rebootErrors = {
  LEADER_NOT_HANDED_OFF: {
    title: "The etcd leader did not transfer its leadership.",
    why: ({ node = "", reason = "" }) =>
      `${node} must not reboot while it is the etcd leader; ${reason}.`,
    next: ({ node = "<node>" }) =>
      msg`Check the members with: ${clusterCommand`talosctl etcd status -n <control-plane node>`}. Try: ${clusterCommand`talosctl etcd forfeit-leadership ${nodeFlag(node)}`}. When another member is the leader, ${again}`,
  },
  STAGED_CONFIGURATION_REJECTED: {
    title: "A node's reboot would activate an invalid machine configuration.",
    why: ({ node = "", reason = msg`` }) => msg`It is staged on ${node}. ${reason}`,
    next: ({ node = "<node>" }) =>
      msg`Stage a corrected one: ${clusterCommand`talosctl apply-config ${nodeFlag(node)} --mode=staged --file <file>`}. Then ${again}`,
    accept: acceptAdvice,
  },
  STAGED_CONFIGURATION_CHANGED: {
    title: "A node's staged machine configuration has changed.",
    why: ({ node = "", change = optional() }) => {
      if (change === "discarded")
        return `An interrupted run has discarded the configuration that was staged on ${node}. This run cannot stage it again, because it cannot read that backup, or the active configuration has changed since.`;
      return change === "kubernetes"
        ? `The upgrade of Kubernetes on ${node} must stage a configuration again that this run's backup does not have.`
        : `The reboot of ${node} would activate a configuration that this run has not checked.`;
    },
    next: ({ change = optional(), read = optionalMessage() }) =>
      change === "discarded"
        ? msg`If you still want it, stage it again with the running Kubernetes versions. To print it: ${read}. The next pulumi up continues the upgrade.`
        : msg`Check it with ${pulumiPreview}. Then ${again}`,
  },
  INSTALLATION_PENDING: {
    title: "A node has not booted the image of an earlier installation.",
    why: ({ node = "", image = "", state = "", by = optional() }) =>
      `${by === "other" ? "Another client, such as talosctl upgrade," : "An unfinished run"} ${state === "complete" ? "has" : "may have"} installed ${image} on ${node}. Any reboot then starts that image, and a second installation would delete the running system.`,
    next: ({
      node = "<node>",
      address = "<address>",
      version = "<version>",
      state = "complete",
      plan = optional(),
    }) => {
      const request =
        plan === "finishes" ? "" : `request that image of Talos ${version} for ${node} again, and `;
      const finish = msg`To finish it, ${request}run an update, which reboots the node: ${pulumiUp}.`;
      const cancel = clusterCommand`talosctl rollback -n ${address}`;
      if (state === "complete")
        return msg`${finish} To cancel it, drain ${node}, and reboot it into the running system: ${cancel}`;
      // Without a new installation, a rollback boots the system that came before the running one. With one, a reboot
      // starts it. Not every Talos logs these words, so their absence shows neither (v1.13.0 and 4fb48dfa,
      // internal/app/lifecycle/lifecycle.go).
      return msg`${finish} To cancel it, drain ${node}, and check: ${clusterCommand`talosctl logs machined -n ${address}`}. If that shows "upgrade completed", or the console shows "upgrade via LifecycleService succeeded", run: ${cancel}. Otherwise either a rollback or a reboot may start the wrong system, so finish it, and downgrade afterwards.`;
    },
  },
  NODE_NOT_UPGRADED: {
    title: "A node did not upgrade.",
    why: ({ node = "", to = "", image = "", outcome = "" }) =>
      `${node} has not rebooted${image && ` into Talos ${to} (${image})`}; ${outcome}.`,
    next: ({ node = "the node" }) =>
      msg`Check with: ${clusterCommand`talosctl dmesg ${nodeFlag(node)}`}. Fix the cause, then ${again}`,
  },
  NODE_BUSY: {
    title: "Another operation is in progress on a node.",
    why: ({ node = "", outcome = "", tries = 0 }) =>
      `${node} refused the upgrade ${tries === 1 ? "once" : `${tries} times`}; ${outcome}.`,
    next: ({ node = "<node>" }) =>
      msg`Find the operation with: ${clusterCommand`talosctl events ${nodeFlag(node)}`}. Also see: ${clusterCommand`talosctl etcd members -n <control-plane node>`}. When it has finished, ${again}`,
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
    }) => {
      if (cause === "install")
        return `The installer failed on ${node}, or a step before it, so the node has rebooted into Talos ${runs} instead of ${image}; ${outcome}.`;
      // The boot of a rollback has no image.
      if (image === "")
        return `${node} has rebooted and runs Talos ${runs}, not ${to}: no boot slot has started that version.`;
      if (cause === "reverted")
        return `${node} booted ${image}, and has since returned to Talos ${runs} in its previous boot slot, as it does after talosctl rollback.`;
      return `${node} has rebooted and runs Talos ${runs} from its previous boot slot, not ${image} with Talos ${to}: the new installation did not boot.`;
    },
    next: ({ node = "<node>", image = "the image", cause = optional() }) => {
      if (cause === "install")
        return msg`The reboot has cleared the installer's log. A common cause is a full boot partition (boot-partition-small in the preview). Check its size: ${clusterCommand`talosctl get discoveredvolumes ${nodeFlag(node)}`}. ${retryAdvice(node, image)}`;
      if (cause === "reverted")
        return msg`Find out what failed on the new system. ${retryAdvice(node, image)}\n${bootMenuWarning}`;
      return msg`Find out why the new installation does not boot: check the console, and the log of the earlier boot: ${clusterCommand`talosctl read /var/log/machined.log ${nodeFlag(node)}`}. ${powercycleAdvice} ${retryAdvice(node, image)}\n${bootMenuWarning}`;
    },
  },
  NODE_CAME_BACK_DIFFERENT: {
    title: "A node booted a different image than the one requested.",
    why: ({ node = "", to = "", found = "" }) =>
      `${node} has rebooted and runs Talos ${to}, but ${found}.`,
    next: ({ node = "<node>", image = "the image" }) =>
      msg`Check with: ${clusterCommand`talosctl get extensions ${nodeFlag(node)}`}. Check what the factory or the registry serves for ${image}. ${retryAdvice(node, image)}`,
  },
  NODE_IN_MAINTENANCE: {
    title: "A node came back without its machine configuration.",
    why: ({ node = "", reason = "" }) =>
      `${node} has rebooted and waits for a configuration; ${reason}.`,
    next: ({ node = "<node>", image = "the image" }) =>
      msg`Check with: ${shellCommand`talosctl get volumestatus ${nodeFlag(node)} --insecure`}. Restore its STATE partition, or apply its configuration again with talosctl apply-config --insecure. ${retryAdvice(node, image)}`,
  },
  NODE_RENAMED: {
    title: "A node came back from its upgrade with a different hostname.",
    why: ({ node = "", name = "", to = "" }) =>
      `${node} runs Talos ${to} and is now named ${name}. This can happen when the machine configuration sets no hostname, so other nodes may be renamed too.`,
    next: ({ node = "<node>", name = "the new name" }) =>
      msg`Set the hostname of every node in its machine configuration (HostnameConfig, before Talos 1.12 machine.network.hostname). If this node keeps the name ${name}, run ${clusterCommand`kubectl delete node ${node}`}. If it gets its old name back, delete ${name} instead. Then ${again}`,
  },
  NODE_SHUTDOWN_HANGS: {
    title: "A node's shutdown hangs.",
    why: ({ node = "", stage = "", after = "" }) =>
      `${node} still responds in its old boot, and has been ${stage} for ${after}. A common cause is a volume that cannot be unmounted.`,
    next: ({ node = "<node>", force = "yes" }) => {
      const reboot =
        force === ""
          ? "If not,"
          : msg`If not, force the reboot: ${clusterCommand`talosctl reboot ${nodeFlag(node)} --mode force`}. If that hangs too,`;
      return msg`Read the kernel log now, because the reboot clears it: ${clusterCommand`talosctl dmesg ${nodeFlag(node)}`}. Talos waits five minutes for a volume and then reboots by itself, so see whether it does. ${reboot} power-cycle the machine. If its shutdown is only slow, raise timeouts.nodeSeconds. Once it is back, ${again}`;
    },
  },
  NODE_NOT_BACK: {
    title: "A node did not come back from its upgrade in time.",
    why: ({ node = "", to = "", lastAnswer = "" }) =>
      `Waited for ${node} to boot Talos ${to}: ${lastAnswer}.`,
    next: ({ node = "<node>", image = "the image" }) =>
      msg`Check the console of ${node} and get it running again, if necessary with a power cycle. Once it is reachable, find the cause: ${clusterCommand`talosctl dmesg ${nodeFlag(node)}`}. ${powercycleAdvice} ${retryAdvice(node, image)}${image === "" ? "" : msg`\n${bootMenuAdvice(nodeFlag(node))}`}`,
  },
};

const notRecovered = {
  why: ({ missing = "", after = "" }) =>
    `Waited ${after} for pods and resources to recover. Still missing: ${missing}.`,
  next: ({
    node = "<node>",
    cordoned = optional(),
    action = optionalMessage(),
    recovering = optional(),
    longer = optionalMessage(),
    ignorePods = optionalMessage(),
    ignoreHealth = optionalMessage(),
    ignoreResources = optionalMessage(),
  }) => {
    if (cordoned !== "") {
      return msg`${cordoned} was already cordoned before the run, so no pod can be scheduled there. If these pods can run nowhere else, run ${clusterCommand`kubectl uncordon ${cordoned}`}. Then ${again}`;
    }
    return joinMessages(
      [
        action === ""
          ? msg`Find the cause with kubectl describe and fix it, then ${again}`
          : msg`${action} Then ${again}`,
        longer !== "" && msg`If it is still recovering, wait longer: ${longer}.`,
        ignorePods !== "" &&
          msg`If those pods fail regardless of the upgrade, ignore them in every upgrade: ${ignorePods}.`,
        ignoreHealth !== "" &&
          msg`If that status is harmless, exempt the resource from all later checks: ${ignoreHealth}.`,
        ignoreResources !== "" &&
          msg`If those quantities vary on their own, ignore them on all nodes: ${ignoreResources}.`,
        // What is still recovering is not gone, and without the baseline its siblings would be taken down next.
        node !== "" &&
          recovering === "" &&
          msg`If something is gone permanently, clear the workload baseline, so that no run waits for anything that this node had: ${clusterCommand`kubectl annotate node ${node} talos-upgrade.pulumi.com/belongings-`}`,
      ].filter((sentence) => sentence !== false),
      " ",
    );
  },
};

/** Errors of the rolling upgrade, other than the reboot errors above and the drain errors in run-errors.ts. */
export const rollErrors = {
  DRAIN_HAS_MANY_BUDGETS: {
    title: "A pod is covered by more than one PodDisruptionBudget and cannot be evicted.",
    why: ({ node = "", pod = "", pdbs = "" }) =>
      `Pod ${pod} on ${node} is covered by ${pdbs}. The Eviction API always returns an internal error for such a pod.`,
    next: ({ pdbs = "the PDBs" }) =>
      msg`Narrow the selectors of ${pdbs} until only one covers the pod, then ${again}`,
    accept: acceptAdvice,
  },
  DRAIN_OVERRULED: {
    title: "A node was uncordoned or locked during its drain.",
    why: ({ node = "", reason = "" }) =>
      `${node}: ${reason} while its pods were being evicted. The node stays up.`,
    next: ({ node = "<node>" }) =>
      msg`Find out who did it and why: ${clusterCommand`kubectl describe node ${node}`}. When the node may reboot, ${again}`,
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
  CHANGE_BREAKS_PODS: {
    title: "A workload fails on the changed nodes, and works without the change.",
    why: ({
      workload = "",
      node = "",
      change = "",
      symptom = "",
      evidence = "",
      others = optional(),
    }) =>
      `${workload} fails on ${node} with ${change}: ${symptom}. However, ${evidence}.${others && ` Also failing: ${others}.`}`,
    next: ({ namespace = "<namespace>", restart = optional() }) =>
      msg`No run continues the change until the workload works on it. ${restart && `If you fix the node, restart ${restart} afterwards. `}To see why the pod failed:\n  ${clusterCommand`kubectl get events --namespace ${namespace}`}`,
    accept: ({ accept = allowCommand([], "lose-workload:<namespace>/<name>@<version>") }) =>
      explainAllow(accept),
  },
  CHANGE_BREAKS_NODE: {
    title: "The change breaks a node's network, its services or its ability to keep pods.",
    why: ({
      node = "",
      change = "",
      component = "Talos",
      from = "",
      symptom = "",
      evidence = "",
    }) =>
      `${node} worked on ${component} ${from}, and fails with ${change}: ${symptom}. The change is the likely cause, because ${evidence}.`,
    next: ({ needsPod = optional() }) =>
      `No run continues the change until the node is repaired.${needsPod && " To show that it is, uncordon it, and start a pod with an HTTP readiness probe there."}`,
    accept: ({ accept = allowCommand([], "overrule:<signal>@<version>") }) =>
      acceptAdvice({ accept }),
  },
  CHANGED_NODE_DEGRADED: {
    title: "A changed node has lost a part of its network, a service, or its ability to keep pods.",
    why: ({ node = "", change = "", component = "", from = "", symptom = "" }) =>
      `${node} worked on ${component} ${from}, and fails with ${change}: ${symptom}. The cause is not confirmed.`,
    next: () => msg`To continue, repair the node or its network, and then run: ${pulumiUp}`,
    accept: ({ accept = allowCommand([], "overrule:<signal>@<version>") }) =>
      acceptAdvice({ accept }),
  },
  CHANGED_NODE_UNHEALTHY: {
    title: "A pod fails on a node that was changed earlier in this upgrade.",
    why: ({
      symptom = "",
      node = optional(),
      workload = optional(),
      reason = optional(),
      others = optional(),
    }) =>
      `${node && `${node}: `}${workload && `${workload}: `}${symptom}. It is not known whether the change is the cause${reason && `, because ${reason}`}.${others && ` Also failing: ${others}.`}`,
    next: ({ namespace = optional("<namespace>") }) =>
      msg`Fix the pod, and run ${pulumiUp}. If it is known to be unreliable, select it in brokenPods, which exempts it in every upgrade. To see why it fails:\n  ${clusterCommand`kubectl get events --namespace ${namespace}`}`,
  },
  CHANGED_NODE_REBOOTED: {
    title: "A node has rebooted by itself since this upgrade changed it.",
    why: ({ node = "", change = "" }) =>
      `Since the change to ${change}, ${node} has rebooted without a request from this tool.`,
    next: ({ node = "<node>" }) =>
      msg`Check the console of ${node} for a kernel panic or a watchdog reset. Once the node stays up, run: ${pulumiUp}`,
    accept: acceptAdvice,
  },
  CLUSTER_KEEPS_CHANGING: {
    title: "New nodes that need the upgrade keep joining the cluster.",
    why: ({ times = 0, nodes = "" }) =>
      `The plan grew ${times} times during this run, most recently by ${nodes}.`,
    next: () =>
      msg`Create new nodes with the requested Talos version and image, or stop adding nodes, then run ${pulumiUp}.`,
  },
};
