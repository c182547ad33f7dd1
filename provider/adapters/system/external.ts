import { basename, delimiter, dirname, resolve } from "node:path";
import { hasSecretArgument, redactUserOutput, rememberSecrets } from "../../errors/redact";
import { sendRequest } from "./http";
import { executableOf } from "../../model/text";
import type { Clock } from "../../ports";
import { lastErrorLines } from "../../ports/file-error";
import type {
  External,
  ExternalCommand,
  ExternalRequest,
  ExternalCommandResult,
} from "../../ports/external";
import { type ChildResult, runChild, isExecutable } from "./run-child";
import { expandHome } from "../../model/home-directory";
import { inheritedVariables } from "./environment";

interface ExternalOptions {
  readonly clock: Pick<Clock, "sleep">;
  /** This process's environment variables. */
  readonly variables: Readonly<Record<string, string>>;
  /** Directories in PATH, in order. */
  readonly searchPath: readonly string[];
}

/** Runs local commands and sends requests to user-configured URLs. */
export function systemExternal(options: ExternalOptions): External {
  const { clock, variables } = options;
  return {
    run: (program) => run(program, variables),
    problemWithProgram: (command, directory) => problemWithProgram(command, directory, options),
    send: async ({ method, url: address, headers: own = {}, body, deadlineMs }) => {
      rememberCredentials(own);
      const { url, headers } = withoutCredentials(address);
      const web = { clock, deadlineMs, environment: variables, insecure: [url.host] };
      const json = { "content-type": "application/json" };
      const request = {
        method,
        url,
        headers: { ...headers, ...own, ...(body === undefined ? {} : json) },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      };
      const { status, text } = await sendRequest(request, web);
      return { status, text };
    },
  };
}

/** A server may echo them. Other values, such as a tenant, would match the names of clusters and nodes. */
function rememberCredentials(headers: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(headers))
    if (/auth|token|key|secret|pass|cookie/.test(name))
      rememberSecrets(JSON.stringify({ token: value.replace(/^\w+ /, "") }));
}

/** fetch rejects URLs that contain credentials. */
function withoutCredentials(address: ExternalRequest["url"]): {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
} {
  const url = new URL(address);
  const [user, password] = [url.username, url.password].map(decodeURIComponent);
  url.username = "";
  url.password = "";
  if (!user && !password) return { url, headers: {} };
  const token = Buffer.from(`${user ?? ""}:${password ?? ""}`).toString("base64");
  // A server may echo either value.
  rememberSecrets(JSON.stringify({ password, token }));
  return { url, headers: { authorization: `Basic ${token}` } };
}

async function run(
  { command, environment, deadlineMs, signal, onLine, secretsDirectory }: ExternalCommand,
  variables: ExternalOptions["variables"],
): Promise<ExternalCommandResult> {
  const [name = "", ...argv] = command;
  const path = expandHome(name, variables["HOME"]);
  // It may print the secret in a form that we cannot recognize.
  const isWithheld = hasSecretArgument(command);
  if (isWithheld) onLine?.("(its output is not logged, because one of its arguments is a secret)");
  const logLine = (line: string): void => {
    if (!isWithheld) onLine?.(redactUserOutput(line));
  };
  const end = await runChild(
    {
      path,
      arguments: argv,
      supervision: { ...(secretsDirectory && { secretsDirectory }) },
      environment: { ...inheritedVariables(variables), ...environment },
    },
    { deadlineMs, ...(signal && { signal }), onLine: logLine },
  );
  const output = lastErrorLines(redactUserOutput(end.stderr || end.stdout), outputLines)
    .join(" | ")
    .slice(-maxOutputLength);
  return {
    exitCode: end.notStarted === undefined ? end.exitCode : undefined,
    outcome: `${executableOf(command)} ${describeEnd(end, { path, deadlineMs })}`,
    ...(output !== "" && end.notStarted === undefined && { output }),
  };
}

const outputLines = 5;
const maxOutputLength = 1_000;

function describeEnd(
  { notStarted, timedOut, exitCode }: ChildResult,
  { path, deadlineMs }: { readonly path: string; readonly deadlineMs: number },
): string {
  if (notStarted !== undefined) return `cannot be started (${notStarted})${hintAt(path)}`;
  if (timedOut) return `timed out after ${deadlineMs / 1000} s`;
  return exitCode === undefined ? "was terminated" : `exited with code ${exitCode}`;
}

/** A hint for users who passed a shell command line as the executable. */
function hintAt(path: string): string {
  return /\s/.test(path) ? ": pass each argument as a separate string" : "";
}

/** Resolves the command as execvp(3) does. On Windows, also tries the implicit file extensions. */
async function problemWithProgram(
  command: readonly string[],
  directory: string,
  { searchPath, variables }: ExternalOptions,
): Promise<string | undefined> {
  const home = variables["HOME"];
  const path = expandHome(command[0] ?? "", home);
  const isPath = /[/\\]/.test(path);
  const directories = isPath ? [""] : searchPath;
  const extensions = process.platform === "win32" ? ["", ".exe", ".cmd", ".bat"] : [""];
  const files = directories.flatMap((searchDirectory) =>
    extensions.map((extension) => resolve(directory, searchDirectory, `${path}${extension}`)),
  );
  for (const file of files) if (await isExecutable(file)) return undefined;
  const program = executableOf(command);
  const file = isPath
    ? resolve(directory, expandHome(program, home))
    : `${program} in PATH (${searchPath.join(delimiter)})`;
  return `executable not found: ${file}${hintAt(path)}`;
}

// The repository's hooks may run tests.
const deadlineMs = 300_000;

/**
 * Commits one file with the user's git. Other modified or staged files are left alone, and nothing is pushed. Returns
 * the reason for a failure, or undefined on success.
 */
export async function commitFile(
  path: string,
  message: string,
  variables: Readonly<Record<string, string>>,
): Promise<string | undefined> {
  const commit = ["commit", "--quiet", "--only", "--message", message, "--", basename(path)];
  const end = await runChild(
    {
      path: "git",
      arguments: [
        "--literal-pathspecs",
        "-C",
        dirname(expandHome(path, variables["HOME"])),
        ...commit,
      ],
      // A password prompt would wait forever.
      environment: { ...variables, GIT_TERMINAL_PROMPT: "0" },
      supervision: {},
    },
    { deadlineMs },
  );
  if (end.exitCode === 0) return undefined;
  if (end.notStarted !== undefined) return "git cannot be started";
  if (end.timedOut) return "git timed out after 5 min";
  return lastErrorLines(`${end.stdout}\n${end.stderr}`, 2).join(" | ") || "git failed";
}
