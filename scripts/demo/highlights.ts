/** A line of the plan, a finished node, and the result of a run. The first group is printed. */
const patterns = [
  /^\s*\+ +\[\d+\]: "(.*)"$/,
  /(\S+: runs Talos \S+)/,
  /^\s*(Done in .*)/,
  /^\s*((?:Why|Changed so far|Cluster now|On the requested versions|Code): .*)/,
];

/** Returns a function that takes a run's output in any chunks, and prints each of its important lines once. */
export function highlighter(print: (line: string) => void): (chunk: string) => void {
  const printed = new Set<string>();
  let rest = "";
  return (chunk) => {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const text = patterns.map((pattern) => pattern.exec(line)?.[1]).find(Boolean);
      if (text === undefined || printed.has(text)) continue;
      printed.add(text);
      print(`  ${text}`);
    }
  };
}
