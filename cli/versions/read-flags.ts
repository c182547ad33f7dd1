import { closestName, type ValidationError } from "../../provider/inputs/validation-error";
import { inMemoryContext } from "../../provider/inputs/backup-directory";
import { parseRequest } from "../../provider/inputs/parse-request";
import type { VersionHistory } from "../../provider/model/gate";
import { resolvePath } from "../../provider/model/home-directory";
import type { Request } from "../../provider/model/request";
import { systemFiles } from "../../provider/adapters/system/files";
import type { ParsedArguments } from "../command-line/command";
import { readHazards } from "../command-line/describe-refusals";
import type { Terminal } from "../command-line/terminal";
import { defaultSize, readPair, readSize } from "../path/path-summary";
import { findStack } from "../plan/find-stack";
import { flagOf } from "../plan/flag-arguments";
import { type CommandRequest, readRequestFrom } from "../plan/plan-request";
import type { Hypothetical } from "./subjects";
import { type Level, levels } from "./targets";
import { type StackTarget, withConfigSection } from "./write-stack-file";

export type Query =
  | { readonly kind: "hypothetical"; readonly cluster: Hypothetical }
  | {
      readonly kind: "live";
      readonly request: Request;
      readonly stack?: CommandRequest["stack"];
      readonly history?: VersionHistory | undefined;
      readonly write: { readonly level: Level; readonly target: StackTarget } | undefined;
    };

type Invalid = { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

/** They replace the stack's own versions, which may be missing, invalid or secret. */
const placeholders = { talos: "1.13.0", kubernetes: "1.35.0" };

const defaultFactory = "factory.talos.dev";

const clusterFlags = ["stack", "stack-file", "talosconfig", "context", "kubeconfig", "write"];

/** What the flags and the stack ask for, or all validation errors. Throws STACK_FILE_UNUSABLE. */
export async function readQuery(
  given: ParsedArguments,
  terminal: Terminal,
): Promise<Query | Invalid> {
  return given.texts.has("from") ? readHypothetical(given, terminal) : readLive(given, terminal);
}

async function readLive(given: ParsedArguments, terminal: Terminal): Promise<Query | Invalid> {
  const search = { ...terminal, files: systemFiles };
  const source = await findStack(given, search);
  const texts = new Map([...given.texts, ...Object.entries(placeholders)]);
  const read = await readRequestFrom(
    source && withConfigSection(source),
    { ...given, texts },
    search,
  );
  const text = given.texts.get("write");
  const level = levels.find((each) => each === text);
  const problems = [
    text !== undefined && level === undefined && unknownLevel(text),
    text !== undefined && source === undefined && "needs a stack: pass --stack or --stack-file",
  ];
  const validationErrors = [
    ...(read.kind === "invalid" ? read.validationErrors : []),
    ...problems.flatMap((reason) => (reason === false ? [] : { property: "--write", reason })),
  ];
  if (read.kind === "invalid" || validationErrors.length > 0)
    return { kind: "invalid", validationErrors };
  // Pending reboots are the same for every version, and would make the running one look pending.
  const { rebootRequest: _request, rebootIfStaged: _staged, ...request } = read.request;
  const isFile = given.texts.has("stack-file");
  const { directory } = terminal;
  const { stack } = read;
  const setByProgram = stack?.setByProgram ?? [];
  const target = source && { source, isFile, profile: request.profile, directory, setByProgram };
  const history = source?.clusters?.length === 1 ? source.clusters[0]?.history : undefined;
  return { kind: "live", request, stack, history, write: level && target && { level, target } };
}

function unknownLevel(text: string): string {
  const meant = closestName(text, levels);
  const hint = meant === undefined ? "write patch, minor or newest" : `did you mean ${meant}?`;
  return `${JSON.stringify(text)} is not a row: ${hint}`;
}

function readHypothetical(
  { texts, lists }: ParsedArguments,
  { directory }: Terminal,
): Query | Invalid {
  const from = readPair("--from", texts.get("from"));
  const nodes = lists.get("nodes")?.join(",");
  const size = nodes === undefined ? defaultSize : readSize(nodes);
  const allowed = readHazards(lists.get("allow") ?? []);
  // The arguments' own schema validates --factory and --upgrade-type.
  const parsed = parseRequest(
    {
      talosVersion: placeholders.talos,
      kubernetesVersion: placeholders.kubernetes,
      talosconfigPath: "unused",
      factory: texts.get("factory"),
      upgradeType: texts.get("upgrade-type"),
    },
    { ...inMemoryContext, programDirectory: directory },
  );
  const sizeReason = `${JSON.stringify(nodes)} is not a cluster size: with --from, use control-plane nodes plus workers, such as 3+2`;
  const validationErrors = [
    ...(from.kind === "invalid" ? from.validationErrors : []),
    ...(size === undefined ? [{ property: "--nodes", reason: sizeReason }] : []),
    ...allowed.validationErrors,
    ...(parsed.kind === "invalid" ? parsed.validationErrors : []).map(({ property, reason }) => ({
      property: flagOf(property) ?? property,
      reason,
    })),
    ...clusterFlags
      .filter((name) => texts.has(name))
      .map((name) => ({
        property: `--${name}`,
        reason: "cannot be combined with --from, which uses no cluster and no stack",
      })),
  ];
  if (from.kind !== "pair" || !size || parsed.kind !== "request" || validationErrors.length > 0)
    return { kind: "invalid", validationErrors };
  const matrix = texts.get("matrix");
  const cluster: Hypothetical = {
    from: from.pair,
    size,
    allow: allowed.hazards,
    upgradeType: parsed.request.upgradeType,
    supportMatrix: matrix === undefined ? undefined : resolvePath(directory, matrix),
    factory: parsed.request.factory ?? defaultFactory,
  };
  return { kind: "hypothetical", cluster };
}
