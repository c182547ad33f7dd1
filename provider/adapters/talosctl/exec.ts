import { UpgradeError } from "../../errors/upgrade-error";
import type { CommandResult } from "../../ports";
import { type ChildOptions, type Program, runChild } from "../system/run-child";
import { inheritedVariables } from "../system/environment";

/** Runs a command with a minimal environment. Returns failures, but throws TALOSCTL_NOT_STARTED if it cannot start. */
export async function exec(program: Program, options: ChildOptions): Promise<CommandResult> {
  const environment = childEnvironment(program.environment);
  const { notStarted, ...end } = await runChild({ ...program, environment }, options);
  if (notStarted !== undefined) throw startError(program.path, notStarted);
  return end;
}

/**
 * Keeps the variables for the home directory, proxies, CA certificates and temporary files. Drops TALOSCONFIG and
 * TALOS_HOME, so that another cluster's credentials are never used.
 */
function childEnvironment(environment: Readonly<Record<string, string>>): Record<string, string> {
  return { ...inheritedVariables(environment), NO_COLOR: "1" };
}

function startError(path: string, code: string): UpgradeError {
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: "there is no such file",
    EACCES: "it is not executable",
    ENOEXEC: "it is not a valid executable for this platform",
    EBADARCH: "it is not a valid executable for this platform",
    ETXTBSY: "it is being written",
  };
  const reason = reasons[code] ?? "the operating system refused to start it";
  return new UpgradeError("TALOSCTL_NOT_STARTED", { values: { path, reason } });
}

interface FailurePattern {
  readonly pattern: RegExp;
  /** A clause without a final period. `$<name>` is a group of the pattern. */
  readonly message: string;
}

/** The first match wins, so specific patterns come before general ones. Based on talosctl 1.9 to 1.14. */
const failurePatterns: readonly FailurePattern[] = [
  {
    pattern: /failed to acquire upgrade mutex/i,
    message: "another node of the cluster has locked the etcd upgrade mutex",
  },
  {
    pattern: /error validating etcd for upgrade: (?<reason>[^\n]+)/i,
    message: "Talos reports that etcd is not ready for an upgrade: $<reason>",
  },
  {
    pattern:
      /(?:failed to (?:pull|resolve) (?:image|reference) "?(?<image>[^\s"@]{1,300}[^\s":@])[^\n]*?not found|(?<missing>[^\s"@]{1,300}:[\w.-]{1,128}): not found)/i,
    message: "the registry has no image $<image>$<missing>",
  },
  {
    pattern: /error validating installer image "?(?<image>[^\s":]+(?::[\w.-]+)?)/i,
    message: "$<image> is not an installer image that runs on this node",
  },
  {
    pattern:
      /host version (?<host>\S+) is too (?<how>old to upgrade|new to downgrade) to Talos (?<target>\S+)/i,
    message: "Talos $<host> is too $<how> to $<target>",
  },
  {
    pattern: /upgrade failed with exit code (?<code>\d+)/i,
    message: "the installer exited with code $<code>",
  },
  {
    pattern: /(?:another (?:install|upgrade)[^\n]*in progress|sequence is locked|error: locked)/i,
    message: "another upgrade or reboot of this node is in progress",
  },
  {
    pattern: /(?:violate the pod's disruption budget|error draining node|failed to drain)/i,
    message: "the node's pods could not be evicted",
  },
  {
    pattern: /unsupported upgrade path (?<path>\S+)/i,
    message: "this talosctl does not support the Kubernetes upgrade path $<path>",
  },
  {
    pattern:
      /(?:upgrades|compatibility) (?:to|with) version (?<version>\S+) (?:are|is) not supported/i,
    message: "this talosctl does not support Talos $<version>",
  },
  {
    pattern: /found (?:resources|removed|feature gates)[^\n]*/i,
    message: "the cluster uses an API or feature that the new Kubernetes version has removed",
  },
  {
    pattern: /sha256 checksum not found \(size (?<size>\d+)\)/i,
    message: "the etcd snapshot was truncated at $<size> bytes",
  },
  {
    pattern: /(?:x509: (?<reason>[^"\n]+)|tls: (?<alert>[^"\n]*certificate[^"\n]*))/i,
    message: "certificate verification failed: $<reason>$<alert>",
  },
  {
    pattern: /(?:code = PermissionDenied desc = (?<reason>[^"\n]+)|(?<bare>not authorized))/i,
    message: "the talosconfig lacks the required permission: $<reason>$<bare>",
  },
  {
    pattern: /code = Unimplemented desc = (?<reason>[^"\n]+)/i,
    message: "the node does not support this call: $<reason>",
  },
  {
    pattern: /dial tcp (?<address>\S+): connect: connection refused/i,
    message: "the connection to $<address> was refused",
  },
  {
    pattern: /(?:context deadline exceeded|code = DeadlineExceeded)/i,
    message: "the operation timed out",
  },
  {
    pattern: /(?:code = Unavailable|i\/o timeout|no route to host|network is unreachable)/i,
    message: "the node or its endpoint is not reachable",
  },
  {
    pattern: /unknown (?:shorthand )?flag: (?<flag>\S+)/i,
    message: "this talosctl does not support the flag $<flag>",
  },
];

/** Characters searched at the end of each stream, where the error is. Backtracking over megabytes would take minutes. */
const maxSearchLength = 16_384;

/** Why talosctl failed; undefined for unknown output. For messages only: decisions are based on the cluster's state. */
export function explainFailure(output: {
  readonly stdout: string;
  readonly stderr: string;
}): string | undefined {
  const text = `${output.stderr.slice(-maxSearchLength)}\n${output.stdout.slice(-maxSearchLength)}`;
  for (const { pattern, message } of failurePatterns) {
    const match = pattern.exec(text);
    if (match !== null) return match[0].replace(pattern, message).trim();
  }
  return undefined;
}
