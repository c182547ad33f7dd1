import type { LogEntry } from "../../../../simulator/cluster/types";
import type { CommandOutcome } from "./engine";
import { runningOn } from "./fixture";
import { tracesLeft } from "./traces";
import type { PendingUpgrade } from "./pending-upgrade";

/** The evaluation of an interrupted run and the run after it. */
export interface Evaluation {
  /** How often each node went down, in the order of the nodes. */
  readonly boots: readonly number[];
  /** Most nodes that were down at the same time. */
  readonly mostDown: number;
  readonly backups: number;
  /** Empty on success. */
  readonly problems: readonly string[];
}

/**
 * Evaluates the cluster's log, the invariant checker and any leftovers. `resumedAt` is the length of the log when the
 * last run started.
 */
export async function evaluate(
  upgrade: PendingUpgrade,
  last: CommandOutcome,
  resumedAt: number,
): Promise<Evaluation> {
  const { fixture } = upgrade;
  const { sim, checker } = fixture.simulator;
  const boots = [...sim.nodes.keys()].map((name) => bootsOf(sim.log, name));
  const mostDown = mostDownIn(sim.log);
  const backups = sim.log.filter(({ action }) => action === "etcd-snapshot").length;
  const violations = (checker?.finish() ?? []).map(
    ({ invariant, detail }) => `${invariant}: ${detail}`,
  );
  const problems = [
    ...(last.exitCode === 0 ? [] : [`the last run failed: ${last.output}`]),
    ...runningOn(fixture).filter((line) => !runsRequested(line, upgrade.request)),
    ...wrongBoots(upgrade, boots),
    ...(mostDown > 1 ? [`${mostDown} nodes were down at once`] : []),
    ...unguardedChange(sim.log.slice(resumedAt)),
    ...violations,
    ...(await tracesLeft(fixture)).map((what) => `left: ${what}`),
  ];
  return { boots, mostDown, backups, problems };
}

export function describeEvaluation(what: string, evaluation: Evaluation): string {
  const { boots, mostDown, backups, problems } = evaluation;
  const counts = `boots ${boots.join(" ")}, at once ${mostDown}, backups ${backups}`;
  const verdict = problems.length === 0 ? "ok" : `FAILED: ${problems.join("; ")}`;
  return `${what}: ${counts}, ${verdict}`;
}

function wrongBoots({ scenario }: PendingUpgrade, boots: readonly number[]): readonly string[] {
  const expected = scenario.upgradeType === "k8s" ? 0 : 1;
  return boots.every((count) => count === expected)
    ? []
    : [`nodes went down ${boots.join(", ")} times`];
}

function runsRequested(
  line: string,
  { talosVersion, kubernetesVersion }: PendingUpgrade["request"],
): boolean {
  return line.endsWith(` ${talosVersion} ${kubernetesVersion}`);
}

function bootsOf(log: readonly LogEntry[], name: string): number {
  return log.filter(({ node, action }) => node === name && action === "down").length;
}

function mostDownIn(log: readonly LogEntry[]): number {
  const down = new Set<string>();
  let most = 0;
  for (const { node, action } of log) {
    if (node === undefined) continue;
    if (action === "down") down.add(node);
    if (action === "up") down.delete(node);
    most = Math.max(most, down.size);
  }
  return most;
}

/** A resuming run must take its own backup before it changes anything. */
function unguardedChange(log: readonly LogEntry[]): readonly string[] {
  const changes = log.findIndex(({ isMutation, action, detail }) => {
    if (!isMutation || action === "pull-image") return false;
    return !detail.startsWith("Lease ");
  });
  const backedUp = log.findIndex(({ action }) => action === "etcd-snapshot");
  const isGuarded = changes === -1 || (backedUp !== -1 && backedUp < changes);
  return isGuarded ? [] : [`changed before a backup of its own: ${String(log[changes]?.action)}`];
}

/** The upgrade step that a log entry belongs to. Undefined for repetitions. */
function stepOf(entry: LogEntry): string | undefined {
  const { action, detail, node, by } = entry;
  if (by !== undefined) return undefined;
  const onNode = `${action} ${node ?? ""}`;
  switch (action) {
    case "etcd-snapshot":
      return "etcd-snapshot";
    case "cordon":
    case "uncordon":
    case "evict":
    case "upgrade":
    case "lifecycle-upgrade":
    case "reboot":
    case "down":
    case "up":
    case "forfeit-leadership":
      return onNode;
    case "pull-image":
      // For Kubernetes one node stands for all: talosctl pulls the image on one after the other and changes nothing.
      return detail.includes("installer") ? onNode : `pull-image ${nameIn(detail)}`;
    case "apply-configuration":
      return `${onNode} ${nameIn(detail)}`;
    case "kubernetes-create":
    case "kubernetes-delete":
      // An Event changes nothing, and has another name in every run.
      return detail.startsWith("Event ") ? undefined : `${action} ${detail}`;
    case "kubernetes-update":
      // The Lease is renewed continuously, independently of steps.
      return detail.startsWith("Node ") ? `annotate ${detail}` : undefined;
    default:
      return undefined;
  }
}

/** The steps in a log, in order. Repeated steps are numbered. */
export function stepsIn(log: readonly LogEntry[]): readonly string[] {
  const counts = new Map<string, number>();
  return log.flatMap((entry) => {
    const step = stepOf(entry);
    if (step === undefined) return [];
    const count = (counts.get(step) ?? 0) + 1;
    counts.set(step, count);
    // Pulls of one image on several nodes count as one step, and so do renewals.
    if (step.startsWith("pull-image")) return count === 1 ? [step] : [];
    return count === 1 ? [step] : [`${step} (${count})`];
  });
}

function nameIn(detail: string): string {
  return /([a-z-]+):v/.exec(detail)?.[1] ?? detail;
}
