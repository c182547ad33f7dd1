/** A read-only, in-memory file system. */
export function memoryFiles(texts: Readonly<Record<string, string>>) {
  return { readText: (path: string) => Promise.resolve(texts[path]) };
}
