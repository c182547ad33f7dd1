// A restore turns etcd's revision back, and Talos does not bump it (v1.13.0 system/services/etcd.go). A client that has
// kept running resumes its watches at a later revision, and never sees the changes before it (kubernetes/kubernetes#107457).
import { callSeconds, inComment, shellLine, type Step } from "./recovery-shell";

export interface RecoveryWorker {
  readonly name: string;
  readonly address: string;
}

const kubeletSeconds = 120;

/**
 * Restarts the kubelets and the containers of `kube-system`, such as kube-proxy. A reboot would also activate staged
 * configurations, and detach volumes. A failure does not stop the script, which could not be run again by then.
 */
export function restartClientsStep(workers: readonly RecoveryWorker[]): Step {
  const title =
    "Restart the kubelet and the containers of kube-system on each worker, because their caches are newer than the snapshot.";
  if (workers.length === 0)
    return {
      title,
      lines: [
        addToState(
          "'Talos discovery lists no worker. If there are any, reboot them one at a time.'",
        ),
        "are_workers_stale=",
      ],
    };
  const quickly = `call ${String(callSeconds)} talosctl --nodes "$1"`;
  return {
    title,
    lines: [
      "restart_clients() {",
      `  ${quickly} containers --kubernetes || return 1`,
      `  for id in $(awk '$NF == "CONTAINER_RUNNING" && $4 ~ "^kube-system/" { print $4 }' "$output"); do`,
      `    ${quickly} restart --kubernetes "$id" || grep -q 'not found' "$output" || return 1`,
      "  done",
      `  call ${String(kubeletSeconds)} talosctl --nodes "$1" service kubelet restart`,
      "}",
      "restart_worker() {",
      `  printf '%s\\n' "$2"`,
      '  if restart_clients "$1" || { sleep 5; restart_clients "$1"; }; then return 0; fi',
      '  cat "$output" >&2',
      `  ${addToState('"$2 may still have outdated caches. If it is running, reboot it: $talosctl $1 reboot"')}`,
      "}",
      ...workers.map(({ name, address }) => shellLine("restart_worker", address, inComment(name))),
      "are_workers_stale=",
      addToState(
        "'Restart the other pods on workers that watch the Kubernetes API, such as operators and ingress controllers.'",
      ),
    ],
  };
}

/** The script prints its state however it ends. `word` is a shell word. */
function addToState(word: string): string {
  return `state=$(printf '%s\\n' "$state" ${word})`;
}
