import { entryKinds, type EntryName, missingPart } from "../errors/allow-entries";
import { overrulableNames, overrulingOf } from "../model/overrulable";
import { type AllowEntry, hazards } from "../model/request";
import { acceptableLosses } from "../model/unresolved";
import { parseVersion, type Version } from "../model/version";
import { closestName } from "./validation-error";

/** Returns the canonical form of what follows an entry's colon, or why it is invalid. */
type SubjectReader = (text: string) => string | { readonly problem: string };

function matching(pattern: RegExp, problem: string): SubjectReader {
  return (text) => (pattern.test(text) ? text : { problem });
}

function fullVersion(problem: string): SubjectReader {
  return (text) => parseVersion(text) ?? { problem };
}

const namespacedName = /^[a-z0-9-]+\/[a-z0-9.-]+$/;

const subjectReaders: Readonly<Partial<Record<EntryName, SubjectReader>>> = {
  "force-drain": matching(
    namespacedName,
    "needs the namespace and name of a PodDisruptionBudget, as in force-drain:apps/db",
  ),
  "generic-image": matching(
    /^(?:[\w.-]+\/)?[\w.-]+$/,
    "needs the name of a system extension, as in generic-image:iscsi-tools",
  ),
  "lose-workload": matching(
    namespacedName,
    "needs a namespace and a name, as in lose-workload:apps/db",
  ),
  "lose-data": matching(namespacedName, "needs a namespace and a name, as in lose-data:apps/db"),
  "reset-manifest": matching(
    /^[A-Z]\w*(?:\/[^\s/]+){1,2}$/,
    "needs a kind, any namespace and a name, as in reset-manifest:ConfigMap/kube-system/coredns",
  ),
  "retry-fallback": matching(/./, "has no node: write retry-fallback:<node name>"),
  "retry-configuration": matching(
    /^[0-9a-f]{8}$/,
    "needs the ID that the refusal STAGED_CHANGE_REVERTED prints",
  ),
  "downgrade-from": fullVersion("needs a full Talos version, as in downgrade-from:1.13.9"),
  "repair-from": fullVersion("needs the full running version, as in repair-from:1.13.2"),
  overrule: readOverruledName,
  "accept-loss": (text) =>
    acceptableLosses.find((signal) => signal === text) ?? {
      problem: `needs one of ${acceptableLosses.join(", ")} and a Talos version, as in accept-loss:link@1.13.9`,
    },
};

/** Parses one entry of `allow`. Returns the reason as a string if it is invalid. */
export function readAllowEntry(value: string): AllowEntry | string {
  // The name of a Kubernetes object may contain `@` too, so only a version counts.
  const [, stem = value, suffix] = /^(.*)@([^@]*)$/s.exec(value) ?? [];
  const version = parseVersion(suffix?.trim() ?? "");
  const entry = readEntry(version === undefined ? value : stem, version);
  if (typeof entry !== "string" || suffix === undefined || version !== undefined) return entry;
  const example = `${stem}@1.13.9`;
  return typeof readAllowEntry(example) === "string"
    ? entry
    : `needs the full requested version, as in ${example}`;
}

function readEntry(written: string, version: Version | undefined): AllowEntry | string {
  const [first = "", ...rest] = written.split(":");
  const name = Object.keys(entryKinds).find((each): each is EntryName => each === first);
  const readSubject = name && subjectReaders[name];
  // An incomplete entry is no validation error, which would also fail a refresh and an idle job.
  const subject = rest.length === 0 ? "" : readSubject?.(rest.join(":").trim());
  if (name === undefined || subject === undefined) return describeUnknown(written);
  if (typeof subject !== "string") return subject.problem;
  const bare = subject === "" ? name : `${name}:${subject}`;
  if (version === undefined)
    return { text: bare, name, subject, version, isInForce: missingPart(bare) === undefined };
  if (parseVersion(subject) !== undefined) return `has a version already: write ${bare}`;
  const text = `${bare}@${version}`;
  // Its version is that of a hop, which need not be the requested one.
  if (name === "accept-loss" && subject !== "")
    return { text, name, subject: `${subject}@${version}`, version: undefined, isInForce: true };
  return { text, name, subject, version, isInForce: false };
}

function describeUnknown(value: string): string {
  const known = `the hazards are ${hazards.join(", ")}, downgrade-from:<Talos version>, and retry-fallback:<node name>`;
  return `is not a hazard: ${known}${suggest(value, hazards)}`;
}

function readOverruledName(name: string): ReturnType<SubjectReader> {
  const overruling = overrulingOf(name);
  if (overruling === "overrulable") return name;
  if (overruling === undefined) {
    const hint = suggest(name, overrulableNames);
    return { problem: `names no blocker, check or signal that can be overruled${hint}` };
  }
  const { protects, ownEntry } = overruling;
  const hint = ownEntry === undefined ? "" : `; its own entry is ${ownEntry}`;
  return { problem: `cannot overrule ${name}, which protects ${protects}${hint}` };
}

function suggest(value: string, names: readonly string[]): string {
  const suggestion = closestName(value, names);
  return suggestion === undefined ? "" : `; did you mean "${suggestion}"?`;
}
