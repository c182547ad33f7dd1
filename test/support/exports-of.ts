import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createRequire } from "node:module";

/** Every value that the modules of a folder of the project export. */
export async function exportsOf(folder: string): Promise<readonly unknown[]> {
  const place = join(__dirname, "../..", folder);
  const files = readdirSync(place).filter((file) => file.endsWith(".js"));
  const modules = await Promise.all(files.map((file) => import(join(place, file))));
  return modules.flatMap((module) => Object.values(module as object) as unknown[]);
}

/** All that the compiled modules of a folder export. */
export function exportsBelow(folder: string): readonly unknown[] {
  const load = createRequire(join(folder, "_.js"));
  return readdirSync(folder)
    .filter((file) => file.endsWith(".js"))
    .flatMap((file) => Object.values(load(join(folder, file)) as Record<string, unknown>));
}
