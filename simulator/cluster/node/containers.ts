import { ClusterError } from "../cluster-error";
import { startupError } from "../machine-configuration/startup";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { simulationEpoch } from "../clocks";
import { recordMutation } from "../record";
import { internalsOf } from "../internals";
import { proxySyncOf } from "../kubernetes/kube-proxy";
import { imagesOf, nodeNameOf } from "../kubernetes/read-objects";

interface Container {
  readonly id: string;
  readonly image: string;
  readonly isRunning: boolean;
  readonly log: string;
}

const time = "2026-01-01T00:00:00.000000000Z";

/** Only the containers of static pods and a running kube-proxy, named as in v1.13.0 internal/pkg/containers/cri/cri.go. */
export function containersOf(sim: SimulatedCluster, node: SimulatedNode): readonly Container[] {
  return [...staticContainers(node), ...proxyContainers(sim, node)];
}

function proxyContainers(sim: SimulatedCluster, node: SimulatedNode): readonly Container[] {
  const pods = internalsOf(sim).store.peekAll("Pod", "kube-system");
  return pods
    .filter((pod) => nodeNameOf(pod) === node.name)
    .flatMap((pod) => {
      const sync = proxySyncOf(sim, pod);
      if (sync === undefined) return [];
      const { name, uid = "" } = pod.metadata;
      return {
        id: `kube-system/${name}:kube-proxy:${uid.slice(-12)}`,
        image: imagesOf(pod)[0] ?? "",
        isRunning: true,
        log: [proxyStartLog, ...sync.failedAt.map(syncFailureLog)].join(""),
      };
    });
}

const proxyStartLog = `${new Date(simulationEpoch).toISOString()} stderr F I0101 00:00:00.000000       1 config.go:200] "Starting service config controller"\n`;

/** As kube-proxy 1.35 logged it on a real node whose `nft` failed. */
function syncFailureLog(at: number): string {
  const date = new Date(simulationEpoch + at).toISOString();
  const header = `${date.replace(/^\d+-(\d+)-(\d+)T(.*)Z$/, "$1$2 $3")}000       1`;
  const lines = [
    `E${header} proxier.go:1788] "nftables sync failed" err=<`,
    "\tSegmentation fault",
    ' > ipFamily="IPv4"',
    `I${header} proxier.go:1143] "Sync failed" ipFamily="IPv4" retryingTime="30s"`,
  ];
  return lines.map((line) => `${date} stderr F ${line}\n`).join("");
}

function staticContainers(node: SimulatedNode): readonly Container[] {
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
      // Each restart creates a container with another ID.
      id: `kube-system/${component}-${node.name}:${component}:${String(configVersion + 1_000 * (pod.runs?.restartCount ?? 0)).padStart(12, "0")}`,
      image,
      isRunning: isReady || isRestarting,
      log: lines.map((line) => `${time} stderr F ${line}\n`).join(""),
    };
  });
}

/** @throws ClusterError if the node has no such container. */
export function containerLogOf(sim: SimulatedCluster, node: SimulatedNode, id: string): string {
  const container = containersOf(sim, node).find((each) => each.id === id);
  if (container === undefined) throw new ClusterError("unknown", `container "${id}" not found`);
  return container.log;
}

/** `MachineService.Restart`. It is only logged. @throws ClusterError if the node has no such container. */
export function restartContainer(sim: SimulatedCluster, node: SimulatedNode, id: string): void {
  containerLogOf(sim, node, id);
  recordMutation(sim, { node: node.name, action: "container-restart", detail: id });
}
