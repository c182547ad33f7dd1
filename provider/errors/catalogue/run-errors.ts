import { pullAdvice } from "./pull-advice";
import { clusterCommand, shellCommand } from "../shell-commands";
import {
  allowCommand,
  chain,
  cliCommand,
  configSetCommand,
  explainAllow,
  pulumiUp,
} from "../commands";
import { type Message, msg, withoutFullStop } from "../message";
import { optional, type OptionalText, optionalMessage } from "../error-entry";
import { repairOrAcceptAdvice, acceptAdvice } from "./accept-advice";

const again = msg`run the update again, which skips what is done: ${pulumiUp}.`;

/** Advice for a request that the API server rejected because an admission webhook is down; else undefined. */
function webhookAdvice(reason: string): Message | undefined {
  const name = /failed calling webhook "([^"]+)"/.exec(reason)?.[1];
  if (name === undefined) return undefined;
  return msg`Admission webhook ${name} is down and has failurePolicy: Fail. Make its pods ready, or set failurePolicy: Ignore, which admits requests unchecked while it is down, until you set it back. Find it with: ${clusterCommand`kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations`}. Then ${again}`;
}

function migrationAdvice(advice: Message, longer: Message): Message | undefined {
  if (advice === "") return undefined;
  return msg`Check that another node can run them. ${withoutFullStop(advice)}. If a migration is only slow, wait longer: ${longer}. Then ${again}`;
}

export const runErrors = {
  NODE_LEFT_KUBERNETES: {
    title: "A node is no longer in Kubernetes.",
    why: ({ node = "" }) => `The Node ${node} no longer exists.`,
    next: ({ node = "the node" }) =>
      msg`Check with: ${clusterCommand`kubectl get nodes`}. Restore ${node} or remove it from Talos as well, then ${again}`,
  },
  NO_HEALTHY_CONTROL_PLANE: {
    title: "No control-plane node is healthy.",
    why: () => "None of them is both in Talos stage running and Ready in Kubernetes.",
    next: () =>
      msg`Check with: ${clusterCommand`talosctl get machinestatus -n <node>`}. Repair one of them, then ${again}`,
  },
  CLUSTER_NOT_OBSERVABLE: {
    title: "Cannot read the cluster after a change.",
    why: ({ reason = "" }) => `${reason}.`,
    next: () =>
      msg`Check with: ${clusterCommand`talosctl health`}. Restore access to the cluster, then ${again}`,
  },
  CLUSTER_CALL_FAILED: {
    title: "A request to the cluster failed.",
    why: ({ reason = "" }) => `${reason}.`,
    next: ({ reason = optional() }) =>
      webhookAdvice(reason) ?? msg`Restore access to the cluster, then ${again}`,
  },
  HEALTH_CHECK_FAILED: {
    title: "The cluster is not healthy, so the upgrade did not start.",
    why: ({ reason = msg`` }) => msg`talosctl health: ${reason}.`,
    next: () => msg`Repair the cluster until talosctl health passes, then ${again}`,
    accept: repairOrAcceptAdvice,
  },
  HEALTH_CHECK_CLOSED: {
    title: "One of your health checks is failing.",
    why: ({ before = "", checks = "" }) => `The run stopped ${before}; ${checks}.`,
    next: (_: { failingChecks?: OptionalText }) =>
      msg`Fix the cause, or correct the check in healthChecks, then run: ${pulumiUp}`,
    accept: repairOrAcceptAdvice,
  },
  APPLICATION_NOT_READY: {
    title: "An application cannot safely lose a node.",
    why: ({ reason = "" }) => `${reason}.`,
    next: ({
      longer = msg`raise drain.waitSeconds`,
      ignoreHealth = optionalMessage("see docs/workloads.md"),
    }) =>
      msg`Repair the application. If it is still recovering, wait longer: ${longer}. If that status is harmless, exempt the resource from all later checks: ${ignoreHealth}. Then ${again}`,
  },
  STORAGE_NOT_READY: {
    title: "The storage did not recover in time.",
    why: ({ node = "", reason = "" }) => `${node} cannot go down: ${reason}.`,
    next: ({
      command = clusterCommand`kubectl get pods -A`,
      longer = msg`raise drain.waitSeconds`,
    }) =>
      msg`Repair the storage. See: ${command}. If it is still rebuilding, wait longer: ${longer}. Then ${again}`,
  },
  HOOK_FAILED: {
    title: "One of your hooks failed.",
    why: ({ hook = "", outcome = "", node = "" }) =>
      `${node === "" ? "" : `${node}: `}${hook}: ${outcome}.`,
    next: () => msg`Fix the command, or remove it from hooks, then ${again}`,
  },
  CHECKS_FAILED: {
    title: "The cluster did not pass its checks in time.",
    why: ({ node = "", what = "", reasons = "" }) =>
      `${node === "" ? "Waited" : `${node}: waited`} for ${what}; ${reasons}.`,
    next: ({ remedy = optionalMessage() }) =>
      remedy === ""
        ? msg`Fix the cause or wait until it clears, then ${again}`
        : msg`${remedy} Then ${again}`,
    accept: repairOrAcceptAdvice,
  },
  BACKUP_MISSING: {
    title: "The run reached its first change without a backup.",
    why: () => "A run needs a verified etcd backup before its first change; this one has none.",
    next: () => "Report this: it is a bug in pulumi-talos-upgrade.",
  },
  KUBERNETES_NOT_UPGRADED: {
    title: "Kubernetes is not fully upgraded.",
    why: ({ from = "", to = "", outcome = "", missing = "" }) =>
      `From ${from} to ${to}: ${outcome}. Missing: ${missing}.`,
    // siderolabs/talos#13109
    next: ({ wayBack = optionalMessage(), remedy = optionalMessage(), address = optional() }) => {
      if (remedy !== "") return msg`${remedy} Then ${again}`;
      // Only a kubelet's failure has an address.
      if (address === "")
        return wayBack === ""
          ? msg`Fix the cause, then ${again}`
          : "To continue instead, fix the cause.";
      return wayBack !== ""
        ? "To continue instead, fix the cause. A kubelet that hangs after its restart may need a reboot of its node."
        : msg`Fix the cause. A kubelet that hangs after its restart may need a reboot of its node; reboot one node at a time, and only while etcd is healthy: ${clusterCommand`talosctl reboot -n ${address}`}. Then ${again}`;
    },
  },
  COMPONENT_NOT_READY: {
    title: "A control-plane component did not become ready on its new version.",
    why: ({ component = "", to = "", nodes = "", log = msg`` }) =>
      msg`${component} ${to} is not ready on ${nodes}. ${log}`,
    next: () => "If the cause is in the machine configuration, fix it on every control-plane node.",
  },
  MANIFEST_IMAGE_UNUSABLE: {
    title: "A bootstrap manifest has an image that the nodes cannot run.",
    why: ({ reason = "" }) => reason,
    next: ({ remedy = msg`Correct the manifest.` }) => msg`${remedy} Then ${again}`,
    accept: acceptAdvice,
  },
  CONFIGURATION_DAMAGED: {
    title: "More than the Kubernetes images changed in a machine configuration.",
    why: ({ node = "", fields = "", outcome = "" }) => {
      if (outcome === "concurrent")
        return `${node} lost a document while both talosctl and someone else wrote its configuration, so nothing was restored. Changed: ${fields}.`;
      const result = outcome === "restored" ? "has been restored" : "could not be restored";
      return `talosctl's patch also changed ${fields} on ${node}. The previous configuration ${result}.`;
    },
    next: ({ address = "<address>", outcome = "" }) =>
      outcome === "restored"
        ? msg`Check the node's workloads, and report this with your talosctl version. The next run avoids the command that failed, so ${again}`
        : msg`Unless you intended the change, apply the node's configuration again, from your repository or this run's backup: ${clusterCommand`talosctl apply-config -n ${address} --file <file>`}. Then ${again}`,
  },
  ROLLOUT_FAILED: {
    title: "A workload that Talos' manifests have changed does not work.",
    why: ({ rollouts = "", reason = "" }) => `After the rollout of ${rollouts}: ${reason}.`,
    next: ({ logs = clusterCommand`kubectl logs --namespace kube-system daemonset/kube-proxy` }) =>
      msg`No run continues the upgrade until it works. To see why it fails:\n  ${logs}`,
    accept: ({ accept = allowCommand([], "lose-workload:<namespace>/<name>@<version>") }) =>
      explainAllow(accept),
  },
  SCHEMATIC_NOT_KEPT: {
    title: "An image would remove the extensions of a node.",
    why: ({ node = "", image = "", schematic = "" }) =>
      `${node} runs schematic ${schematic}, which ${image} does not have.`,
    next: () => "Remove installerImage, or set schematicId to the schematic that you want.",
  },
  QUORUM_AT_RISK: {
    title: "Taking a control-plane node down now would put etcd quorum at risk.",
    why: ({ node = "", obstacles = "" }) => `${node}: ${obstacles}.`,
    next: ({ remedy = optionalMessage() }) =>
      remedy === ""
        ? msg`Check etcd with: ${clusterCommand`talosctl etcd status -n <control-plane node>`}. Repair it, then ${again}`
        : msg`${remedy} Then ${again}`,
  },
  DRAIN_REFUSED: {
    title: "A pod or its data would be lost.",
    why: ({ node = "", pod = "", reason = "" }) => `${pod} on ${node}: ${reason}.`,
    next: ({
      remedy = optionalMessage(
        msg`Move the pod. To evict and lose all pods without a controller from now on: ${configSetCommand("drain.barePods", "evict")}.`,
      ),
    }) => msg`${remedy} Then ${again}`,
  },
  DRAIN_BLOCKED: {
    title: "A PodDisruptionBudget blocks the drain of a node.",
    why: ({ node = "", reason = "", after = "" }) => `${node}: after ${after}, ${reason}.`,
    next: ({ remedy = msg`Check with: ${clusterCommand`kubectl get pdb -A`}.` }) =>
      msg`${remedy} Then ${again}`,
    accept: repairOrAcceptAdvice,
  },
  DRAIN_HAS_NO_PLACE: {
    title: "A PodDisruptionBudget covers a pod that cannot be scheduled on another node.",
    why: ({ node = "", pdb = "", pods = "" }) =>
      `PodDisruptionBudget ${pdb} covers ${pods} on ${node}, and no other node can run a replacement. A longer drain.timeoutSeconds does not help.`,
    next: ({ remedy = msg`Uncordon or add a node, or relax the PDB.` }) =>
      msg`${remedy} Then ${again}`,
  },
  MANIFEST_EDITS_AT_RISK: {
    title: "Edits of an object that Talos manages cannot be kept.",
    why: ({ reason = "" }) => reason,
    next: ({ accept = allowCommand([], "reset-manifest:<kind>/<namespace>/<name>@<version>") }) =>
      msg`If they were rejected, fix the cause. Otherwise put them into the machine configuration, or stop Talos from shipping the object. ${explainAllow(accept)}. Then ${again}`,
  },
  POD_CANNOT_RESTART: {
    title: "A pod would not start again after its node's upgrade.",
    why: ({ node = "", reason = "" }) => `${node} was not drained: ${reason}.`,
    next: ({ remedy = msg`Repair the workload, or name it in allow with lose-workload.` }) =>
      msg`${remedy}`,
  },
  DRAIN_TIMED_OUT: {
    title: "The drain of a node timed out.",
    why: ({ node = "", after = "", pods = "" }) =>
      `After ${after} these pods were still on ${node}: ${pods}.`,
    next: ({
      cause = optional(),
      pods = optional(),
      advice = optionalMessage(),
      longer = msg`raise drain.timeoutSeconds`,
    }) =>
      webhookAdvice(pods) ??
      migrationAdvice(advice, longer) ??
      msg`Check ${cause === "refused" ? msg`what blocks their eviction, an admission webhook or a PDB: ${clusterCommand`kubectl get pdb -A`}` : msg`why they do not terminate: ${clusterCommand`kubectl describe pod <pod> --namespace <namespace>`}`}. Or wait longer: ${longer}. Then ${again}`,
  },
  REPLACEMENT_NOT_READY: {
    title: "The replacement of a pod did not become ready.",
    why: ({ node = "", after = "", reason = "" }) =>
      `${node} was not drained, because after ${after} the run was still waiting for ${reason}.`,
    next: ({
      namespace = "<namespace>",
      cause = optional(),
      longer = msg`raise drain.timeoutSeconds`,
    }) => {
      if (cause === "denied")
        return msg`Do not delete the old pod, because nothing would replace it. Make its template meet the policy, or exempt it from the policy. Then ${again}`;
      if (cause === "image-pull") return msg`${pullAdvice} Then ${again}`;
      return msg`Check why a new pod does not start: ${clusterCommand`kubectl get events --namespace ${namespace}`}. Or wait longer: ${longer}. To accept downtime instead, set drain.surge to a label selector that excludes these pods, or turn it off for all Deployments: ${configSetCommand("drain.surge", false)}. Then ${again}`;
    },
  },
  GUARDED_POD_LEFT: {
    title: "A pod covered by a PodDisruptionBudget appeared on a drained node.",
    why: ({ node = "", pod = "", pdb = "" }) =>
      `PodDisruptionBudget ${pdb} covers pod ${pod}, which is on ${node}; Talos' own drain would ignore the PDB.`,
    next: () => msg`Find out what schedules pods on a cordoned node, then ${again}`,
  },
  CORDON_NOT_RESTORED: {
    title: "Could not restore the original cordon state of a node.",
    why: ({ node = "", reason = "" }) => `${node}: ${reason}.`,
    next: ({ reason = optional() }) =>
      webhookAdvice(reason) ??
      msg`Restore access to the Kubernetes API, then run ${pulumiUp}. For the commands that restore the node by hand, run: ${cliCommand("status")}`,
  },
  IMAGE_NOT_PULLED: {
    title: "A node cannot pull an image that the upgrade needs.",
    why: ({ node = "", image = "", outcome = "" }) =>
      `${node} could not pull ${image}; ${outcome}. No node was drained for it.`,
    next: ({ oneImage = optional("<image>"), address = optional("<node>") }) =>
      msg`Try: ${clusterCommand`talosctl image pull --namespace system ${oneImage} -n ${address}`}. Fix access to the registry, or choose an image that exists, then ${again}`,
  },
  WORKERS_FAILED: {
    title: "More than one worker failed.",
    why: ({ reasons = "" }) => reasons,
    next: ({ nodes = "the workers" }) => msg`Repair ${nodes}, then ${again}`,
    accept: acceptAdvice,
  },
  STILL_PENDING: {
    title: "Changes are still pending after all steps.",
    why: ({ lines = "" }) => `Pending: ${lines}.`,
    next: () => msg`Someone else may have changed the cluster. Run ${pulumiUp}.`,
  },
  VERSIONS_CHANGED: {
    title: "Someone else changed the Kubernetes version.",
    why: ({ changes = "", when = "" }) =>
      `Kubernetes went ${changes} ${when}; a machine configuration was probably applied.`,
    next: () =>
      msg`Make the owner of the machine configurations keep the running versions (see docs/machine-configuration.md in the package), or its next apply changes them again. Then check pulumi preview, and ${again}`,
  },
  VERSIONS_UNREADABLE: {
    title: "Cannot read the versions that the nodes run.",
    why: ({ reason = "" }) => `${reason}.`,
    next: () =>
      msg`Check with: ${clusterCommand`talosctl version -n <node>`}. Restore access to the node, or stop listing it if it is gone. A configuration with guessed versions could upgrade or downgrade it.`,
  },
  STEP_WITHOUT_EFFECT: {
    title: "A step ended without an error but changed nothing.",
    why: ({ step = "", lines = "" }) => `After ${step} still pending: ${lines}.`,
    next: () => msg`Someone else may have changed the cluster. Run ${pulumiUp}.`,
  },
  PROFILE_NOT_UPDATED: {
    title: "The cluster profile does not contain the new versions.",
    why: ({ path = "" }) => `The run wrote ${path}, but the file still contains other versions.`,
    next: ({ path = "the file" }) =>
      msg`Check whether something else writes ${path}, then ${again}`,
  },
  RUN_STOPPED: {
    title: "The run stopped early.",
    why: ({ reason = "", where = "" }) => `${reason}. The run stopped ${where}.`,
    next: ({ cause = "" }) => {
      if (cause === "deadline") {
        return msg`Run the update again, which skips what is done: ${pulumiUp}. To finish in one run, raise timeouts.runSeconds.`;
      }
      if (cause === "window-closed") {
        return msg`In the next window, ${again} For an urgent upgrade, remove maintenanceWindows.`;
      }
      if (cause === "paused") {
        return msg`To continue, run ${chain([cliCommand("resume"), pulumiUp])}`;
      }
      return msg`Run the update again, which skips what is done: ${pulumiUp}.`;
    },
  },
  FILE_UNUSABLE: {
    title: "Cannot use a file on this machine.",
    why: ({ reason = "" }) => `The run ${reason}.`,
    next: ({ folder = "its directory", cause = "" }) =>
      cause === "full"
        ? msg`Check the disk with: ${shellCommand`df -h ${folder}`}. Free some space, then ${again}`
        : msg`Check the permissions with: ${shellCommand`ls -la ${folder}`}. Give the user that runs Pulumi read and write access to ${folder}, then ${again}`,
  },
  RUN_BROKE: {
    title: "The run crashed.",
    why: ({ reason = "" }) => reason,
    next: () =>
      msg`Run the update again, which skips what is done: ${pulumiUp}. If it crashes again, report it.`,
  },
};
