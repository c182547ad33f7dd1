import { distance } from "fastest-levenshtein";
/**
 * The node names that an unknown name is probably a misspelling of. The name of a removed node also resembles the
 * others, so a name with another number, or one that follows the naming scheme of existing nodes, has no match.
 */
export function intendedNames(unknown: string, names: readonly string[]): readonly string[] {
  // An address.
  if (!/[a-z]/i.test(unknown) || unknown.includes(":")) return [];
  const candidates = names.filter((name) => numbersIn(name) === numbersIn(unknown));
  const same = candidates.filter((name) => lettersIn(name) === lettersIn(unknown));
  if (same.length > 0 || names.some((name) => schemeOf(name) === schemeOf(unknown))) return same;
  return candidates.filter(
    (name) =>
      hostname(name).endsWith(`-${hostname(unknown)}`) ||
      isOneTypoApart(lettersIn(name), lettersIn(unknown)),
  );
}

function hostname(name: string): string {
  return name.toLowerCase().replace(/\..*/s, "");
}

function numbersIn(name: string): string {
  return (hostname(name).match(/\d+/g) ?? []).map(Number).join();
}

function lettersIn(name: string): string {
  return hostname(name).replace(/[^a-z]/g, "");
}

/** `worker-#` for `worker-12` and `worker-b`. */
function schemeOf(name: string): string {
  return hostname(name).replace(/\d+|\b[a-z]\b/g, "#");
}

/** One letter is added, missing or wrong, or two are swapped. */
function isOneTypoApart(left: string, right: string): boolean {
  const sorted = (text: string): string => Array.from(text).sort().join("");
  return distance(left, right) <= (sorted(left) === sorted(right) ? 2 : 1);
}
