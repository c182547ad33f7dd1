import {
  type AddOnResource,
  type AddOnResources,
  dependsOn,
  findResourceRule,
  readAddOnResources,
  unsafeReason,
} from "../../../add-ons/resources";
import { findUncheckedApplications } from "../../../add-ons/unchecked";
import type { AddOn } from "../../../model/add-on";
import type { ResourceHealth } from "../../../model/fallback";
import { metadataOf } from "../../../model/kubernetes-objects";
import { groupBy, listed, nameOf } from "../../../model/text";
import { unlessForbidden } from "../../../storage/attached-volumes";
import { withRetry } from "../../../verify/wait-for";
import type { RunState } from "../../job/run-state";
import type { UnhealthyResource } from "./workload-recovery";
import { isActive, isServing, type PodFacts } from "../../../workloads/pod";
import {
  apiGroup,
  healthBaseline,
  healthRegressions,
  isHealthIgnored,
} from "../../../workloads/resource-health";
import {
  controllerOf,
  describeWorkload,
  isKind,
  workloadKey,
  workloadOf,
  type WorkloadRef,
} from "../../../workloads/workload";
import {
  type PodKeys,
  type WorkloadCache,
  unlessUnreadable,
} from "../../../workloads/workload-cache";
import { type CachedReads, isBroken, newCachedReads } from "./cached-reads";
import type { Fields } from "../../../model/fields";
import {
  expectsHealthy,
  type HealthExpectation,
  kindKey,
  parseStoredHealth,
  safeBaseline,
  toStoredHealth,
} from "./health-expectations";
import { isFirstMention } from "../../job/repeated-warnings";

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

/**
 * The health of the custom resources that own these pods or that an add-on links to them, other than unhealthy, exempt
 * and unreadable ones.
 */
export async function readResourceHealth(
  reads: CachedReads,
  pods: readonly PodFacts[],
): Promise<ResourceHealth> {
  const owners = await owningResources(reads, pods);
  const ofOwners = await Promise.all(owners.map((owner) => expectationOfOwner(reads, owner)));
  const { resources } = await readAddOnResources(reads.kubernetes, reads.addOns, pods);
  const checked = resources.filter(({ rule }) => rule.safe !== undefined);
  const ofLinked = [...groupBy(checked, kindKey).values()].flatMap(expectationsOfKind);
  return toStoredHealth([...ofOwners.filter((each) => each !== undefined), ...ofLinked]);
}

async function expectationOfOwner(
  { workloads, addOns }: CachedReads,
  resource: WorkloadRef,
): Promise<HealthExpectation | undefined> {
  const object = await workloads.objectOf(resource);
  if (object === undefined || isHealthIgnored(object)) return undefined;
  const rule = findResourceRule(addOns, resource)?.rule;
  if (rule?.safe !== undefined && !unsafeReason({ rule, object }))
    return { kind: "safe", resource };
  // The conventions still apply to a release of the operator that the expression does not fit.
  const signals = healthBaseline(object);
  return signals && { kind: "signals", resource, signals };
}

/** A baseline has one entry for a kind with more resources than this. */
const maxListed = 100;

function expectationsOfKind(
  resources: readonly [AddOnResource, ...AddOnResource[]],
): readonly HealthExpectation[] {
  // Such an add-on links every resource of the kind to the node, and may have one per volume.
  const linksAll = resources.every(({ addOn }) => !addOn.pods || addOn.nameLabel === undefined);
  if (linksAll && resources.length > maxListed) {
    const except = resources.filter(unsafeReason).map(nameOf);
    return [{ kind: "all-safe", resource: resources[0], except }];
  }
  return resources
    .filter((resource) => !unsafeReason(resource))
    .map((resource) => ({ kind: "safe", resource }));
}

interface ExpectedResource {
  readonly owner: WorkloadRef;
  readonly object: Fields;
  readonly expectation: HealthExpectation;
}

/** The resources that an expectation covers and that still exist. */
async function readExpected(
  { kubernetes, workloads }: CachedReads,
  expectation: HealthExpectation,
): Promise<readonly ExpectedResource[]> {
  const { resource } = expectation;
  if (expectation.kind !== "all-safe") {
    const object = await workloads.objectOf(resource);
    return object === undefined ? [] : [{ owner: resource, object, expectation }];
  }
  const { apiVersion = "", kind } = resource;
  const objects = await kubernetes
    .objects({ apiVersion, kind, namespace: undefined })
    .catch(unlessForbidden);
  return (objects ?? [])
    .map((object) => {
      const namespace = metadataOf(object, "namespace");
      const name = metadataOf(object, "name");
      return { owner: { ...resource, namespace, name }, object, expectation };
    })
    .filter(({ owner }) => !expectation.except.includes(nameOf(owner)));
}

/** Warns once per run and kind. */
export function warnUnreadable(run: RunState, unreadable: AddOnResources["unreadable"]): void {
  for (const { kind, error } of unreadable) {
    if (!isFirstMention(run, `unreadable ${kind}`)) continue;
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
  const expected = await Promise.all(
    parseStoredHealth(baseline).map((each) => readExpected(reads, each)),
  );
  const results = await Promise.all(
    expected.flat().map((each) => checkResource(reads, each, unrepaired)),
  );
  return results.filter((result) => result !== undefined);
}

async function checkResource(
  reads: CachedReads,
  { owner, object, expectation }: ExpectedResource,
  unrepaired: readonly string[],
): Promise<UnhealthyResource | undefined> {
  if (isHealthIgnored(object)) return undefined;
  const signals = expectation.kind === "signals" ? expectation.signals : [];
  const known = expectation.kind === "signals" ? undefined : findResourceRule(reads.addOns, owner);
  const reasons = known ? [unsafeReason({ ...known, object })] : healthRegressions(signals, object);
  const regressions = reasons.filter((reason) => reason !== undefined);
  if (regressions.length === 0) return undefined;

  const pods = await podsBelow(reads.workloads, owner, known);
  // A resource without pods was stopped, hibernated or scaled to zero. An add-on's expression decides that for itself.
  if (pods.length === 0 && known === undefined) return undefined;
  const isExcused = (pod: PodFacts): boolean =>
    !isServing(pod) && (isBroken(reads, pod) || unrepaired.includes(pod.node));
  if (pods.some(isExcused)) return undefined;
  return { owner, text: `${describeWorkload(owner)}: ${listed(regressions)}` };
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
