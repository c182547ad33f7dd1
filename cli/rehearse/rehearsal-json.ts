import type { Failure } from "../command-line/command";
import type { Rehearsal } from "./verdict";

/** What `rehearse --json` prints. */
export interface RehearsalAsJson extends Omit<Rehearsal, "upgrade"> {
  readonly upgrade: Omit<NonNullable<Rehearsal["upgrade"]>, "report"> | null;
  /** Absolute path; null if the page was not written. */
  readonly page: string | null;
}

export function rehearsalAsJson(rehearsal: Rehearsal, page: string | null): RehearsalAsJson {
  if (rehearsal.upgrade === null) return { ...rehearsal, page };
  const { report: _, ...upgrade } = rehearsal.upgrade;
  return { ...rehearsal, upgrade, page };
}

/** A command that fails prints the same shape, with the error as its only finding. */
export function rehearsalFailureAsJson({ code, message }: Failure): RehearsalAsJson {
  return {
    verdict: "blocked",
    preflightChecked: false,
    findings: [{ severity: "blocker", code, node: null, message, remedy: "" }],
    runs: 0,
    upgrade: null,
    failures: [],
    page: null,
  };
}
