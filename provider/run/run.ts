import { msg, joinMessages, type Message } from "../errors/message";
import { type UpgradeError, withoutChanges } from "../errors/upgrade-error";
import {
  describeMove,
  hasClusterChanges,
  type Hop,
  isRebootOnly,
  type UpgradeKubernetes,
  type UpgradeNode,
} from "../model/plan";
import {
  describeChanges,
  describeEvictions,
  meanDurations,
  type RunFacts,
  type RunResult,
  toUpgradeError,
} from "./run-result";
import { evictionCounts, withUnevictedPods } from "./drain/pods";
import { withoutOwnProtection } from "./drain/autoscalers";
import { abandonTaints, observedTaints, removeTaints, withoutOwnTaints } from "./drain/taints";
import { factsOfEnd, runHooks, runCommandHooks } from "./hooks";
import { isRepairing, recordFailure } from "./begun-hop";
import { blameOtherWriter, requireNoOtherWriter, watchOtherWriters } from "./other-writers";
import { replan } from "./replan";
import { changeKey, pendingHop, requireAllowed, requireProgress } from "./progress";
import { maintainSilence } from "./silence";
import { throwIfStopped, isStop } from "./stopping";
import { sharedObservations } from "./shared-observations";
import { newProgress, type RunState, type Step, type UpgradeRun } from "./run-state";
import { steps, hopSteps } from "./steps";
import { cancelInstallerPulls } from "./steps/images";
import { rollbackAdvice } from "./rollback-advice";
import { withEvidence } from "./node/evidence";
import { finishRollbacks, rollBackAfter } from "./rollback/roll-back";
import { isContained } from "../model/containment";
import { containmentAdvice } from "./node/containment";
import { areAlertsExpected, withOverdueWatch } from "./notify/overdue";
import { finishNotifications, notifyFailure } from "./notify/run-messages";
import { endEarlierObservation } from "./observation/observe-changes";
import { describeCondition } from "../report/cluster-condition";
import { restoreEdits } from "./kubernetes/keep-edits";
import { failedNodes } from "./failure/regressions";
import { isPatch } from "../model/changes/parts";
import { strandedPods } from "./drain/stranded-pods";
import { kubernetesAdvice } from "./kubernetes/advice";
import { refusedRollbacks } from "./rollback/outcomes";
import { suspectKubernetes } from "./observation/suspect-kubernetes";
import { requireEarlierDataPath } from "./steps/finish";
import type { Node } from "../model/node";
import { configurationReader } from "../observe/configuration-reader";
import { begunRollouts, describeRollout, isKubeProxy } from "../model/changes/kubernetes-change";

/**
 * Upgrades the cluster to the requested versions, hop by hop. After every step that changes the cluster it observes and
 * plans again. After a stop request it starts no new change, but still completes a verification.
 *
 * @returns The final state, even if the run failed.
 *
 * @throws UpgradeError only if the cluster could not be observed at all, so that there is no state to return.
 */
export async function runUpgrade(upgrade: UpgradeRun): Promise<RunResult> {
  const started = upgrade.ports.clock.now();
  const run = withOverdueWatch(await begin(upgrade));
  const endSilence = hasClusterChanges(run.planned.plan)
    ? maintainSilence(run, () => areAlertsExpected(run))
    : undefined;
  try {
    await finishRollbacks(run);
    await restoreEdits(run);
    // These steps release contained nodes, also outside the maintenance windows.
    const mayRelease = run.progress.nodes.outOfService.size > 0;
    const where = mayRelease ? "before it took any node down" : "before it changed anything";
    for (const step of steps.first) {
      if (step.isDue(run)) throwIfStopped(run, where);
      await runStep(run, step);
    }
    await runHops(run);
    await removeTaints(run, observedTaints(run));
    for (const step of steps.last) await runStep(run, step);
    requireNoOtherWriter(run);
    await finishHooks(run);
    await finishNotifications(run);
    return { kind: "done", ...factsOf(run, started) };
  } catch (error) {
    const failure = blameOtherWriter(run, toUpgradeError(error));
    const outcome = await rollBackAfter(run, failure).catch((reason: unknown) => {
      run.ports.reporter.warn(msg`The rollback failed: ${withoutChanges(toUpgradeError(reason))}`);
      return failure;
    });
    return await failed(run, outcome, started);
  } finally {
    await cancelInstallerPulls(run);
    run.ports.reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: undefined });
    run.watch?.stop();
    await endSilence?.();
  }
}

async function begin(upgrade: UpgradeRun): Promise<RunState> {
  const { kubernetes } = upgrade.ports;
  const { areHooksPending, hop } = upgrade.unresolved;
  const progress = { ...newProgress(), areHooksOpen: areHooksPending, hop };
  const observe = sharedObservations(watchOtherWriters(upgrade, progress));
  const before = await observe();
  const planned = await upgrade.plan(before);
  for (const { name } of before.nodes.filter(isContained)) progress.nodes.contain(name);
  return {
    ...upgrade,
    ports: {
      ...upgrade.ports,
      kubernetes: withUnevictedPods(kubernetes, upgrade.request, strandedPods({ progress })),
    },
    observe,
    plan: (snapshot) =>
      upgrade.plan(withoutOwnProtection(withoutOwnTaints(snapshot, { progress }), progress)),
    before,
    snapshot: before,
    planned,
    hop: undefined,
    progress,
    direction: { kind: "apply" },
    watch: kubernetes.watch?.(),
  };
}

/** Runs the first hop of the latest plan until none is left. */
async function runHops(run: RunState): Promise<void> {
  let completed = 0;
  for (;;) {
    const hop = pendingHop(run.planned.plan);
    if (hop === undefined) return;
    if (await run.gate.mayStartHop(run.planned.plan, run.snapshot))
      await runHop(run, hop, completed++);
    else run.planned = await run.plan(run.snapshot);
  }
}

async function runHop(run: RunState, hop: Hop, completed: number): Promise<void> {
  requireAllowed(run.planned);
  const { plan } = run.planned;
  const name = describeMove({ ...hop, from: hop.to });
  throwIfStopped(run, `before the ${hop.kind === "reboot" ? name : `hop to ${name}`}`);
  if (completed === 0) await endEarlierObservation(run);
  if (completed === 0 && hop.kind !== "kubernetes") await requireEarlierDataPath(run);
  run.hop = hop;
  run.progress.patched.clear();
  reportHop(run, hop, completed);
  const isRepair = isRepairing(run);
  for (const step of hopSteps(hop)) await runStep(run, step);
  for (const step of isRepair ? steps.afterRepair : []) await runStep(run, step);
  // A configuration that is staged between two kubelets can put a reboot first.
  if (hop.kind === "kubernetes" && pendingHop(run.planned.plan)?.kind === "reboot") return;
  requireProgress("hop", plan, run.planned.plan);
}

/** A plan with a single hop needs no heading. */
function reportHop({ planned, ports }: RunState, hop: Hop, completed: number): void {
  const all = completed + planned.plan.hops.length;
  if (all === 1) return;
  const position = `Hop ${completed + 1} of ${all}`;
  ports.reporter.info(`${position}: ${describeMove(hop)} (${hop.reason}).`, "progress");
}

async function runStep(run: RunState, step: Step): Promise<void> {
  requireNoOtherWriter(run);
  requireAllowed(run.planned);
  const { reporter } = run.ports;
  if (step.isDue(run)) {
    const { rebootTitle = step.title } = step;
    const title = run.hop?.kind === "reboot" ? rebootTitle : step.title;
    reporter.info(`${title}.`, "progress");
    reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: title });
  }
  while (step.isDue(run)) {
    const { plan } = run.planned;
    run.record.note({ kind: "step-started", step: step.name });
    const deadlineMs = step.deadlineMs(run.request, run.snapshot.nodes.length);
    step.precondition(run);
    await step.action(run, deadlineMs);
    await step.verify(run, deadlineMs);
    if (step.changesCluster) await replan(run);
    if (step.repeats === "once") return;
    requireAllowed(run.planned);
    requireProgress(step.name, plan, run.planned.plan);
  }
}

/**
 * Runs the afterRun hooks if the beforeRun hooks have started, however the run ended. A run that lost its Lease leaves
 * them to the next run. Webhooks hear of a failure later, when its error is complete.
 */
async function finishHooks(run: RunState, error?: UpgradeError): Promise<void> {
  const { progress, unresolved, stopping, ports } = run;
  if (progress.areHooksOpen && stopping.reason()?.cause === "lease-lost") {
    ports.reporter.warn(
      "This run lost its Lease, so it does not run your afterRun hooks. The next pulumi up runs them.",
    );
  } else if (progress.areHooksOpen) {
    if (error === undefined) await runHooks(run, factsOfEnd(run, error));
    else await runCommandHooks(run, factsOfEnd(run, error));
    progress.areHooksOpen = false;
    run.record.note({ kind: "hooks-changed", areOpen: false });
    if (unresolved.areHooksPending) run.planned = await run.plan(run.snapshot);
  }
}

async function failed(run: RunState, error: UpgradeError, started: number): Promise<RunResult> {
  await abandonTaints(run);
  await cleanUp(run, "The afterRun hooks did not finish", finishHooks(run, error));
  const isObserved = await observeAfterFailure(run);
  const facts = factsOf(run, started);
  const nodes = [...facts.before.nodes, ...facts.snapshot.nodes];
  // The last observation may be the first to show the other writer.
  const cause = blameOtherWriter(run, error);
  await cleanUp(run, "The failure was not recorded", recordFailure(run, cause));
  const described = cause
    .withAllowed(run.request.allow)
    .withCondition(isObserved ? describeCondition(run.snapshot) : "unknown, it cannot be read")
    .withWayBack(wayBackAfter(run, cause, { isObserved }))
    .withAdvice(await adviceAfter(run, cause))
    .withChanged(facts.changed, nodes);
  const complete = withEvidence(run, described);
  await notifyFailure(run, factsOfEnd(run, complete), complete);
  return { kind: "failed", error: complete, ...facts };
}

/** A clean-up that fails must not replace the error that explains the run's failure. */
async function cleanUp({ ports }: RunState, problem: string, work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    ports.reporter.warn(msg`${problem}: ${withoutChanges(toUpgradeError(error))}`);
  }
}

/** An edit of the stack where that works, and otherwise commands that change the cluster directly. */
function wayBackAfter(
  run: RunState,
  cause: UpgradeError,
  { isObserved }: { readonly isObserved: boolean },
): Message | undefined {
  const advice = rollbackAdvice(
    { ...run, plan: run.planned.plan, hop: run.progress.hop, isUnreachable: !isObserved },
    { code: cause.code, nodes: failedNodes(run) },
  );
  return advice ?? (isStop(cause) ? undefined : kubernetesAdvice(run, cause));
}

async function adviceAfter(run: RunState, cause: UpgradeError): Promise<Message> {
  const advice = [
    refusedRollbacks(run),
    containmentAdvice(run),
    isStop(cause) ? undefined : await suspectKubernetes(run),
  ];
  return joinMessages(
    advice.filter((each) => each !== undefined),
    "\n",
  );
}

// Refreshes the state to be stored. If the cluster is unreachable, returns false and keeps the previous observation.
async function observeAfterFailure(run: RunState): Promise<boolean> {
  try {
    run.snapshot = await run.observe();
    run.planned = await run.plan(run.snapshot);
    run.progress.notes.push(...describeUnfinished(run));
    return true;
  } catch (error) {
    run.ports.reporter.warn(
      msg`Cannot read the final state of the cluster: ${withoutChanges(toUpgradeError(error))}`,
    );
    run.snapshot = { ...run.snapshot, nodes: await readPatchedNodes(run) };
    run.progress.notes.push(...describeUnseen(run));
    return false;
  }
}

/** A node on its old system looks unchanged, although it may have rebooted and had its other slot overwritten. */
function describeUnfinished({ progress }: RunState): readonly string[] {
  const changes = progress.begun
    .filter((change) => "node" in change)
    .filter((change) => !isPatch(change));
  const latest = new Map(changes.map((change) => [change.node, change]));
  return [...latest.values()]
    .filter(({ node, to }) => progress.upgraded.get(node)?.to !== to)
    .filter(({ node }) => !progress.upgraded.get(node)?.isRolledBack)
    .map(describeBegun);
}

/** The last observed nodes, with the machine configurations that the run has patched. Talos needs no API server for them. */
function readPatchedNodes({
  ports: { talos },
  snapshot,
  progress,
}: RunState): Promise<readonly Node[]> {
  const patched = new Set(progress.begun.filter(isPatch).map(({ node }) => node));
  const read = async (node: Node): Promise<Node> => {
    if (!patched.has(node.name)) return node;
    const text = await talos.machineConfiguration(node.address);
    return { ...node, configuration: configurationReader(talos)(text).configuration };
  };
  return Promise.all(snapshot.nodes.map((node) => read(node).catch(() => node)));
}

/** The workloads that this run's manifests have changed. The nodes report kube-proxy themselves. */
function describeRollouts({ progress, unresolved }: RunState): readonly string[] {
  const earlier = begunRollouts(unresolved.hop?.kubernetes).map(describeRollout);
  return begunRollouts(progress.hop?.kubernetes)
    .filter((rollout) => !isKubeProxy(rollout))
    .map(describeRollout)
    .filter((text) => !earlier.includes(text));
}

function describeUnseen({ progress, planned }: RunState): readonly string[] {
  const pending = new Set(planned.plan.changes.map(changeKey));
  return progress.begun
    .filter((change) => pending.has(changeKey(change)))
    .map((change) => `${describeBegun(change)}, and may have finished`);
}

function describeBegun(change: UpgradeKubernetes | UpgradeNode): string {
  if ("node" in change && isRebootOnly(change)) return `the reboot of ${change.node} was started`;
  const what = "node" in change ? `${change.node} to Talos` : "Kubernetes to";
  return `the upgrade of ${what} ${change.to} was started`;
}

function factsOf(run: RunState, started: number): RunFacts {
  const { before, snapshot, progress } = run;
  return {
    before,
    snapshot,
    pending: run.planned.plan.lines,
    changed: [
      ...describeChanges(before, snapshot, progress.upgraded),
      ...describeRollouts(run),
      ...describeEvictions(evictionCounts(run)),
      ...progress.notes,
    ],
    backup: progress.backup,
    talosctl: progress.talosctl,
    started,
    finished: run.ports.clock.now(),
    durations: meanDurations(progress.timings),
    checks: progress.checks,
    fallbacks: [...progress.fallbacks.values()],
    cleared: [...progress.cleared],
    hop: progress.hop,
  };
}
