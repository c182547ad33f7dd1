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

/** Why talosctl failed. For messages only: decisions are based on the cluster's state, never on this. */
export interface CommandFailure {
  /** The row of `failurePatterns`. */
  readonly kind: string;
  /** A clause without a final period. */
  readonly message: string;
}

interface FailurePattern {
  readonly kind: CommandFailure["kind"];
  readonly pattern: RegExp;
  readonly message: (found: Readonly<Record<string, string | undefined>>) => string;
}

/** The first match wins, so specific patterns come before general ones. Based on talosctl 1.9 to 1.14. */
const failurePatterns: readonly FailurePattern[] = [
  {
    kind: "upgrade-mutex-held",
    pattern: /failed to acquire upgrade mutex/i,
    message: () => "another node of the cluster holds the etcd upgrade mutex",
  },
  {
    kind: "etcd-not-healthy",
    pattern: /error validating etcd for upgrade: (?<reason>[^\n]+)/i,
    message: ({ reason }) => `Talos reports that etcd is not ready for an upgrade: ${reason ?? ""}`,
  },
  {
    kind: "image-not-found",
    pattern:
      /(?:failed to (?:pull|resolve) (?:image|reference) "?(?<image>[^\s"@]{1,300}[^\s":@])[^\n]*?not found|(?<missing>[^\s"@]{1,300}:[\w.-]{1,128}): not found)/i,
    message: ({ image, missing }) => `the registry has no image ${image ?? missing ?? ""}`,
  },
  {
    kind: "image-invalid",
    pattern: /error validating installer image "?(?<image>[^\s":]+(?::[\w.-]+)?)/i,
    message: ({ image }) =>
      `${image ?? "the image"} is not an installer image that runs on this node`,
  },
  {
    kind: "host-version-not-supported",
    pattern:
      /host version (?<host>\S+) is too (?<how>old to upgrade|new to downgrade) to Talos (?<target>\S+)/i,
    message: ({ host, how, target }) =>
      `Talos ${host ?? ""} is too ${how ?? ""} to ${target ?? ""}`,
  },
  {
    kind: "installer-failed",
    pattern: /upgrade failed with exit code (?<code>\d+)/i,
    message: ({ code }) => `the installer exited with code ${code ?? ""}`,
  },
  {
    kind: "upgrade-in-progress",
    pattern: /(?:another (?:install|upgrade)[^\n]*in progress|sequence is locked|error: locked)/i,
    message: () => "another upgrade or reboot of this node is in progress",
  },
  {
    kind: "drain-blocked",
    pattern: /(?:violate the pod's disruption budget|error draining node|failed to drain)/i,
    message: () => "the node's pods could not be evicted",
  },
  {
    kind: "path-not-supported",
    pattern: /unsupported upgrade path (?<path>\S+)/i,
    message: ({ path }) =>
      `this talosctl does not support the Kubernetes upgrade path ${path ?? ""}`,
  },
  {
    kind: "path-not-supported",
    pattern:
      /(?:upgrades|compatibility) (?:to|with) version (?<version>\S+) (?:are|is) not supported/i,
    message: ({ version }) => `this talosctl does not support Talos ${version ?? ""}`,
  },
  {
    kind: "removed-api-in-use",
    pattern: /found (?:resources|removed|feature gates)[^\n]*/i,
    message: () => "the cluster uses an API or feature that the new Kubernetes version has removed",
  },
  {
    kind: "snapshot-incomplete",
    pattern: /sha256 checksum not found \(size (?<size>\d+)\)/i,
    message: ({ size }) => `the etcd snapshot was truncated at ${size ?? ""} bytes`,
  },
  {
    kind: "certificate",
    pattern: /(?:x509: (?<reason>[^"\n]+)|tls: (?<alert>[^"\n]*certificate[^"\n]*))/i,
    message: ({ reason, alert }) => `certificate verification failed: ${reason ?? alert ?? ""}`,
  },
  {
    kind: "not-authorized",
    pattern: /(?:code = PermissionDenied desc = (?<reason>[^"\n]+)|not authorized)/i,
    message: ({ reason }) =>
      `the talosconfig lacks the required permission: ${reason ?? "not authorized"}`,
  },
  {
    kind: "not-supported-by-node",
    pattern: /code = Unimplemented desc = (?<reason>[^"\n]+)/i,
    message: ({ reason }) => `the node does not support this call: ${reason ?? ""}`,
  },
  {
    kind: "connection-refused",
    pattern: /dial tcp (?<address>\S+): connect: connection refused/i,
    message: ({ address }) => `the connection to ${address ?? ""} was refused`,
  },
  {
    kind: "deadline-exceeded",
    pattern: /(?:context deadline exceeded|code = DeadlineExceeded)/i,
    message: () => "the operation timed out",
  },
  {
    kind: "unreachable",
    pattern: /(?:code = Unavailable|i\/o timeout|no route to host|network is unreachable)/i,
    message: () => "the node or its endpoint is not reachable",
  },
  {
    kind: "unknown-flag",
    pattern: /unknown (?:shorthand )?flag: (?<flag>\S+)/i,
    message: ({ flag }) => `this talosctl does not support the flag ${flag ?? ""}`,
  },
];

/** Characters searched at the end of each stream, where the error is. Backtracking over megabytes would take minutes. */
const maxSearchLength = 16_384;

/** Classifies talosctl's output. Returns undefined if it matches no known failure. */
export function explainFailure(output: {
  readonly stdout: string;
  readonly stderr: string;
}): CommandFailure | undefined {
  const text = `${output.stderr.slice(-maxSearchLength)}\n${output.stdout.slice(-maxSearchLength)}`;
  for (const { kind, pattern, message } of failurePatterns) {
    const match = pattern.exec(text);
    if (match !== null) return { kind, message: message(match.groups ?? {}).trim() };
  }
  return undefined;
}
