/** How one image tag or chart version relates to another. `unknown` where they differ and have no order. */
export type TagOrder = "older" | "same" | "newer" | "unknown";

/** `distroless-v1.30.8-rc.1` is the variant `distroless-`, the numbers 1, 30 and 8, and the suffix `rc.1`. */
const versionPattern = /^((?:[a-z]+[-_./])*)v?(\d+(?:\.\d+)*)(?:[-_+](.+))?$/i;
const preRelease = /^(?:alpha|beta|pre|rc)(?![a-z])/i;
const commitHash = /(?:^|[-.])g?(?=\d*[a-f])[0-9a-f]{7,}$/;

/** Whether `tag` is older or newer than `other`. Tags are free text, so this accepts more than semantic versions. */
export function compareTags(tag: string, other: string): TagOrder {
  if (tag === other) return "same";
  const [left, right] = [parseTag(tag), parseTag(other)];
  if (left === undefined || right === undefined || left.variant !== right.variant) return "unknown";
  if (isDateOrBuild(left) !== isDateOrBuild(right)) return "unknown";
  const order = compareNumbers(left.numbers, right.numbers);
  return order === "same" ? compareSuffixes(left.suffix, right.suffix) : order;
}

interface ParsedTag {
  readonly variant: string;
  readonly numbers: readonly number[];
  readonly suffix: string;
}

function parseTag(tag: string): ParsedTag | undefined {
  const [, variant = "", numbers, suffix = ""] = versionPattern.exec(tag) ?? [];
  if (numbers === undefined) return undefined;
  return { variant, numbers: numbers.split(".").map(Number), suffix };
}

function isDateOrBuild({ numbers: [first = 0] }: ParsedTag): boolean {
  return first > 9_999;
}

/** `1.19` is a moving tag, which may or may not point to `1.19.4`. */
function compareNumbers(left: readonly number[], right: readonly number[]): TagOrder {
  for (const [index, number] of left.entries()) {
    const other = right[index] ?? number;
    if (number !== other) return number < other ? "older" : "newer";
  }
  return left.length === right.length ? "same" : "unknown";
}

function compareSuffixes(left: string, right: string): TagOrder {
  if (left === right) return "same";
  const [isLeftPre, isRightPre] = [preRelease.test(left), preRelease.test(right)];
  if (isLeftPre !== isRightPre) return isLeftPre ? "older" : "newer";
  // Revisions such as `r3` and `r10` have an order; `alpine` and `debian`, or two commits, have none.
  const [a, b] = [left.replace(commitHash, ""), right.replace(commitHash, "")];
  const isComparable = isLeftPre || a.replaceAll(/\d+/g, "0") === b.replaceAll(/\d+/g, "0");
  if (a === b || !isComparable) return "unknown";
  return a.localeCompare(b, "en", { numeric: true }) < 0 ? "older" : "newer";
}
