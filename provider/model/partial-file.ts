/** The final name of a partially written file. Undefined for complete files. */
export function finalNameOfPartial(name: string): string | undefined {
  return /^\.(.+)\.[0-9a-f]{12}\.part$/s.exec(name)?.[1];
}
