import type { ConfigFile } from "./message-parts";
import { shellQuote } from "./shell-quote";

/** The files that point talosctl and kubectl at a stack's cluster. Not secret. */
export interface ClusterFiles {
  /** Absent if the stack has the content, and no path. */
  readonly talosconfig?: NamedFile | undefined;
  /** Absent if the stack has no path. */
  readonly kubeconfig?: NamedFile | undefined;
  /** For the files that advice creates in place of absent ones. It is unique to the cluster, and needs no quotes. */
  readonly fileName: string;
}

interface NamedFile {
  /** Absolute. */
  readonly path: string;
  readonly context: string;
}

/** Where advice creates a file that the stack lacks. The current directory is usually a Git work tree. */
export function createdPath(file: ConfigFile, { fileName }: ClusterFiles): string {
  return `~/${file === "talosconfig" ? ".talos" : ".kube"}/${fileName}`;
}

/**
 * Quoted for a shell. They always name a file, because clusters from one template share their addresses and the names
 * of their contexts. If the file does not exist, the command fails.
 */
export function clusterFlags(file: ConfigFile, files: ClusterFiles | undefined): string[] {
  if (files === undefined) return [];
  const named = files[file];
  if (named === undefined) return [`--${file}`, createdPath(file, files)];
  return [`--${file}`, shellQuote(named.path), "--context", shellQuote(named.context)];
}
