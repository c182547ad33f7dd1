import { UpgradeError } from "../errors/upgrade-error";
import { redact } from "../errors/redact";
import { fieldsOf, parseJson, textIn } from "../model/fields";
import type { LeaseFacts, LeaseKey } from "../ports/leases";
import { describeDuration } from "../model/text";

/** Who upgrades. The run id makes it unique: the same process on the same machine is another holder in its next run. */
export interface Holder {
  readonly who: string;
  readonly host: string;
  readonly stack: string;
  readonly processId: number;
  readonly runId: string;
}

/** A request that the holder stops. */
export interface StopRequest {
  readonly by: string;
  /** Milliseconds since 1970, by the clock of the machine that asked; undefined where that is not told. */
  readonly at: number | undefined;
}

/** Annotation of the lease: JSON of a stop request. */
export const stopRequestMark = "talos-upgrade.pulumi.com/stop-requested";

/** Annotation of the lease: what its holder is changing, for people. */
export const inFlightMark = "talos-upgrade.pulumi.com/in-flight";

/** Annotation of the lease: JSON of how far its holder is, for those who watch. */
export const progressMark = "talos-upgrade.pulumi.com/progress";

/** How far a run is: `2/5 done, ~4 min`, what goes on beside its nodes, and what each node does that it has come to. */
export interface RunProgress {
  readonly overview: string;
  readonly doing: string;
  readonly rows: ReadonlyMap<string, string>;
}

const mostRows = 200;

/** The newest rows, of which the last nodes are. */
export function progressText({ overview, doing, rows }: RunProgress): string {
  const told = [...rows].slice(-mostRows).map(([node, text]) => [lineOf(node), lineOf(text)]);
  return JSON.stringify({
    ...{ overview: lineOf(overview), doing: lineOf(redact(doing)) },
    rows: Object.fromEntries(told) as object,
  });
}

/** Nothing where its holder tells nothing, as those of older releases. */
export function progressOn({ annotations }: Pick<LeaseFacts, "annotations">): RunProgress {
  const { overview, doing, rows } = fieldsOf(parseJson(annotations[progressMark] ?? ""));
  const told = Object.entries(fieldsOf(rows));
  return {
    overview: lineOf(textIn(overview) ?? ""),
    doing: lineOf(textIn(doing) ?? ""),
    rows: new Map(
      told.flatMap(([node, text]) =>
        typeof text === "string" ? [[lineOf(node), lineOf(text)] as const] : [],
      ),
    ),
  };
}

/**
 * Annotation of the lease: the `LeaseRecord` of the last run that changed anything. It stays when the lease is
 * released.
 */
export const recordMark = "talos-upgrade.pulumi.com/run";

/**
 * Annotation of the lease: the holder that wrote, as its last word, that it ends. Of any other holder it says nothing.
 */
export const endedMark = "talos-upgrade.pulumi.com/holder-ended";

/** The last moment that a date can tell (ECMAScript: Time Values and Time Range), in milliseconds since 1970. */
const lastMoment = 8_640_000_000_000_000;

const longestPart = 63;
const longestText = 200;

/** What stands in the lease as its holder: for people, and not like that of any other run. */
export function holderIdentity({ who, host, stack, processId, runId }: Holder): string {
  const [name, machine, of, run] = [who, host, stack, runId].map(wordOf);
  return `${name ?? ""}@${machine ?? ""}, stack ${of ?? ""}, process ${processId}, run ${run ?? ""}`;
}

/** Reads what `holderIdentity` wrote; undefined for a holder that is none of ours. */
export function parseHolder(identity: string): Holder | undefined {
  const parts =
    /^([^\s,@]+)@([^\s,@]+), stack ([^\s,@]+), process (\d{1,15}), run ([^\s,@]+)$/.exec(identity);
  if (parts === null) return undefined;
  const [, who = "", host = "", stack = "", processId = "", runId = ""] = parts;
  return { who, host, stack, processId: Number(processId), runId };
}

/** Its holder as safe text for one line, without the id of the run. */
export function holderOf({ holder }: Pick<LeaseFacts, "holder">): string {
  if (parseHolder(holder) === undefined) return `"${lineOf(holder)}"`;
  return holder.replace(/, run [^,]+$/, "");
}

/** What its holder said last that it was changing; empty where it said nothing. */
export function inFlightOn({ annotations }: Pick<LeaseFacts, "annotations">): string {
  return lineOf(annotations[inFlightMark] ?? "");
}

/** Who asked its holder to stop; undefined without a request. One that cannot be read counts, too. */
export function stopRequestedOn({
  annotations,
}: Pick<LeaseFacts, "annotations">): StopRequest | undefined {
  const text = annotations[stopRequestMark];
  if (text === undefined) return undefined;
  const { by, at } = fieldsOf(parseJson(text));
  return {
    by: typeof by === "string" && lineOf(by) !== "" ? lineOf(by) : "somebody",
    at: Number.isInteger(at) && Math.abs(Number(at)) <= lastMoment ? Number(at) : undefined,
  };
}

/** Another text with each renewal and each holder, and the same whatever others write on the lease. */
export function renewalOf({ uid, holder, renewedAt }: LeaseFacts): string {
  return JSON.stringify([uid, holder, renewedAt]);
}

/** Whether its holder has said that it renews it no more, and begins no change. */
export function hasHolderEnded({ holder, annotations }: LeaseFacts): boolean {
  return holder !== "" && annotations[endedMark] === holder;
}

/** The lease with its holder's last word. */
export function withHolderEnded(lease: LeaseFacts): LeaseFacts {
  return withMarks(lease, { [endedMark]: lease.holder });
}

/** The lease with the request on it. */
export function withStopRequest(lease: LeaseFacts, request: StopRequest): LeaseFacts {
  return withMarks(lease, { [stopRequestMark]: JSON.stringify(request) });
}

/** The lease with these annotations; an empty text takes one off. What others wrote stays. */
export function withMarks(lease: LeaseFacts, marks: Readonly<Record<string, string>>): LeaseFacts {
  const others = Object.entries(lease.annotations).filter(([key]) => !(key in marks));
  const set = Object.entries(marks).filter(([, text]) => text !== "");
  return { ...lease, annotations: Object.fromEntries([...others, ...set]) };
}

/** The lease without a holder. What its last run left for later ones stays. */
export function withoutHolder(lease: LeaseFacts): LeaseFacts {
  const free = { holder: "", durationMs: undefined, acquiredAt: undefined, renewedAt: undefined };
  const marks = [inFlightMark, progressMark, stopRequestMark, endedMark];
  const ofHolder = Object.fromEntries(marks.map((mark) => [mark, ""]));
  return { ...withMarks(lease, ofHolder), ...free };
}

function wordOf(text: string): string {
  const word = text.replace(/[^A-Za-z0-9._:/+-]+/g, "-").slice(0, longestPart);
  return word === "" ? "unknown" : word;
}

/** Others' text on one line, without what a terminal would obey. */
export function lineOf(text: string): string {
  const line = text
    .slice(0, 4 * longestText)
    .replace(/[\p{C}\p{Z}]+/gu, " ")
    .trim();
  return line.length <= longestText ? line : `${line.slice(0, longestText)}…`;
}

export function leaseName({ namespace, name }: LeaseKey): string {
  return `${namespace}/${name}`;
}

/** LEASE_HELD with all that helps to decide what to do. */
export function heldError(
  lease: LeaseFacts,
  { now, remainingMs }: { readonly now: number; readonly remainingMs: number },
): UpgradeError {
  return new UpgradeError("LEASE_HELD", {
    values: {
      lease: `The lease ${leaseName(lease)}`,
      holder: holderOf(lease),
      age: heldSince(lease, now),
      renewed: renewedWhen(lease, now),
      remaining: describeDuration(remainingMs),
      inFlight: inFlightOn(lease),
    },
  });
}

/** For how long its holder has had it, as his clock and ours tell. */
export function heldSince({ acquiredAt }: Pick<LeaseFacts, "acquiredAt">, now: number): string {
  return since(acquiredAt, now) ?? "an unknown time";
}

/** When it was renewed last, as its holder's clock and ours tell. */
export function renewedWhen({ renewedAt }: Pick<LeaseFacts, "renewedAt">, now: number): string {
  const ago = since(renewedAt, now);
  return ago === undefined ? "at an unknown time" : `${ago} ago`;
}

function since(at: number | undefined, now: number): string | undefined {
  return at === undefined ? undefined : describeDuration(Math.max(0, now - at));
}
