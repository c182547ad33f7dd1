import { knownAddOns } from "../../add-ons/catalogue";
import {
  type AddOnResource,
  type AddOnResources,
  dependsOn,
  findResourceRule,
  readAddOnResources,
  unsafeReason,
} from "../../add-ons/resources";
import { findUncheckedApplications } from "../../add-ons/unchecked";
import {
  apiGroup,
  healthBaseline,
  healthRegressions,
  isHealthIgnored,
} from "../../disruption/resource-health";
import type { ResourceHealth } from "../../model/fallback";
import { type Fields, fieldsOf } from "../../model/fields";
import { replicaCounts } from "../../model/kubernetes-objects";
import { memoize } from "../../model/memoize";
import { groupBy, listed, nameOf } from "../../model/text";
import { PortError, type WorkloadKind } from "../../ports";
import { unlessForbidden } from "../../storage/attached-volumes";
import { withRetry } from "../../verify/wait-for";
import { perRun, type RunState } from "../run-state";
import {
  describeOwner,
  isKind,
  isServing,
  metadataOf,
  type Owner,
  ownerKey,
  ownerLookup,
  type OwnerLookup,
  parseOwnerKey,
  podIdentity,
  type PodKeys,
  type Scope,
} from "../../disruption/workload-owners";
import { isActive, isBroken, type Poll, type UnhealthyResource } from "./workload-recovery";
import { listingOnce } from "../../ports/requests";

/** In a baseline, stands for the `safe` expression of the resource's add-on. */
const safeSignal = "safe";

function isCompared({ addOns }: OwnerLookup, owner: Owner): boolean {
  const group = apiGroup(owner);
  return group.includes(".") && !addOns.some(({ ignoredGroups }) => ignoredGroups?.includes(group));
}

/** The custom resources that own the pod, directly or through other objects. */
async function resourcesAbove(owners: OwnerLookup, pod: Fields): Promise<readonly Owner[]> {
  const direct = owners.directOwner(pod);
  if (direct === undefined || isKind(direct, "Pod")) return [];
  const ancestry = await owners.ancestry(await owners.topOwner(direct));
  return ancestry.filter((owner) => isCompared(owners, owner));
}

/** The custom resources that own any of the pods, other than unreadable ones. */
export async function owningResources(
  { owners }: Poll,
  pods: readonly Fields[],
): Promise<readonly Owner[]> {
  const above = await Promise.all(
    pods.map((pod) => resourcesAbove(owners, pod).catch(unlessUnreadable)),
  );
  return [...new Map(above.flat().map((owner) => [ownerKey(owner), owner])).values()];
}

/** The pods of one node, or of the whole cluster for several nodes. */
export async function listPods(poll: Poll, nodes: readonly string[]): Promise<readonly Fields[]> {
  const [only] = nodes.length === 1 ? nodes : [];
  const all = { apiVersion: "v1", kind: "Pod", namespace: undefined };
  return (await poll.kubernetes.objects(only === undefined ? all : { ...all, node: only })) ?? [];
}

/** A baseline in which these resources are safe. */
export function safeBaseline(resources: readonly AddOnResource[]): ResourceHealth {
  return Object.fromEntries(resources.map((resource) => [ownerKey(resource), [safeSignal]]));
}

/**
 * The health of the custom resources that own these pods or that an add-on links to them, other than unhealthy, exempt
 * and unreadable ones.
 */
export async function readResourceHealth(
  poll: Poll,
  pods: readonly Fields[],
): Promise<ResourceHealth> {
  const { owners, kubernetes } = poll;
  const entries = (await owningResources(poll, pods)).map(async (owner) => {
    const key = ownerKey(owner);
    const object = await owners.objectOf(owner);
    if (object === undefined || isHealthIgnored(object)) return [];
    const rule = findResourceRule(owners.addOns, owner)?.rule;
    if (rule?.safe !== undefined && !unsafeReason({ rule, object }))
      return [[key, [safeSignal]] as const];
    // The conventions still apply to a release of the operator that the expression does not fit.
    const signals = healthBaseline(object);
    return signals === undefined ? [] : [[key, signals] as const];
  });
  const owned = Object.fromEntries((await Promise.all(entries)).flat()) as ResourceHealth;
  const { resources } = await readAddOnResources(kubernetes, owners.addOns, pods.map(podIdentity));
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

function kindKey(owner: Owner): string {
  return ownerKey({ ...owner, namespace: "*", name: "*" });
}

export function expectsHealthy(baseline: ResourceHealth, owner: Owner): boolean {
  return ownerKey(owner) in baseline || baseline[kindKey(owner)]?.includes(nameOf(owner)) === false;
}

/** The resources that an entry of a baseline stands for and that still exist. */
async function readEntry({ kubernetes, owners }: Poll, key: string, signals: readonly string[]) {
  const owner = parseOwnerKey(key);
  if (key !== kindKey(owner)) {
    const object = await owners.objectOf(owner);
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

/** A kind whose conversion webhook is broken cannot be listed, and that must not stop an upgrade. */
function unlessUnreadable(error: unknown): readonly Owner[] {
  if (error instanceof PortError && error.kind !== "unreachable") return [];
  throw error;
}

/**
 * The resources that are not as healthy as at the baseline. `unrepaired` are the nodes that a repair has yet to reach:
 * a resource with an unready pod there cannot recover before that.
 */
export async function findUnhealthyResources(
  poll: Poll,
  baseline: ResourceHealth,
  unrepaired: readonly string[],
): Promise<readonly UnhealthyResource[]> {
  const isExcused = (pod: Fields): boolean =>
    !isServing(pod) &&
    (isBroken(poll, pod) || unrepaired.includes(String(fieldsOf(pod["spec"])["nodeName"])));
  const entries = Object.entries(baseline).map(async ([key, signals]) =>
    (await readEntry(poll, key, signals)).map((each) => ({ ...each, signals })),
  );
  const found = await Promise.all(
    (await Promise.all(entries)).flat().map(async ({ owner, object, signals }) => {
      if (isHealthIgnored(object)) return [];
      const known = signals.includes(safeSignal)
        ? findResourceRule(poll.owners.addOns, owner)
        : undefined;
      const regressions = known
        ? [unsafeReason({ ...known, object }) ?? []].flat()
        : healthRegressions(
            signals.filter((name) => name !== safeSignal),
            object,
          );
      if (regressions.length === 0) return [];
      const pods = await podsBelow(poll.owners, owner, known);
      // Without pods it was stopped, hibernated or scaled to zero. An add-on's expression decides that for itself.
      if ((pods.length === 0 && known === undefined) || pods.some(isExcused)) return [];
      return [{ owner, text: `${describeOwner(owner)}: ${listed(regressions)}` }];
    }),
  );
  return found.flat();
}

async function podsBelow(
  owners: OwnerLookup,
  owner: Owner,
  known: Pick<AddOnResource, "addOn" | "rule"> | undefined,
): Promise<readonly Fields[]> {
  if (owner.namespace === "") return [];
  const owned = await owners.podsBy(resourceKeys, owner.namespace, ownerKey(owner));
  const all = known ? await owners.podsBy(anyPod, owner.namespace, "") : [];
  const linked = all.filter((pod) => known && dependsOn({ ...known, ...owner }, podIdentity(pod)));
  return [...owned, ...linked].filter(isActive);
}

const anyPod: PodKeys = () => Promise.resolve([""]);

const resourceKeys: PodKeys = async (owners, pod) =>
  (await resourcesAbove(owners, pod).catch(unlessUnreadable)).map(ownerKey);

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
    const poll = newPoll(run);
    const here = await readStateful(poll, node);
    if (here.resources.length + here.unchecked.length === 0) return undefined;
    for (const other of running) {
      const there = await readStateful(poll, other);
      // An upgrade that has just started has not recorded its baseline yet.
      const disrupted = {
        ...(await readResourceHealth(poll, there.pods)),
        ...safeBaseline(there.linked),
        ...run.progress.workloadBaselines.get(other)?.health,
      };
      const shared = here.resources.find((owner) => expectsHealthy(disrupted, owner));
      if (shared !== undefined) return describeOwner(shared);
    }
    // The pod that a running upgrade has evicted may be resynchronizing on any node.
    return here.unchecked[0]?.title;
  };
  return withRetry(run.ports, { node, what: "the owners of its pods to be listed", request });
}

async function readStateful(poll: Poll, node: string) {
  const { kubernetes, owners } = poll;
  const all = (await listPods(poll, [node])).filter(isActive);
  const pods = all.filter((pod) => {
    const owner = owners.directOwner(pod);
    return owner !== undefined && !isKind(owner, "DaemonSet", "ReplicaSet");
  });
  const above = await owningResources(poll, pods);
  const identities = all.map(podIdentity);
  const { resources } = await readAddOnResources(kubernetes, owners.addOns, identities);
  const linked = resources.filter(
    ({ rule, object }) => rule.safe !== undefined && !isHealthIgnored(object),
  );
  const unchecked = findUncheckedApplications(owners.addOns, identities, resources);
  return { pods, linked, unchecked, resources: [...above, ...linked] };
}

/** Sends each request once. */
export function newPoll({ ports, request }: RunState, scope: Scope = "node"): Poll {
  const kubernetes = { ...ports.kubernetes, ...listingOnce(ports.kubernetes) };
  const owners = ownerLookup(kubernetes, knownAddOns(request), scope);
  const replicas = memoize(Infinity, async (key) => {
    const owner = parseOwnerKey(key);
    const kind = owner.kind as WorkloadKind;
    const object = scope === "cluster" ? await owners.objectOf(owner) : undefined;
    // The kubeconfig may be permitted to get what it may not list.
    return object
      ? replicaCounts(kind, object)
      : kubernetes.workload(kind, owner.namespace, owner.name);
  });
  return { kubernetes, brokenPods: request.brokenPods, owners, replicas };
}
