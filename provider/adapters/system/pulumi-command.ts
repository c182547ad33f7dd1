import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { unlessThrown } from "../../errors/unless-thrown";

export interface ProcessFacts {
  readonly parentId: number;
  readonly argv: readonly string[];
}

/** Shells and language hosts can stand between the engine and a provider. */
const maxAncestors = 8;

/**
 * Whether the nearest `pulumi` among this process's ancestors runs `pulumi up`. The engine sends a provider the same
 * calls for `pulumi preview` and for the preview of `pulumi up`, so only its command line shows this. False if in doubt.
 */
export function isPulumiUp(read = readProcess, parentId = process.ppid): boolean {
  let ancestor = read(parentId);
  for (let depth = 0; ancestor !== undefined && depth < maxAncestors; depth += 1) {
    const [executable = "", ...words] = ancestor.argv;
    if (basename(executable) === "pulumi") {
      const isUp = ["up", "update"].includes(subcommandOf(words) ?? "");
      return isUp && !words.includes("--preview-only");
    }
    ancestor = read(ancestor.parentId);
  }
  return false;
}

/** The global flags without a value (pulumi pkg/cmd/pulumi/pulumi.go). Before the subcommand, any other flag has one. */
const globalSwitches: readonly string[] = [
  "--disable-integrity-checking",
  "--emoji",
  "-e",
  "--fully-qualify-stack-names",
  "-Q",
  "--logflow",
  "--logtostderr",
  "--non-interactive",
];

/** The first word that is neither a flag nor its value. A stack or a directory may be named like a command. */
function subcommandOf([word, ...rest]: readonly string[]): string | undefined {
  if (!word?.startsWith("-")) return word;
  const takesNextWord = /^(?:--[^=]+|-\w)$/.test(word) && !globalSwitches.includes(word);
  return subcommandOf(takesNextWord ? rest.slice(1) : rest);
}

/** Undefined if the process is gone or hidden. Containers often lack `ps`, and macOS has no /proc. */
export function readProcess(id: number): ProcessFacts | undefined {
  return unlessThrown(() => (process.platform === "linux" ? readProcFiles(id) : runPs(id)));
}

function readProcFiles(id: number): ProcessFacts {
  const status = readFileSync(`/proc/${id}/status`, "utf8");
  const argv = readFileSync(`/proc/${id}/cmdline`, "utf8").split("\0");
  return { parentId: Number(/^PPid:\s*(\d+)/m.exec(status)?.[1]), argv };
}

/** Not through run-child: `ps` ends at once, and the caller is synchronous. */
function runPs(id: number): ProcessFacts {
  const line = execFileSync("/bin/ps", ["-ww", "-o", "ppid=", "-o", "args=", "-p", String(id)], {
    stdio: ["ignore", "pipe", "ignore"],
    encoding: "utf8",
    timeout: 2_000,
  });
  const [parentId, ...argv] = line.trim().split(/\s+/);
  return { parentId: Number(parentId), argv };
}
