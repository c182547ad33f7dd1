import { allowCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { allowEntries, overruleEntry } from "../model/allow";
import { isOverrulable } from "../model/overrulable";
import type { Finding, Hop, Plan } from "../model/plan";
import type { Overrule, Request } from "../model/request";
import type { Unresolved } from "../model/unresolved";
import type { Version } from "../model/version";

/** What is pending, and what unfinished runs have done. */
export interface CurrentUpgrade {
  readonly request: Request;
  readonly plan: Pick<Plan, "hops" | "waiting">;
  readonly unresolved?: Pick<Unresolved, "hopAtStart"> | undefined;
}

/**
 * The requested versions that this upgrade installs. An entry for the running Talos must not apply to next month's
 * upgrade of Kubernetes. A reboot or a clean-up installs nothing, and takes all requested versions.
 */
function versionsOfUpgrade({ request, plan, unresolved }: CurrentUpgrade): readonly Version[] {
  const overridden = request.overrides?.map(({ talosVersion }) => talosVersion) ?? [];
  const requested = [request.talosVersion, ...overridden, request.kubernetesVersion].filter(
    (version) => version !== undefined,
  );
  const last = unresolved?.hopAtStart;
  const begun = last === undefined ? [] : [last, ...(last.upgrades ?? [])];
  const hops = [...begun, ...plan.hops, ...(plan.waiting ?? [])];
  const installed = requested.filter((version) =>
    hops.some(({ kind, to }) => kind !== "reboot" && to === version),
  );
  return installed.length > 0 ? installed : requested;
}

/** The `overrule` entries that apply to this upgrade. */
export function activeOverrules(upgrade: CurrentUpgrade): readonly Overrule[] {
  const { overrules = [] } = upgrade.request;
  return overrules.filter(({ version }) => versionsOfUpgrade(upgrade).includes(version));
}

export function overruledNames(upgrade: CurrentUpgrade): readonly string[] {
  return [...new Set(activeOverrules(upgrade).map(({ name }) => name))];
}

/** The command that overrules all of these. It names the requested version of the component that has failed, if any. */
export function commandToOverrule(
  names: readonly string[],
  upgrade: CurrentUpgrade,
  failed?: Hop["kind"],
): Message {
  const versions = versionsOfUpgrade(upgrade);
  const version = (failed === "kubernetes" ? versions.at(-1) : versions[0]) ?? "<version>";
  const entries = names.map((name) => overruleEntry({ name, version }));
  return allowCommand(allowEntries(upgrade.request), ...entries);
}

/** Turns the overruled blockers into warnings. Those that could be overruled end with one command for all of them. */
export function applyOverrules(
  findings: readonly Finding[],
  upgrade: CurrentUpgrade,
): readonly Finding[] {
  const overruled = overruledNames(upgrade);
  const blockers = findings.filter(
    ({ code, severity }) => severity === "blocker" && isOverrulable(code),
  );
  const remaining = blockers.map(({ code }) => code).filter((code) => !overruled.includes(code));
  return findings.map((finding): Finding => {
    if (!blockers.includes(finding)) return finding;
    if (overruled.includes(finding.code))
      return { ...finding, severity: "warning", remedy: "An entry in allow overrules this." };
    const command = commandToOverrule(remaining, upgrade);
    return { ...finding, remedy: msg`${finding.remedy}\nIf this finding is wrong: ${command}` };
  });
}

export function describeOverruled(names: readonly string[]): string {
  return `Overruled by allow: ${names.join(", ")}.`;
}

export function overruledFindings(upgrade: CurrentUpgrade): readonly Finding[] {
  const names = overruledNames(upgrade);
  if (names.length === 0 || upgrade.plan.hops.length === 0) return [];
  return [
    {
      code: "overruled",
      severity: "warning",
      message: describeOverruled(names),
      remedy: "What is overruled neither stops this upgrade nor rolls it back.",
    },
  ];
}
