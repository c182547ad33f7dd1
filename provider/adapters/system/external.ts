import { basename, delimiter, dirname, resolve } from "node:path";
import { rememberSecrets } from "../../errors/redact";
import { ask } from "../image-factory/http";
import { programIn } from "../../model/text";
import type { Clock } from "../../ports";
import { ownWords } from "../../ports/file-error";
import type { External, OutsideProgram, OutsideRequest, ProgramEnd } from "../../ports/external";
import { runChild } from "./run-child";
import { expandHome } from "../../model/home-directory";

interface OutsideOptions {
  readonly clock: Pick<Clock, "sleep">;
  /** Of our own environment. */
  readonly variables: Readonly<Record<string, string>>;
  /** Folders of PATH, in order. */
  readonly searchPath: readonly string[];
}

/** Programs of this machine, and servers that the user names. */
export function outside({ clock, variables, searchPath }: OutsideOptions): External {
  return {
    run: (program) => run(program, variables),
    problemWithProgram: (command, directory) =>
      problemWithProgram(command, { directory, searchPath, home: variables["HOME"] }),
    send: async ({ method, url: address, body, deadlineMs }) => {
      const { url, headers } = withoutCredentials(address);
      const options = { clock, deadlineMs, environment: variables, insecure: [url.host] };
      const json = { "content-type": "application/json" };
      const question = {
        method,
        url,
        headers: { ...headers, ...(body === undefined ? {} : json) },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      };
      const { status, text } = await ask(question, options);
      return { status, text };
    },
  };
}

/** fetch takes no address with a password in it. */
function withoutCredentials(address: OutsideRequest["url"]): {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
} {
  const url = new URL(address);
  const [user, password] = [url.username, url.password].map(decodeURIComponent);
  url.username = "";
  url.password = "";
  if (!user && !password) return { url, headers: {} };
  const token = Buffer.from(`${user ?? ""}:${password ?? ""}`).toString("base64");
  // A server may repeat either.
  rememberSecrets(JSON.stringify({ password, token }));
  return { url, headers: { authorization: `Basic ${token}` } };
}

/** Enough for a shell script and for kubectl; nothing that Pulumi or a CI job keeps secret. */
const wanted =
  /^(?:HOME|PATH|TMPDIR|LANG|LC_ALL|SSL_CERT_(?:FILE|DIR)|(?:https?|no|all)_proxy|XDG_\w+)$/i;

async function run(
  { command, environment, deadlineMs, signal, onLine, secretsFolder }: OutsideProgram,
  variables: OutsideOptions["variables"],
): Promise<ProgramEnd> {
  const { runChild } = await import("./run-child.js");
  const [name = "", ...argv] = command;
  const path = expandHome(name, variables["HOME"]);
  const kept = Object.entries(variables).filter(([name]) => wanted.test(name));
  const end = await runChild(
    {
      ...{ path, arguments: argv, supervision: { ...(secretsFolder && { secretsFolder }) } },
      environment: { ...Object.fromEntries(kept), ...environment },
    },
    { deadlineMs, ...(signal && { signal }), ...(onLine && { onLine }) },
  );
  const words = ownWords(end.stderr || end.stdout, 2)
    .join(" | ")
    .slice(0, 200);
  const said = words === "" ? "" : `: ${words}`;
  const program = programIn(command);
  if (end.notStarted !== undefined) {
    const outcome = `${program} cannot be started (${end.notStarted})${hintAt(path)}`;
    return { exitCode: undefined, outcome };
  }
  if (end.timedOut)
    return {
      exitCode: undefined,
      outcome: `${program} was ended after ${deadlineMs / 1000} s${said}`,
    };
  if (end.exitCode === undefined)
    return { exitCode: undefined, outcome: `${program} was ended${said}` };
  return { exitCode: end.exitCode, outcome: `${program} exited with code ${end.exitCode}${said}` };
}

/** Some people write a line for a shell. */
function hintAt(path: string): string {
  return /\s/.test(path) ? ": write each of its arguments as a text of its own" : "";
}

/** Looks where the system does (execvp(3)); on Windows also for the endings that may be left out. */
async function problemWithProgram(
  command: readonly string[],
  {
    directory,
    searchPath,
    home,
  }: { directory: string; searchPath: readonly string[]; home: string | undefined },
): Promise<string | undefined> {
  const { isProgram } = await import("./run-child.js");
  const path = expandHome(command[0] ?? "", home);
  const isPath = /[/\\]/.test(path);
  const folders = isPath ? [""] : searchPath;
  const endings = process.platform === "win32" ? ["", ".exe", ".cmd", ".bat"] : [""];
  const files = folders.flatMap((folder) =>
    endings.map((ending) => resolve(directory, folder, `${path}${ending}`)),
  );
  for (const file of files) if (await isProgram(file)) return undefined;
  const program = programIn(command);
  const file = isPath
    ? resolve(directory, expandHome(program, home))
    : `${program} in PATH (${searchPath.join(delimiter)})`;
  return `there is no executable file ${file}${hintAt(path)}`;
}

// Hooks of the repository may run tests.
const deadlineMs = 300_000;

/**
 * Commits one file with the user's own git: nothing else that is changed or staged there, and nothing is pushed.
 * Gives why it could not be done; undefined where it is.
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
      // A question for a password would wait for ever.
      environment: { ...variables, GIT_TERMINAL_PROMPT: "0" },
      supervision: {},
    },
    { deadlineMs },
  );
  if (end.exitCode === 0) return undefined;
  if (end.notStarted !== undefined) return "git cannot be started";
  if (end.timedOut) return "git did not end within 5 min";
  return ownWords(`${end.stdout}\n${end.stderr}`, 2).join(" | ") || "git failed";
}
