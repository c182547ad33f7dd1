import type { Random } from "../../../simulator/cluster/seeded-random";

/** A value with its weight: how often it is drawn, compared with the others. */
export type Weighted<T> = readonly [weight: number, value: T];

/** One of the values, by their weights. */
export function choose<T>(random: Random, choices: readonly Weighted<T>[]): T {
  const all = choices.reduce((sum, [weight]) => sum + weight, 0);
  let remaining = random.integer(all);
  for (const [weight, value] of choices) {
    if (remaining < weight) return value;
    remaining -= weight;
  }
  throw new Error("There is nothing to choose from.");
}

/** True in this percentage of draws. */
export function happens(random: Random, percent: number): boolean {
  return random.integer(100) < percent;
}

/** One of the items, all equally likely. Throws on an empty list. */
export function oneOf<T>(random: Random, items: readonly T[]): T {
  const item = items[random.integer(items.length)];
  if (item === undefined) throw new Error("There is nothing to choose from.");
  return item;
}

/** A whole number up to the bound; each order of magnitude is equally likely. */
export function logarithmic(random: Random, bound: number): number {
  const share = random.integer(1_000_000) / 1_000_000;
  return Math.max(1, Math.floor(Math.exp(share * Math.log(bound))));
}
