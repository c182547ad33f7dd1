import { createRequire } from "node:module";
import { join } from "node:path";
import { programError } from "../provider";

/**
 * Pulumi starts the dynamic provider in the program's directory, and loads it from there wherever the plugin is
 * installed (pulumi/pulumi#5455). Without this check it fails with a stack trace of Node.js.
 */
export function assertInstalledIn(directory: string): void {
  if (!resolves("pulumi-talos-upgrade/runtime", directory)) {
    // Never by name: someone else may own it on the registry.
    const pack = `npm pack --silent --ignore-scripts ${quote(join(__dirname, "..", ".."))}`;
    throw notInstalled("pulumi-talos-upgrade", directory, `"./$(${pack})"`);
  }
  // pnpm and Yarn do not expose a peer dependency to the project.
  if (!resolves("@pulumi/pulumi/cmd/dynamic-provider", directory))
    throw notInstalled("@pulumi/pulumi", directory, "@pulumi/pulumi");
}

function notInstalled(name: string, directory: string, source: string): Error {
  return programError(
    `${name} is not installed next to Pulumi.yaml, so the cluster was not changed. Run:\n` +
      `  cd ${quote(directory)} && npm install --prefix . ${source}`,
  );
}

function resolves(module: string, directory: string): boolean {
  try {
    createRequire(join(directory, "_.js")).resolve(module);
    return true;
  } catch {
    return false;
  }
}

function quote(path: string): string {
  return `'${path.replaceAll("'", String.raw`'\''`)}'`;
}
