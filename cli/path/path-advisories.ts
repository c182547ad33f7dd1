import type { Hop, Severity } from "../../provider/model/plan";
import type { Advisory } from "../../provider/model/releases";
import type { ClusterSnapshot } from "../../provider/model/snapshot";
import { type AdvisoryNode, talosAfter, matchAdvisories } from "../../provider/releases/advisories";
import type { Paint } from "../command-line/terminal";

/** An advisory of a path, as `path --json` prints it. */
export interface PathAdvisory {
  readonly code: string;
  readonly severity: Severity;
  /** The first hop that it applies to, counted from 1. */
  readonly hop: number;
  /** It depends on the machine configuration or the extensions, which only a live cluster can show. */
  readonly conditional: boolean;
  readonly message: string;
  readonly remedy: string;
  readonly source: string;
}

/** The advisories that apply or may apply to the hops, each once, in the order of the hops. */
export function pathAdvisories(
  advisories: readonly Advisory[],
  hops: readonly Hop[],
  { nodes }: Pick<ClusterSnapshot, "nodes">,
): readonly PathAdvisory[] {
  const unknown = { extensions: undefined, documents: undefined };
  const nodesBefore = (index: number): readonly AdvisoryNode[] => {
    const earlier = hops.slice(0, index).flatMap(({ changes }) => changes);
    return nodes.map((node) => ({
      ...unknown,
      name: node.name,
      role: node.role,
      talosVersion: talosAfter(earlier, node),
    }));
  };
  const all = hops.flatMap((hop, index) =>
    matchAdvisories(advisories, [hop], nodesBefore(index)).map(({ advisory, isCertain }) => {
      const { code, severity, message, remedy, source } = advisory;
      return { code, severity, hop: index + 1, conditional: !isCertain, message, remedy, source };
    }),
  );
  const keys = all.map(({ code, message }) => `${code} ${message}`);
  return all.filter((_, index) => keys.indexOf(keys[index] ?? "") === index);
}

/** The remedy of a conditional advisory is left to `plan`, which knows whether it is needed. */
export function describeAdvisory(advisory: PathAdvisory, paint: Paint): readonly string[] {
  const { code, severity, conditional, message, remedy, source } = advisory;
  const label = conditional ? `may apply: ${severity} ${code}` : `${severity} ${code}`;
  const painted = severity === "note" ? label : paint.warn(label);
  return [
    painted,
    `  ${message}`,
    ...(conditional ? [] : [`  ${remedy}`]),
    `  ${paint.faint(source)}`,
  ];
}
