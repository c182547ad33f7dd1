/** Who or what causes an event of a scenario. */
export type Subject =
  | "scenario"
  | "cluster"
  | "us"
  | "rival"
  | "fault armed"
  | "fault fired"
  | "fault cleared"
  | "killed"
  | "operator"
  | "end"
  | "violation";

/** An event of a scenario. */
export interface TraceEvent {
  readonly at: number;
  readonly subject: Subject;
  readonly text: string;
  readonly node: string | undefined;
}

/** Adds an event to the timeline, at the current virtual time. */
export type Trace = (subject: Subject, text: string, node?: string) => void;

const labels: Readonly<Record<Subject, string>> = {
  scenario: "scenario",
  cluster: "",
  rival: "rival",
  us: "us",
  "fault armed": "FAULT",
  "fault fired": "FIRED",
  "fault cleared": "cleared",
  killed: "KILLED",
  operator: "OPERATOR",
  end: "END",
  violation: "VIOLATION",
};

/** An event as a line: virtual time, subject, node, text. */
export function timelineOf({ at, subject, text, node }: TraceEvent): string {
  const [first = "", ...rest] = text.split("\n");
  const head = `${timeOf(at)} ${labels[subject].padEnd(9)} ${(node ?? "").padEnd(21)} ${first}`;
  return [head, ...rest.map((line) => `${" ".repeat(24)}${line}`)].join("\n").trimEnd();
}

/** Such as `1:02:03.456`. */
function timeOf(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  const two = (value: number): string => String(value).padStart(2, "0");
  const clock = `${Math.floor(seconds / 3_600)}:${two(Math.floor(seconds / 60) % 60)}:${two(seconds % 60)}`;
  return `${clock}.${String(Math.floor(ms % 1_000)).padStart(3, "0")}`.padStart(12);
}
