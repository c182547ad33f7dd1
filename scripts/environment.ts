import { homedir } from "node:os";
import { join } from "node:path";
import { projectRoot } from "./project-root";

/** Everything that finding and installing a tool depends on. */
export interface HostEnvironment {
  readonly environment: NodeJS.ProcessEnv;
  readonly platform: Platform;
  readonly cache: string;
  readonly projectRoot: string;
  readonly progress: Progress;
  /** Timeout for a server's response headers. */
  readonly responseTimeoutMs: number;
  /** A download that receives no data for this long counts as interrupted. */
  readonly idleTimeoutMs: number;
  /** Hosts that were unreachable and are not tried again. */
  readonly unreachable: Set<string>;
}

export function currentHost(progress: Progress = quietProgress): HostEnvironment {
  const platform = currentPlatform();
  return {
    environment: process.env,
    platform,
    cache: cacheDirectory(process.env, platform),
    projectRoot: projectRoot(),
    progress,
    responseTimeoutMs: 4_000,
    idleTimeoutMs: 20_000,
    unreachable: new Set(),
  };
}

/** Reports the progress of long work. */
export interface Progress {
  /** Prints one line. */
  note(line: string): void;
  /** Prints the start, end and duration of some work, with heartbeats in between. */
  step<Result>(title: string, work: () => Promise<Result>): Promise<Result>;
}

/** Prints nothing. */
export const quietProgress: Progress = {
  note: () => undefined,
  step: (_title, work) => work(),
};

/** Operating system and processor, in the terms of Node.js. */
export interface Platform {
  readonly system: "linux" | "darwin";
  readonly processor: "x64" | "arm64";
}

/** The current platform. Only Linux and macOS on x64 and arm64 are supported. */
export function currentPlatform(
  system: string = process.platform,
  processor: string = process.arch,
): Platform {
  if (system !== "linux" && system !== "darwin") throw unsupported(system, processor);
  if (processor !== "x64" && processor !== "arm64") throw unsupported(system, processor);
  return { system, processor };
}

/** The platform as a directory name, such as `linux-x64`. */
export function platformName({ system, processor }: Platform): string {
  return `${system}-${processor}`;
}

/** The processor in the terms of Go and of the Talos releases. */
export function goProcessor({ processor }: Platform): "amd64" | "arm64" {
  return processor === "x64" ? "amd64" : "arm64";
}

function unsupported(system: string, processor: string): Error {
  return new Error(
    `Unsupported platform ${system}-${processor}: use Linux or macOS on x64 or arm64.`,
  );
}

/** This project's cache directory, following the platform's convention. */
export function cacheDirectory(environment: NodeJS.ProcessEnv, { system }: Platform): string {
  const home = environment.HOME ?? homedir();
  const usual = system === "darwin" ? join(home, "Library", "Caches") : join(home, ".cache");
  return join(environment.XDG_CACHE_HOME || usual, "pulumi-talos-upgrade");
}

/** `<cache>/<tool>/<version>/<platform>` */
export function toolDirectory(
  cache: string,
  tool: { readonly name: string; readonly version: string },
  platform: Platform,
): string {
  return join(cache, tool.name, tool.version, platformName(platform));
}
