import { entryForm, missingPart } from "../../errors/allow-entries";
import { explainAllow, replaceEntriesCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { allowEntries, forThisUpgrade } from "../../model/allow";
import type { Finding } from "../../model/plan";
import type { Facts } from "../facts";
import { isOnWayOut } from "../way-out";

/** Such an entry permits nothing. Its author may count on it, so the upgrade does not start before they know. */
export function incompleteEntries(facts: Facts): readonly Finding[] {
  const { request, plan } = facts;
  const incomplete = request.allow.filter(({ text, isInForce }) => !isInForce && missingPart(text));
  if (incomplete.length === 0) return [];
  const without = incomplete.map(({ text }) => text);
  const added = forThisUpgrade(
    request,
    without.filter((entry) => missingPart(entry) === "version"),
  );
  const forms = incomplete.map(
    ({ text, name }) => `"${text}" must have the form ${entryForm(name)}`,
  );
  const command = replaceEntriesCommand(allowEntries(request), { without, added });
  const objects =
    added.length < without.length
      ? "A refusal prints the entry for each object that needs one. "
      : "";
  const offer =
    added.length === 0 ? msg`To remove what has no effect: ${command}` : explainAllow(command);
  return [
    {
      code: "allow-incomplete",
      severity: isOnWayOut(facts, plan.hops[0]) ? "warning" : "blocker",
      message: `An entry of allow permits nothing unless it names its version or its object: ${forms.join("; ")}.`,
      remedy: msg`${objects}${offer}.`,
    },
  ];
}
