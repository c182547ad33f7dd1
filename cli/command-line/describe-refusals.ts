import { openScreen, type Screen } from "../../provider/errors/screen";
import { type Hazard, hazards } from "../../provider/model/request";
import type { Refusal, VersionPair } from "../../provider/model/plan";
import { closestName, type ValidationError } from "../../provider/inputs/validation-error";
import type { Paint } from "./terminal";

/** Refusals refer to stack configuration. These hints add the equivalent flags. */
interface RefusalHints {
  readonly screen?: Screen;
  readonly allowed: readonly string[];
  /** Nodes that fell back and may be retried; none by default. */
  readonly retried?: readonly string[];
  /** The flags that request these versions. */
  readonly flagsFor: (pair: VersionPair) => string;
}

/** Lists the refusals with their codes, then the flags that would resolve them. */
export function describeRefusals(
  refusals: readonly Refusal[],
  hints: RefusalHints,
  { bad }: Paint,
): string {
  if (refusals.length === 0) return "";
  const { screen = openScreen(undefined) } = hints;
  const lines = [
    bad("Refused."),
    ...refusals.map(({ code, message }) => `[${code}] ${screen(message).replaceAll("\n", "\n  ")}`),
    ...nearestLines(refusals, hints),
    ...allowLines(refusals, hints),
  ];
  return `${lines.join("\n")}\n`;
}

function nearestLines(refusals: readonly Refusal[], { flagsFor }: RefusalHints): string[] {
  const lines = refusals.flatMap(({ nearest }) =>
    nearest === undefined
      ? []
      : [
          `Nearest: Talos ${nearest.talos}, Kubernetes ${nearest.kubernetes}. Use: ${flagsFor(nearest)}`,
        ],
  );
  return [...new Set(lines)];
}

/** Suggests `--allow` only if that resolves every refusal. */
function allowLines(refusals: readonly Refusal[], hints: RefusalHints): string[] {
  const { allowed, retried = [] } = hints;
  const allowable = refusals.filter(({ hazard, retry }) => (hazard ?? retry) !== undefined);
  // That entry names an extension, which only the refusal's own command has.
  const needsObject = refusals.some(({ hazard }) => hazard === "generic-image");
  if (allowable.length < refusals.length || needsObject) return [];
  const hazards = refusals.flatMap(({ hazard }) => hazard ?? []);
  const nodes = [...retried, ...refusals.flatMap(({ retry }) => retry ?? [])];
  const retries = nodes.map((node) => `retry-fallback:${node}`);
  const names = [...new Set([...allowed, ...hazards, ...retries])];
  return [`On this command line: ${names.map((name) => `--allow ${name}`).join(" ")}`];
}

/** Parses hazard names. Each unknown name is a validation error. */
export function readHazards(names: readonly string[]): {
  readonly hazards: readonly Hazard[];
  readonly validationErrors: readonly ValidationError[];
} {
  const found = names.map((name) => hazards.find((hazard) => hazard === name));
  return {
    hazards: [...new Set(found.filter((hazard) => hazard !== undefined))],
    validationErrors: names
      .filter((_name, index) => found[index] === undefined)
      .map((name) => ({ property: "--allow", reason: reasonFor(name) })),
  };
}

function reasonFor(name: string): string {
  const suggestion = closestName(name, hazards);
  const hint =
    suggestion === undefined
      ? `the hazards are ${hazards.join(", ")}`
      : `did you mean ${suggestion}?`;
  return `${JSON.stringify(name)} is not a hazard: ${hint}`;
}
