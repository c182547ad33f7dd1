import { clusterCommand } from "../../errors/shell-commands";
import { configSetCommand } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { disables, type Node } from "../../model/node";
import type { Finding } from "../../model/plan";
import { groupBy } from "../../model/text";
import { lowestVersion } from "../../model/version";
import { type Facts, kubernetesMoves } from "../facts";
import { machinePatchCommand } from "../../model/lossy-talosctl";

/** A kube-proxy that stays at its version while the rest of Kubernetes is upgraded. */
export function unmanagedKubeProxy({ snapshot, plan }: Facts): readonly Finding[] {
  if (kubernetesMoves(plan).length === 0) return [];
  const owners = groupBy(snapshot.unmanagedKubeProxy ?? [], ({ daemonSet }) => daemonSet ?? "");
  return [...owners].map(([daemonSet, pods]) => {
    const version = lowestVersion(pods.map((pod) => pod.version)) ?? "";
    const subject =
      daemonSet === "" ? "A kube-proxy in kube-system" : `DaemonSet kube-system/${daemonSet}`;
    const cause =
      daemonSet === "kube-proxy"
        ? "the machine configuration disables kube-proxy"
        : "Talos did not deploy it";
    const removal =
      daemonSet === ""
        ? ""
        : msg` If the CNI has replaced it: ${clusterCommand`kubectl delete daemonset ${daemonSet} -n kube-system`}`;
    return {
      code: "kube-proxy-unmanaged",
      severity: "warning",
      message: `${subject} stays at ${version}, because ${cause}.`,
      remedy: msg`If you still use it, upgrade it yourself.${removal}`,
    };
  });
}

const staticPods = [
  {
    component: "kube-controller-manager",
    key: "controllerManager",
    kind: "KubeControllerManagerConfig",
  },
  { component: "kube-scheduler", key: "scheduler", kind: "KubeSchedulerConfig" },
] as const;

/**
 * `upgrade-k8s` waits for all three static pods on every control-plane node, disabled or not, and fails after the
 * API servers are upgraded (v1.13.0 pkg/cluster/kubernetes/talos_managed.go, checkPodStatus).
 */
export function disabledStaticPods({ snapshot, plan }: Facts): readonly Finding[] {
  if (kubernetesMoves(plan).length === 0) return [];
  return snapshot.nodes.flatMap((node) =>
    staticPods
      .filter(({ component }) => disables(node, component))
      .map((pod) => ({
        code: "static-pod-disabled",
        severity: "blocker",
        node: node.name,
        message: `Its machine configuration disables ${pod.component}. talosctl upgrade-k8s would wait for that pod and fail half-way.`,
        remedy: msg`To leave Kubernetes unmanaged until you remove this setting: ${configSetCommand("upgradeType", "os")}. To enable the pod for this upgrade: ${enableCommand(node, pod)}`,
      })),
  );
}

function enableCommand(
  { address, configuration, talosVersion }: Node,
  { key, kind }: (typeof staticPods)[number],
): Message {
  const patch =
    configuration?.documentKinds.includes(kind) === true
      ? { apiVersion: "v1alpha1", kind, enabled: true }
      : { machine: { controlPlane: { [key]: { disabled: false } } } };
  return machinePatchCommand({ address, talosVersion }, patch);
}
