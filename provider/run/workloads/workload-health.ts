import {
  type AddOnResource,
  type AddOnResources,
  dependsOn,
  findResourceRule,
  readAddOnResources,
  unsafeReason,
} from "../../add-ons/resources";
import { findUncheckedApplications } from "../../add-ons/unchecked";
import type { AddOn } from "../../model/add-on";
import type { ResourceHealth } from "../../model/fallback";
import { metadataOf } from "../../model/kubernetes-objects";
import { groupBy, listed, nameOf } from "../../model/text";
import { unlessForbidden } from "../../storage/attached-volumes";
import { withRetry } from "../../verify/wait-for";
import { perRun, type RunState } from "../run-state";
import type { UnhealthyResource } from "./workload-recovery";
import { isActive, isServing, type PodFacts } from "../../workloads/pod";
import {
  apiGroup,
  healthBaseline,
  healthRegressions,
  isHealthIgnored,
} from "../../workloads/resource-health";
import {
  controllerOf,
  describeWorkload,
  isKind,
  parseWorkloadKey,
  workloadKey,
  workloadOf,
  type WorkloadRef,
} from "../../workloads/workload";
import { type PodKeys, type WorkloadCache, unlessUnreadable } from "../../workloads/workload-cache";
import { type CachedReads, isBroken, newCachedReads } from "./cached-reads";

/** In a baseline, stands for the `safe` expression of the resource's add-on. */
const safeSignal = "safe";

function isCompared(addOns: readonly AddOn[], owner: WorkloadRef): boolean {
  const group = apiGroup(owner);
  return group.includes(".") && !addOns.some(({ ignoredGroups }) => ignoredGroups?.includes(group));
}

/** The workload of the pod, and all that owns it in turn. Empty if they cannot be read. */
async function ownersOf(pod: PodFacts, workloads: WorkloadCache): Promise<readonly WorkloadRef[]> {
  if (workloads.willFinish(pod)) return [];
  const ancestry = workloads.resolve(workloadOf(pod)).then((each) => workloads.ancestry(each));
  return ancestry.catch(unlessUnreadable);
}

/** The custom resources that own any of the pods, directly or not, other than unreadable ones. */
export async function owningResources(
  { workloads, addOns }: CachedReads,
  pods: readonly PodFacts[],
): Promise<readonly WorkloadRef[]> {
  const owners = await Promise.all(pods.map((pod) => ownersOf(pod, workloads)));
  const resources = owners.flat().filter((owner) => isCompared(addOns, owner));
  return [...new Map(resources.map((owner) => [workloadKey(owner), owner])).values()];
}

/** A baseline in which these resources are safe. */
export function safeBaseline(resources: readonly AddOnResource[]): ResourceHealth {
  return Object.fromEntries(resources.map((resource) => [workloadKey(resource), [safeSignal]]));
}

/**
 * The health of the custom resources that own these pods or that an add-on links to them, other than unhealthy, exempt
 * and unreadable ones.
 */
export async function readResourceHealth(
  reads: CachedReads,
  pods: readonly PodFacts[],
): Promise<ResourceHealth> {
  const { workloads, kubernetes, addOns } = reads;
  const entries = (await owningResources(reads, pods)).map(async (owner) => {
    const key = workloadKey(owner);
    const object = await workloads.objectOf(owner);
    if (object === undefined || isHealthIgnored(object)) return [];
    const rule = findResourceRule(addOns, owner)?.rule;
    if (rule?.safe !== undefined && !unsafeReason({ rule, object }))
      return [[key, [safeSignal]] as const];
    // The conventions still apply to a release of the operator that the expression does not fit.
    const signals = healthBaseline(object);
    return signals === undefined ? [] : [[key, signals] as const];
  });
  const owned = Object.fromEntries((await Promise.all(entries)).flat()) as ResourceHealth;
  const { resources } = await readAddOnResources(kubernetes, addOns, pods);
  const checked = resources.filter(({ rule }) => rule.safe !== undefined);
  const kinds = [...groupBy(checked, kindKey)].flatMap(
    ([key, group]): [string, readonly string[]][] => {
      // Such an add-on links every resource of the kind to the node, and may have one per volume.
      const linksAll = group.every(({ addOn }) => !addOn.pods || addOn.nameLabel === undefined);
      if (linksAll && group.length > maxListed)
        return [[key, [safeSignal, ...group.filter(unsafeReason).map(nameOf)]]];
      return Object.entries(safeBaseline(group.filter((each) => !unsafeReason(each))));
    },
  );
  return { ...owned, ...Object.fromEntries(kinds) };
}

/** A baseline has one entry for a kind with more resources than this. */
const maxListed = 100;

function kindKey(owner: WorkloadRef): string {
  return workloadKey({ ...owner, namespace: "*", name: "*" });
}

export function expectsHealthy(baseline: ResourceHealth, owner: WorkloadRef): boolean {
  return (
    workloadKey(owner) in baseline || baseline[kindKey(owner)]?.includes(nameOf(owner)) === false
  );
}

/** The resources that an entry of a baseline stands for and that still exist. */
async function readEntry(
  { kubernetes, workloads }: CachedReads,
  key: string,
  signals: readonly string[],
) {
  const owner = parseWorkloadKey(key);
  if (key !== kindKey(owner)) {
    const object = await workloads.objectOf(owner);
    return object === undefined ? [] : [{ owner, object }];
  }
  const { apiVersion = "", kind } = owner;
  const all = kubernetes.objects({ apiVersion, kind, namespace: undefined });
  return ((await all.catch(unlessForbidden)) ?? [])
    .map((object) => {
      const [namespace, name] = [metadataOf(object, "namespace"), metadataOf(object, "name")];
      return { owner: { ...owner, namespace, name }, object };
    })
    .filter((each) => !signals.includes(nameOf(each.owner)));
}

const reportedKinds = perRun(() => new Set<string>());

/** Warns once per run and kind. */
export function warnUnreadable(run: RunState, unreadable: AddOnResources["unreadable"]): void {
  for (const { kind, error } of unreadable) {
    if (reportedKinds(run).has(kind)) continue;
    reportedKinds(run).add(kind);
    run.ports.reporter.warn(
      `Not waiting for the health of ${kind} resources, which cannot be read: ${error.message}`,
    );
  }
}

/**
 * The resources that are not as healthy as at the baseline. `unrepaired` are the nodes that a repair has yet to reach:
 * a resource with an unready pod there cannot recover before that.
 */
export async function findUnhealthyResources(
  reads: CachedReads,
  baseline: ResourceHealth,
  unrepaired: readonly string[],
): Promise<readonly UnhealthyResource[]> {
  const isExcused = (pod: PodFacts): boolean =>
    !isServing(pod) && (isBroken(reads, pod) || unrepaired.includes(pod.node));
  const entries = Object.entries(baseline).map(async ([key, signals]) =>
    (await readEntry(reads, key, signals)).map((each) => ({ ...each, signals })),
  );
  const found = await Promise.all(
    (await Promise.all(entries)).flat().map(async ({ owner, object, signals }) => {
      if (isHealthIgnored(object)) return [];
      const known = signals.includes(safeSignal)
        ? findResourceRule(reads.addOns, owner)
        : undefined;
      const regressions = known
        ? [unsafeReason({ ...known, object }) ?? []].flat()
        : healthRegressions(
            signals.filter((name) => name !== safeSignal),
            object,
          );
      if (regressions.length === 0) return [];
      const pods = await podsBelow(reads.workloads, owner, known);
      // Without pods it was stopped, hibernated or scaled to zero. An add-on's expression decides that for itself.
      if ((pods.length === 0 && known === undefined) || pods.some(isExcused)) return [];
      return [{ owner, text: `${describeWorkload(owner)}: ${listed(regressions)}` }];
    }),
  );
  return found.flat();
}

async function podsBelow(
  workloads: WorkloadCache,
  owner: WorkloadRef,
  known: Pick<AddOnResource, "addOn" | "rule"> | undefined,
): Promise<readonly PodFacts[]> {
  if (owner.namespace === "") return [];
  const owned = await workloads.podsBy(resourceKeys, owner.namespace, workloadKey(owner));
  const all = await workloads.podsIn(owner.namespace);
  const linked = known ? all.filter((pod) => dependsOn({ ...known, ...owner }, pod)) : [];
  return [...owned, ...linked].filter(isActive);
}

const resourceKeys: PodKeys = async (pod, workloads) =>
  (await ownersOf(pod, workloads)).map(workloadKey);

/**
 * A custom resource or an unchecked application that has a stateful pod on the node, and that one of the running
 * upgrades disrupts. Its health would not be in the node's baseline, so nothing would wait for its recovery.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export function sharedResource(
  run: RunState,
  node: string,
  running: readonly string[],
): Promise<string | undefined> {
  const request = async (): Promise<string | undefined> => {
    const reads = newCachedReads(run);
    const here = await readStateful(reads, node);
    if (here.resources.length + here.unchecked.length === 0) return undefined;
    for (const other of running) {
      const there = await readStateful(reads, other);
      // An upgrade that has just started has not recorded its baseline yet.
      const disrupted = {
        ...(await readResourceHealth(reads, there.pods)),
        ...safeBaseline(there.linked),
        ...run.progress.workloadBaselines.get(other)?.health,
      };
      const shared = here.resources.find((owner) => expectsHealthy(disrupted, owner));
      if (shared !== undefined) return describeWorkload(shared);
    }
    // The pod that a running upgrade has evicted may be resynchronizing on any node.
    return here.unchecked[0]?.title;
  };
  return withRetry(run.ports, { node, what: "the owners of its pods to be listed", request });
}

async function readStateful(reads: CachedReads, node: string) {
  const { kubernetes, workloads, addOns } = reads;
  const all = (await reads.workloads.podsOn([node])).filter(isActive);
  const pods = all.filter(
    (pod) => !workloads.willFinish(pod) && !isKind(controllerOf(pod), "DaemonSet", "ReplicaSet"),
  );
  const above = await owningResources(reads, pods);
  const { resources } = await readAddOnResources(kubernetes, addOns, all);
  const linked = resources.filter(
    ({ rule, object }) => rule.safe !== undefined && !isHealthIgnored(object),
  );
  const unchecked = findUncheckedApplications(addOns, all, resources);
  return { pods, linked, unchecked, resources: [...above, ...linked] };
}
