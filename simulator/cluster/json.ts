/** A copy of a JSON value, several times as fast as `structuredClone`. */
export function copyJson<T>(value: T): T {
  return copyOf(value) as T;
}

function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isJsonObject(value)) return value;
  const copy: Record<string, unknown> = {};
  for (const key in value) copy[key] = copyOf(value[key]);
  return copy;
}

export type JsonObject = Readonly<Record<string, unknown>>;

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Copies a JSON value, sharing unchanged parts with `known`. Returns `known` itself if nothing differs. */
export function copyOver(value: unknown, known: unknown): unknown {
  if (isSameJson(value, known)) return known;
  if (Array.isArray(value)) {
    const parts = Array.isArray(known) ? known : [];
    return value.map((part, index) => copyOver(part, parts[index]));
  }
  if (!isJsonObject(value)) return value;
  const copy: Record<string, unknown> = {};
  const parts = isJsonObject(known) ? known : {};
  for (const key in value) copy[key] = copyOver(value[key], parts[key]);
  return copy;
}

/** Deep equality that ignores key order. An absent key differs from one whose value is undefined. */
export function isSameJson(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  if (Array.isArray(left)) return Array.isArray(right) && isSameArray(left, right);
  return isJsonObject(left) && isJsonObject(right) && isSameObject(left, right);
}

function isSameArray(left: readonly unknown[], right: readonly unknown[]): boolean {
  if (left.length !== right.length) return false;
  for (let index = 0; index < left.length; index += 1)
    if (!isSameJson(left[index], right[index])) return false;
  return true;
}

function isSameObject(left: JsonObject, right: JsonObject): boolean {
  let count = 0;
  for (const key in left) {
    count += 1;
    if (!isSameJson(left[key], right[key]) || !Object.hasOwn(right, key)) return false;
  }
  for (const key in right) {
    if (!Object.hasOwn(right, key)) continue;
    count -= 1;
  }
  return count === 0;
}
