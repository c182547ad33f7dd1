/**
 * Pads each cell to the width of its column, and joins the cells of a row with two spaces. The last column is padded
 * too, so that more text can follow. A cell longer than `maxWidth` shifts only its own row.
 */
export function alignColumns(
  rows: readonly (readonly string[])[],
  maxWidth = Infinity,
): readonly string[] {
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((widest, cells) => Math.max(widest, cells[column]?.length ?? 0), 0),
  );
  return rows.map((cells) =>
    cells.map((cell, column) => cell.padEnd(Math.min(widths[column] ?? 0, maxWidth))).join("  "),
  );
}
