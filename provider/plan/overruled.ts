import { explainAllow, pulumiPreview } from "../errors/commands";
import { stepsOf } from "../errors/steps";
import { type Message, msg } from "../errors/message";
import { type AllowFields, commandToAllow, overrulePrefix, allowedSubjects } from "../model/allow";
import { isOverrulable } from "../model/overrulable";
import type { Finding, Hop, Plan } from "../model/plan";
import type { Request } from "../model/request";
import type { Unresolved } from "../model/unresolved";
import { describeEntries, describeRisks } from "../errors/allow-entries";

/** What is pending, and what unfinished runs have done. */
export interface CurrentUpgrade {
  readonly request: Request;
  readonly plan: Pick<Plan, "hops" | "waiting">;
  readonly unresolved?: Pick<Unresolved, "hopAtStart"> | undefined;
}

/** The command that overrules all of these. It names the requested version of the component that has failed, if any. */
export function commandToOverrule(
  names: readonly string[],
  request: AllowFields,
  failed?: Hop["kind"],
): Message {
  const entries = names.map((name) => `${overrulePrefix}${name}`);
  return commandToAllow(request, entries, failed);
}

/** Turns the overruled blockers into warnings. Those that could be overruled end with one command for all of them. */
export function applyOverrules(
  findings: readonly Finding[],
  { request }: CurrentUpgrade,
): readonly Finding[] {
  const overruled = allowedSubjects(request, "overrule");
  const nameOf = ({ code, overruledAs = code }: Finding): string => overruledAs;
  const blockers = findings.filter(
    (finding) => finding.severity === "blocker" && isOverrulable(nameOf(finding)),
  );
  const remaining = blockers.map(nameOf).filter((name) => !overruled.includes(name));
  return findings.map((finding): Finding => {
    if (!blockers.includes(finding)) return finding;
    if (overruled.includes(nameOf(finding)))
      return { ...finding, severity: "warning", remedy: "An entry in allow overrules this." };
    const command = commandToOverrule(remaining, request);
    return {
      ...finding,
      remedy: msg`${withCommand(finding.remedy)}\nIf this finding is wrong, you can overrule it. ${explainAllow(command)}`,
    };
  });
}

/** A reader pastes the first command, and that must not be the one that switches a check off. */
function withCommand(remedy: Message): Message {
  const hasCommand = stepsOf(remedy).some(({ command }) => command !== undefined);
  return hasCommand ? remedy : msg`${remedy} Then check again: ${pulumiPreview}`;
}

export function describeOverruled(names: readonly string[]): string {
  return `Overruled by allow: ${names.join(", ")}.`;
}

export function overruledFindings(upgrade: CurrentUpgrade): readonly Finding[] {
  const names = allowedSubjects(upgrade.request, "overrule");
  if (names.length === 0 || upgrade.plan.hops.length === 0) return [];
  const entries = names.map((name) => `${overrulePrefix}${name}@<version>`);
  return [
    {
      code: "overruled",
      severity: "warning",
      message: describeOverruled(names),
      remedy: `The run will ${describeEntries(entries)}. ${describeRisks(entries)}`,
    },
  ];
}
