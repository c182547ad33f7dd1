import { purposeVariable } from "../../scripts/find-tools";

/**
 * For costly variants of one behaviour: `npm test` runs the first `count`, while `npm run test:all` and a spec that is
 * run by name run all of them.
 */
export function sample<Variant>(count: number, variants: readonly Variant[]): readonly Variant[] {
  return process.env[purposeVariable] === "test" ? variants.slice(0, count) : variants;
}
