import type { Rejection } from "./fallback";
import { extensionsWithout, installerContents, plainExtensionName } from "./images";
import { type AllowEntry, type Hazard, hazards, type Request } from "./request";
import { minorDistance, type Version } from "./version";
import type { AcceptableLoss } from "./unresolved";
import { type EntryName, splitEntry, withVersion, missingPart } from "../errors/allow-entries";
import { allowCommand, explainAllow, withAllowCommand } from "../errors/commands";
import type { Message } from "../errors/message";
import type { Hop } from "./plan";
import { nameOf } from "./text";

/** The entry of `allow` that lets nodes go back from this Talos version, and from no other. */
export function downgradeEntry(version: Version): string {
  return `downgrade-from:${version}`;
}

/** The entry of `allow` that lets this configuration rollout continue after a failure. */
export function configurationEntry(id: string): string {
  return `retry-configuration:${id}`;
}

/** The entry of `allow` that lets the workload `namespace/name` stay down. */
export function lossEntry(workload: string): string {
  return `lose-workload:${workload}`;
}

/** The entry of `allow` that gives up the local data of the workload `namespace/name`. */
export function dataLossEntry(workload: string): string {
  return `lose-data:${workload}`;
}

/** The entry of `allow` that lets nodes lack this on one Talos version. */
export function acceptLossEntry(signal: AcceptableLoss, version: Version): string {
  return `accept-loss:${signal}@${version}`;
}

export const overrulePrefix = "overrule:";

/** The entry of `allow` that makes the upgrade from this version of Talos or Kubernetes a repair. */
export function repairEntry(version: Version): string {
  return `repair-from:${version}`;
}

/** The entries that a hold can store. They are printed as advice, so the Lease must not be able to suggest a hazard. */
export const acceptingEntryPattern = /^(?:overrule|lose-workload):[\w./@-]{1,320}$/;

type ManifestObject = Readonly<Record<"kind" | "namespace" | "name", string>>;

function objectPath({ kind, namespace, name }: ManifestObject): string {
  return [kind, namespace, name].filter((part) => part !== "").join("/");
}

/** The entry of `allow` that gives up the edits of a bootstrap manifest's object. */
export function resetEntry(object: ManifestObject): string {
  return `reset-manifest:${objectPath(object)}`;
}

export function mayReset(request: AllowFields, object: ManifestObject): boolean {
  return allows(request, "reset-manifest", objectPath(object));
}

/** The entry of `allow` that lets a drain delete the pods of the PDB `namespace/name`. */
export function forceEntry(pdb: string): string {
  return `force-drain:${pdb}`;
}

/** The entry of `allow` that lets nodes lose this extension. */
export function extensionEntry(extension: string): string {
  return `generic-image:${plainExtensionName(extension)}`;
}

/** The parts of a request that come from the argument `allow`. */
export type AllowFields = Pick<Request, "allow" | "allowScope">;

/** What the entries of this kind that are in force name. */
export function allowedSubjects({ allow }: AllowFields, name: EntryName): readonly string[] {
  const entries = allow.filter((entry) => entry.isInForce && entry.name === name);
  return [...new Set(entries.map(({ subject }) => subject))];
}

/** Whether the entry `name` or `name:subject` is in force. */
export function allows(request: AllowFields, name: EntryName, subject = ""): boolean {
  return allowedSubjects(request, name).includes(subject);
}

/** For those that name an object, the rule on that object decides. */
export function allowedHazards(request: AllowFields): readonly Hazard[] {
  return hazards.filter((hazard) => allowedSubjects(request, hazard).length > 0);
}

/** An entry that is in force whatever the upgrade, for plans of clusters that do not exist. */
export function entryInForce(text: string): AllowEntry {
  const { name, subject, version } = splitEntry(text);
  return { text, name: name as EntryName, subject, version, isInForce: true };
}

/** Puts these hazards in force without their version. For a command that changes nothing, and that they cannot outlast. */
export function forOneCommand<Fields extends AllowFields>(
  request: Fields,
  names: readonly string[],
): Fields {
  const applies = ({ text, name }: AllowEntry): boolean =>
    text === name && names.includes(name) && missingPart(text) === "version";
  const allow = request.allow.map((entry) =>
    applies(entry) ? { ...entry, isInForce: true } : entry,
  );
  return { ...request, allow };
}

/** The argument `allow`, as a user writes it. */
export function allowEntries({ allow }: AllowFields): readonly string[] {
  return allow.map(({ text }) => text);
}

/** Those of the extensions that `allow` does not let nodes lose. */
export function protectedExtensions(
  request: AllowFields,
  extensions: readonly string[],
): readonly string[] {
  return extensionsWithout(extensions, allowedSubjects(request, "generic-image"));
}

/** Whether a drain may delete the pods of this PDB. */
export function isForced(
  request: AllowFields,
  pdb: Readonly<Record<"namespace" | "name", string>>,
): boolean {
  return allows(request, "force-drain", nameOf(pdb));
}

/** Whether a drain may delete the pods of any PDB. */
export function mayForce(request: AllowFields): boolean {
  return allowedSubjects(request, "force-drain").length > 0;
}

/** Limits entries to this upgrade. They name the requested version of the component that has failed, if any. */
export function forThisUpgrade(
  { allowScope: versions = [] }: AllowFields,
  entries: readonly string[],
  failed?: Hop["kind"],
): readonly string[] {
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
  return withAllowCommand(advice, allowEntries(request), request.allowScope);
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

/**
 * The entries that advice offers for a hold: those that give up the workloads that have failed, or else a retry with
 * every check, but without a second rollback. Never `overrule`, which would disable the check that has stopped the release, although it releases the hold.
 */
export function releasingEntries(rejection: Rejection, request: AllowFields): readonly string[] {
  const missing = rejection.acceptedBy?.filter(
    (entry) => !covers(request, entry, installerContents(rejection.image).version),
  );
  const entries =
    missing === undefined || missing.some(isOverruling) ? [retryEntry(rejection)] : missing;
  // The hold may date from an upgrade to another version, whose entries would not apply.
  return entries.flatMap((entry) => {
    const { bare, version = "" } = splitEntry(entry);
    if (request.allowScope?.includes(version) !== false) return entry;
    return forThisUpgrade(request, [bare], rejection.part && "kubernetes");
  });
}

export function retryEntry(rejection: Rejection): string {
  return `retry-fallback:${acceptingNames(rejection)[0]}`;
}

export function isOverruling(entry: string): boolean {
  return entry.startsWith(overrulePrefix);
}

/** Whether `allow` accepts the change itself, or the failure for which it is held back. */
export function isReleased(rejection: Rejection, request: AllowFields): boolean {
  if (isAccepted(rejection, allowedSubjects(request, "retry-fallback"))) return true;
  const { version } = installerContents(rejection.image);
  return rejection.acceptedBy?.every((entry) => covers(request, entry, version)) === true;
}

/** Whether `allow` permits what an entry of `acceptingEntryPattern` would, in this upgrade's hop to `version`. */
export function covers(request: AllowFields, entry: string, version: Version | undefined): boolean {
  const { name, subject } = splitEntry(entry);
  if (name === "lose-workload") return allows(request, name, subject);
  return (
    allows(request, "overrule", subject) || allows(request, "accept-loss", `${subject}@${version}`)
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
