import type { PreflightInput, RejectedConfiguration } from "./facts";
import { groupBy } from "../model/text";
import { requestLimiter } from "../ports/requests";
import type { Node } from "../model/node";
import { PortError, type Talosctl, type ValidationMode } from "../ports";
import { activatesStaged } from "../plan/reboot-refusals";
import { isRebootOnly } from "../model/plan";
import type { Attempts } from "./attempts";

/** The maximum number of concurrent talosctl processes. */
const maxConcurrentValidations = 4;
const validationMs = 30_000;

/**
 * Validates one machine configuration per shape, so that a large cluster needs only a few processes. If shapes were not
 * observed, nodes are grouped by role and version. Each staged configuration that a boot would activate is validated
 * too. It replaces the active one only if no installer runs first, because Talos passes the active one to that.
 */
export async function readRejected(
  { snapshot, plan, ports, validate }: PreflightInput,
  attempt: Attempts,
): Promise<readonly RejectedConfiguration[]> {
  if (validate === undefined) return [];
  const sorted = snapshot.nodes.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  const changes = [...(plan.ungated?.changes ?? []), ...plan.changes];
  const activated = sorted.filter(({ name, staged }) => staged && activatesStaged(name, changes));
  const installsFirst = ({ name }: Node): boolean => {
    const first = plan.changes.find((change) => "image" in change && change.node === name);
    return first !== undefined && !isRebootOnly(first);
  };
  const active = sorted.filter((node) => !activated.includes(node) || installsFirst(node));
  const groups = [
    ...[...groupBy(active, groupKey).values()].map((nodes) => ({ nodes, isStaged: false })),
    ...activated.map((node) => ({ nodes: [node] as const, isStaged: true })),
  ];
  const limit = requestLimiter(maxConcurrentValidations);
  const results = await Promise.all(
    groups.map(async ({ nodes, isStaged }): Promise<RejectedConfiguration[]> => {
      const [first] = nodes;
      const read = async () => {
        const { talos } = ports;
        const staged = isStaged ? await talos.persistentConfiguration(first.address) : undefined;
        return validate(staged ?? (await talos.machineConfiguration(first.address)), modeOf(first));
      };
      const reason = await limit(() =>
        attempt({
          what: "the machine configuration",
          finds: ["configuration-rejected"],
          node: first.name,
          read,
        }),
      );
      if (reason === undefined) return [];
      const rejected = { nodes: nodes.map(({ name }) => name), reason: redactValues(reason) };
      return [isStaged ? { ...rejected, isStaged: true } : rejected];
    }),
  );
  return results.flat();
}

function groupKey(node: Node): string {
  const { configuration, role, talosVersion } = node;
  return [modeOf(node), role, configuration?.shape ?? talosVersion].join(" ");
}

/** Returns talosctl's error, which may quote values, or undefined if the configuration is valid. Throws PortError. */
export async function validateConfiguration(
  talosctl: Talosctl,
  configuration: string,
  mode: ValidationMode,
): Promise<string | undefined> {
  const options = { deadlineMs: validationMs };
  const { exitCode, stderr } = await talosctl.validateConfiguration(
    configuration,
    { mode },
    options,
  );
  if (exitCode === 0) return undefined;
  // A talosctl that was killed, timed out or panicked (exit code 2) has validated nothing.
  if (exitCode === 1) return stderr;
  throw new PortError({ kind: "other", message: "talosctl validate gave no result" });
}

export function modeOf({ platform }: Node): ValidationMode {
  return platform === "metal" || platform === "container" ? platform : "cloud";
}

/** Matches keys, certificates and Talos tokens. */
const secretLike = /[A-Za-z0-9+/=]{32,}|\b[a-z0-9]{6}\.[a-z0-9]{16}\b/g;

/** An unterminated string extends to the end of the text. */
const quoted = /"(?:[^"\\]|\\[^])*(?:"|\\?$)/g;

/** The kind and API version of a document are not secret. */
const unknownDocument = /"([A-Z]\w*)" "(v\w+)": not registered/g;

/**
 * Collapses a talosctl validation error to one line and redacts its values. For unknown keys talosctl prints that part
 * of the configuration as YAML, including values, and it quotes what it cannot parse (observed with `talosctl validate`
 * 1.9.5 to 1.13.0).
 */
export function redactValues(reason: string): string {
  const parts: string[] = [];
  let isYaml = false;
  for (const line of reason.split("\n")) {
    isYaml &&= !isHeading(line);
    parts.push(isYaml ? keyIn(line) : line.trim().replace(/^\* /, ""));
    isYaml ||= line.endsWith("unknown keys found during decoding:");
  }
  return parts
    .filter((text) => text !== "")
    .join(" ")
    .replace(unknownDocument, "$1 $2: not registered")
    .replace(quoted, '"…"')
    .replace(secretLike, "…")
    .replace(/(?<![\s.:])[\s.:]+$/, "");
}

/**
 * Matches talosctl's own lines. The lines of a multi-line YAML string are indented with spaces, so they never match.
 */
function isHeading(line: string): boolean {
  return /^(?:\t+\* |\d+ errors? occurred:|error decoding document )/.test(line);
}

/** Empty for a line that has only a value. */
function keyIn(line: string): string {
  return /^\s*(?:- )?([\w./-]+):(?:\s|$)/.exec(line)?.[1] ?? "";
}
