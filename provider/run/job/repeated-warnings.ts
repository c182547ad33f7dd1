import type { Message } from "../../errors/message";
import { render } from "../../errors/render";
import { mergeMessages } from "../../findings/merge";
import type { Finding } from "../../model/plan";
import { groupBy } from "../../model/text";
import { jobCache, type RunState } from "./run-state";

interface NodeWarning extends Pick<Finding, "message" | "objects"> {
  /** Warnings of one kind are merged. It is not printed. */
  readonly kind: string;
  readonly node: string;
}

const memory = jobCache(() => ({ firstNodes: new Map<string, string>(), later: [] as Finding[] }));

const mentioned = jobCache(() => new Set<string>());

/** True once per job for each subject, so that its message is not repeated. */
export function isFirstMention(run: Pick<RunState, "progress">, subject: string): boolean {
  const isFirst = !mentioned(run).has(subject);
  mentioned(run).add(subject);
  return isFirst;
}

/** For what the preview has said of many nodes. After the first node, it is a progress line until `warnOfOtherNodes`. */
export function warnOncePerKind(run: RunState, warning: NodeWarning): void {
  const { kind, node, message } = warning;
  const { firstNodes, later } = memory(run);
  if ((firstNodes.get(kind) ?? node) === node) {
    firstNodes.set(kind, node);
    run.ports.reporter.warn(`${node}: ${message}`);
    return;
  }
  later.push({ ...warning, code: kind, severity: "warning", remedy: "" });
  run.ports.reporter.info(`${node}: ${message}`, "progress");
}

/** Call when the run ends: one warning of each kind, for the nodes after the first. */
export function warnOfOtherNodes(run: RunState): void {
  for (const group of groupBy(memory(run).later.splice(0), ({ code }) => code).values()) {
    const { node = "", message } = mergeMessages(group);
    run.ports.reporter.warn(`${node}: ${message}`);
  }
}

export function reportOnce(run: RunState, line: Message, level: "info" | "warn" = "info"): void {
  if (isFirstMention(run, render(line))) run.ports.reporter[level](line);
}
