import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createRequire } from "node:module";

/** Every value exported by the modules in a project directory. */
export async function exportsOf(directory: string): Promise<readonly unknown[]> {
  const path = join(__dirname, "../..", directory);
  const files = readdirSync(path).filter((file) => file.endsWith(".js"));
  const modules = await Promise.all(files.map((file) => import(join(path, file))));
  return modules.flatMap((module) => Object.values(module as object) as unknown[]);
}

/** Every value exported by the compiled modules in a directory. */
export function exportsBelow(directory: string): readonly unknown[] {
  const load = createRequire(join(directory, "_.js"));
  return readdirSync(directory)
    .filter((file) => file.endsWith(".js"))
    .flatMap((file) => Object.values(load(join(directory, file)) as Record<string, unknown>));
}
