import { clusterCommand } from "../../errors/shell-commands";
import { chain, configSetCommand, inOverride, nodeFlag, pulumiUp } from "../../errors/commands";
import { msg } from "../../errors/message";
import type { Finding } from "../../model/plan";
import { closedUntil } from "../../model/maintenance-window";
import type { Node } from "../../model/node";
import { isOlder } from "../../model/version";
import { bootRemedy, describeStage, isExtensionService } from "../../ports/pending-services";
import type { Facts, LeaseFacts } from "../facts";
import { desiredSystem, selects } from "../../model/desired-system";
import { activatesStaged } from "../../plan/reboot-refusals";
import { describeFields, talosctlCordonAnnotation } from "../../model/node";
import { coversDowngrade, allows, allowedSubjects } from "../../model/allow";
import { withRepairAdvice } from "../../plan/declared-repair";

/**
 * A Lease is renewed every quarter of its 40 s (Kubernetes: pkg/kubelet/apis/config/v1beta1/defaults.go,
 * nodeLeaseDurationSeconds).
 */
const renewalIntervalMs = 10_000;

const maxAheadMs = 5_000;
const maxBehindMs = 30_000;

/** How far a node's clock is ahead of the local one. Negative if it is behind. */
interface Skew {
  readonly node: string;
  readonly ms: number;
}

/**
 * Detects clock skew, which breaks TLS and etcd leases, from the kubelets' Lease renewal times. If all nodes have the
 * same offset, the local clock is probably wrong.
 */
export function clockSkew({ leases, snapshot }: Facts): readonly Finding[] {
  if (leases === undefined) return [];
  const ready = snapshot.nodes.filter((node) => node.kubernetesReady).map(({ name }) => name);
  const renewals = leases.renewals.filter(({ node }) => ready.includes(node));
  const skews = renewals.flatMap((renewal) => skewOf(renewal, leases));
  if (skews.length >= 2 && skews.length === renewals.length && haveSameOffset(skews)) {
    return [localClockFinding(skews)];
  }
  return skews.toSorted((left, right) => (left.node < right.node ? -1 : 1)).map(nodeClockFinding);
}

function skewOf(
  { node, renewedAt }: LeaseFacts["renewals"][number],
  { requestedAt, respondedAt }: LeaseFacts,
): Skew[] {
  const ahead = renewedAt - respondedAt;
  if (ahead > maxAheadMs) return [{ node, ms: ahead }];
  const behind = requestedAt - renewedAt - renewalIntervalMs;
  return behind > maxBehindMs ? [{ node, ms: -behind }] : [];
}

/** Renewals are spread over the interval, so synchronized clocks can appear to differ by that much. */
function haveSameOffset(skews: readonly Skew[]): boolean {
  const all = skews.map(({ ms }) => ms);
  return Math.max(...all) - Math.min(...all) <= renewalIntervalMs + maxAheadMs;
}

function nodeClockFinding({ node, ms }: Skew): Finding {
  return {
    code: "clock-skew",
    severity: "warning",
    node,
    message: `The clock of ${node} is at least ${seconds(ms)} ${ms > 0 ? "ahead of" : "behind"} the clock of this machine.`,
    remedy: msg`Check with: ${clusterCommand`talosctl time ${nodeFlag(node)}`}. Then check the time servers in its machine configuration.`,
  };
}

function localClockFinding(skews: readonly Skew[]): Finding {
  const ms = skews.reduce((least, skew) =>
    Math.abs(skew.ms) < Math.abs(least.ms) ? skew : least,
  ).ms;
  return {
    code: "clock-skew",
    severity: "warning",
    message: `The clocks of all nodes are at least ${seconds(ms)} ${ms > 0 ? "ahead of" : "behind"} the clock of this machine, which is probably wrong.`,
    remedy: "Set the clock of this machine, then run the preview again.",
  };
}

function seconds(ms: number): string {
  return `${Math.round(Math.abs(ms) / 1_000)} s`;
}

/** Nodes that run a newer Talos than requested: they were upgraded manually, or the requested version was lowered. */
export function nodesAhead({ request, snapshot, plan }: Facts): readonly Finding[] {
  const downgradeFrom = allowedSubjects(request, "downgrade-from");
  return snapshot.nodes.flatMap((node): Finding[] => {
    const { name, talosVersion } = node;
    const { talosVersion: target, from } = desiredSystem(node, request);
    if (!target || !selects(request, node, request) || !isOlder(target, talosVersion)) return [];
    const isDowngrade =
      allows(request, "downgrade") ||
      plan.hazards.includes("downgrade") ||
      downgradeFrom.some((version) => coversDowngrade(version, { running: talosVersion, target }));
    const command = configSetCommand("talosVersion", talosVersion);
    const remedy =
      from.talosVersion === undefined
        ? msg`Set talosVersion: "${talosVersion}" or newer, so that all nodes run the same version: ${command}.`
        : msg`Change its override: ${inOverride(command, from.talosVersion)}.`;
    return [
      {
        code: "node-ahead",
        severity: isDowngrade ? "note" : "warning",
        node: name,
        message: `It runs Talos ${talosVersion}, which is newer than the requested ${target}.`,
        remedy: isDowngrade ? "No action is needed if you intend to roll it back." : remedy,
      },
    ];
  });
}

/** A service without a new event for this long is stuck rather than slow. */
const stuckAfterMs = 300_000;

/**
 * Nodes that have not finished booting, which fail the run's first health check. A boot in progress is only a
 * warning, since the run waits for it.
 */
export function bootingNodes(facts: Facts): readonly Finding[] {
  const { snapshot, now, damage } = facts;
  return snapshot.nodes
    .filter(({ name, stage }) => stage === "booting" && !damage?.nodes.has(name))
    .map((node) => {
      const isBlocker = isStuck(node, now);
      const remedy =
        bootRemedy([node]) ||
        msg`Check with: ${clusterCommand`talosctl services -n ${node.address}`}.`;
      return {
        code: "node-booting",
        severity: isBlocker ? "blocker" : "warning",
        node: node.name,
        message: `${describeStage(node)}. The upgrade starts only when every node is running.`,
        remedy: isBlocker ? withRepairAdvice(remedy, facts) : remedy,
      };
    });
}

/** After an interrupted run, the node that it rebooted gets the usual time for its extension services too. */
function isStuck({ pendingServices = [], attempt }: Node, now: number): boolean {
  if (pendingServices.some(({ lastEventAt = now }) => now - lastEventAt >= stuckAfterMs))
    return true;
  return (
    attempt === undefined && pendingServices.length > 0 && pendingServices.every(isExtensionService)
  );
}

/** Only a warning: the run waits for them, and one such as an unapproved kubelet certificate may clear by then. */
export function activeDiagnostics(facts: Facts): readonly Finding[] {
  const { snapshot, diagnostics } = facts;
  const effect = allowedSubjects(facts.request, "overrule").includes("diagnostics")
    ? "continues although"
    : "does not start while";
  return snapshot.nodes.flatMap(({ name, address }) =>
    (diagnostics?.get(name) ?? []).map((problem) => ({
      code: "talos-diagnostic",
      severity: "warning",
      node: name,
      message: `The upgrade ${effect} Talos reports this problem: ${problem.replace(/\.$/, "")}.`,
      remedy: msg`Fix its cause. For details, run: ${clusterCommand`talosctl get diagnostics -o yaml -n ${address}`}.`,
    })),
  );
}

/** Manually cordoned nodes stay cordoned (siderolabs/talos-controller-manager#31). */
export function manualCordons({ snapshot }: Facts): readonly Finding[] {
  return snapshot.nodes.filter(isCordonedByHuman).map(({ name, cordonedByTalosctl }) => ({
    code: "cordoned-by-human",
    severity: "note",
    node: name,
    message: "This node is already cordoned and stays cordoned after the upgrade.",
    remedy: msg`To make it schedulable again: ${clusterCommand`kubectl uncordon ${name}`}.`,
    ...(cordonedByTalosctl && describeTalosctlCordon(name)),
  }));
}

/** The cordon is kept: talosctl may still be running, and its annotation outlasts `kubectl uncordon`. */
function describeTalosctlCordon(node: string): Pick<Finding, "severity" | "message" | "remedy"> {
  return {
    severity: "warning",
    message:
      "A talosctl command cordoned this node, and was interrupted or is still running. The node stays cordoned after the upgrade.",
    remedy: msg`Once talosctl has ended, make the node schedulable again:\n  ${chain([clusterCommand`kubectl uncordon ${node}`, clusterCommand`kubectl annotate node ${node} ${talosctlCordonAnnotation}-`])}`,
  };
}

/** Unreachable workers that this upgrade skips. */
export function skippedWorkers({ snapshot }: Facts): readonly Finding[] {
  return (snapshot.unmanagedNodes ?? []).flatMap(({ name, address, skipped }) => {
    if (skipped === undefined) return [];
    return {
      code: "worker-left-out",
      severity: "note",
      node: name,
      message: `It cannot be read (${address}: ${skipped.reason}) and is excluded from this upgrade, so it stays at Talos ${skipped.talosVersion}.`,
      remedy: msg`When it is back, unlock it or add it to nodes, and run ${pulumiUp}.`,
    };
  });
}

/** Our annotation records whether the node was already cordoned. Talos annotates the nodes that it drains itself. */
function isCordonedByHuman({ unschedulable, cordonState, cordonedByTalos }: Node): boolean {
  if (!unschedulable || cordonedByTalos) return false;
  return cordonState === undefined || cordonState === "true";
}

/** The finding code for "no maintenance window is open". */
export const windowsClosed = "windows-closed";

/** A preview works at any time, so a closed window is only a note. */
export function closedWindows({
  request,
  now,
}: Pick<Facts, "request" | "now">): readonly Finding[] {
  const next = closedUntil(request.maintenanceWindows, now);
  if (next === undefined) return [];
  return [
    {
      code: windowsClosed,
      severity: "note",
      message: `No maintenance window is open until ${next}. pulumi up would change nothing now.`,
      remedy: msg`Once a window is open, run ${pulumiUp}. For an urgent upgrade, remove maintenanceWindows.`,
    },
  ];
}

/** Names each staged configuration that a reboot activates, and warns unless `rebootIfStaged` asks for its activation. */
export function stagedConfigurations({ snapshot, plan, request }: Facts): readonly Finding[] {
  return snapshot.nodes.flatMap(({ name: node, staged }): readonly Finding[] => {
    if (staged === undefined || !activatesStaged(node, plan.changes)) return [];
    const remedy = msg`Check it with: ${clusterCommand`talosctl get machineconfig persistent ${nodeFlag(node)} -o yaml`}. If you do not want it, apply the active one again.`;
    return [
      {
        code: "configuration-staged",
        severity: request.rebootIfStaged ? "note" : "warning",
        node,
        message: `A machine configuration is staged on this node, and the reboot activates it. It changes ${describeFields(staged)}.`,
        remedy,
      },
    ];
  });
}
