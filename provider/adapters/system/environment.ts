import { randomUUID } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { homedir, hostname, userInfo } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { rememberSecrets } from "../../errors/redact";
import { expandHome, type UserDirectories } from "../../model/home-directory";
import { releasesAt } from "./download";
import { textIn } from "../../model/fields";
import type { Holder } from "../../model/holder";

export const officialTalosReleases = "https://github.com/siderolabs/talos/releases/download";

/** Settings from the process environment. Read once, when the lifecycle's dependencies are created. */
export interface Environment {
  /** Explicit path of talosctl, from PULUMI_TALOS_UPGRADE_TALOSCTL; undefined when unset or empty. */
  readonly talosctl: string | undefined;
  /**
   * Base URL of Talos releases, from PULUMI_TALOS_UPGRADE_TALOS_RELEASES (a URL or local directory). Defaults to the
   * official releases. Undefined for `none`, which disables downloads.
   */
  readonly talosReleases: string | undefined;
  /** Explicit paths of etcd and etcdutl, from PULUMI_TALOS_UPGRADE_ETCD and PULUMI_TALOS_UPGRADE_ETCDUTL. */
  readonly etcd: string | undefined;
  readonly etcdutl: string | undefined;
  /** Directories in PATH, in order. */
  readonly searchPath: readonly string[];
  /** This package's subdirectory of `${XDG_CACHE_HOME}`, or of `~/.cache` (macOS: `~/Library/Caches`). */
  readonly cacheDirectory: string;
  /** All variables. Each child process receives the ones it needs. */
  readonly variables: Readonly<Record<string, string>>;
}

/** The only place in the provider that reads process.env. */
export function readEnvironment(
  source: NodeJS.ProcessEnv = process.env,
  platform: NodeJS.Platform = process.platform,
): Environment {
  // Git, its hooks, credential plugins and custom stores see the full environment, and their output is logged.
  rememberSecrets(JSON.stringify(source));
  const separator = platform === "win32" ? ";" : ":";
  return {
    talosctl: pathIn(source, "PULUMI_TALOS_UPGRADE_TALOSCTL"),
    talosReleases: releasesAt(
      pathIn(source, "PULUMI_TALOS_UPGRADE_TALOS_RELEASES"),
      officialTalosReleases,
    ),
    etcd: pathIn(source, "PULUMI_TALOS_UPGRADE_ETCD"),
    etcdutl: pathIn(source, "PULUMI_TALOS_UPGRADE_ETCDUTL"),
    searchPath: (source.PATH ?? "").split(separator).filter((directory) => directory !== ""),
    cacheDirectory: join(cacheHome(source, platform), "pulumi-talos-upgrade"),
    variables: definedVariables(source),
  };
}

function cacheHome(source: NodeJS.ProcessEnv, platform: NodeJS.Platform): string {
  const home = textIn(source.HOME) ?? homedir();
  const usual = platform === "darwin" ? join(home, "Library", "Caches") : join(home, ".cache");
  return pathIn(source, "XDG_CACHE_HOME") ?? usual;
}

/** macOS has the same defaults, as for most command-line tools. */
export function readUserDirectories(source: NodeJS.ProcessEnv = process.env): UserDirectories {
  return {
    state: userDirectory(source, "XDG_STATE_HOME", ".local/state"),
    configuration: userDirectory(source, "XDG_CONFIG_HOME", ".config"),
  };
}

/** A relative path would depend on the working directory, so the XDG Base Directory Specification ignores it. */
function userDirectory(source: NodeJS.ProcessEnv, name: string, belowHome: string): string {
  const given = pathIn(source, name) ?? "";
  const base = isAbsolute(given) ? given : join(textIn(source.HOME) ?? homedir(), belowHome);
  return join(base, "pulumi-talos-upgrade");
}

/** CI systems and env files set variables without a shell, so `~` arrives unexpanded. */
function pathIn(source: NodeJS.ProcessEnv, name: string): string | undefined {
  const value = textIn(source[name]);
  return value && expandHome(value, textIn(source.HOME));
}

function definedVariables(source: NodeJS.ProcessEnv): Record<string, string> {
  return Object.fromEntries(
    Object.entries(source).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}

/** The version of this package, from the nearest package.json above the compiled file. */
export function ownVersion(from: string = __dirname): string {
  const path = join(from, "package.json");
  if (!existsSync(path)) {
    return dirname(from) === from ? "unknown" : ownVersion(dirname(from));
  }
  const { version } = JSON.parse(readFileSync(path, "utf8")) as { version?: unknown };
  return typeof version === "string" ? version : "unknown";
}

/** The user, host and process of this run, with a new run ID. */
export function newHolder(): Omit<Holder, "stack"> {
  return { who: userName(), host: hostname(), processId: process.pid, runId: randomUUID() };
}

/** os.userInfo throws if the user has no passwd entry, which is common in containers. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return `user ${String(process.getuid?.() ?? "unknown")}`;
  }
}

/**
 * Parses PULUMI_TALOS_UPGRADE_PACE, a factor from 0.05 to 1. Any other value means 1, so that a typo cannot increase
 * the polling rate.
 */
export function readPace(text: string | undefined): number {
  const pace = Number(text ?? "");
  return pace >= 0.05 && pace <= 1 ? pace : 1;
}

/**
 * Parses mirrors for registry and factory queries: `factory.talos.dev=http://127.0.0.1:8080,ghcr.io=mirror.local`.
 * Image names do not change. Used with the simulator and on networks that can only reach a mirror.
 */
export function readMirrors(text: string | undefined): Readonly<Record<string, string>> {
  const pairs = (text ?? "").split(",").flatMap((entry) => {
    const [host, ...rest] = entry.trim().split("=");
    const target = rest.join("=");
    return host === undefined || host === "" || target === "" ? [] : [[host, target] as const];
  });
  return Object.fromEntries(pairs);
}

/**
 * Switches off the AWS SDK's warning about old Node.js releases, unless the user has set it (AWS SDK for JavaScript
 * v3, packages-internal/core, emitWarningIfUnsupportedVersion).
 */
export function quietSdkWarnings(variables: NodeJS.ProcessEnv = process.env): void {
  variables["AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED"] ??= "true";
}

/** Enough for talosctl, kubectl and shell scripts. Excludes the secrets of Pulumi and CI jobs. */
export function inheritedVariables(variables: Environment["variables"]): Environment["variables"] {
  const wanted =
    /^(?:HOME|PATH|TMPDIR|LANG|LC_ALL|SSL_CERT_(?:FILE|DIR)|(?:https?|no|all)_proxy|XDG_\w+)$/i;
  return Object.fromEntries(Object.entries(variables).filter(([name]) => wanted.test(name)));
}
