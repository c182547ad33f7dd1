import { internalsOf } from "../internals";
import { isSameJson } from "../json";
import {
  appliesImmediately,
  type Configuration,
  configurationOf,
  configurationProblems,
  readConfiguration,
  requireKnownKinds,
} from "../machine-configuration/read";
import { syncMultipathService } from "../node/extension-services";
import { requireUp, runOnNode, type Procedure } from "../procedure";
import { recordEvent, recordMutation } from "../record";
import { startExtensionService } from "../sequences/boot";
import {
  adoptConfiguration,
  followConfiguration,
  restartKubelet,
} from "../sequences/configuration-work";
import { followEtcdConfiguration } from "../sequences/etcd-service";
import { startSequence } from "../sequences/shutdown";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import { rebootSequence } from "./power";

export interface ApplyRequest {
  readonly yaml: string;
  readonly mode: "reboot" | "auto" | "no-reboot" | "staged" | "try";
  readonly dryRun: boolean;
}

interface ApplyResult {
  readonly warnings: string[];
  /** The effective mode, with `auto` resolved. */
  readonly mode: string;
  readonly modeDetails: string;
}

type Mode = Exclude<ApplyRequest["mode"], "auto">;

const details: Readonly<Record<Mode, string>> = {
  reboot: "Applied configuration with a reboot",
  "no-reboot": "Applied configuration without a reboot",
  staged: "Staged configuration to be applied after the next reboot",
  try: "Applied configuration without a reboot\nThe config is applied in 'try' mode and will be automatically reverted back in 1m0s",
};

/**
 * `MachineService.ApplyConfiguration` (v1.12.0 …/v1alpha1_server.go). kubelet and static pods restart asynchronously.
 *
 * @throws ClusterError `unavailable`, or `invalid-argument` for a configuration that this Talos version rejects.
 */
export function applyConfiguration(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: ApplyRequest,
): ApplyResult {
  requireUp(node);
  const wanted = readConfiguration(request.yaml);
  requireKnownKinds(wanted, node.running.talosVersion);
  const problems = configurationProblems(node, wanted, sim.options.releases);
  if (problems.length > 0) throw new ClusterError("invalid-argument", multierror(problems));
  const mode = chooseMode(node, request, wanted);
  if (request.dryRun)
    return {
      warnings: [],
      mode,
      modeDetails: `Dry run summary:\n${details[mode]} (skipped in dry-run).\n`,
    };
  record(sim, node, { wanted, mode });
  apply(sim, node, { yaml: request.yaml, mode });
  return { warnings: [], mode, modeDetails: details[mode] };
}

function multierror(problems: readonly string[]): string {
  const noun = problems.length === 1 ? "error" : "errors";
  const lines = problems.map((problem) => `\t* ${problem}`).join("\n");
  return `${String(problems.length)} ${noun} occurred:\n${lines}\n\n`;
}

function chooseMode(node: SimulatedNode, { mode }: ApplyRequest, wanted: Configuration): Mode {
  const isImmediate = appliesImmediately(node, wanted);
  if (mode === "auto") return isImmediate ? "no-reboot" : "reboot";
  if ((mode === "no-reboot" || mode === "try") && !isImmediate)
    throw new ClusterError(
      "invalid-argument",
      "this config change can't be applied in immediate mode",
    );
  return mode;
}

/** Reapplying the same configuration is logged, but not as a mutation. */
function record(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { wanted, mode }: { wanted: Configuration; mode: Mode },
): void {
  const changes = changedImages(configurationOf(node), wanted);
  const isSame = isSameJson(configurationOf(node), wanted);
  const entry = {
    node: node.name,
    action: "apply-configuration",
    detail: [mode, ...(isSame ? ["unchanged"] : changes)].join(", "),
  };
  if (isSame) recordEvent(sim, entry);
  if (!isSame) recordMutation(sim, entry);
}

function changedImages(before: Configuration, after: Configuration): string[] {
  const images = (configuration: Configuration) => [
    ...Object.values(configuration.componentImages),
    configuration.kubeletImage,
    configuration.proxyImage,
  ];
  const known = images(before);
  return images(after).filter((image) => image !== undefined && !known.includes(image)) as string[];
}

function apply(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { yaml, mode }: { yaml: string; mode: Mode },
): void {
  if (mode !== "try") internalsOf(sim).stagedConfigurations.set(node.name, yaml);
  switch (mode) {
    case "no-reboot":
      adoptAndFollow(sim, node, yaml);
      return;
    case "try":
      runOnNode(sim, node, revertAfterTrial(sim, node, node.machineConfig));
      adoptAndFollow(sim, node, yaml);
      return;
    case "staged":
      return;
    case "reboot":
      startSequence(sim, node, rebootSequence(sim, node, { mode: "default", actorId: "" }), true);
  }
}

function adoptAndFollow(sim: SimulatedCluster, node: SimulatedNode, yaml: string): void {
  const before = configurationOf(node);
  followConfiguration(sim, node, adoptConfiguration(sim, node, yaml));
  followEtcdConfiguration(sim, node, before);
  const released = syncMultipathService(node);
  if (released !== undefined) startExtensionService(sim, node, released);
}

/** v1.12.0 pkg/machinery/constants ConfigTryTimeout, in milliseconds. */
const tryTimeout = 60_000;

function* revertAfterTrial(sim: SimulatedCluster, node: SimulatedNode, former: string): Procedure {
  yield tryTimeout;
  adoptAndFollow(sim, node, former);
}

interface ServiceRequest {
  readonly id: string;
  readonly action: "start" | "stop" | "restart";
}

const pastTense = { start: "started", stop: "stopped", restart: "restarted" };

/**
 * `ServiceStart`, `ServiceStop`, `ServiceRestart`. Of Talos' own services only kubelet may be started and restarted,
 * and none stopped (v1.12.0 internal/app/machined/pkg/system/services). ClusterErrors: `unavailable`, `unknown`.
 */
export function changeService(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { id, action }: ServiceRequest,
): { response: string } {
  requireUp(node);
  const service = node.services.get(id);
  if (service === undefined) throw new ClusterError("unknown", `service "${id}" is not registered`);
  if (id !== "kubelet" || action === "stop")
    throw new ClusterError(
      "unknown",
      `service "${id}" doesn't support ${action} operation via API`,
    );
  recordMutation(sim, { node: node.name, action: `service-${action}`, detail: id });
  if (action === "restart" || service.state !== "Running")
    runOnNode(sim, node, restartKubelet(sim, node));
  return { response: `Service "${id}" ${pastTense[action]}` };
}
