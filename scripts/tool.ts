import type { Platform, HostEnvironment } from "./environment";

/** An external binary that tests or the demo need. */
export interface Tool {
  readonly name: string;
  /** The version that is downloaded or built. */
  readonly version: string;
  /** The suitable versions, for messages. */
  readonly wanted: string;
  readonly accepts: (version: string) => boolean;
  /** How to read the binary's version. Undefined if it cannot report one, so that any is accepted. */
  readonly versionCommand:
    { readonly arguments: readonly string[]; readonly pattern: RegExp } | undefined;
  /** Other binaries that this one needs, in the same directory or on PATH. */
  readonly companions: readonly string[];
  readonly variables: readonly PathVariable[];
  /** Undefined if there is no release with a published SHA-256. */
  readonly release: Release | undefined;
  /** The conda-forge package that has the binary and its companions. */
  readonly condaPackage?: string;
  readonly builds: readonly GoBuild[];
  /** Files that an installed npm package provides if the release or the build lacks them. */
  readonly packageFiles: readonly { readonly file: string; readonly from: string }[];
}

/** An environment variable that contains the binary's path. */
export interface PathVariable {
  readonly name: string;
  /** Whether it names this exact version, so that any other version is an error. */
  readonly isExact: boolean;
}

/** The official release of a tool. */
export interface Release {
  /** Variable that overrides `address`, for example with a mirror. */
  readonly addressVariable: string;
  readonly address: string;
  /** Paths relative to `address`. */
  readonly file: (platform: Platform) => string;
  readonly checksums: string | ((platform: Platform) => string);
  readonly form: "program" | "tar.gz";
}

/** A Go module in `scripts/tools/` that builds one binary. */
export interface GoBuild {
  readonly module: string;
  readonly package: string;
  readonly program: string;
  readonly tags: string;
  readonly linkerFlags: string;
}

/** A tool that was found. */
export interface Installation {
  readonly binary: string;
  readonly directory: string;
  readonly version: string;
}

/** A source in which a tool is found, or from which it is installed. */
export interface ToolSource {
  readonly name: string;
  readonly resolve: (tool: Tool, host: HostEnvironment) => Promise<Outcome>;
}

export type Outcome =
  | { readonly kind: "found"; readonly installation: Installation }
  | { readonly kind: "missing"; readonly reason: string };

export function found(installation: Installation): Outcome {
  return { kind: "found", installation };
}

export function missing(reason: string): Outcome {
  return { kind: "missing", reason };
}

/** A source that failed, and why. */
export interface Attempt {
  readonly source: string;
  readonly reason: string;
}

const errorName = "ToolMissing";

/** The error after all sources have failed, with their reasons and advice. The default advice is to install the tool. */
export function toolMissing(tool: Tool, attempts: readonly Attempt[], advice?: string): Error {
  const width = Math.max(...attempts.map(({ source: way }) => way.length), 0);
  const tried = attempts.map(({ source: way, reason }) => `  ${way.padEnd(width)}  ${reason}`);
  const variable = tool.variables[0]?.name ?? "";
  const lines = [
    `${tool.name} ${tool.wanted} is not available. Tried:`,
    ...tried,
    `Do this: ${advice ?? `install ${tool.name} ${tool.version} and set ${variable} to its path.`}`,
  ];
  const error = new Error(lines.join("\n"));
  error.name = errorName;
  return error;
}

/** Whether the error means that a tool is missing. */
export function isToolMissing(error: unknown): error is Error {
  return error instanceof Error && error.name === errorName;
}
