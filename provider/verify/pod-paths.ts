import type { PathName } from "../model/path-names";
// The network as the pods of one node use it.

/** A path that has failed. */
export interface PathFailure {
  readonly kind: "fails";
  /** A clause. */
  readonly symptom: string;
  /** The nodes at its other end. */
  readonly hosts: readonly string[];
}

/** A path on which a test has shown nothing. */
export interface UntestedPath {
  /** `no-target`: nothing is ready at its other end. `no-baseline`: its failure would not count. */
  readonly kind: "not-run" | "no-target" | "no-baseline";
  /** A clause. */
  readonly reason: string;
}

export type PathResult =
  /** `targets`: the `workloadName` of the pods that it has reached. */
  { readonly kind: "works"; readonly targets?: readonly string[] } | PathFailure | UntestedPath;

export type PathResults = Partial<Readonly<Record<PathName, PathResult>>>;

export type FailedPath = PathFailure & { readonly path: PathName };

/** A path is listed before those that depend on it. */
const byDependency: readonly PathName[] = ["service", "pod", "dns", "IPv4", "IPv6"];

/** The likeliest cause comes first. */
export function failedPaths(results: PathResults): readonly FailedPath[] {
  return byDependency.flatMap((path) => {
    const result = results[path];
    return result?.kind === "fails" ? { ...result, path } : [];
  });
}

/** What is known of a path that worked on a node before its change, and keeps failing. */
export interface PathEvidence {
  /** The same test on nodes without the change. */
  readonly controls: readonly PathResult["kind"][];
  /** The NetworkPolicies at both of its ends, compared with the start of the hop. */
  readonly policies: "changed" | "unchanged" | "unreadable";
  /** Every node at its other end has the change, or something that all nodes share, such as kube-proxy. */
  readonly dependsOnChange: boolean;
}

/** `unknown` stops the run without a rollback. */
export type PathVerdict = "guilty" | "innocent" | "needs-rollback" | "unknown";

export function evaluatePath({ controls, policies, dependsOnChange }: PathEvidence): PathVerdict {
  if (controls.includes("works")) return "guilty";
  if (policies === "changed") return "innocent";
  if (policies === "unreadable") return "unknown";
  return dependsOnChange || !controls.includes("fails") ? "needs-rollback" : "unknown";
}
