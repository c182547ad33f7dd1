import type { Rejection } from "./fallback";
import { extensionsWithout, installerContents } from "./images";
import type { Request, Overrule } from "./request";
import { minorDistance, type Version } from "./version";
import type { AcceptableLoss } from "./unresolved";
import { splitEntry, withVersion } from "../errors/allow-entries";
import { allowCommand, explainAllow, withAllowCommand } from "../errors/commands";
import type { Message } from "../errors/message";
import type { Hop } from "./plan";
import { nameOf } from "./text";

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

export const forcePrefix = "force-drain:";

/** The entry of `allow` that lets a drain delete the pods of the PDB `namespace/name`. */
export function forceEntry(pdb: string): string {
  return `${forcePrefix}${pdb}`;
}

export const extensionPrefix = "generic-image:";

/** The name of an extension, with or without its publisher. */
export const extensionPattern = /^(?:[\w.-]+\/)?[\w.-]+$/;

/** The entry of `allow` that lets nodes lose this extension. A name that no entry can hold needs the general one. */
export function extensionEntry(extension: string): string {
  return extensionPattern.test(extension) ? `${extensionPrefix}${extension}` : "generic-image";
}

/** Those of the extensions that `allow` does not let nodes lose. */
export function protectedExtensions(
  { allow, droppedExtensions }: Pick<AllowFields, "allow" | "droppedExtensions">,
  extensions: readonly string[],
): readonly string[] {
  if (allow.includes("generic-image")) return [];
  return droppedExtensions === undefined
    ? extensions
    : extensionsWithout(extensions, droppedExtensions);
}

/** The parts of a request that come from the argument `allow`. */
export type AllowFields = Pick<Request, "allow"> &
  Partial<
    Pick<
      Request,
      | "downgradeFrom"
      | "retryFallback"
      | "retryConfiguration"
      | "loseWorkloads"
      | "acceptedLosses"
      | "resetManifests"
      | "overrules"
      | "repairFrom"
      | "forcedPdbs"
      | "droppedExtensions"
      | "versionedEntries"
      | "allowScope"
    >
  >;

/** The argument `allow`, as a user writes it. */
export function allowEntries(request: AllowFields): readonly string[] {
  if (request.allowScope !== undefined) return request.allowScope.written;
  const { allow, downgradeFrom = [], retryFallback = [], retryConfiguration = [] } = request;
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
    ...(request.forcedPdbs ?? []).map(forceEntry),
    ...(request.droppedExtensions ?? []).map(extensionEntry),
    ...(request.versionedEntries ?? []),
  ];
}

const fieldsOfSubjects = {
  "force-drain": "forcedPdbs",
  "generic-image": "droppedExtensions",
  "lose-workload": "loseWorkloads",
  "retry-fallback": "retryFallback",
  "retry-configuration": "retryConfiguration",
} as const;

/** Adds valid entries that have no version to the fields that the rules read. */
export function withEntries<Fields extends AllowFields>(
  request: Fields,
  entries: readonly string[],
): Fields {
  let fields = request;
  const add = (field: Exclude<keyof AllowFields, "allowScope">, value: string): void => {
    fields = { ...fields, [field]: [...new Set([...(fields[field] ?? []), value])] };
  };
  for (const entry of entries) {
    const { name, subject } = splitEntry(entry);
    if (subject === "") add("allow", name);
    else if (name === "reset-manifest") add("resetManifests", entry);
    else add(fieldsOfSubjects[name as keyof typeof fieldsOfSubjects], subject);
  }
  return fields;
}

/** The findings, checks and signals that `allow` overrules in this upgrade. */
export function overruledNames({ overrules = [], allowScope }: AllowFields): readonly string[] {
  const active = overrules.filter(({ version }) => allowScope?.versions.includes(version));
  return [...new Set(active.map(({ name }) => name))];
}

/** Whether a drain may delete the pods of this PDB. */
export function isForced(
  { allow, forcedPdbs = [] }: AllowFields,
  pdb: Readonly<Record<"namespace" | "name", string>>,
): boolean {
  return allow.includes("force-drain") || forcedPdbs.includes(nameOf(pdb));
}

/** Whether a drain may delete the pods of any PDB. */
export function mayForce({ allow, forcedPdbs = [] }: AllowFields): boolean {
  return allow.includes("force-drain") || forcedPdbs.length > 0;
}

/** Limits entries to this upgrade. They name the requested version of the component that has failed, if any. */
export function forThisUpgrade(
  { allowScope }: AllowFields,
  entries: readonly string[],
  failed?: Hop["kind"],
): readonly string[] {
  const versions = allowScope?.versions ?? [];
  return entries.map((each) =>
    withVersion(each, failed === "kubernetes" ? versions.slice(-1) : versions),
  );
}

/** The command that adds these entries for this upgrade. */
export function commandToAllow(
  request: AllowFields,
  entries: readonly string[],
  failed?: Hop["kind"],
): Message {
  return allowCommand(allowEntries(request), ...forThisUpgrade(request, entries, failed));
}

/** That command, after what it permits and risks. */
export function offerToAllow(request: AllowFields, entries: readonly string[]): Message {
  return explainAllow(commandToAllow(request, entries));
}

/** Completes advice that has an `addToAllow`. */
export function withOffer(advice: Message, request: AllowFields): Message {
  return withAllowCommand(advice, allowEntries(request), request.allowScope?.versions);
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
export function releasingEntries(rejection: Rejection, request: AllowFields): readonly string[] {
  const missing = rejection.acceptedBy?.filter(
    (entry) => !covers(request, entry, installerContents(rejection.image).version),
  );
  const entries = missing ?? [`retry-fallback:${acceptingNames(rejection)[0]}`];
  // The hold may date from an upgrade to another version, whose entries would not apply.
  return entries.flatMap((entry) => {
    const { bare, version = "" } = splitEntry(entry);
    if (request.allowScope?.versions.includes(version) !== false) return entry;
    return forThisUpgrade(request, [bare], rejection.part && "kubernetes");
  });
}

/** Whether `allow` accepts the change itself, or the failure for which it is held back. */
export function isReleased(rejection: Rejection, request: AllowFields): boolean {
  if (isAccepted(rejection, request.retryFallback ?? [])) return true;
  const { version } = installerContents(rejection.image);
  return rejection.acceptedBy?.every((entry) => covers(request, entry, version)) === true;
}

/** Whether `allow` permits what an entry of `acceptingEntryPattern` would, in this upgrade's hop to `version`. */
export function covers(request: AllowFields, entry: string, version: Version | undefined): boolean {
  const { name, subject } = splitEntry(entry);
  if (name === "lose-workload") return request.loseWorkloads?.includes(subject) === true;
  const loss = `${acceptLossPrefix}${subject}@${version}`;
  return (
    overruledNames(request).includes(subject) || request.acceptedLosses?.includes(loss) === true
  );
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
