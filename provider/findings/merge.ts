import { addedEntries, explainAllow } from "../errors/commands";
import { fromParts, joinMessages, type Message, msg, toParts } from "../errors/message";
import type { Part } from "../errors/message-parts";
import { render } from "../errors/render";
import { combineEdits } from "../errors/screen";
import { stepsOf } from "../errors/steps";
import type { Finding, FindingObject } from "../model/plan";
import { groupBy, listed, withoutNode } from "../model/text";

type Group = readonly [Finding, ...Finding[]];

const maxNames = 10;

/** The command names all. */
const maxPermissions = 3;

/**
 * Merges the findings that have the same code, severity and advice, over their nodes and objects. A merged finding has
 * the message of the first, the objects of all, and the commands of all.
 */
export function mergeFindings(findings: readonly Finding[]): readonly Finding[] {
  return [...groupBy(findings, mergeKey).values()].map((group) =>
    group.length === 1 ? group[0] : { ...mergeMessages(group), remedy: mergeRemedies(group) },
  );
}

/**
 * The short forms of the findings of one code and severity: each summary once, with its objects. A finding without a
 * summary keeps its message. Of several remedies, the first is kept.
 */
export function summarizeFindings(findings: readonly Finding[]): readonly Finding[] {
  const keyOf = (each: Finding): string =>
    each.summary ?? (objectsOf(each).length === 0 ? each.message : "");
  return [...groupBy(findings, keyOf).values()].map((group) => {
    const [first = group[0], other] = mergeFindings(group);
    const isShared = other === undefined || namesIn([first]) === "" || first.remedy === "";
    const remedy =
      first.shortRemedy ??
      (isShared ? first.remedy : msg`For ${namesIn([first])}: ${first.remedy}`);
    if (first.summary === undefined) return { ...mergeMessages(group, 3), remedy };
    const affected = namesIn(group) === "" ? "" : ` Affected: ${namesIn(group)}.`;
    return { ...first, node: undefined, message: first.summary + affected, remedy };
  });
}

function namesIn(findings: readonly Finding[]): string {
  return listed([...new Set(findings.flatMap(objectsOf).map(({ name }) => name))]);
}

/** Without objects, only the message says what a finding is about, so it must be the same too. */
function mergeKey(finding: Finding): string {
  const { code, severity, node, objects, summary, remedy } = finding;
  const advice = stepsOf(remedy).map(({ text }) => [
    withoutNode(render(withoutPermission(text)), node),
    hasPermission(text),
  ]);
  return JSON.stringify([
    code,
    severity,
    advice,
    summary,
    objects === undefined && statementOf(finding),
  ]);
}

function hasPermission(text: Message): boolean {
  return toParts(text).some(isPermission);
}

/** What the entries for `allow` permit follows from the step's command, so it is no reason to keep findings apart. */
function withoutPermission(text: Message): Message {
  return fromParts(toParts(text).filter((part) => !isPermission(part)));
}

function isPermission(part: Part): boolean {
  return typeof part !== "string" && part.kind === "permission";
}

function statementOf({ message, node }: Finding): string {
  return withoutNode(message, node);
}

/** The first finding, followed by the names of the nodes or objects that the others are about. */
export function mergeMessages([first, ...others]: Group, limit = maxNames): Finding {
  const isSame = others.every((each) => statementOf(each) === statementOf(first));
  const named = new Set([first.node, ...namesOf(first)]);
  const unnamed = (finding: Finding): readonly string[] => {
    const names = isSame ? [] : namesOf(finding).filter((name) => !named.has(name));
    return names.length > 0 || named.has(finding.node) ? names : [finding.node ?? ""];
  };
  const names = [...new Set(others.flatMap(unnamed))].filter((name) => name !== "");
  const objects = [first, ...others].flatMap(objectsOf);
  const merged = { ...first, ...(objects.length > 0 && { objects }) };
  if (names.length === 0 && isSame) return merged;
  const lead = isSame ? "The same applies to" : "Also affected:";
  const sentence =
    names.length === 0
      ? `And ${others.length} more of this kind.`
      : `${lead} ${listed(names, limit)}.`;
  return { ...merged, message: `${first.message.replace(/(?<![.!?])$/, ".")} ${sentence}` };
}

function namesOf({ objects = [] }: Finding): readonly string[] {
  return objects.map(({ name }) => name);
}

/** A finding without objects is about its node. */
export function objectsOf({ objects, node }: Finding): readonly FindingObject[] {
  return objects ?? (node === undefined ? [] : [{ kind: "Node", name: node }]);
}

/**
 * The shared text, with the commands of all findings in their place. Of commands that differ only in their node, the
 * first is kept: pasted together, they could take down several nodes at once.
 */
function mergeRemedies(group: Group): Message {
  const remedies = group.map(({ remedy, node }) => ({ node, steps: stepsOf(remedy) }));
  const merged = stepsOf(group[0].remedy).flatMap(({ text }, index) => {
    const alternatives = remedies.flatMap(({ node, steps }) => {
      const command = steps[index]?.command;
      return command === undefined ? [] : { command, key: commandKey(command, node) };
    });
    const distinct = [...groupBy(alternatives, ({ key }) => key).values()];
    const commands = joinCommands(distinct.map(([{ command }]) => command));
    if (!hasPermission(text)) return [text, commands];
    return [withoutPermission(text), explainAllow(commands, maxPermissions)];
  });
  return joinMessages(merged, "");
}

/** An entry for `allow` takes no node down, and may be named after one. */
function commandKey(command: Message, node: string | undefined): string {
  return addedEntries(command).length > 0 ? render(command) : withoutNode(render(command), node);
}

/** Edits that add up, such as entries for `allow`, become one command. */
function joinCommands(commands: readonly Message[]): Message {
  const joined: Message[] = [];
  for (const command of commands) {
    const combined = combine(joined.at(-1) ?? "", command);
    if (combined === undefined) joined.push(command);
    else joined.splice(-1, 1, combined);
  }
  return joinMessages(joined, "\n");
}

function combine(left: Message, right: Message): Message | undefined {
  const [earlier, later, ...rest] = [...toParts(left), ...toParts(right)];
  if (rest.length > 0 || typeof earlier !== "object" || typeof later !== "object") return undefined;
  if (earlier.kind !== "config" || later.kind !== "config") return undefined;
  const change = earlier.path === later.path ? combineEdits(earlier.change, later) : undefined;
  return change && fromParts([{ ...later, change }]);
}
