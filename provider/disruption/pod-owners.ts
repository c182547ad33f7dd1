import { knownAddOns } from "../add-ons/catalogue";
import { findAddOn, willFinish } from "../add-ons/match";
import { findResourceRule, isTrue } from "../add-ons/resources";
import type { AddOn, ResourceRule } from "../model/add-on";
import type { Request } from "../model/request";
import { needsEviction, type PodFacts } from "../workloads/pod";
import {
  scopeFor,
  WorkloadCache,
  type WorkloadReads,
  unlessUnreadable,
} from "../workloads/workload-cache";
import { controllerOf, describeWorkload, type WorkloadRef } from "../workloads/workload";

/** What the resources that own a pod, directly or not, say about it. */
export interface PodOwners {
  /** The topmost owner that can be read, such as `CronJob default/report`. */
  readonly top: string;
  readonly isIdle: boolean;
  /** What an eviction does to its application; undefined if no description says. */
  readonly eviction: "moves" | "stops" | "refused" | undefined;
}

/** By pod UID. A pod whose controller cannot be read has no entry. */
export type OwnersByPod = ReadonlyMap<string, PodOwners>;

/**
 * Reads the owners of the pods that run to completion, and of those whose add-on says what an eviction does. Sends no
 * request for other pods. Throws PortError if the API server is unreachable.
 */
export async function readPodOwners(
  kubernetes: WorkloadReads,
  request: Pick<Request, "addOns">,
  pods: readonly PodFacts[],
): Promise<OwnersByPod> {
  const addOns = knownAddOns(request);
  const scope = scopeFor(pods.map(({ node }) => node));
  const cache = new WorkloadCache(kubernetes, scope, (pod) => willFinish(addOns, pod));
  const relevant = pods
    .filter(needsEviction)
    .filter(
      (pod) =>
        willFinish(addOns, pod) || findAddOn(addOns, pod)?.resources?.some(describesEviction),
    );
  const entries = await Promise.all(
    relevant.map(async (pod) => {
      const owners = await evaluateOwners(
        cache,
        addOns,
        await cache.ancestry(controllerOf(pod)).catch(unlessUnreadable),
      );
      return owners === undefined ? [] : [[pod.uid, owners] as const];
    }),
  );
  return new Map(entries.flat());
}

function describesEviction({ stopsOnEviction, refusesEviction }: ResourceRule): boolean {
  return (stopsOnEviction ?? refusesEviction) !== undefined;
}

async function evaluateOwners(
  cache: WorkloadCache,
  addOns: readonly AddOn[],
  ancestry: readonly WorkloadRef[],
): Promise<PodOwners | undefined> {
  const top = ancestry.at(-1);
  if (top === undefined) return undefined;
  const objects = await Promise.all(ancestry.map((owner) => cache.objectOf(owner)));
  const holds = (expression: (rule: ResourceRule) => string | undefined): boolean =>
    ancestry.some((owner, index) => {
      const rule = findResourceRule(addOns, owner)?.rule;
      return rule !== undefined && isTrue(expression(rule), objects[index] ?? {});
    });
  const effects = [
    holds(({ refusesEviction }) => refusesEviction) && "refused",
    holds(({ stopsOnEviction }) => stopsOnEviction) && "stops",
    holds(({ stopsOnEviction }) => negated(stopsOnEviction)) && "moves",
  ] as const;
  return {
    top: describeWorkload(top),
    isIdle: holds(({ idle, busy }) => idle ?? negated(busy)),
    eviction: effects.find((effect) => effect !== false),
  };
}

/** Like the expression itself, its negation is not true if it cannot be evaluated. */
function negated(expression: string | undefined): string | undefined {
  return expression && `!(${expression}\n)`;
}
