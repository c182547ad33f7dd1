import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";

const directories = ["provider", "cli", "components", "plugin", "stacks"];

/** The sources, data and templates of the product, joined. */
export function productText(): string {
  return directories
    .map((directory) => join(projectRoot(), directory))
    .flatMap((path) => readdirSync(path, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && !entry.parentPath.includes("node_modules/"))
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), "utf8"))
    .join("\n");
}
