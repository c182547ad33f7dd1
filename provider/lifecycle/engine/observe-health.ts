import { redact } from "../../errors/redact";
import { hasVersionSkew } from "../../health-checks/alerts";
import { runHealthChecks } from "../../health-checks/run-health-checks";
import { findEtcdProblems } from "../../model/etcd-health";
import { disables } from "../../model/node";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { listed, printable } from "../../model/text";
import { permanentProblems } from "../../plan/etcd-refusals";
import type { Reporter } from "../../ports";
import { withAccess } from "../connect/program-access";
import type { Dependencies, OpenCluster } from "../connect/dependencies";

const maxReasonLength = 200;

interface Observation {
  readonly snapshot: ClusterSnapshot;
  readonly checks: Request["healthChecks"];
  /** A preview runs no commands, since they may have side effects. */
  readonly isPreview?: boolean;
  /** Needed only if there are checks. */
  readonly cluster?: Pick<OpenCluster, "kubernetes" | "readAccess"> | undefined;
}

interface Problem {
  readonly reason: string;
  /** How long a run would wait for it: the shortest `timeout` of the failing checks, or 0 if more than checks fail. */
  readonly timeoutMs: number;
}

interface Confirmation extends Observation {
  readonly cluster?: Pick<OpenCluster, "kubernetes" | "readAccess" | "observe"> | undefined;
  readonly progress: Pick<Reporter, "emit">;
  /** No outage is recorded yet. */
  readonly isNew: boolean;
  /** Report the first observation. */
  readonly isQuick?: boolean;
  readonly signal?: AbortSignal;
}

/** Long enough for a node that has just joined to become Ready. */
const confirmMs = 60_000;

/**
 * Why the nodes, etcd or the user's health checks are not well; undefined if they are. Failing checks get their
 * `timeout`, and a new problem at least a minute. The result is stored in clear text, and the checks are secret, so it
 * names a check only by its position. Never throws.
 */
export async function confirmProblem(
  confirmation: Confirmation,
  dependencies: Pick<Dependencies, "external" | "clock">,
): Promise<string | undefined> {
  const { cluster, progress, isNew, isQuick, signal } = confirmation;
  const { clock } = dependencies;
  const started = clock.now();
  let problem = await observeHealth(confirmation, dependencies);
  while (problem !== undefined && !isQuick && !signal?.aborted) {
    if (clock.now() - started >= Math.max(isNew ? confirmMs : 0, problem.timeoutMs)) break;
    progress.emit({ kind: "status", text: `waiting to confirm: ${problem.reason}` });
    await clock.sleep(confirmMs);
    const snapshot = await cluster?.observe().catch(() => undefined);
    if (snapshot === undefined) break;
    problem = await observeHealth({ ...confirmation, snapshot }, dependencies);
  }
  return problem?.reason;
}

async function observeHealth(
  { snapshot, checks, isPreview = false, cluster }: Observation,
  dependencies: Pick<Dependencies, "external">,
): Promise<Problem | undefined> {
  const evaluated = checks.filter(({ kind }) => !isPreview || kind !== "command");
  const failed =
    cluster === undefined || evaluated.length === 0
      ? []
      : await runHealthChecks(evaluated, {
          kubernetes: cluster.kubernetes,
          external: withAccess(dependencies.external, cluster.readAccess),
          hasSkew: hasVersionSkew(snapshot),
        });
  const problems = [
    ...nodeProblems(snapshot),
    ...findEtcdProblems(snapshot).flatMap(({ fact, what }) =>
      permanentProblems.has(fact) ? what : [],
    ),
  ];
  const ofChecks = failed.map(({ check }) => `healthChecks[${checks.indexOf(check)}] fails`);
  if (problems.length + ofChecks.length === 0) return undefined;
  const timeoutMs =
    problems.length > 0 ? 0 : Math.min(...failed.map(({ check }) => check.timeoutMs));
  return { reason: outageReason(listed([...problems, ...ofChecks])), timeoutMs };
}

function nodeProblems(snapshot: ClusterSnapshot): readonly string[] {
  const unready = snapshot.nodes
    .filter((node) => node.kubernetesReady)
    .flatMap((node) =>
      node.components
        .filter(({ name, ready }) => !ready && !disables(node, name))
        .map(({ name }) => `${name} on ${node.name} is not ready`),
    );
  return [...downNodes(snapshot), ...unready];
}

/** A lock or a selector keeps a node out of an upgrade, but its version may still be why it is down. */
function downNodes({ nodes, unreadable, unmanagedNodes = [] }: ClusterSnapshot): readonly string[] {
  const notReady = [
    ...nodes.filter((node) => !node.kubernetesReady),
    ...unmanagedNodes.filter(({ skipped }) => skipped?.isReady === false),
  ];
  return [
    ...unreadable.map(({ name }) => `${name} cannot be read`),
    ...notReady.map(({ name }) => `${name} is not Ready`),
  ];
}

/** The reason of an outage; undefined if every node is up. */
export function describeDownNodes(snapshot: ClusterSnapshot): string | undefined {
  const problems = downNodes(snapshot);
  return problems.length === 0 ? undefined : outageReason(listed(problems));
}

function outageReason(text: string): string {
  return printable(redact(text)).slice(0, maxReasonLength);
}

/** The warning of a `pulumi up` that has nothing to change. */
export function describeOutage(problem: string): string {
  return `The cluster is not healthy: ${problem}. Stacks that list this one in after wait until it has recovered and soaked again.`;
}
