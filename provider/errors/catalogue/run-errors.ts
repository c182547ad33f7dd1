import { configSetCommand } from "../config-command";
import type { ErrorEntry } from "../error-entry";

const again = "run pulumi up again: it skips what is done.";

/** Advice for a request that the API server rejected because an admission webhook is down; else undefined. */
function webhookAdvice(reason: unknown): string | undefined {
  const name = /failed calling webhook "([^"]+)"/.exec(String(reason))?.[1];
  if (name === undefined) return undefined;
  return `Admission webhook ${name} is down and has failurePolicy: Fail. Make its pods ready, or set failurePolicy: Ignore for the upgrade (find it with: kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations). Then ${again}`;
}

export const runErrors = {
  NODE_LEFT_KUBERNETES: {
    title: "A node is no longer in Kubernetes.",
    why: ({ node = "it" }) => `There is no Node called ${node} any more.`,
    next: ({ node = "the node" }) =>
      `Check with: kubectl get nodes. Bring ${node} back or remove it from Talos as well, then ${again}`,
    blame: "cluster",
  },
  NO_HEALTHY_CONTROL_PLANE: {
    title: "No control-plane node is healthy.",
    why: () => "None of them is in stage running with its Kubernetes Node Ready.",
    next: () =>
      `Check with: talosctl get machinestatus -n <node>. Repair one of them, then ${again}`,
    blame: "cluster",
  },
  CLUSTER_NOT_OBSERVABLE: {
    title: "Cannot read the cluster after a change.",
    why: ({ reason = "it does not answer" }) => `${reason}.`,
    next: () => `Check with: talosctl health. Make the cluster answer, then ${again}`,
    blame: "cluster",
  },
  CLUSTER_CALL_FAILED: {
    title: "A call to the cluster failed.",
    why: ({ reason = "it did not answer" }) => `${reason}.`,
    next: ({ reason }) => webhookAdvice(reason) ?? `Make the cluster answer, then ${again}`,
    blame: "cluster",
  },
  HEALTH_CHECK_FAILED: {
    title: "The cluster is not healthy, so the upgrade did not start.",
    why: ({ reason = "talosctl health failed" }) => `talosctl health: ${reason}.`,
    next: () => `Repair the cluster until talosctl health passes, then ${again}`,
    blame: "cluster",
  },
  HEALTH_CHECK_CLOSED: {
    title: "One of your health checks fails.",
    why: ({ before = "before the next change", checks = "it has not said why" }) =>
      `The run stopped ${before}; ${checks}.`,
    next: () => `Repair the cause, or correct the check in healthChecks, then ${again}`,
    blame: "cluster",
  },
  STORAGE_NOT_READY: {
    title: "The storage did not recover in time.",
    why: ({ node = "The node", reason = "it has the last good copy of a volume" }) =>
      `${node} cannot go down: ${reason}.`,
    next: ({ command = "kubectl get pods -A", longer = "raise drain.waitSeconds" }) =>
      `Repair the storage (see: ${command}). If it is still rebuilding, wait longer: ${longer}. Then ${again}`,
    blame: "cluster",
  },
  HOOK_FAILED: {
    title: "One of your hooks failed.",
    why: ({ hook = "a hook", outcome = "it failed", node = "" }) =>
      `${node === "" ? "" : `${node}: `}${hook}: ${outcome}.`,
    next: () => `Repair the command, or take it out of hooks, then ${again}`,
    blame: "operator",
  },
  CHECKS_FAILED: {
    title: "The cluster did not pass its checks in time.",
    why: ({ node = "", what = "it to be healthy", reasons = "a check failed" }) =>
      `${node === "" ? "Waited" : `${node}: waited`} for ${what}; ${reasons}.`,
    next: ({ remedy = "" }) =>
      remedy === ""
        ? `Repair the cause or wait until it has passed, then ${again}`
        : `${remedy} Then ${again}`,
    blame: "cluster",
  },
  BACKUP_MISSING: {
    title: "The run reached its first change without a backup.",
    why: () => "Every run takes its own etcd backup before its first change; this one has none.",
    next: () => "Report this: it is a bug in pulumi-talos-upgrade.",
    blame: "us",
  },
  KUBERNETES_NOT_UPGRADED: {
    title: "Kubernetes is not fully upgraded.",
    why: ({ from = "", to = "", outcome = "", missing = "" }) =>
      `From ${from} to ${to}: ${outcome}. Missing: ${missing}.`,
    next: () => `Repair the cause, then ${again}`,
    blame: "cluster",
  },
  SCHEMATIC_NOT_KEPT: {
    title: "An image would remove the extensions of a node.",
    why: ({ node = "The node", image = "the image", schematic = "another schematic" }) =>
      `${node} runs schematic ${schematic}, which ${image} does not have.`,
    next: () => "Leave out installerImage, or set schematicId to the schematic that you want.",
    blame: "operator",
  },
  QUORUM_AT_RISK: {
    title: "A control-plane node must not go down now: etcd is not safe without it.",
    why: ({ node = "the node", obstacles = "etcd is not whole" }) => `${node}: ${obstacles}.`,
    next: ({ remedy = "" }) =>
      remedy === ""
        ? `Repair etcd (check with: talosctl etcd status -n <control-plane node>, and likewise talosctl etcd members), then ${again}`
        : `${remedy} Then ${again}`,
    blame: "cluster",
  },
  DRAIN_REFUSED: {
    title: "The drain settings do not allow evicting a pod.",
    why: ({ node = "the node", pod = "a pod", reason = "" }) => `${pod} on ${node}: ${reason}.`,
    next: ({ setting = "drain.barePods" }) =>
      `Move or delete the pod, or allow its eviction: ${configSetCommand(String(setting), "evict")}. Then ${again}`,
    blame: "operator",
  },
  DRAIN_BLOCKED: {
    title: "A PodDisruptionBudget blocks the drain of a node.",
    why: ({ node = "the node", reason = "a PDB blocks an eviction", after = "its time" }) =>
      `${node}: after ${after}, ${reason}.`,
    next: ({ remedy = "See why with: kubectl get pdb -A." }) => `${remedy} Then ${again}`,
    blame: "cluster",
  },
  DRAIN_HAS_NO_PLACE: {
    title: "A disruption budget guards a pod that can run on no other node.",
    why: ({ node = "the node", budget = "a budget", pods = "a pod" }) =>
      `Budget ${budget} guards ${pods} on ${node}, and no other node is Ready and schedulable. A longer drain.timeoutSeconds does not help.`,
    next: ({ budget = "the budget" }) =>
      `Relax budget ${budget}, scale its workload down, uncordon or add a node, or add "force-drain" to allow to delete such pods, then ${again}`,
    blame: "cluster",
  },
  DRAIN_TIMED_OUT: {
    title: "Pods did not leave a node in time.",
    why: ({ node = "the node", after = "its time", pods = "some pods" }) =>
      `After ${after} these were still on ${node}: ${pods}.`,
    next: ({ cause, pods, longer = "raise drain.timeoutSeconds" }) =>
      webhookAdvice(pods) ??
      `See ${cause === "refused" ? "what refuses their eviction (kubectl get pdb -A, and admission webhooks)" : "why they do not stop (kubectl describe pod)"}, or wait longer: ${longer}. Then ${again}`,
    blame: "cluster",
  },
  GUARDED_POD_LEFT: {
    title: "A guarded pod came back to a drained node.",
    why: ({ node = "the node", pod = "a pod", budget = "a budget" }) =>
      `Budget ${budget} guards pod ${pod}, which is on ${node}; Talos' own drain would ignore the budget.`,
    next: () => `See what puts pods on a cordoned node, then ${again}`,
    blame: "cluster",
  },
  CORDON_NOT_RESTORED: {
    title: "Could not restore the cordon of a node as it was before.",
    why: ({ node = "the node", reason = "Kubernetes did not answer" }) => `${node}: ${reason}.`,
    next: ({ node = "the node", reason }) =>
      webhookAdvice(reason) ??
      `Make the Kubernetes API answer, then run pulumi up again, or uncordon it: kubectl uncordon ${node}`,
    blame: "cluster",
  },
  IMAGE_NOT_PULLED: {
    title: "A node cannot pull its installer image.",
    why: ({ node = "the node", image = "the image", outcome = "" }) =>
      `${node} did not get ${image}; ${outcome}. No node was drained for it.`,
    next: ({ oneImage = "<image>", address = "<node>" }) =>
      `Try: talosctl image pull --namespace system ${oneImage} -n ${address}. Repair the access to the registry, or choose an image that exists, then ${again}`,
    blame: "cluster",
  },
  WORKERS_FAILED: {
    title: "More than one worker failed.",
    why: ({ reasons = "" }) => `${reasons}`,
    next: ({ nodes = "the workers" }) => `Repair ${nodes}, then ${again}`,
    blame: "cluster",
  },
  STILL_PENDING: {
    title: "Something is still pending after all steps.",
    why: ({ lines = "the cluster has moved" }) => `Pending: ${lines}.`,
    next: () => "Run pulumi up again: someone else may have changed the cluster.",
    blame: "cluster",
  },
  STEP_WITHOUT_EFFECT: {
    title: "A step ended without an error but changed nothing.",
    why: ({ step = "The step", lines = "" }) => `After ${step} still pending: ${lines}.`,
    next: () => "Run pulumi up again: someone else may have changed the cluster.",
    blame: "cluster",
  },
  PROFILE_NOT_UPDATED: {
    title: "The cluster profile does not name the new versions.",
    why: ({ path = "The file" }) =>
      `The run wrote ${path}, but the file still names other versions.`,
    next: ({ path = "the file" }) => `Check whether something else writes ${path}, then ${again}`,
    blame: "operator",
  },
  RUN_STOPPED: {
    title: "The run stopped early.",
    why: ({ reason = "it was asked to stop", where = "between two changes" }) =>
      `${reason}. The run stopped ${where}.`,
    next: ({ cause = "" }) => {
      if (cause === "deadline") {
        return "Run pulumi up again: it skips what is done. To finish in one run, raise timeouts.runSeconds.";
      }
      if (cause === "window-closed") {
        return "Run pulumi up again then: it skips what is done. For an urgent upgrade, remove maintenanceWindows.";
      }
      return "Run pulumi up again: it skips what is done. pulumi preview shows what remains.";
    },
    blame: "operator",
  },
  FILE_UNUSABLE: {
    title: "Cannot use a file on this machine.",
    why: ({ reason = "cannot write it" }) => `The run ${reason}.`,
    next: ({ folder = "its folder", cause = "" }) =>
      cause === "full"
        ? `Free some space (check with: df -h ${folder}), then ${again}`
        : `Let the user that runs Pulumi read and write in ${folder} (check with: ls -la ${folder}), then ${again}`,
    blame: "operator",
  },
  RUN_BROKE: {
    title: "The run crashed.",
    why: ({ reason = "" }) => `${reason}`,
    next: () => "Run pulumi up again: it skips what is done. If it crashes again, report it.",
    blame: "us",
  },
} as const satisfies Record<string, ErrorEntry>;
