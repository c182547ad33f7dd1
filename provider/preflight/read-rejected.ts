import type {
  Attempts,
  PreflightInput,
  RejectedConfiguration,
  ValidateConfiguration,
} from "./facts";
import { groupBy } from "../model/text";
import { requestLimiter } from "../ports/requests";
import type { Node } from "../model/node";
import type { ValidationMode } from "../ports";

/** Processes at the same time. */
const validationsAtOnce = 4;

/**
 * Has one machine configuration of each shape validated, so that many nodes cost a handful of processes.
 * Where shapes were not observed, nodes of one role and version count as alike.
 */
export async function readRejected(
  { snapshot, ports, validate }: PreflightInput,
  attempt: Attempts,
): Promise<readonly RejectedConfiguration[]> {
  if (validate === undefined) return [];
  const sorted = snapshot.nodes.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  const groups = [...groupBy(sorted, likenessOf).values()];
  const inTurn = requestLimiter(validationsAtOnce);
  const judged = await Promise.all(
    groups.map((nodes) => inTurn(() => readComplaint(nodes, { ports, validate, attempt }))),
  );
  return judged.flat();
}

interface Judges extends Pick<PreflightInput, "ports"> {
  readonly validate: ValidateConfiguration;
  readonly attempt: Attempts;
}

async function readComplaint(
  nodes: readonly Node[],
  { ports, validate, attempt }: Judges,
): Promise<RejectedConfiguration[]> {
  const [first] = nodes;
  if (first === undefined) return [];
  const { address, name } = first;
  const complaint = await attempt({
    what: "the machine configuration",
    node: name,
    read: async () => validate(await ports.talos.machineConfiguration(address), modeOf(first)),
  });
  if (complaint === undefined) return [];
  return [{ nodes: nodes.map((node) => node.name), complaint: withoutValues(complaint) }];
}

function likenessOf(node: Node): string {
  const { configuration, role, talosVersion } = node;
  return [modeOf(node), role, configuration?.shape ?? talosVersion].join(" ");
}

function modeOf({ platform }: Node): ValidationMode {
  return platform === "metal" || platform === "container" ? platform : "cloud";
}

/** Long enough for what a key, a certificate or a token of Talos is made of. */
const longRun = /[A-Za-z0-9+/=]{32,}|\b[a-z0-9]{6}\.[a-z0-9]{16}\b/g;

/** A quoted text without an end goes on to the last character. */
const quoted = /"(?:[^"\\]|\\[^])*(?:"|\\?$)/g;

/** Kind and API version of a document are no secret. */
const unknownDocument = /"([A-Z]\w*)" "(v\w+)": not registered/g;

/**
 * A complaint of talosctl about a machine configuration, in one line and without its values. For unknown keys
 * it prints their part of the configuration as YAML, values included, and it quotes what it cannot parse
 * (run: talosctl 1.9.5 to 1.13.0 validate).
 */
export function withoutValues(complaint: string): string {
  const told: string[] = [];
  let isYaml = false;
  for (const line of complaint.split("\n")) {
    isYaml &&= !isHeading(line);
    told.push(isYaml ? keyIn(line) : line.trim().replace(/^\* /, ""));
    isYaml ||= line.endsWith("unknown keys found during decoding:");
  }
  return told
    .filter((text) => text !== "")
    .join(" ")
    .replace(unknownDocument, "$1 $2: not registered")
    .replace(quoted, '"…"')
    .replace(longRun, "…")
    .replace(/(?<![\s.:])[\s.:]+$/, "");
}

/** Lines of talosctl's own; what YAML has within a text of several lines is indented by spaces. */
function isHeading(line: string): boolean {
  return /^(?:\t+\* |\d+ errors? occurred:|error decoding document )/.test(line);
}

/** Empty for a line that is a value and nothing else. */
function keyIn(line: string): string {
  return /^\s*(?:- )?([\w./-]+):(?:\s|$)/.exec(line)?.[1] ?? "";
}
