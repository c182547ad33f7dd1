import { knownAddOns } from "../../../add-ons/catalogue";
import { willFinish } from "../../../add-ons/match";
import { clusterWideChange } from "../../../model/changes/kubernetes-change";
import { hasClusterChanges } from "../../../model/plan";
import { groupBy, nameOf } from "../../../model/text";
import { isRollback } from "../../../state/repair";
import { backoffResetMs, describeUnreadyPod, isStalled } from "../../../workloads/failing-pods";
import { isActive, lastRunMsOf, type PodFacts, restartCount } from "../../../workloads/pod";
import { minSteadyMs, type Symptom, symptomOf } from "../../../workloads/pod-symptoms";
import {
  isNodeBound,
  isStateful,
  templateKey,
  workloadKey,
  workloadOf,
} from "../../../workloads/workload";
import { isTestable } from "../../job/regressions";
import { continuedHop } from "../../job/hop/begun-hop";
import {
  awaitingRepair,
  isClusterObserved,
  type ObservedNode,
  unrecordedNodes,
  nodesWithOnlyKubelet,
} from "../../job/hop/changed-nodes";
import { pendingDamage } from "../../job/hop/damage";
import { clusterNow } from "../../job/cluster-time";
import { pendingKubelets } from "../../job/progress";
import type { KnownFacts, RunState } from "../../job/run-state";
import { whyPatchStays } from "../../upgrade/kubernetes/patch-images";
import { exemptionOf } from "../../job/owners/excuse";
import {
  excuseOf,
  extraPatienceMs,
  isNewComponent,
  isTemplateExcused,
} from "../../cluster/workloads/excuses";
import { expectedStartMs, needsOperator, usualStartMs } from "../../cluster/workloads/start-times";
import { historyOf, workingMs } from "../../cluster/workloads/pod-history";
import { lacksReadyPods, trackTemplates, hasFailedBetweenJobs } from "./working-templates";
import { allows } from "../../../model/allow";

/** A pod on a changed node that does not work, although its workload did before the change. */
export interface PodFault {
  readonly pod: PodFacts;
  /** `no-longer-ready`: it was ready, and still runs. `unsteady`: it is ready, but has failed after this long before. */
  readonly symptom: Exclude<Symptom, "none"> | "no-longer-ready" | "unsteady";
}

/** The faults of one template. */
export type TemplateFaults = readonly [PodFault, ...PodFault[]];

/** All pods, and the faults among them. */
export interface PodObservation {
  readonly pods: readonly PodFacts[];
  readonly faults: readonly PodFault[];
  /** The names of the changed nodes. */
  readonly hosts: ReadonlySet<string>;
  /** The names of the nodes whose pods were compared. */
  readonly observed: ReadonlySet<string>;
}

/**
 * Compares the pods of the changed nodes with what is known of their templates. While they work, it reads only the watch, so
 * it costs no request however many nodes have changed. Throws PortError.
 */
export async function observePods(
  run: RunState,
  changed: readonly ObservedNode[],
): Promise<PodObservation> {
  const hosts = new Set([
    ...changed.map(({ node }) => node),
    ...unrecordedNodes(run),
    ...nodesWithOnlyKubelet(run),
  ]);
  for (const template of changed.flatMap(({ verified }) => verified.unhealthy))
    run.workloads.noteUnhealthy(template);
  const testedSince = controlPlaneTestStart(run);
  const isEveryNode = isClusterObserved(run) || testedSince !== undefined;
  const others = isEveryNode ? run.snapshot.nodes.map(({ name }) => name) : [];
  const damage = testedSince === undefined ? pendingDamage(run) : undefined;
  const observed = new Set([
    ...hosts,
    ...others.filter((name) => !run.progress.nodes.inFlight.has(name) && !damage?.nodes.has(name)),
  ]);
  const pods = await listConfirmed(run, observed);
  run.pods.track(pods, run.ports.clock.now(), run.progress.nodes.inFlight);
  await trackTemplates(run, pods, hosts);
  const postponed = awaitingRepair(run);
  const hasGoneBack =
    run.plannedHop?.kind === "kubernetes" &&
    isRollback(run.plannedHop) &&
    !hasClusterChanges(run.planned.plan);
  const faults: PodFault[] = [];
  for (const [template, siblings] of groupBy(pods, templateKey)) {
    if (isTemplateExcused(run, siblings[0]) || postponed.has(template)) continue;
    const isNew = isNewComponent(run.hopRecord.current, siblings[0]);
    // What has failed everywhere, or was the reason for a downgrade, must recover wherever it runs now.
    const known = run.regressions.ofPod(siblings[0]);
    const isEverywhere = known !== undefined && (known.nodes.length === 0 || hasGoneBack);
    const nodes = isEverywhere || isNew ? new Set(siblings.map(({ node }) => node)) : observed;
    faults.push(...findFaults(run, siblings, nodes));
  }
  // In a large cluster, some pod is always starting. The wait for the workloads finds one that never does.
  const elsewhere = faults
    .filter((fault) => !hosts.has(fault.pod.node) && !isOnItsWay(fault))
    .filter(({ pod }) => pod.isMirror || (pod.createdAt ?? 0) < (testedSince ?? Infinity));
  const onHosts = faults.filter(({ pod }) => hosts.has(pod.node));
  return { pods, faults: [...onHosts, ...elsewhere], hosts, observed };
}

/**
 * When a declared repair began to change the control plane, until that is verified. A pod that is older has worked with the
 * broken version, possibly for weeks, so its failure right now points at the change. A newer one proves nothing.
 */
function controlPlaneTestStart(
  run: Pick<RunState, "hopRecord" | "planned" | "request">,
): number | undefined {
  const hop = continuedHop(run);
  if (hop?.kind !== "kubernetes" || hop.isControlPlaneVerified) return undefined;
  const isDeclared = hop.replaces !== undefined && allows(run.request, "repair-from", hop.replaces);
  return isDeclared ? clusterWideChange(hop)?.at : undefined;
}

function findFaults(
  run: KnownFacts,
  siblings: readonly [PodFacts, ...PodFacts[]],
  hosts: ReadonlySet<string>,
): readonly PodFault[] {
  const exposed = siblings.filter(
    (pod) => hosts.has(pod.node) && exemptionOf(run.request, pod) === undefined,
  );
  const isShort = lacksReadyPods(run, siblings);
  return exposed.flatMap((pod): PodFault | [] => {
    if (excuseOf(run, pod) !== undefined) return [];
    const { verifiedRestarts, wasReadyMs } = historyOf(run, pod);
    const symptom = symptomOf(pod, verifiedRestarts, clusterNow(run));
    if (symptom === "none") {
      // A sibling that has worked for longer may be on other hardware, so each pod must outlive its own exit.
      const isUnsteady = pod.ready && workingMs(run, pod) < requiredWorkingMs(run, pod);
      return isUnsteady ? { pod, symptom: "unsteady" } : [];
    }
    if (symptom !== "starting") return { pod, symptom };
    // On a node that is down, the containers keep their last status. The checks of nodes report that.
    if (pod.containers.every(({ ready }) => ready)) return [];
    if (!isShort && !hasFailedBetweenJobs(run, pod, siblings)) return [];
    if (wasReadyMs !== undefined) return { pod, symptom: "no-longer-ready" };
    return needsOperator(run, pod) ? [] : { pod, symptom };
  });
}

/** A container that exits after a longer run is not waited for until it is in a crash loop. */
const maxShortRunMs = 300_000;

/** A first crash is a reason to wait until the container has outlived it. */
function requiredWorkingMs(run: KnownFacts, pod: PodFacts): number {
  const known = run.regressions.ofPod(pod);
  const steadyMs = Math.max(known?.steadyMs ?? 0, mayFailToSync(run, pod) ? cacheSyncMs : 0);
  const { expectedRestarts, restarts, since, newKubelet } = historyOf(run, pod);
  const hasExited = restarts > expectedRestarts;
  // Of a container that ran for weeks, only the time under the new kubelet counts.
  const isSoon =
    newKubelet && restarts > newKubelet.restarts && since - newKubelet.at <= maxUnreadyMs;
  const lastRunMs = Math.min(lastRunMsOf(pod), isSoon ? since - newKubelet.at : Infinity);
  if (!hasExited) return steadyMs;
  // Unlike a controller, an API server has no lease to lose, so none of its exits is routine.
  if (isApiServer(pod) && lastRunMs < backoffResetMs)
    return Math.max(steadyMs, 2 * lastRunMs + minSteadyMs);
  if (lastRunMs > maxShortRunMs) return steadyMs;
  return Math.max(steadyMs, 1.2 * lastRunMs + minSteadyMs);
}

function isApiServer({ isMirror, name, node }: PodFacts): boolean {
  return isMirror && name === `kube-apiserver-${node}`;
}

/** controller-runtime exits if its caches have not synced after two minutes. */
const cacheSyncMs = 135_000;

/** Whether the pod has restarted under the new API servers. That is waited for last, when the time has usually passed. */
function mayFailToSync(run: KnownFacts, pod: PodFacts): boolean {
  if (
    pod.isMirror ||
    !run.pods.hasTemplateRestarted(pod) ||
    !run.progress.verification.isPending("kubernetes")
  )
    return false;
  return isClusterObserved(run) && pendingKubelets(run).length === 0;
}

/** For a pod whose kubelet reports an error. */
const maxStalledMs = 60_000;
const maxUnreadyMs = 120_000;

/** How long a pod may have this symptom before it is tested. Crashes are counted instead. */
export function deadlineMsOf(run: KnownFacts, { pod, symptom }: PodFault): number {
  const { recoveryMs } = run.request.timeouts;
  switch (symptom) {
    case "not-started":
      return isStalled(pod) ? Math.min(maxStalledMs, recoveryMs) : recoveryMs;
    case "starting":
      return Math.max(recoveryMs, expectedStartMs(run, pod));
    case "no-longer-ready":
      if (run.workloads.storedFor(templateKey(pod)) !== undefined) return recoveryMs;
      if (isTestedByRevert(run, { pod, symptom })) return Math.min(maxFlapMs(pod), recoveryMs);
      return isStateful(workloadOf(pod)) ? recoveryMs : Math.min(maxUnreadyMs, recoveryMs);
    case "crashing":
    case "backing-off":
    case "unsteady":
      return Infinity;
  }
}

/** Before 1.35, a kubelet that restarts reports its pods as unready until it has probed them (KEP-4781). */
function maxFlapMs({ probeFailureMs = 0, isMirror }: PodFacts): number {
  const flapMs = Math.max(usualStartMs, probeFailureMs) + 15_000;
  // On healthy real nodes, static pods stayed unready for about 30 s, which leaves no margin for a slow machine.
  return isMirror ? Math.max(flapMs, maxUnreadyMs) : flapMs;
}

/** Reverting a kubelet takes seconds and restarts no pod, so it is the best test of a pod that has only lost its readiness. */
export function isTestedByRevert(run: KnownFacts, { pod, symptom }: PodFault): boolean {
  return symptom === "no-longer-ready" && hasRevertibleKubelet(run, pod);
}

export function hasRevertibleKubelet(run: KnownFacts, pod: PodFacts): boolean {
  const key = { signal: "pods", subject: templateKey(pod) } as const;
  if (!run.request.rollbackOnFailure || !isTestable(run, key)) return false;
  if (extraPatienceMs(run, pod) > 0) return false;
  const changed = run.changes.of(pod.node);
  return changed?.patched !== undefined && whyPatchStays(run, changed) === undefined;
}

export function hasCrashed({ symptom }: PodFault): boolean {
  return symptom === "crashing" || symptom === "backing-off";
}

/** Only then is a new pod comparable. A restart also cures one that hangs, or that has worked for a while. */
export function failsAtEveryStart({ pod, symptom }: PodFault): boolean {
  if (!hasCrashed({ pod, symptom })) return symptom === "not-started";
  const isBrief = (pod.readyChangedAt ?? 0) - (pod.createdAt ?? 0) < usualStartMs;
  return isBrief || lastRunMsOf(pod) >= minSteadyMs || pod.probeFailureMs === undefined;
}

/** Whether the pod has not failed yet, and may only be slow. */
export function isOnItsWay({ symptom }: PodFault): boolean {
  return symptom === "not-started" || symptom === "starting";
}

export function describeFault({ pod, symptom }: PodFault): string {
  if (symptom === "unsteady") return `pod ${nameOf(pod)} must stay ready`;
  if (symptom === "no-longer-ready") return `pod ${nameOf(pod)} is no longer ready`;
  if (symptom !== "crashing") return describeUnreadyPod({ ...pod, name: nameOf(pod) });
  return `pod ${nameOf(pod)} is in a crash loop (${restartCount(pod)} restarts)`;
}

/** A stale watch shows a pod as failing long after it has started, so the nodes of suspect pods are read live. */
async function listConfirmed(
  run: RunState,
  hosts: ReadonlySet<string>,
): Promise<readonly PodFacts[]> {
  const { kubernetes, clock } = run.ports;
  const addOns = knownAddOns(run.request);
  const isObserved = (pod: PodFacts): boolean => isActive(pod) && !willFinish(addOns, pod);
  const isSuspect = (pod: PodFacts): boolean => {
    if (!hosts.has(pod.node)) return false;
    const symptom = symptomOf(pod, historyOf(run, pod).verifiedRestarts, clusterNow(run));
    if (symptom === "none" || excuseOf(run, pod) !== undefined) return false;
    if (hasCrashed({ pod, symptom })) return true;
    const ageMs = run.pods.suspectedMs(pod, clock.now());
    return ageMs >= Math.min(usualStartMs, run.request.timeouts.recoveryMs);
  };
  const watched = (await kubernetes.listPods({}, "watch")).filter(isObserved);
  const nodes = new Set(watched.filter(isSuspect).map(({ node }) => node));
  const live = await Promise.all([...nodes].map((node) => kubernetes.listPods({ node })));
  return [...watched.filter(({ node }) => !nodes.has(node)), ...live.flat().filter(isObserved)];
}

/** The run record has room for this many templates per node. */
const maxRecorded = 20;

/**
 * Takes the pods of a node that has passed its verification as its normal state. Returns the templates that a later run
 * must know to be unhealthy, other than the `recorded` ones. Throws PortError.
 */
export async function acceptPods(
  run: RunState,
  node: string,
  recorded: readonly string[],
): Promise<readonly string[]> {
  const { ready: expected = {} } = run.progress.workloadBaselines.get(node) ?? {};
  for (const pod of await run.ports.kubernetes.listPods({ node }, "watch")) {
    if (isClusterObserved(run)) run.pods.noteNewKubelet(pod, run.ports.clock.now());
    else run.pods.noteReboot(pod, run.ports.clock.now());
    const workload = workloadOf(pod);
    const wasUnready = isNodeBound(workload) && !(workloadKey(workload) in expected);
    if (isActive(pod) && !pod.ready && wasUnready) run.workloads.noteUnhealthy(templateKey(pod));
  }
  await expectControlPlaneExits(run, node);
  return run.workloads
    .unhealthyTemplates()
    .filter((template) => !recorded.includes(template))
    .slice(0, maxRecorded);
}

/** The components of every member may exit while one of them reboots, because etcd may have to elect a leader. Throws PortError. */
async function expectControlPlaneExits(run: RunState, node: string): Promise<void> {
  const changed = run.changes.of(node);
  if (changed?.isControlPlane !== true || changed.patched !== undefined) return;
  const pods = await run.ports.kubernetes.listPods({}, "watch");
  for (const pod of pods.filter(({ isMirror }) => isMirror))
    run.pods.expectRestarts(pod, run.ports.clock.now());
}
