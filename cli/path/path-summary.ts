import { cliCommand } from "../../provider/errors/commands";
import { type Message, msg } from "../../provider/errors/message";
import { render } from "../../provider/errors/render";
import {
  type Hop,
  type Planned,
  type Refusal,
  type VersionPair,
  reasonClauses,
  clausePhrases,
} from "../../provider/model/plan";
import type { Hazard } from "../../provider/model/request";
import { assumedPace } from "../../provider/plan/lines/estimate";
import { describeSummary } from "../../provider/plan/lines/describe";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { validateVersion } from "../../provider/inputs/requested-versions";
import { parseVersion } from "../../provider/model/version";
import type { Paint } from "../command-line/terminal";
import type { Failure } from "../command-line/command";
import { describeAdvisory, type PathAdvisory } from "./path-advisories";
import { counted } from "../../provider/model/text";
import { entryKinds } from "../../provider/errors/allow-entries";

/** The upgrade path between two pairs of versions, for a given cluster size. */
export interface PathSummary {
  readonly from: VersionPair;
  readonly to: VersionPair;
  readonly size: ClusterSize;
  /** May be incomplete or empty if the request is refused. */
  readonly hops: readonly Hop[];
  readonly hazards: readonly Hazard[];
  readonly refusals: readonly Refusal[];
  readonly advisories: readonly PathAdvisory[];
}

export function summarizePath(
  planned: Planned,
  {
    from,
    to,
    size,
    advisories = [],
  }: Pick<PathSummary, "from" | "to" | "size"> & Partial<Pick<PathSummary, "advisories">>,
): PathSummary {
  const { hops, hazards } = planned.plan;
  const refusals = planned.kind === "refused" ? planned.refusals : [];
  return { from, to, size, hops, hazards, refusals, advisories };
}

/** The cluster's versions after each hop. */
export function pairsAfter({
  from,
  hops,
}: Pick<PathSummary, "from" | "hops">): readonly VersionPair[] {
  const pairs: VersionPair[] = [];
  for (const { kind, to } of hops) {
    const before = pairs.at(-1) ?? from;
    pairs.push(kind === "talos" ? { ...before, talos: to } : { ...before, kubernetes: to });
  }
  return pairs;
}

/** Human-readable output: the versions, each hop with its reason, hazards and advisories, and the totals. */
export function describePath(summary: PathSummary, paint: Paint): string {
  const { from, to, size, hops, refusals, advisories } = summary;
  if (hops.length === 0) return refusals.length > 0 ? "" : describeUpToDate(summary, paint);
  const width = String(hops.length).length;
  const lines = [
    paint.strong(
      `Talos ${from.talos} with Kubernetes ${from.kubernetes} → Talos ${to.talos} with Kubernetes ${to.kubernetes}`,
    ),
    `on ${describeSize(size)}`,
    "",
    ...hops.flatMap((hop, index) => [
      ...describeHop(hop, String(index + 1).padStart(width), paint),
      ...advisories
        .filter((advisory) => advisory.hop === index + 1)
        .flatMap((advisory) => describeAdvisory(advisory, paint))
        .map((line) => `${" ".repeat(width + 2)}${line}`),
    ]),
    "",
    describeSummary(hops, assumedPace(size)),
    ...(advisories.some(({ conditional }) => conditional)
      ? [render(msg`To see which advisories apply to your cluster: ${cliCommand("plan")}`)]
      : []),
  ];
  return `${lines.join("\n")}\n`;
}

function describeUpToDate({ to }: PathSummary, { good }: Paint): string {
  const text = `Nothing to do: the cluster already runs Talos ${to.talos} with Kubernetes ${to.kubernetes}.`;
  return `${good(text)}\n`;
}

function describeHop(hop: Hop, number: string, paint: Paint): string[] {
  const name = hop.kind === "talos" ? "Talos" : "Kubernetes";
  const indent = " ".repeat(number.length + 2);
  return [
    `${number}. ${paint.strong(`${name} ${hop.from} → ${hop.to}`)}`,
    ...reasonClauses(hop)
      .flatMap((clause) => clausePhrases(clause))
      .map((clause) => `${indent}${paint.faint(clause)}`),
    ...hop.hazards.map(
      (hazard) => `${indent}${paint.warn(`hazard ${hazard}`)}: ${entryKinds[hazard].risks}`,
    ),
  ];
}

function describeSize({ controlPlaneNodes, workers }: ClusterSize): string {
  const parts = [
    counted(controlPlaneNodes, "control-plane node"),
    ...(workers === 0 ? [] : [counted(workers, "worker")]),
  ];
  return parts.join(" and ");
}

/** What `path --json` prints. */
export interface PathSummaryJson {
  /** The initial versions, then the versions after each hop. A hop upgrades one component. */
  readonly hops: readonly (VersionPair & { readonly reason: string })[];
  readonly hazards: readonly string[];
  readonly refusals: readonly RefusalAsJson[];
  readonly advisories: readonly PathAdvisory[];
}

export interface RefusalAsJson {
  readonly code: string;
  readonly message: Message;
  /** Null if unknown. */
  readonly nearest: VersionPair | null;
}

export function pathSummaryJson(summary: PathSummary): PathSummaryJson {
  const { from, hops, hazards, refusals, advisories } = summary;
  const pairs = pairsAfter(summary);
  return {
    hops: [
      { talos: from.talos, kubernetes: from.kubernetes, reason: "the start" },
      ...hops.map(({ reason }, index) => ({ ...(pairs[index] ?? from), reason })),
    ],
    hazards,
    refusals: refusals.map(({ code, message, nearest }) => ({
      code,
      message,
      nearest: nearest ?? null,
    })),
    advisories,
  };
}

/** A failure has the same JSON shape, with no hops. */
export function pathFailureAsJson({ code, message }: Failure): PathSummaryJson {
  return { hops: [], hazards: [], refusals: [{ code, message, nearest: null }], advisories: [] };
}

type ReadPair =
  | { readonly kind: "pair"; readonly pair: VersionPair }
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

/** `--from` accepts any version, including pre-releases and very old ones. `--to` is validated like a stack's request. */
type PairFlag = "--from" | "--to";

const examples = { "--from": "1.9.5/1.30.4", "--to": "1.13.14/1.36.8" } as const;

/** Reads `1.9.5/1.30.4`: Talos, then Kubernetes, each with or without `v`. */
export function readPair(flag: PairFlag, text: string | undefined): ReadPair {
  const example = `${flag} ${examples[flag]}`;
  if (text === undefined) {
    return invalid(flag, `is required: use Talos/Kubernetes, such as ${example}`);
  }
  const [talos = "", kubernetes = "", ...rest] = text.split("/").map((part) => part.trim());
  if (talos === "" || kubernetes === "" || rest.length > 0) {
    const reason = `${JSON.stringify(text)} is not a pair of versions: use Talos/Kubernetes, such as ${example}`;
    return invalid(flag, reason);
  }
  const validationErrors = [
    ...versionErrors(flag, "talosVersion", talos),
    ...versionErrors(flag, "kubernetesVersion", kubernetes),
  ];
  if (validationErrors.length > 0) return { kind: "invalid", validationErrors };
  return {
    kind: "pair",
    pair: {
      talos: parseVersion(talos) ?? talos,
      kubernetes: parseVersion(kubernetes) ?? kubernetes,
    },
  };
}

function versionErrors(
  flag: PairFlag,
  name: "talosVersion" | "kubernetesVersion",
  text: string,
): ValidationError[] {
  if (flag === "--from" && parseVersion(text) !== undefined) return [];
  const found = validateVersion(name, text);
  const product = name === "talosVersion" ? "Talos" : "Kubernetes";
  return found === undefined ? [] : [{ property: flag, reason: msg`${product} ${found.reason}` }];
}

function invalid(property: PairFlag, reason: string): ReadPair {
  return { kind: "invalid", validationErrors: [{ property, reason }] };
}

/** How many nodes of each role a cluster has. */
export interface ClusterSize {
  readonly controlPlaneNodes: number;
  readonly workers: number;
}

/** Three control-plane nodes tolerate the loss of one, so only the versions can cause a hazard. */
export const defaultSize: ClusterSize = { controlPlaneNodes: 3, workers: 0 };

/** Parses `3+2` or `3`: control-plane nodes, then workers. Undefined for anything else. */
export function readSize(text: string): ClusterSize | undefined {
  const match = /^([1-9]\d?)(?:\+(\d{1,4}))?$/.exec(text);
  if (match === null) return undefined;
  return { controlPlaneNodes: Number(match[1]), workers: Number(match[2] ?? 0) };
}
