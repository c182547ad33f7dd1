import type { KubernetesApi, Talosctl, TalosApi } from "../../provider/ports";
import { recordEvent } from "../cluster/record";
import type { SimulatedCluster } from "../cluster/types";

interface ActingPorts {
  readonly kubernetes: KubernetesApi;
  readonly talos: TalosApi;
  readonly talosctl: Talosctl;
}

/** Wraps the ports of one of several processes, so that each mutating call is first logged with its process name. */
export function withCallLogging<Ports extends ActingPorts>(
  sim: SimulatedCluster,
  process: string,
  ports: Ports,
): Ports {
  const { kubernetes, talos, talosctl } = ports;
  const record = (detail: string): void => {
    recordEvent(sim, { node: undefined, action: "acts", detail, process });
  };
  return {
    ...ports,
    kubernetes: {
      ...kubernetes,
      patchNode: (node, patch) => {
        record(`patches ${node}`);
        return kubernetes.patchNode(node, patch);
      },
      annotateNode: (node, annotations, labels) => {
        record(`annotates ${node}`);
        return kubernetes.annotateNode(node, annotations, labels);
      },
      setNodeTaint: (node, taint, state) => {
        record(`${state === "present" ? "taints" : "untaints"} ${node}`);
        return kubernetes.setNodeTaint(node, taint, state);
      },
      replaceObject: (object, manager) => {
        record(`updates a ${String(object["kind"])}`);
        return kubernetes.replaceObject(object, manager);
      },
      applyAsTalos: (object) => {
        record(`applies a ${String(object["kind"])}`);
        return kubernetes.applyAsTalos(object);
      },
      evict: (pod) => {
        record(`evicts ${pod.namespace}/${pod.name}`);
        return kubernetes.evict(pod);
      },
      setPodDetached: (pod, isDetached) => {
        record(`${isDetached ? "detaches" : "reattaches"} ${pod.namespace}/${pod.name}`);
        return kubernetes.setPodDetached(pod, isDetached);
      },
      deletePod: (pod) => {
        record(`deletes ${pod.namespace}/${pod.name}`);
        return kubernetes.deletePod(pod);
      },
    },
    talos: {
      ...talos,
      install: (node, image, options) => {
        record(`installs on ${node}`);
        return talos.install(node, image, options);
      },
    },
    talosctl: {
      ...talosctl,
      upgrade: (command, options) => {
        record(`upgrades ${command.node}`);
        return talosctl.upgrade(command, options);
      },
      reboot: (command, options) => {
        record(`reboots ${command.node}`);
        return talosctl.reboot(command, options);
      },
      stageConfiguration: (node, text, options) => {
        record(`stages a configuration on ${node}`);
        return talosctl.stageConfiguration(node, text, options);
      },
      applyConfiguration: (node, text, options) => {
        record(`applies a configuration to ${node}`);
        return talosctl.applyConfiguration(node, text, options);
      },
      patchConfiguration: (node, patch, options) => {
        record(`patches the configuration of ${node}`);
        return talosctl.patchConfiguration(node, patch, options);
      },
      upgradeKubernetes: (command, options) => {
        record(`upgrades Kubernetes to ${command.to}`);
        return talosctl.upgradeKubernetes(command, options);
      },
      forfeitLeadership: (node, options) => {
        record(`takes the leadership of ${node}`);
        return talosctl.forfeitLeadership(node, options);
      },
    },
  };
}
