import { randomUUID } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { homedir, hostname, userInfo } from "node:os";
import { dirname, join } from "node:path";
import { rememberSecrets } from "../../errors/redact";
import { expandHome } from "../../model/home-directory";
import { releasesAt } from "./download";

export const officialTalosReleases = "https://github.com/siderolabs/talos/releases/download";

/** What this package takes from the process environment. Read once, where the lifecycle joins its ports. */
export interface Environment {
  /** Explicit path of talosctl, from PULUMI_TALOS_UPGRADE_TALOSCTL; undefined when unset or empty. */
  readonly talosctl: string | undefined;
  /**
   * Where releases of Talos lie, from PULUMI_TALOS_UPGRADE_TALOS_RELEASES: an address, by default that of their
   * makers, or a folder of this machine. Undefined for `none`: only programs of this machine are used.
   */
  readonly talosReleases: string | undefined;
  /** Explicit paths of etcd and etcdutl, from PULUMI_TALOS_UPGRADE_ETCD and PULUMI_TALOS_UPGRADE_ETCDUTL, likewise. */
  readonly etcd: string | undefined;
  readonly etcdutl: string | undefined;
  /** Folders of PATH, in order. */
  readonly searchPath: readonly string[];
  /** Our cache folder: `${XDG_CACHE_HOME}`, else `~/.cache` (macOS: `~/Library/Caches`), below it our own. */
  readonly cacheFolder: string;
  /** All variables, from which each child process gets what it needs. */
  readonly variables: Readonly<Record<string, string>>;
}

/** The environment of this process, the only reader of process.env in the provider. */
export function readEnvironment(
  source: NodeJS.ProcessEnv = process.env,
  platform: NodeJS.Platform = process.platform,
): Environment {
  // Git, its hooks, credential plugins and users' stores have all of it, and we tell what they say.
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
    searchPath: (source.PATH ?? "").split(separator).filter((folder) => folder !== ""),
    cacheFolder: join(cacheHome(source, platform), "pulumi-talos-upgrade"),
    variables: definedVariables(source),
  };
}

function cacheHome(source: NodeJS.ProcessEnv, platform: NodeJS.Platform): string {
  const home = presentText(source.HOME) ?? homedir();
  const usual = platform === "darwin" ? join(home, "Library", "Caches") : join(home, ".cache");
  return pathIn(source, "XDG_CACHE_HOME") ?? usual;
}

/** CI systems and env files set variables without a shell, so `~` arrives unexpanded. */
function pathIn(source: NodeJS.ProcessEnv, name: string): string | undefined {
  const value = presentText(source[name]);
  return value && expandHome(value, presentText(source.HOME));
}

function presentText(value: string | undefined): string | undefined {
  return value === undefined || value === "" ? undefined : value;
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

/** The user, machine and process of this run, with an id of its own. */
export function newHolder(): {
  readonly who: string;
  readonly host: string;
  readonly processId: number;
  readonly runId: string;
} {
  return { who: userName(), host: hostname(), processId: process.pid, runId: randomUUID() };
}

/** A container's user may have no entry in the list of users: then userInfo throws (Node: os.userInfo). */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return `user ${String(process.getuid?.() ?? "unknown")}`;
  }
}

/**
 * The share that the variable PULUMI_TALOS_UPGRADE_PACE asks for, from 0.05 to 1. 1 for what is no such number: no
 * cluster is looked at more often because of a slip.
 */
export function readPace(text: string | undefined): number {
  const pace = Number(text ?? "");
  return pace >= 0.05 && pace <= 1 ? pace : 1;
}

/**
 * Where questions to registries and factories go instead:
 * `factory.talos.dev=http://127.0.0.1:8080,ghcr.io=mirror.local`. Names in images stay as they are. For sandboxes
 * and for networks from which only a mirror can be reached.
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
