import type { Rejection } from "./fallback";
import { installerContents } from "./images";
import type { Request, Overrule } from "./request";
import { minorDistance, type Version } from "./version";
import type { AcceptableLoss } from "./unresolved";

export const downgradePrefix = "downgrade-from:";

/** The entry of `allow` that lets nodes go back from this Talos version, and from no other. */
export function downgradeEntry(version: Version): string {
  return `${downgradePrefix}${version}`;
}

export const configurationPrefix = "retry-configuration:";

/** The entry of `allow` that lets this configuration rollout continue after a failure. */
export function configurationEntry(id: string): string {
  return `${configurationPrefix}${id}`;
}

export const lossPrefix = "lose-workload:";

/** The entry of `allow` that lets the workload `namespace/name` stay down. */
export function lossEntry(workload: string): string {
  return `${lossPrefix}${workload}`;
}

export const acceptLossPrefix = "accept-loss:";

/** The entry of `allow` that lets nodes lack this on one Talos version. */
export function acceptLossEntry(signal: AcceptableLoss, version: Version): string {
  return `${acceptLossPrefix}${signal}@${version}`;
}

export const overrulePrefix = "overrule:";

export function overruleEntry({ name, version }: Overrule): string {
  return `${overrulePrefix}${name}@${version}`;
}

export const repairPrefix = "repair-from:";

/** The entry of `allow` that makes the upgrade from this version of Talos or Kubernetes a repair. */
export function repairEntry(version: Version): string {
  return `${repairPrefix}${version}`;
}

/** The entries that a hold can store. They are printed as advice, so the Lease must not be able to suggest a hazard. */
export const acceptingEntryPattern = /^(?:overrule|lose-workload):[\w./@-]{1,320}$/;

export const resetPrefix = "reset-manifest:";

/** The entry of `allow` that gives up the edits of a bootstrap manifest's object. */
export function resetEntry({
  kind,
  namespace,
  name,
}: Readonly<Record<"kind" | "namespace" | "name", string>>): string {
  const parts = [kind, namespace, name].filter((part) => part !== "");
  return `${resetPrefix}${parts.join("/")}`;
}

/** The parts of a request that come from the argument `allow`. */
export type AllowFields = Pick<
  Request,
  | "allow"
  | "downgradeFrom"
  | "retryFallback"
  | "retryConfiguration"
  | "loseWorkloads"
  | "acceptedLosses"
  | "resetManifests"
  | "overrules"
  | "repairFrom"
>;

/** The argument `allow`, as a user writes it. */
export function allowEntries(request: AllowFields): readonly string[] {
  const { allow, downgradeFrom = [], retryFallback, retryConfiguration = [] } = request;
  const retries = retryFallback.map((node) => `retry-fallback:${node}`);
  return [
    ...allow,
    ...downgradeFrom.map(downgradeEntry),
    ...retries,
    ...retryConfiguration.map(configurationEntry),
    ...(request.loseWorkloads ?? []).map(lossEntry),
    ...(request.acceptedLosses ?? []),
    ...(request.resetManifests ?? []),
    ...(request.overrules ?? []).map(overruleEntry),
    ...(request.repairFrom ?? []).map(repairEntry),
  ];
}

/** The names that accept a rejection in `retry-fallback:<name>`. Advice offers the first. */
export function acceptingNames({
  node,
  image,
  needsOwnName,
}: Rejection): readonly [string, ...string[]] {
  const { version: ownName } = installerContents(image);
  if (ownName === undefined) return [node];
  return needsOwnName === true ? [ownName] : [node, ownName];
}

export function isAccepted(rejection: Rejection, retryFallback: readonly string[]): boolean {
  return acceptingNames(rejection).some((name) => retryFallback.includes(name));
}

/** The entries that advice offers for a hold. Unlike `retry-fallback`, those of its failure leave rollbacks enabled. */
export function releasingEntries(rejection: Rejection): readonly string[] {
  return rejection.acceptedBy ?? [`retry-fallback:${acceptingNames(rejection)[0]}`];
}

/** Whether `allow` accepts the change itself, or the failure for which it is held back. */
export function isReleased(rejection: Rejection, request: AllowFields): boolean {
  if (isAccepted(rejection, request.retryFallback)) return true;
  return rejection.acceptedBy?.every((entry) => allowEntries(request).includes(entry)) === true;
}

/** A node that runs a newer Talos than it should. */
export interface Downgrade {
  readonly running: Version;
  readonly target: Version;
}

/** Whether `downgrade-from:<from>` permits it. A downgrade by several minors stops at each one in between. */
export function coversDowngrade(from: Version, { running, target }: Downgrade): boolean {
  if (running === from) return true;
  return minorDistance(target, running) > 0 && minorDistance(running, from) > 0;
}
