import type { Finding } from "../model/plan";
import type { HealthCheck, Request } from "../model/request";
import type { External } from "../ports/external";
import { describeDuration } from "../model/text";
import {
  describeFailedCheck,
  describeOutput,
  runHealthChecks,
  nameOfCheck,
} from "./run-health-checks";
import { mayTolerate, type Repair } from "../state/repair";

/** Runs the user's health checks for a preview. Commands are skipped, since they may have side effects. */
export async function previewChecks(
  checks: readonly HealthCheck[],
  clients: Parameters<typeof runHealthChecks>[1],
  repair?: Repair,
): Promise<readonly Finding[]> {
  const commands = checks.filter(({ kind }) => kind === "command");
  const others = checks.filter(({ kind }) => kind !== "command");
  const failed = await runHealthChecks(others, clients);
  const effect = (check: HealthCheck): string => {
    const wait = `waits up to ${describeDuration(check.timeoutMs)} for it`;
    if (
      repair === undefined ||
      !mayTolerate(repair, checks.map(nameOfCheck), checks.indexOf(check))
    )
      return `pulumi up ${wait} to pass, then stops before the next change.`;
    const how =
      repair.kind === "rollback"
        ? "does not wait for it"
        : `${wait} before each node except the first, then continues`;
    return `While it keeps failing, this ${repair.kind} ${how}. It must pass after the last change.`;
  };
  return [
    ...failed.map((failure) => ({
      code: "health-check-closed",
      severity: "warning" as const,
      message: `Your health check is failing: ${describeFailedCheck(failure)}.`,
      remedy: effect(failure.check),
      ...(failure.output !== undefined && { terminalOnly: describeOutput(failure) }),
    })),
    ...commands.map((check) => ({
      code: "health-check-not-asked",
      severity: "note" as const,
      message: `A preview does not run your health check ${nameOfCheck(check)}.`,
      remedy: repair ? effect(check) : "pulumi up runs it before each node.",
    })),
  ];
}

/** Names the checks whose failure causes a rollback. */
export function previewRollbackChecks({
  healthChecks,
  rollbackOnFailure,
}: Request): readonly Finding[] {
  const names = healthChecks.filter(({ guardOnly }) => !guardOnly).map(nameOfCheck);
  if (!rollbackOnFailure || names.length === 0) return [];
  return [
    {
      code: "health-check-rolls-back",
      severity: "note",
      message: `These health checks roll the last change back if they keep failing: ${names.join("; ")}.`,
      remedy: "Set guardOnly: true on a check that should only stop the run.",
    },
  ];
}

/** Warns about missing executables of hooks and health checks. Not a blocker: an earlier hook may install them. */
export async function previewExecutables(
  { hooks, healthChecks, programDirectory }: Request,
  external: Pick<External, "problemWithProgram">,
): Promise<readonly Finding[]> {
  const all = [...Object.values(hooks).flat(), ...healthChecks];
  const commands = new Map(
    all.flatMap((each) => (each.kind === "command" ? [[each.command[0], each.command]] : [])),
  );
  const findings = await Promise.all(
    [...commands.values()].map(async (command): Promise<readonly Finding[]> => {
      const problem = await external.problemWithProgram(command, programDirectory);
      if (problem === undefined) return [];
      return [
        {
          code: "program-missing",
          severity: "warning",
          message: `Your hooks or health checks would fail: ${problem}.`,
          remedy: "Install it on the machine that runs pulumi up, or correct the command.",
        },
      ];
    }),
  );
  return findings.flat();
}
