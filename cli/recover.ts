// What the script of `restore-help` runs. Saved scripts have this file's path, so it must not move.
import { describeOldNode } from "../provider/errors/old-node";

async function main([script = "", ...args]: readonly string[]): Promise<never> {
  const problem = describeOldNode();
  if (problem !== undefined) {
    console.error(problem);
    process.exit(1);
  }
  const { runScript } = await import("./backup/recover/run-script.js");
  // Cluster clients leave timers behind, which would delay the exit.
  process.exit(await runScript(script, args));
}

void main(process.argv.slice(2));
