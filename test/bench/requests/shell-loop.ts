import { join } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import type { ApplicationCluster } from "../../e2e/real/install-database";
import { runScript } from "./start-client";

/** Upgrades all nodes to this version of Talos with the script `loop`. Rejects if one of its commands fails. */
export async function runShellLoop(
  { nodes: { directory }, upgrades }: ApplicationCluster,
  talos: string,
  kind: "careful" | "plain",
): Promise<void> {
  const loop = join(projectRoot(), "test/bench/requests/loop");
  const args = kind === "careful" ? [talos, kind] : [talos];
  const options = { cwd: directory, env: upgrades.environment, timeout: 1_800_000 };
  await execa(runScript, [directory, loop, ...args], options);
}
