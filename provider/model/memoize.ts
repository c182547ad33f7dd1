/** Caches up to `limit` results; the oldest goes first. Errors are not cached. */
export function memoize<T>(limit: number, find: (text: string) => T): (text: string) => T {
  const known = new Map<string, { readonly result: T }>();
  return (text) => {
    const found = known.get(text);
    if (found !== undefined) return found.result;
    const result = find(text);
    if (known.size >= limit) known.delete(known.keys().next().value ?? text);
    known.set(text, { result });
    return result;
  };
}

/** The value of a key, which is created and stored on first use. */
export function getOrCreate<Key, Value>(
  map: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: Key,
  create: (key: Key) => Value,
): Value {
  const value = map.get(key) ?? create(key);
  map.set(key, value);
  return value;
}
