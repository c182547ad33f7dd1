import { clusterCommand } from "../../../errors/shell-commands";
import { chain, cliCommand } from "../../../errors/commands";
import { type Message, msg } from "../../../errors/message";
import { shellQuote } from "../../../errors/shell-quote";
import type { UpgradeError } from "../../../errors/upgrade-error";
import { fieldsOf, parseJson } from "../../../model/fields";
import { autoscalerAnnotation, cordonAnnotation } from "../../../model/node";
import { listed } from "../../../model/text";
import type { ClusterSnapshot } from "../../../model/snapshot";
import type { KubernetesNodeFacts } from "../../../ports";
import { watched } from "../../../ports/requests";
import { withRetry } from "../../../verify/wait-for";
import { pendingTurns } from "../../job/progress";
import { replan } from "../../job/replan";
import type { RunState } from "../../job/run-state";
import { isGracefulStop } from "../../job/stopping";

type Annotations = Readonly<Record<string, string | null>>;
type AnnotatedNode = Pick<KubernetesNodeFacts, "role" | "annotations">;

/**
 * A drained node is empty, which makes it an autoscaler's next choice for removal. A cordon does not protect it; these
 * annotations do (kubernetes/autoscaler: cluster-autoscaler/FAQ.md; karpenter: pkg/controllers/state/statenode.go).
 */
const optOuts = [
  "cluster-autoscaler.kubernetes.io/scale-down-disabled",
  "karpenter.sh/do-not-disrupt",
];

/** The annotations that keep autoscalers from removing a worker. */
export function scaleDownProtection({ role, annotations }: AnnotatedNode): Annotations {
  const changed = optOuts.filter((key) => annotations[key] !== "true");
  if (role !== "worker" || changed.length === 0) return {};
  const previous = Object.fromEntries(changed.map((key) => [key, annotations[key] ?? null]));
  return {
    ...Object.fromEntries(changed.map((key) => [key, "true"])),
    [autoscalerAnnotation]: JSON.stringify({ ...savedIn(annotations), ...previous }),
  };
}

/** The annotations that undo `scaleDownProtection`. A value that someone has changed since is kept. */
export function withoutScaleDownProtection({ annotations }: AnnotatedNode): Annotations {
  if (annotations[autoscalerAnnotation] === undefined) return {};
  const ours = Object.entries(savedIn(annotations)).filter(([key]) => annotations[key] === "true");
  return { ...Object.fromEntries(ours), [autoscalerAnnotation]: null };
}

/**
 * Ends the protection of the workers that are no longer cordoned by a run. An upgraded worker is empty until the next
 * drain fills it. Were it removed before that, the autoscaler would replace it with a node of the old version, again
 * and again.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function releaseWorkers(run: RunState): Promise<void> {
  const { ports } = run;
  await withRetry(ports, {
    node: "cluster",
    what: "the autoscaler annotations of upgraded workers to be restored",
    request: async () => {
      for (const node of await watched(ports.kubernetes).nodes()) {
        const { [autoscalerAnnotation]: saved, [cordonAnnotation]: cordon } = node.annotations;
        if (saved !== undefined && cordon === undefined)
          await ports.kubernetes.annotateNode(node.name, withoutScaleDownProtection(node));
        if (cordon === undefined) run.inFlight.releaseWorker(node.name);
      }
    },
  });
}

/** Like `releaseWorkers`, after a failure whose error must not be replaced. */
export async function releaseWorkersOrWarn(run: RunState): Promise<void> {
  try {
    await releaseWorkers(run);
  } catch {
    run.inFlight.forgetProtectedWorkers();
    run.ports.reporter.warn(
      msg`An upgraded worker may still be protected from autoscalers. ${await releaseAdvice(run)}`,
    );
  }
}

/** No run may follow, because a version that is held back is refused. */
async function releaseAdvice({ ports }: RunState): Promise<Message> {
  const nodes = await ports.kubernetes.nodes().catch(() => []);
  const commands = nodes
    .filter(
      ({ annotations }) =>
        autoscalerAnnotation in annotations && !(cordonAnnotation in annotations),
    )
    .map((node) => annotateCommand([node.name], withoutScaleDownProtection(node)));
  return commands.length === 0
    ? msg`For the commands that restore its annotations, run: ${cliCommand("status")}`
    : msg`To restore its annotations, run: ${chain(commands)}`;
}

export function annotateCommand(nodes: readonly string[], annotations: Annotations): Message {
  const changes = Object.entries(annotations).map(([key, value]) =>
    shellQuote(value === null ? `${key}-` : `${key}=${value}`),
  );
  return clusterCommand`kubectl annotate node ${nodes.map(shellQuote).join(" ")} --overwrite ${changes.join(" ")}`;
}

/**
 * Call at the end of a failed run, when no further drain will fill its workers. The workers of an earlier run are released
 * too once this one has begun a hop, and after a rollback, because the next run may be refused. After a graceful stop they
 * stay protected if workers have joined with the old version.
 */
export async function abandonProtection(
  run: RunState,
  { error, isRolledBack }: { readonly error: UpgradeError; readonly isRolledBack: boolean },
): Promise<void> {
  const hasLeftovers = run.before.nodes.some((node) => node.isProtectedFromAutoscalers);
  const hasTakenOver = hasLeftovers && (isRolledBack || run.plannedHop !== undefined);
  if (!run.inFlight.hasProtectedWorkers && !hasTakenOver) return;
  const joined = isGracefulStop(run, error) ? await findJoinedWorkers(run) : [];
  if (joined.length === 0) return releaseWorkersOrWarn(run);
  run.ports.reporter.warn(
    msg`Workers with the old version have joined during the upgrade: ${listed(joined)}. Upgraded workers that are still empty stay protected from scale-down until the next run has drained a node. Configure your autoscaler to create nodes with the requested versions. For the commands that end the protection sooner, run: ${cliCommand("status")}`,
  );
}

/**
 * The workers that are younger than the upgrade, and have needed its change. An autoscaler that creates them would also
 * replace the last upgraded worker between two jobs, so that short jobs never finish.
 */
async function findJoinedWorkers(run: RunState): Promise<readonly string[]> {
  const { upgradeBeganAt = Infinity, nodes: changed = [] } = run.hopRecord.current ?? {};
  const pending = pendingTurns(run, "upgrade-worker");
  if (pending.length === 0) return [];
  const outdated = new Set([...pending, ...changed].map(({ node }) => node));
  const nodes = await watched(run.ports.kubernetes)
    .nodes()
    .catch(() => []);
  return nodes
    .filter(({ role, name }) => role === "worker" && outdated.has(name))
    .filter(({ times }) => (times?.created ?? 0) > upgradeBeganAt)
    .map(({ name }) => name);
}

/** Call after the last hop. An earlier run may have protected its workers for a drain that is no longer needed. */
export async function releaseRemainingWorkers(run: RunState): Promise<void> {
  if (!run.snapshot.nodes.some((node) => node.isProtectedFromAutoscalers)) return;
  await releaseWorkers(run);
  // The plan lists an earlier run's protection as a pending change.
  await replan(run);
}

/** The snapshot to plan from. From its first node on, a run is responsible for all protection, also an earlier run's. */
export function withoutOwnProtection(
  snapshot: ClusterSnapshot,
  { begun }: RunState["changes"],
): ClusterSnapshot {
  if (begun.length === 0) return snapshot;
  const nodes = snapshot.nodes.map(({ isProtectedFromAutoscalers: _, ...node }) => node);
  return { ...snapshot, nodes };
}

function savedIn(annotations: AnnotatedNode["annotations"]): Annotations {
  const saved = fieldsOf(parseJson(annotations[autoscalerAnnotation] ?? ""));
  const entries = optOuts.flatMap((key) => {
    const value = saved[key];
    return value === null || typeof value === "string" ? [[key, value] as const] : [];
  });
  return Object.fromEntries(entries);
}
