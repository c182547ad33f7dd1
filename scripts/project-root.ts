import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

/** The directory that contains package.json, wherever this file was compiled to. */
export function projectRoot(from: string = __dirname): string {
  if (existsSync(join(from, "package.json"))) return from;
  const parent = dirname(from);
  if (parent === from)
    throw new Error(`No package.json in ${__dirname} or its parent directories.`);
  return projectRoot(parent);
}
