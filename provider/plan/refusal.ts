import { type CodeWithValues, explain } from "../errors/catalogue";
import { inOverride, overrideName } from "../errors/commands";
import { joinMessages, type Message, msg } from "../errors/message";
import type { ErrorValues } from "../errors/error-entry";
import { UpgradeError } from "../errors/upgrade-error";
import { type Hazard, hazards } from "../model/request";
import type { Finding, Hop, Refusal, VersionPair } from "../model/plan";
import { describeMove } from "../model/plan";
import {
  allowEntries,
  type AllowFields,
  commandToAllow,
  forThisUpgrade,
  allowedHazards,
} from "../model/allow";
import { entryKinds } from "../errors/allow-entries";

export type RefusalParts = CodeWithValues & {
  /** The hazard that overrides the refusal if `allow` lists it. */
  readonly hazard?: Hazard | undefined;
  /** The node that fell back. `retry-fallback:<node>` in `allow` overrides the refusal. */
  readonly retry?: string;
  readonly nearest?: VersionPair | undefined;
};

/** Builds a refusal with a self-contained message: what happened, why, and what to do. */
export function refuse({ code, values, hazard, retry, nearest }: RefusalParts): Refusal {
  const { title, why, next } = explain(code, values);
  const message = joinMessages([title, why, next], " ");
  const { node } = values as ErrorValues;
  return {
    code,
    message,
    hazard,
    ...(typeof node === "string" ? { node } : {}),
    ...(retry === undefined ? {} : { retry }),
    ...(nearest === undefined ? {} : { nearest }),
  };
}

/** The refusal of a value that comes from an override, whose advice then changes that override. */
export function forOverride(refusal: Refusal, index: number | undefined): Refusal {
  if (index === undefined) return refusal;
  return {
    ...refusal,
    message: msg`${overrideName(index)}: ${inOverride(refusal.message, index)}`,
  };
}

/** All refusals of a plan as one error: PLAN_REFUSED. */
export function refusalError(refusals: readonly Refusal[], lastFailure?: Message): UpgradeError {
  const list = joinMessages(
    refusals.map(({ code, message }) => msg`[${code}] ${message}`),
    "\n",
  );
  return new UpgradeError("PLAN_REFUSED", {
    values: { list: lastFailure ? msg`${lastFailure}\n${list}` : list },
  });
}

/** Deduplicates hazards and sorts them in their canonical order. */
export function sortHazards(named: Iterable<Hazard>): readonly Hazard[] {
  const names = new Set(named);
  return hazards.filter((hazard) => names.has(hazard));
}

/** The argument `allow` with these entries added for this upgrade, and the command that sets it. */
export function allowLine(request: AllowFields, entries: readonly string[]): Message {
  const names = new Set([...allowEntries(request), ...forThisUpgrade(request, entries)]);
  const list = [...names].map((name) => `"${name}"`).join(", ");
  return msg`allow: [${list}] in the program, or run: ${commandToAllow(request, entries)}`;
}

/** The hazards of the hops that `allow` does not name. */
export function missingHazards(
  hops: readonly Pick<Hop, "hazards">[],
  allow: readonly Hazard[],
): readonly Hazard[] {
  const all = sortHazards(hops.flatMap((hop) => hop.hazards));
  return all.filter((hazard) => !allow.includes(hazard));
}

/** A refusal for each hazard that `allow` does not list, with the complete value to set. */
export function hazardRefusals(
  hops: readonly Pick<Hop, "kind" | "from" | "to" | "hazards">[],
  request: AllowFields,
  missing: readonly Hazard[] = missingHazards(hops, allowedHazards(request)),
): readonly Refusal[] {
  const line = allowLine(request, missing);
  return missing.map((hazard) => {
    const { risks: means, needs } = entryKinds[hazard];
    const where = hops
      .filter(({ hazards }) => hazards.includes(hazard))
      .map(describeMove)
      .join(", ");
    return refuse({
      code: "HAZARD_NOT_ALLOWED",
      values: { hazard, means, needs, where, line },
      hazard,
    });
  });
}

export function asRefusal({ code, message, remedy }: Finding): Refusal {
  return { code, message: msg`${message} ${remedy}`, hazard: undefined };
}
