import type {
  Command,
  Failure,
  Flag,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { argumentFlags } from "../plan/flag-arguments";
import { stackFlags } from "../plan/stack-flags";
import type { SurveyAsJson } from "../versions/survey-json";

const sharedFlags = [
  "talosconfig",
  "context",
  "kubeconfig",
  "upgrade-type",
  "allow",
  "factory",
  "matrix",
];

const planFlags: Readonly<Record<string, Flag>> = Object.fromEntries(
  Object.entries(argumentFlags).filter(([name]) => sharedFlags.includes(name)),
);

/** Lists the versions that a cluster can be upgraded to, and writes a pair of them into the stack file. */
export const versionsCommand: Command = {
  name: "versions",
  summary: "show which versions a cluster can be upgraded to, and set them in the stack file",
  flags: {
    ...stackFlags,
    write: {
      kind: "text",
      value: "row",
      description: "set the versions of a row in the stack file: patch, minor or newest",
      choices: ["patch", "minor", "newest"],
    },
    from: {
      kind: "text",
      value: "versions",
      description: "running versions, instead of a cluster: Talos/Kubernetes",
    },
    nodes: {
      kind: "list",
      description: "upgrade Talos only on these nodes; with --from, the cluster size, such as 1+2",
    },
    ...planFlags,
    offline: { kind: "switch", description: "do not query the image factory for newer patches" },
    json: { kind: "switch", description: "print JSON on one line" },
  },
  examples: [
    ["versions --stack production", "the newest patches, next minors and newest releases"],
    ["versions --stack production --write patch", "set the newest patches in the stack file"],
    ["versions --from 1.13.2/1.35.2 --nodes 3+2 --offline", "without a cluster or a network"],
  ],
  exitCodes:
    "0 if the cluster is up to date or --write succeeded, 2 if there are newer versions, 1 on an error or if no version can be offered.",
  prepare,
  failureAsJson,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  // Loaded only here, so that other commands start without the planner and the argument schema.
  const { readQuery } = await import("../versions/read-flags.js");
  const { runVersions } = await import("../versions/run-versions.js");
  const query = await readQuery(given, terminal);
  if (query.kind === "invalid") return query;
  const { switches } = given;
  const options = { asJson: switches.has("json"), isOffline: switches.has("offline"), terminal };
  return { kind: "ready", run: () => runVersions(query, options) };
}

function failureAsJson(failure: Failure): SurveyAsJson {
  return {
    running: null,
    patch: null,
    minor: null,
    newest: null,
    unavailable: [],
    advisories: [],
    notYet: [],
    notes: [],
    dataUpdated: null,
    written: null,
    refusals: [failure],
  };
}
