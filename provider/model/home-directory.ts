import { homedir } from "node:os";
import { join, resolve } from "node:path";

/** This package's subdirectories of the XDG base directories. Paths are absolute. */
export interface UserDirectories {
  readonly state: string;
  readonly configuration: string;
}

/**
 * Expands a leading `~`, which no shell does for a configuration file or `--flag=~/x`. `~user` and `./~` stay as they
 * are. The result differs between machines, so it must not become an input of the resource or a line of the plan.
 */
export function expandHome(path: string, home?: string): string {
  const isInHome = process.platform === "win32" ? /^~(?:[/\\]|$)/ : /^~(?:\/|$)/;
  return isInHome.test(path) ? join(home ?? homedir(), path.slice(1)) : path;
}

/** The absolute form of a path that a user typed, relative to `directory` or to the home directory. */
export function resolvePath(directory: string, path: string): string {
  return resolve(directory, expandHome(path));
}
