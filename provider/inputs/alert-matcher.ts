import type { AlertMatcher } from "../model/request";

/**
 * Parses `alertname=KubeNodeNotReady`, `node=~"w-.*"` or `severity!=critical` with the escapes of Alertmanager
 * (pkg/labels/parse.go, ParseMatcher). Returns the reason as text if it is not exactly one matcher.
 */
export function parseAlertMatcher(text: string): AlertMatcher | string {
  const [, name, operator = "", rest = ""] =
    /^([A-Za-z_:][\w:]*)\s*(=~|!~|!=|=)\s*(.*)$/s.exec(text.trim()) ?? [];
  const quoted = /^"((?:[^"\\]|\\.)*)"$/s.exec(rest)?.[1];
  if (quoted === undefined && rest.includes(","))
    return "has a comma outside quotes: write each matcher as its own list item, or quote the value";
  if (name === undefined || (quoted === undefined && rest.replace(/\\./gs, "").includes('"')))
    return 'must be a matcher such as alertname=~"Kube.*"';
  return {
    name,
    // Any other backslash is literal, as in `\.` or `\d`.
    value: (quoted ?? rest).replace(/\\([\\"n])/g, (_, next: string) =>
      next === "n" ? "\n" : next,
    ),
    isRegex: operator.endsWith("~"),
    isEqual: !operator.startsWith("!"),
  };
}
