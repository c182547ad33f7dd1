import { z } from "zod";
import {
  type Hazard,
  hazards,
  type MaintenanceWindow,
  weekdays,
  type Overrule,
} from "../model/request";
import { integerInRange, readSeconds } from "./fields";
import { closestName } from "./validation-error";
import { unlessThrown } from "../errors/unless-thrown";
import {
  acceptLossEntry,
  acceptLossPrefix,
  downgradePrefix,
  configurationPrefix,
  lossPrefix,
  resetPrefix,
  overrulePrefix,
  repairPrefix,
  extensionPattern,
  extensionPrefix,
  forcePrefix,
} from "../model/allow";
import { parseVersion, type Version } from "../model/version";
import { acceptableLosses } from "../model/unresolved";
import { expandDays } from "./weekdays";
import { overrulableNames, overrulingOf } from "../model/overrulable";
import { splitEntry } from "../errors/allow-entries";

const day = z.enum(weekdays, { error: `must be one of ${weekdays.join(", ")}` });

/** In minutes since midnight. */
const timeOfDay = z.unknown().transform((value, context) => {
  const text = typeof value === "string" ? value.trim() : "";
  const [, hours, minutes] = /^([01]?\d|2[0-4]):([0-5]\d)$/.exec(text) ?? [];
  const minute = Number(hours) * 60 + Number(minutes);
  if (minute <= 1_440) return minute;
  const problem = value === undefined ? "is required" : "is invalid";
  context.addIssue(`${problem}: write a time of day, such as "22:00"`);
  return z.NEVER;
});

const timeZone = z
  .string({ error: "must be text" })
  .refine(isTimeZone, 'must be the name of a time zone, such as "Europe/Berlin"');

export const maintenanceWindow = z.strictObject(
  {
    days: z
      .array(z.string({ error: "must be the name of a day" }), {
        error: 'must be a list of days, such as ["sat", "sun"]',
      })
      .min(1, "is empty: omit it to allow every day")
      .transform((entries) => entries.flatMap(expandDays))
      .pipe(z.array(day))
      .optional(),
    start: timeOfDay,
    end: timeOfDay,
    timeZone: timeZone.optional(),
  },
  { error: "must be an object" },
);

/** When changes may begin; every day and UTC are the defaults. */
export const maintenanceWindows = z.array(maintenanceWindow.transform(withDefaults), {
  error: "must be a list of windows, each with start and end",
});

function withDefaults(window: z.output<typeof maintenanceWindow>): MaintenanceWindow {
  const { days = weekdays, start, end, timeZone: zone = "UTC" } = window;
  return { days, start, end, timeZone: zone };
}

function isTimeZone(name: string): boolean {
  return unlessThrown(() => new Intl.DateTimeFormat("en", { timeZone: name })) !== undefined;
}

// The duration must allow several renewal attempts, but a killed run must not block the cluster forever.
const minDuration = 15;
const maxDuration = 3_600;

/** A DNS subdomain, as names of Leases are (Kubernetes: Object Names and IDs). */
export const leaseName = z
  .string({ error: "must be text" })
  .regex(
    /^(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/,
    "must be the name of a Kubernetes object: lower-case letters, digits, - and . only",
  );

/** A DNS label, as names of namespaces are (Kubernetes: Object Names and IDs). */
export const leaseNamespace = z
  .string({ error: "must be text" })
  .regex(
    /^(?=.{1,63}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?$/,
    "must be the name of a namespace: lower-case letters, digits and - only",
  );

/** In milliseconds. */
export const leaseSeconds = z.unknown().transform((value, context) => {
  const seconds = integerInRange(readSeconds(value), minDuration, maxDuration);
  if (seconds !== undefined) return seconds * 1000;
  context.addIssue(
    `must be a whole number of seconds from ${minDuration} to ${maxDuration}, such as 120 or "2m"`,
  );
  return z.NEVER;
});

/** One entry of `allow`: a hazard, a Talos version to go back from, a workload to lose, or what to retry after a failure. */
export type Allowance =
  | { readonly kind: "hazard"; readonly hazard: Hazard }
  | { readonly kind: "downgrade-from"; readonly version: Version }
  | { readonly kind: "repair-from"; readonly version: Version }
  | { readonly kind: "overrule"; readonly overrule: Overrule }
  | { readonly kind: "accept-loss"; readonly entry: string }
  | { readonly kind: "reset-manifest"; readonly entry: string }
  | { readonly kind: "lose-workload"; readonly workload: string }
  | { readonly kind: "retry-configuration"; readonly id: string }
  | { readonly kind: "retry-fallback"; readonly node: string }
  | { readonly kind: "force-drain"; readonly pdb: string }
  | { readonly kind: "generic-image"; readonly extension: string }
  /** One of the kinds whose version is optional. */
  | { readonly kind: "versioned"; readonly entry: string };

const retryPrefix = "retry-fallback:";
const namespacedName = /^[a-z0-9-]+\/[a-z0-9.-]+$/;

/** Parses one entry of `allow`. Returns the reason as a string if it is invalid. */
export function readAllowance(value: string): Allowance | string {
  if (value.startsWith(overrulePrefix) || value.startsWith(acceptLossPrefix))
    return readEntry(value);
  const { bare, version: suffix = "" } = splitEntry(value.trimEnd());
  const version = parseVersion(suffix);
  if (version === undefined) {
    const allowance = readEntry(value);
    if (typeof allowance !== "string" || !value.includes("@")) return allowance;
    const stem = value.slice(0, value.lastIndexOf("@"));
    return typeof readEntry(stem) === "string"
      ? allowance
      : `needs the full requested version, as in ${stem}@1.13.9`;
  }
  const allowance = readEntry(bare);
  if (typeof allowance === "string") return allowance;
  const { name, subject } = splitEntry(bare.replace(/:\s+/, ":").trimEnd());
  if (parseVersion(subject) !== undefined) return `has a version already: write ${bare}`;
  return { kind: "versioned", entry: `${name}${subject && `:${subject}`}@${version}` };
}

function readEntry(value: string): Allowance | string {
  if (value.startsWith(overrulePrefix)) return readOverrule(value.slice(overrulePrefix.length));
  if (value.startsWith(repairPrefix)) {
    const version = parseVersion(value.slice(repairPrefix.length).trim());
    if (version === undefined) return "needs the full running version, as in repair-from:1.13.2";
    return { kind: "repair-from", version };
  }
  if (value.startsWith(configurationPrefix)) {
    const id = value.slice(configurationPrefix.length).trim();
    if (!/^[0-9a-f]{8}$/.test(id))
      return "needs the ID that the refusal STAGED_CHANGE_REVERTED prints";
    return { kind: "retry-configuration", id };
  }
  if (value.startsWith(acceptLossPrefix)) {
    const [name, release = ""] = value.slice(acceptLossPrefix.length).trim().split("@");
    const signal = acceptableLosses.find((each) => each === name);
    const version = parseVersion(release);
    if (signal === undefined || version === undefined)
      return `needs one of ${acceptableLosses.join(", ")} and a Talos version, as in accept-loss:link@1.13.9`;
    return { kind: "accept-loss", entry: acceptLossEntry(signal, version) };
  }
  if (value.startsWith(lossPrefix)) {
    const workload = value.slice(lossPrefix.length).trim();
    if (!namespacedName.test(workload))
      return "needs a namespace and a name, as in lose-workload:apps/db";
    return { kind: "lose-workload", workload };
  }
  if (value.startsWith(forcePrefix)) {
    const pdb = value.slice(forcePrefix.length).trim();
    if (!namespacedName.test(pdb))
      return "needs the namespace and name of a PodDisruptionBudget, as in force-drain:apps/db";
    return { kind: "force-drain", pdb };
  }
  if (value.startsWith(extensionPrefix)) {
    const extension = value.slice(extensionPrefix.length).trim();
    if (!extensionPattern.test(extension))
      return "needs the name of a system extension, as in generic-image:iscsi-tools";
    return { kind: "generic-image", extension };
  }
  if (value.startsWith(resetPrefix)) {
    const object = value.slice(resetPrefix.length).trim();
    if (!/^[A-Z]\w*(?:\/[^\s/]+){1,2}$/.test(object))
      return "needs a kind, any namespace and a name, as in reset-manifest:ConfigMap/kube-system/coredns";
    return { kind: "reset-manifest", entry: `${resetPrefix}${object}` };
  }
  if (value.startsWith(retryPrefix)) {
    const node = value.slice(retryPrefix.length).trim();
    if (node === "") return "has no node: write retry-fallback:<node name>";
    return { kind: "retry-fallback", node };
  }
  if (value.startsWith(downgradePrefix)) {
    const version = parseVersion(value.slice(downgradePrefix.length).trim());
    if (version === undefined) return "needs a full Talos version, as in downgrade-from:1.13.9";
    return { kind: "downgrade-from", version };
  }
  return readHazard(value);
}

function readHazard(value: string): Allowance | string {
  const hazard = hazards.find((name) => name === value);
  if (hazard !== undefined) return { kind: "hazard", hazard };
  const suggestion = closestName(value, hazards);
  const hint = suggestion === undefined ? "" : `; did you mean "${suggestion}"?`;
  const known = `the hazards are ${hazards.join(", ")}, downgrade-from:<Talos version>, and retry-fallback:<node name>`;
  return `is not a hazard: ${known}${hint}`;
}

function readOverrule(text: string): Allowance | string {
  const [name = "", ...rest] = text.trim().split("@");
  const overruling = overrulingOf(name);
  if (overruling === undefined) {
    const suggestion = closestName(name, overrulableNames);
    const hint = suggestion === undefined ? "" : `; did you mean "${suggestion}"?`;
    return `names no blocker, check or signal that can be overruled${hint}`;
  }
  if (overruling !== "overrulable") {
    const { protects, ownEntry } = overruling;
    const hint = ownEntry === undefined ? "" : `; its own entry is ${ownEntry}`;
    return `cannot overrule ${name}, which protects ${protects}${hint}`;
  }
  const version = parseVersion(rest.join("@"));
  if (version === undefined)
    return `needs the full requested version, as in overrule:${name}@1.13.9`;
  return { kind: "overrule", overrule: { name, version } };
}
