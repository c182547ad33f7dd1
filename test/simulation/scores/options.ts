import assert from "node:assert/strict";
import { createHash } from "node:crypto";

/** What `--with` can add to the seeds of both scores. */
export const sharedOptions = ["condition", "lag", "large"] as const;

/** For how many seconds Deployments and StatefulSets do nothing after one of their pods is deleted. */
export const lagSeconds = [0, 15, 60, 180] as const;

export function parseOptions<Name extends string>(
  given: readonly string[],
  known: readonly Name[],
): readonly Name[] {
  return given.map(
    (name) =>
      known.find((each) => each === name) ?? assert.fail(`Use one of: ${known.join(", ")}.`),
  );
}

/** Draws from a sequence that only this name uses, so that the seed keeps its meaning in all other dimensions. */
export function drawApart<Value>(seed: number, name: string, values: readonly Value[]): Value {
  const number = createHash("sha256").update(`${name} ${seed}`).digest().readUInt32BE();
  return values[number % values.length] ?? assert.fail(`${name} has no values.`);
}

export interface ScoreOptions<Name extends string> {
  readonly options?: readonly Name[];
  /** Gets the figures of each seed, with which two commits can be compared. */
  readonly onSeed?: ((figures: object) => void) | undefined;
}
