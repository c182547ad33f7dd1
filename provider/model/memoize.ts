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
