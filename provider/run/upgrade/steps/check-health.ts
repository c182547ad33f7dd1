import { type Message, msg, withoutFullStop } from "../../../errors/message";
import { hasCode, UpgradeError, withValues } from "../../../errors/upgrade-error";
import { disables, type Node, type Role } from "../../../model/node";
import { checkOverruling } from "../../../model/overrulable";
import { hasClusterChanges } from "../../../model/plan";
import type { ClusterSnapshot } from "../../../model/snapshot";
import { withRepairAdvice } from "../../../plan/declared-repair";
import { type CommandResult, type HealthOptions, unlessPortError } from "../../../ports";
import { bootRemedy, describeStage } from "../../../ports/pending-services";
import type { Check } from "../../../verify/check";
import {
  controlPlaneComponents,
  coredns,
  diagnostics,
  etcdAlarms,
  etcdMembers,
  kubeProxy,
  machinesRunning,
  nodesReady,
  servicesHealthy,
} from "../../../verify/checks";
import { overruledIn } from "../../job/allow/overruling";
import { findFailingChecks, offerToOverrule, waitForChecks } from "../../cluster/checks/checks";
import { describeOutcome } from "../../job/connection/talosctl-command";
import { hopPolicy } from "../../job/hop/hop-policy";
import {
  requireControlPlaneNode,
  requireReadableCluster,
  type RunState,
  type Step,
} from "../../job/run-state";
import { stopError, throwIfStopped } from "../../job/stopping";

// With a cordoned node, `talosctl health` always runs into its timeout. The earlier checks have finished by this time.
const cordonedMs = 60_000;

const beforeAnything = "before it changed anything";

const builtInChecks = [
  nodesReady,
  machinesRunning,
  controlPlaneComponents,
  etcdMembers,
  etcdAlarms,
];

/**
 * Additional checks for a cluster on which `talosctl health` cannot be used. CoreDNS is left out, because cordons from
 * an earlier run may keep it from being scheduled.
 */
const insteadOfTalosctl = [servicesHealthy, diagnostics, kubeProxy];

/** The checks that a bad release can fail, and that a repair does not require. */
const repairableChecks = [
  nodesReady,
  machinesRunning,
  servicesHealthy,
  controlPlaneComponents,
  kubeProxy,
  coredns,
];

export const checkHealth: Step = {
  name: "check-health",
  title: "Check the health of the cluster",
  isDue: ({ planned }) => hasClusterChanges(planned.plan),
  precondition: requireReadableCluster,
  action: async (run) => {
    await offeringEntries(run, checkWithTalosctl(run));
    await offeringEntries(run, waitUntilHealthy(run, builtInChecks));
  },
};

async function checkWithTalosctl(run: RunState): Promise<void> {
  // talosctl cannot leave out what the failed version has broken, or a single check.
  if (
    !hopPolicy(run).requiresHealthyStart ||
    overruledIn(run).some((name) => name in checkOverruling)
  ) {
    await waitUntilHealthy(run, insteadOfTalosctl);
    return;
  }
  const unsupported = await runTalosctlHealth(run);
  if (unsupported === undefined) return;
  run.ports.reporter.info(
    `talosctl health cannot be used on this cluster: ${unsupported}. Using the built-in checks instead.`,
  );
  await waitUntilHealthy(run, insteadOfTalosctl);
}

/** Adds the entries of `allow` that get past a failure. It runs all checks, because talosctl names only the first. */
async function offeringEntries(run: RunState, checking: Promise<unknown>): Promise<void> {
  try {
    await checking;
  } catch (error) {
    if (!hasCode(error, "HEALTH_CHECK_FAILED", "CHECKS_FAILED")) throw error;
    const failing = await findFailingChecks(run, [...builtInChecks, ...insteadOfTalosctl, coredns]);
    if (failing === undefined) throw error;
    const isOnlyTalosctl = failing.length === 0 && error.code === "HEALTH_CHECK_FAILED";
    const mayNeedRepair = repairableChecks.some(({ name }) => failing.includes(name));
    throw withValues(error, {
      repair: mayNeedRepair ? withRepairAdvice("", { ...run, plan: run.planned.plan }) : "",
      accept: offerToOverrule(run, isOnlyTalosctl ? ["talosctl-health"] : failing),
    });
  }
}

function waitUntilHealthy(run: RunState, checks: readonly Check[]): Promise<unknown> {
  return waitForChecks(run, {
    what: "the cluster to be healthy before the first change",
    checks,
    deadlineMs: run.request.timeouts.healthMs,
    consecutivePasses: 1,
    interruption: () => stopError(run, beforeAnything),
  });
}

/** Returns why `talosctl health` cannot be used, or undefined if it passed. Throws HEALTH_CHECK_FAILED if it failed. */
async function runTalosctlHealth(run: RunState): Promise<string | undefined> {
  const { healthMs } = run.request.timeouts;
  const nodes = await atListedAddresses(run);
  const unsupported = whyUnsupported({ ...run.snapshot, nodes }) ?? (await describeUnmanaged(run));
  if (unsupported !== undefined) return unsupported;
  const cordoned = run.snapshot.nodes.filter(({ unschedulable }) => unschedulable);
  const { address } = requireControlPlaneNode(run);
  const result = await run.ports.talosctl.health(address, {
    signal: run.stopping.signal,
    deadlineMs: cordoned.length === 0 ? healthMs : Math.min(healthMs, cordonedMs),
    onLine: (line) => {
      run.ports.reporter.detail?.(line.trim());
      const waiting = failingHealthCheck(line);
      if (waiting !== undefined && waiting.status !== "...")
        run.ports.reporter.emit({
          kind: "waiting",
          wait: { what: waiting.name },
          reason: waiting.status,
        });
    },
    nodes: healthNodes(run, nodes),
  });
  if (result.exitCode === 0) return undefined;
  throwIfStopped(run, beforeAnything);
  const failing = failingHealthCheck(`${result.stdout}\n${result.stderr}`);
  if (failing !== undefined && isAboutCordons(failing.name, cordoned)) {
    const names = cordoned.map(({ name }) => name).join(", ");
    run.ports.reporter.info(
      `These nodes are cordoned, which does not count as unhealthy: ${names}.`,
    );
    return undefined;
  }
  const reason = msg`${reasonOf(result, failing)}${await describeBooting(run)}`;
  throw new UpgradeError("HEALTH_CHECK_FAILED", { values: { reason } });
}

/** What talosctl omits about nodes that are still booting, as the continuation of a sentence; empty if none is. */
async function describeBooting(run: RunState): Promise<Message> {
  const { nodes } = await run.observe().catch(() => run.snapshot);
  const booting = nodes.filter(({ pendingServices = [] }) => pendingServices.length > 0);
  if (booting.length === 0) return "";
  return msg`; ${booting.map(describeStage).join("; ")}. ${withoutFullStop(bootRemedy(booting))}`;
}

/**
 * talosctl ignores the machine configuration: it requires all three static pods, and at least one pod, all of them
 * ready, of any kube-proxy or CoreDNS that it finds (v1.13.0 pkg/cluster/check/kubernetes.go).
 */
async function describeUnmanaged({ snapshot, ports }: RunState): Promise<string | undefined> {
  const disabled = (
    ["kube-controller-manager", "kube-scheduler", "kube-proxy", "coredns"] as const
  ).filter((component) => snapshot.nodes.some((node) => disables(node, component)));
  for (const component of disabled) {
    const reason = `it requires ${component}, which the machine configuration disables`;
    if (component !== "kube-proxy" && component !== "coredns") return reason;
    const kind = component === "coredns" ? "Deployment" : "DaemonSet";
    const workload = await unlessPortError(
      ports.kubernetes.workload(kind, "kube-system", component),
    );
    if (workload !== undefined && workload.ready < Math.max(1, workload.desired)) return reason;
  }
  const hasUnmanagedProxy = snapshot.unmanagedKubeProxy !== undefined;
  return hasUnmanagedProxy ? "it checks kube-proxy pods that Talos does not manage" : undefined;
}

/**
 * The nodes at addresses that Kubernetes lists, by which talosctl matches them (v1.13.0
 * pkg/cluster/cluster.go). We may reach them at others, such as those of a VPN.
 */
async function atListedAddresses({ ports, snapshot }: RunState): Promise<ClusterSnapshot["nodes"]> {
  // talosctl reports an unreachable Kubernetes API itself.
  const listed = (await unlessPortError(ports.kubernetes.nodes())) ?? [];
  return snapshot.nodes.map((node) => {
    const addresses = listed.find(({ name }) => name === node.name)?.addresses ?? [];
    if (addresses.includes(node.address)) return node;
    return { ...node, address: addresses[0] ?? node.address };
  });
}

/**
 * Some healthy clusters always fail `talosctl health`: it knows one address per node, and etcd may use a separate
 * network (v1.13.0 pkg/cluster/check/etcd.go). The built-in checks match members to nodes correctly.
 */
function whyUnsupported({ unmanagedNodes = [], nodes, etcd }: ClusterSnapshot): string | undefined {
  if (unmanagedNodes.length > 0) {
    return `it expects Talos on every node, also on ${unmanagedNodes.map(({ name }) => name).join(", ")}`;
  }
  const addresses = new Set(nodes.map(({ address }) => address));
  const urls = etcd.flatMap(({ members }) => members).flatMap(({ peerUrls }) => peerUrls);
  const other = urls.find((url) => !addresses.has(hostOf(url)));
  return other === undefined
    ? undefined
    : `etcd listens at ${other}, where talosctl expects no member`;
}

function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname.replace(/^\[|\]$/g, "") : url;
}

/**
 * Without an explicit list, Talos uses discovery: it waits for machines that are gone, misses others, and contacts each
 * at its lowest address, which a firewall may block (v1.13.0 pkg/cluster/check/discovery.go).
 */
function healthNodes(
  { snapshot, ports }: RunState,
  nodes: ClusterSnapshot["nodes"],
): HealthOptions["nodes"] {
  const { leftOut = [] } = snapshot;
  if (leftOut.length > 0) {
    ports.reporter.info(`Skipped, because only Talos discovery lists them: ${leftOut.join(", ")}.`);
  }
  const addressesOf = (wanted: Role): string[] =>
    nodes.filter(({ role }) => role === wanted).map(({ address }) => address);
  return { controlPlane: addressesOf("controlplane"), workers: addressesOf("worker") };
}

/** A check that had only started has no status, so the reason is how talosctl exited. */
function reasonOf(result: CommandResult, failing: HealthCheck | undefined): string {
  if (failing === undefined) return describeOutcome(result);
  const hasStatus = failing.status !== "...";
  return `${failing.name}: ${hasStatus ? failing.status : describeOutcome(result)}`;
}

/** One check of `talosctl health`, with its last status. */
interface HealthCheck {
  readonly name: string;
  readonly status: string;
}

/**
 * The check at which `talosctl health` stopped. Each line reads `waiting for <name>: <status>`. The status of a check
 * that passed or does not apply is OK or SKIP (pkg/cluster/check/check.go, v1.9 to v1.14).
 */
export function failingHealthCheck(output: string): HealthCheck | undefined {
  // Several errors are a list below the status (v1.13.9 pkg/cluster/check/nodes.go, service.go).
  const joined = output.replace(/\d+ errors? occurred:\s*\* /g, "").replace(/\s*\n\s*\* /g, "; ");
  const lines = joined.split("\n").flatMap((line) => {
    const match = /waiting for ([^:]+): (.*)$/.exec(line.trim());
    return match?.[1] === undefined || match[2] === undefined
      ? []
      : [{ name: match[1], status: match[2] }];
  });
  const last = lines.at(-1);
  return last === undefined || last.status === "OK" || last.status === "SKIP" ? undefined : last;
}

/**
 * Whether a check fails only because of cordons: the last check, for schedulable nodes, or the CoreDNS check before it,
 * since CoreDNS cannot be scheduled on cordoned nodes (pkg/cluster/check/default.go). A later step undoes the cordons
 * of an earlier run.
 */
export function isAboutCordons(
  check: string,
  cordoned: readonly Pick<Node, "cordonState">[],
): boolean {
  if (check === "all k8s nodes to report schedulable") return cordoned.length > 0;
  const leftByUs = cordoned.some(({ cordonState }) => cordonState !== undefined);
  return check === "coredns to report ready" && leftByUs;
}
