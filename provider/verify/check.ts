import { joinMessages, type Message, uniqueMessages } from "../errors/message";
import type { ReplacedExtension } from "../model/images";
import type { Node } from "../model/node";
import type { ClusterSnapshot } from "../model/snapshot";
import type { Version } from "../model/version";
import type { KubernetesApi, TalosApi } from "../ports";
import type { Damage } from "../model/damage";
import type { CheckName } from "../model/overrulable";

export type CheckResult =
  | { readonly kind: "passed" }
  | {
      readonly kind: "failed";
      readonly reason: string;
      readonly remedy?: Message;
      /** Present if only these nodes fail it, and a more recent source says that it holds for them. */
      readonly laggingNodes?: readonly string[];
    }
  | {
      readonly kind: "skipped";
      readonly reason: string;
      /** It cannot pass yet, and must run again. */
      readonly isPostponed?: true;
      /** This run or this cluster has nothing for it to check. */
      readonly isInapplicable?: true;
      /** Why it has failed, if it is skipped because `allow` overrules it. */
      readonly overruledFailure?: string;
    };

/** The expected state of the cluster at this point of the run. */
export interface Expectation {
  /** The cluster as it was when the run began. */
  readonly before: ClusterSnapshot;
  /** The Talos version of each node that must have been upgraded by now. */
  readonly talosVersions: ReadonlyMap<string, Version>;
  /** The schematic id of each node whose schematic was changed on purpose; undefined if its image does not name one. */
  readonly schematics: ReadonlyMap<string, string | undefined>;
  /** The previous boot id of each upgraded node. */
  readonly previousBootIds: ReadonlyMap<string, string>;
  /** The extensions that `allow` gives up. */
  readonly droppedExtensions?: readonly string[] | undefined;
  /** Extensions that the images of this run replace. */
  readonly replacedExtensions?: readonly ReplacedExtension[];
  /** Undefined while components may run different Kubernetes versions. */
  readonly kubernetesVersion: Version | undefined;
  /** The version of each kubelet that is not due to have `kubernetesVersion` yet. Default: none. */
  readonly dueKubelets?: ReadonlyMap<string, Version>;
  /** Nodes that are being upgraded right now. They are not checked. */
  readonly inFlight: ReadonlySet<string>;
  /** Nodes that are checked, but that a run keeps cordoned. Default: none. */
  readonly outOfService?: ReadonlySet<string>;
  /** The names that `allow` overrules. Default: none. */
  readonly overruled?: readonly string[];
  /** Present during a repair. */
  readonly damage?: Damage | undefined;
}

/** The input of a check. */
export interface CheckSubject {
  readonly snapshot: ClusterSnapshot;
  readonly expected: Expectation;
  readonly talos: Pick<TalosApi, "diagnostics" | "services">;
  readonly kubernetes: Pick<KubernetesApi, "workload">;
}

export interface Check {
  readonly name: CheckName;
  /** What holds when it passes. */
  readonly title: string;
  readonly run: (subject: CheckSubject) => CheckResult | Promise<CheckResult>;
}

export const passed: CheckResult = { kind: "passed" };

/** Fails with all problems joined into one reason; passes if there are none. */
export function failedBy(problems: readonly string[]): CheckResult {
  return problems.length === 0 ? passed : { kind: "failed", reason: problems.join("; ") };
}

export function skipped(reason: string): CheckResult {
  return { kind: "skipped", reason };
}

export function inapplicable(reason: string): CheckResult {
  return { kind: "skipped", reason, isInapplicable: true };
}

/** The nodes to check: all except those that are being upgraded right now. */
export function nodesToCheck({ snapshot, expected }: CheckSubject): readonly Node[] {
  return snapshot.nodes.filter(({ name }) => !expected.inFlight.has(name));
}

/** The nodes that must be healthy: those to check, unless a repair has yet to reach them. */
export function nodesRequiredHealthy(subject: CheckSubject): readonly Node[] {
  return nodesToCheck(subject).filter(({ name }) => !subject.expected.damage?.nodes.has(name));
}

export interface NamedResult {
  readonly name: string;
  readonly result: CheckResult;
}

/** Runs the checks in order. A failed check does not stop the others. */
export async function runChecks(
  checks: readonly Check[],
  subject: CheckSubject,
): Promise<readonly NamedResult[]> {
  const results: NamedResult[] = [];
  for (const { name, run } of checks) {
    const result = await run(subject);
    const isOverruled = subject.expected.overruled?.includes(name) === true;
    results.push({ name, result: isOverruled ? overrule(result) : result });
  }
  return results;
}

function overrule(result: CheckResult): CheckResult {
  if (result.kind !== "failed") return result;
  const reason = `allow overrules its failure (${result.reason})`;
  return { kind: "skipped", reason, overruledFailure: result.reason };
}

export function failedNames(results: readonly NamedResult[]): readonly string[] {
  return results.filter(({ result }) => result.kind === "failed").map(({ name }) => name);
}

/** `name: reason` of each check that failed. */
export function failuresOf(results: readonly NamedResult[]): readonly string[] {
  return results.flatMap(({ name, result }) =>
    result.kind === "failed" ? [`${name}: ${result.reason}`] : [],
  );
}

/** The remedies of the failed checks, without duplicates; empty if none has one. */
export function remedyOf(results: readonly NamedResult[]): Message {
  const remedies = results.flatMap(({ result }) =>
    result.kind === "failed" && result.remedy !== undefined ? [result.remedy] : [],
  );
  return joinMessages(uniqueMessages(remedies), " ");
}
