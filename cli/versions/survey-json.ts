import type { Message } from "../../provider/errors/message";
import type { Severity, VersionPair } from "../../provider/model/plan";
import type { Failure } from "../command-line/command";
import { isRefused, mergeAdvisories, type Row, type Survey } from "./survey";
import type { Level } from "./targets";
import type { Written } from "./write-stack-file";

/** What `versions --json` prints. A level is null if it has no pair; `unavailable` then says why. */
export interface SurveyAsJson extends Readonly<Record<Level, OptionAsJson | null>> {
  readonly running: Survey["running"] | null;
  readonly unavailable: readonly { readonly level: Level; readonly reason: Message }[];
  readonly advisories: readonly AdvisoryAsJson[];
  readonly notYet: readonly Message[];
  readonly notes: readonly string[];
  readonly dataUpdated: string | null;
  readonly written: Written | null;
  /** Why the command failed. */
  readonly refusals: readonly Failure[];
}

interface OptionAsJson extends VersionPair {
  /** What `plan` says, as far as the planner and the advisories decide it. */
  readonly verdict: "nothing" | "pending" | "refused";
  /** The components whose version has failed on this cluster. */
  readonly failed: readonly (keyof VersionPair)[];
  /** The nodes that a setting or a lock keeps from this Talos version. */
  readonly held: readonly string[];
  readonly hops: number;
  readonly reboots: number;
  readonly seconds: number;
  /** The Talos versions on the path whose release notes were not reviewed for advisories. */
  readonly unreviewed: readonly string[];
  /** The hazards that `allow` lacks. */
  readonly needsAllow: readonly string[];
  readonly refusals: readonly { readonly code: string; readonly message: Message }[];
  /** Codes. */
  readonly advisories: readonly string[];
}

interface AdvisoryAsJson {
  readonly code: string;
  readonly severity: Severity;
  readonly levels: readonly Level[];
  /** False if its condition could not be checked. */
  readonly certain: boolean;
  /** Empty without a cluster. */
  readonly nodes: readonly string[];
  readonly message: string;
  readonly remedy: Message;
  /** Commands that apply the remedy, if there are any. */
  readonly commands: readonly Message[];
  readonly source: string;
}

export function surveyAsJson(
  { running, rows, notYet, notes, reviewNotes, updated, isLive }: Survey,
  written: Written | undefined,
): SurveyAsJson {
  const [patch = null, minor = null, newest = null] = rows.map(optionAsJson);
  return {
    running,
    patch,
    minor,
    newest,
    unavailable: rows.flatMap((row) =>
      row.kind === "none" ? { level: row.level, reason: row.reason } : [],
    ),
    advisories: mergeAdvisories(rows.filter((row) => row.kind === "option")).map((match) => {
      const { advisory, levels, isCertain, nodes, remedy = advisory.remedy, commands = [] } = match;
      const { code, severity, message, source } = advisory;
      return {
        code,
        severity,
        levels,
        certain: isCertain,
        nodes: isLive ? nodes : [],
        message,
        remedy,
        commands,
        source,
      };
    }),
    notYet,
    notes: [...notes, ...reviewNotes],
    dataUpdated: updated,
    written: written ?? null,
    refusals: [],
  };
}

function optionAsJson(row: Row): OptionAsJson | null {
  if (row.kind === "none") return null;
  const { talos, kubernetes, hops, reboots, durationMs, refusals, advisories } = row;
  return {
    talos,
    kubernetes,
    verdict: isRefused(row) ? "refused" : hops === 0 ? "nothing" : "pending",
    failed: row.failed,
    held: row.held,
    hops,
    reboots,
    seconds: Math.round(durationMs / 1000),
    unreviewed: row.unreviewed,
    needsAllow: row.needsAllow,
    refusals: refusals.map(({ code, message }) => ({ code, message })),
    advisories: advisories.map(({ advisory }) => advisory.code),
  };
}
