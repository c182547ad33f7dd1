import { counted } from "../../provider/model/text";
import type { Version } from "../../provider/model/version";
import { approximately } from "../../provider/plan/lines/estimate";
import type { Paint } from "../command-line/terminal";
import type { Option, Row, Survey } from "./survey";
import type { Level } from "./targets";

export const labels: Readonly<Record<Level, string>> = {
  patch: "Patch",
  minor: "Next minor",
  newest: "Newest",
};

const labelWidth = 13;

function isSame(left: Row, right: Row): boolean {
  if (left.kind === "none" || right.kind === "none") return false;
  return left.talos === right.talos && left.kubernetes === right.kubernetes;
}

export function withoutRepeats(rows: readonly Row[]): readonly Row[] {
  return rows.filter((row, index) => !rows.slice(0, index).some((other) => isSame(row, other)));
}

/** The running versions, and one row for each level. */
export function surveyTable(
  { running, rows, isComplete, hasCheckedFactory }: Survey,
  { paint, columns }: { readonly paint: Paint; readonly columns: number },
): readonly string[] {
  const talos = `Talos ${span(running.talos)}`;
  const talosWidth = Math.max(15, talos.length + 3);
  const header = `${"Running".padEnd(labelWidth)}${talos.padEnd(talosWidth)}Kubernetes ${span(running.kubernetes)}`;
  if (rows.every((row) => row.kind === "none")) return [paint.strong(header)];
  if (isComplete && rows.every((row) => row.kind === "option" && isCurrent(row))) {
    const verdict = hasCheckedFactory
      ? paint.good("Up to date: there is no newer version to take.")
      : "The release data has nothing newer. Later releases were not checked.";
    return [paint.strong(header), verdict];
  }
  const lines = rows.flatMap((row) => {
    const label = labels[row.level].padEnd(labelWidth);
    if (row.kind === "none") return `${label}none`;
    const start = `${label}${row.talos.padEnd(talosWidth)}${`${row.kubernetes} `.padEnd(11)}`;
    const first = rows.find((other) => isSame(row, other)) ?? row;
    const isRepeat = first !== row && !isCurrent(row);
    const clauses = isRepeat ? [`same as ${labels[first.level]}`] : summary(row);
    return fill(clauses, columns - start.length).map(
      (line, index) => `${index === 0 ? start : " ".repeat(start.length)}${line}`,
    );
  });
  return [paint.strong(header), ...lines];
}

function isCurrent({ hops, refusals, held, failed }: Option): boolean {
  return hops === 0 && [refusals, held, failed].every(({ length }) => length === 0);
}

function span(versions: readonly Version[]): string {
  return versions.length > 1 ? `${versions[0]} to ${versions.at(-1)}` : (versions[0] ?? "unknown");
}

function mayBeBlocked({ advisories }: Option): boolean {
  return advisories.some(
    ({ isCertain, advisory }) => !isCertain && advisory.severity === "blocker",
  );
}

function summary(option: Option): readonly string[] {
  const { failed, held } = option;
  const clauses = failed.map((component) => `${option[component]} failed or was rolled back`);
  if (held.length > 0) clauses.push(`Talos kept back on ${counted(held.length, "node")}`);
  clauses.push(...describeEffort(option));
  const count = option.advisories.length;
  if (count > 0) clauses.push(`${count} ${count === 1 ? "advisory" : "advisories"}`);
  for (const hazard of option.needsAllow) clauses.push(`needs ${hazard}`);
  if (option.isBlocked) clauses.push("blocked");
  else if (mayBeBlocked(option)) clauses.push("may be blocked");
  return clauses;
}

/** Held nodes still need their upgrade and their reboot. */
function describeEffort({ hops, reboots, durationMs, held }: Option): readonly string[] {
  const isHeld = held.length > 0;
  if (hops === 0) return isHeld ? [] : ["already running"];
  const clauses = hops > 1 ? [counted(hops, "hop")] : [];
  if (reboots > 0) clauses.push(counted(reboots, "reboot"));
  else if (!isHeld) clauses.push("no reboot");
  return [...clauses, approximately(durationMs)];
}

/** Joins clauses into lines, breaking only between them. */
function fill(clauses: readonly string[], width: number): readonly string[] {
  const lines: string[] = [];
  for (const clause of clauses) {
    const last = lines.pop();
    if (last === undefined) lines.push(clause);
    else if (last.length + clause.length + 3 <= width) lines.push(`${last}, ${clause}`);
    else lines.push(`${last},`, clause);
  }
  return lines;
}
