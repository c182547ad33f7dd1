import type { ValidationError } from "../../provider/inputs/validation-error";
import { hazards, type Hazard } from "../../provider/model/request";
import type { VersionPair } from "../../provider/model/plan";
import { readMatrix } from "../../provider/lifecycle/connect/matrix-file";
import { makePlan } from "../../provider/plan/make-plan";
import { withAllowedHazards } from "../../provider/releases/advisories";
import { systemFiles } from "../../provider/adapters/system/files";
import type {
  CommandResult,
  Command,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import { describeRefusals, readHazards } from "../command-line/describe-refusals";
import type { Terminal } from "../command-line/terminal";
import {
  type ClusterSize,
  defaultSize,
  describePath,
  type PathSummary,
  pathSummaryJson,
  summarizePath,
  pathFailureAsJson,
  readPair,
  readSize,
} from "../path/path-summary";
import { syntheticCluster, syntheticRequest } from "../path/synthetic-cluster";
import { pathAdvisories } from "../path/path-advisories";
import { resolvePath } from "../../provider/model/home-directory";

interface PathOptions {
  readonly from: VersionPair;
  readonly to: VersionPair;
  readonly size: ClusterSize;
  readonly allow: readonly Hazard[];
  /** Path of a file with additional support matrix entries. */
  readonly matrix: string | undefined;
  readonly asJson: boolean;
}

/** Plans an upgrade path without a cluster or a network. */
export const pathCommand: Command = {
  name: "path",
  summary: "show the shortest safe upgrade path between two pairs of versions, offline",
  flags: {
    from: { kind: "text", value: "versions", description: "running versions: Talos/Kubernetes" },
    to: { kind: "text", value: "versions", description: "requested versions: Talos/Kubernetes" },
    nodes: {
      kind: "text",
      value: "size",
      description: "control-plane nodes and workers, such as 1+2; default 3",
    },
    allow: {
      kind: "list",
      value: "hazard",
      description: `accept a hazard, repeatable: ${hazards.join(", ")}`,
      choices: hazards,
    },
    matrix: {
      kind: "text",
      value: "file",
      description: "file with additional support matrix entries",
    },
    json: { kind: "switch", description: "print JSON on one line" },
  },
  exitCodes: "0 if the versions are the same, 2 if there is a path, 1 if it is refused.",
  examples: [
    ["path --from 1.9.5/1.30.4 --to 1.13.14/1.36.8", "every hop between the two"],
    ["path --from 1.12.0/1.34.1 --to 1.13.14/1.35.12 --nodes 1+2", "with one control-plane node"],
    [
      "path --from 1.11.0/1.33.0 --to 1.13.14/1.35.12 --allow skip-talos-minor",
      "fewer reboots, if Talos can skip a minor",
    ],
    ["path --from 1.9.5/1.30.4 --to 1.13.14/1.36.8 --json", "for scripts"],
  ],
  prepare: (given, terminal) => Promise.resolve(prepare(given, terminal)),
  failureAsJson: pathFailureAsJson,
};

function prepare(given: ParsedArguments, terminal: Terminal): PreparedCommand {
  const from = readPair("--from", given.texts.get("from"));
  const to = readPair("--to", given.texts.get("to"));
  const nodes = given.texts.get("nodes");
  const size = nodes === undefined ? defaultSize : readSize(nodes);
  const allowed = readHazards(given.lists.get("allow") ?? []);
  if (
    from.kind === "invalid" ||
    to.kind === "invalid" ||
    !size ||
    allowed.validationErrors.length > 0
  ) {
    const pairs = [from, to].flatMap((each) =>
      each.kind === "invalid" ? each.validationErrors : [],
    );
    const sizes = size === undefined ? [sizeError(nodes)] : [];
    return { kind: "invalid", validationErrors: [...pairs, ...sizes, ...allowed.validationErrors] };
  }
  const matrix = given.texts.get("matrix");
  const options: PathOptions = {
    from: from.pair,
    to: to.pair,
    size,
    allow: allowed.hazards,
    matrix: matrix === undefined ? undefined : resolvePath(terminal.directory, matrix),
    asJson: given.switches.has("json"),
  };
  return { kind: "ready", run: () => runPath(options, terminal) };
}

function sizeError(text: string | undefined): ValidationError {
  const reason = `${JSON.stringify(text)} is not a cluster size: use control-plane nodes plus workers, such as 3+2`;
  return { property: "--nodes", reason };
}

async function runPath(options: PathOptions, terminal: Terminal): Promise<CommandResult> {
  const { from, to, size, allow } = options;
  const matrix = await readMatrix(options.matrix, systemFiles);
  const cluster = syntheticCluster(from, size);
  const planned = makePlan(cluster, syntheticRequest(to, allow), { matrix });
  const advisories = pathAdvisories(
    withAllowedHazards(matrix.advisories, allow),
    planned.plan.hops,
    cluster,
  );
  const summary = summarizePath(planned, { from, to, size, advisories });
  if (options.asJson) {
    const stdout = `${JSON.stringify(pathSummaryJson(summary))}\n`;
    return { exitCode: exitCodeOf(summary), stdout, stderr: "" };
  }
  const hints = {
    allowed: allow,
    flagsFor: (pair: VersionPair) => `--to ${pair.talos}/${pair.kubernetes}`,
  };
  return {
    exitCode: exitCodeOf(summary),
    stdout: describePath(summary, terminal.stdout),
    stderr: describeRefusals(summary.refusals, hints, terminal.stderr),
  };
}

function exitCodeOf({ hops, refusals, advisories }: PathSummary): CommandResult["exitCode"] {
  const isBlocked = advisories.some((each) => each.severity === "blocker" && !each.conditional);
  if (refusals.length > 0 || isBlocked) return 1;
  return hops.length === 0 ? 0 : 2;
}
