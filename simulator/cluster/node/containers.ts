import { ClusterError } from "../cluster-error";
import { startupError } from "../machine-configuration/startup";
import type { SimulatedNode } from "../types";

interface Container {
  readonly id: string;
  readonly image: string;
  readonly isRunning: boolean;
  readonly log: string;
}

const time = "2026-01-01T00:00:00.000000000Z";

/** Only the containers of static pods, named as in v1.13.0 internal/pkg/containers/cri/cri.go. */
export function containersOf(node: SimulatedNode): readonly Container[] {
  return [...node.staticPods].map(([component, pod]) => {
    const { image, isReady, isRestarting = false, configVersion } = pod;
    const error = startupError(node, component, image);
    const lines = [
      `I0101 00:00:00.000000       1 server.go:150] Starting ${component}`,
      ...(error === undefined
        ? []
        : [`E0101 00:00:00.000000       1 run.go:72] "command failed" err="${error}"`]),
    ];
    return {
      id: `kube-system/${component}-${node.name}:${component}:${String(configVersion).padStart(12, "0")}`,
      image,
      isRunning: isReady || isRestarting,
      log: lines.map((line) => `${time} stderr F ${line}\n`).join(""),
    };
  });
}

/** @throws ClusterError if the node has no such container. */
export function containerLogOf(node: SimulatedNode, id: string): string {
  const container = containersOf(node).find((each) => each.id === id);
  if (container === undefined) throw new ClusterError("unknown", `container "${id}" not found`);
  return container.log;
}
