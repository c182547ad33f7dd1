import { resolve } from "node:path";
import type { Readable } from "node:stream";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { expandHome } from "../../provider/model/home-directory";
import type { StoredConfiguration } from "../../provider/plan/running-versions";
import { describeLimit, fileLimits, readUpTo } from "../../provider/ports/file-limits";
import type { Command, CommandResult, ParsedArguments } from "../command-line/command";

interface PatchRequest {
  readonly path: string;
  readonly context: string | undefined;
  readonly node: string;
  readonly stored: StoredConfiguration | undefined;
  readonly waitMs: number;
  readonly isJson: boolean;
}

const maxBytes = fileLimits.machineConfiguration;

/** For the tools that own machine configurations outside Pulumi. It needs no stack. */
export const patchCommand: Command = {
  name: "patch",
  summary: "print the machine configuration patch that keeps a node's current versions",
  flags: {
    talosconfig: { kind: "text", value: "file", description: "path of the talosconfig; required" },
    context: { kind: "text", description: "context of the talosconfig; default: its current one" },
    node: { kind: "text", value: "address", description: "address of the node; required" },
    for: {
      kind: "text",
      value: "file",
      description: "the configuration file to be patched, or - for stdin; default: the node's own",
    },
    wait: {
      kind: "text",
      value: "seconds",
      description: "how long to wait for a node that does not respond",
    },
    json: { kind: "switch", description: "also print the installer and the cluster's versions" },
    terraform: {
      kind: "switch",
      description: "like --json, with the configuration from the query of the data source external",
    },
  },
  exclusive: [["for", "terraform"]],
  examples: [
    ["patch --talosconfig talosconfig --node 10.5.0.2 --for cp.yaml", "for talosctl apply-config"],
    ["patch --talosconfig talosconfig --node 10.5.0.2 --wait 300 --terraform", "for Terraform"],
  ],
  exitCodes: "0 if the node was read or is in maintenance mode, 1 on failure.",
  // A redacted image would be applied as it is. The output has nothing else from the configuration.
  printsScript: true,
  prepare: async (given, { directory }) => {
    const { texts, switches } = given;
    const validationErrors: ValidationError[] = ["talosconfig", "node"]
      .filter((name) => !texts.has(name))
      .map((name) => ({ property: `--${name}`, reason: "is missing" }));
    const wait = texts.get("wait") ?? "0";
    if (!/^\d+$/.test(wait))
      validationErrors.push({ property: "--wait", reason: "must be a number of seconds" });
    const stored = await readStored(given, directory);
    if (stored && "reason" in stored)
      return { kind: "invalid", validationErrors: [...validationErrors, stored] };
    const [path, node] = [texts.get("talosconfig"), texts.get("node")];
    if (path === undefined || node === undefined || validationErrors.length > 0)
      return { kind: "invalid", validationErrors };
    const isJson = switches.has("json") || switches.has("terraform");
    const options = { waitMs: Number(wait) * 1_000, isJson };
    const request = { path, node, stored, context: texts.get("context"), ...options };
    return { kind: "ready", run: () => printPatch(request) };
  },
};

/** The configuration, if one is given. No error quotes the flag's value, which may be the secret text instead of its path. */
async function readStored(
  { texts, switches }: ParsedArguments,
  directory: string,
): Promise<StoredConfiguration | ValidationError | undefined> {
  const property = switches.has("terraform") ? "--terraform" : "--for";
  let text: string | undefined;
  try {
    text = await (switches.has("terraform") ? readQuery() : readText(texts.get("for"), directory));
  } catch (error) {
    const { code = "invalid query" } = error as NodeJS.ErrnoException;
    const problem = code === "EFBIG" ? `it is larger than ${describeLimit(maxBytes)}` : code;
    return { property, reason: `cannot read the configuration: ${problem}` };
  }
  if (text === undefined) return undefined;
  const { readStoredConfiguration } =
    await import("../../provider/observe/configuration-reader.js");
  const reason = "needs a complete machine configuration, as YAML with machine.type";
  return readStoredConfiguration(text) ?? { property, reason };
}

async function readText(file: string | undefined, directory: string): Promise<string | undefined> {
  return file && readLimited(file === "-" ? process.stdin : resolve(directory, expandHome(file)));
}

async function readLimited(source: string | Readable): Promise<string> {
  return new TextDecoder().decode(await readUpTo(source, maxBytes));
}

/** The data source `external` writes its `query` to stdin as a JSON object of strings. A misspelt key gives invalid text. */
async function readQuery(): Promise<string | undefined> {
  const query = JSON.parse((await readLimited(process.stdin)) || "{}") as Record<string, string>;
  return Object.keys(query).length === 0 ? undefined : (query["configuration"] ?? "");
}

async function printPatch(request: PatchRequest): Promise<CommandResult> {
  const { path, context, node, stored, waitMs, isJson } = request;
  const { readRunningVersions } =
    await import("../../provider/lifecycle/connect/read-running-versions.js");
  const running = await readRunningVersions({
    talosconfig: { kind: "path", path: expandHome(path) },
    context,
    addresses: [node],
    stored: new Map(stored && [[node, stored]]),
    waitMs,
  });
  const { talosVersion = "", kubernetesVersion = "", nodes } = running;
  const { installerImage = "", patch = "" } = nodes[node] ?? {};
  // Terraform's data source `external` accepts only an object of strings.
  const json = JSON.stringify({ talosVersion, kubernetesVersion, installerImage, patch }, null, 2);
  const text = isJson ? json : patch;
  const stderr = node in nodes ? "" : `${node} has no configuration of this cluster yet.\n`;
  return { exitCode: 0, stdout: text === "" ? "" : `${text}\n`, stderr };
}
