/** The final screen without what differs between runs: paths, times, and the dots of Pulumi's progress. */
export function steady(screen: string, dir: string): string {
  const [, updating = screen] = /^[^]*\n(Updating \([^]*)$/.exec(screen) ?? [];
  const lines = updating
    .replaceAll(dir, "~")
    .replace(/\((?:\d+m)?\d+s\)\.*/g, "(…)")
    .replace(/running\.+/g, "running")
    .replace(/(\d+\/\d+ done).*/g, "$1 …")
    // The status text of the resource changes from moment to moment.
    .replace(/((?:creating|updating) \(…\) +)(?![\d ]).*/g, "$1…")
    .replace(/(─ \S+ +(?:→\S+|\d+ hops)).*/g, "$1")
    .replace(/Duration: .*/g, "Duration: …")
    .replace(/added \d+ packages.*/g, "added … packages")
    .split("\n")
    .map((line) => line.trimEnd())
    .filter((line) => !/^npm |^\$$/.test(line));
  return inOneOrder(align(withSortedRows(lines)).join("\n").trim());
}

/** On a busy machine the engine draws several new rows in one frame, in random order. The resource comes first. */
function withSortedRows(lines: readonly string[]): readonly string[] {
  const rows = lines.filter((line) => /[├└]─/.test(line)).map((line) => line.replace("└", "├"));
  const keyOf = (row: string): string => (row.includes(":dynamic:") ? "" : row.slice(5));
  const sorted = rows.toSorted((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1));
  return lines.map((line) => (/[├└]─/.test(line) ? (sorted.shift() ?? line) : line));
}

/** The engine prints the diagnostics of the resources in random order. */
function inOneOrder(text: string): string {
  return text.replace(/(?<=^Diagnostics:\n)[^]*?(?=\n\n\S|$(?![^]))/gm, (diagnostics) =>
    diagnostics
      .split(/\n\n(?= {2}\S)/)
      .toSorted()
      .join("\n\n"),
  );
}

/** Aligns the columns of the engine's table again, after texts of various widths were removed. */
function align(lines: readonly string[]): readonly string[] {
  const start = lines.findIndex((line) => /^ +Type {2,}Name /.test(line));
  if (start === -1) return lines;
  const length = lines.slice(start).findIndex((line) => line === "");
  const end = length === -1 ? lines.length : start + length;
  const rows = lines.slice(start, end).map((line) => line.split(/ {2,}/));
  const widths = rows.reduce<number[]>(
    (most, row) =>
      row.map((cell, at) => Math.max(cell.length, most[at] ?? 0)).concat(most.slice(row.length)),
    [],
  );
  const table = rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join("  ")
      .trimEnd(),
  );
  return [...lines.slice(0, start), ...table, ...align(lines.slice(end))];
}
