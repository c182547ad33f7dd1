import { purposeVariable } from "../../scripts/find-tools";

/**
 * For costly variants of one behaviour: the two quick tiers run the first `count`, while `npm run test:all` and a spec
 * that is run by name run all of them.
 */
export function sample<Variant>(count: number, variants: readonly Variant[]): readonly Variant[] {
  const isQuick = ["test", "integration"].includes(process.env[purposeVariable] ?? "");
  return isQuick ? variants.slice(0, count) : variants;
}
