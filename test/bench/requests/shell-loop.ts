import { join } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import type { ApplicationCluster } from "../../e2e/real/install-database";
import { runScript } from "./start-client";

/** Upgrades all nodes to this version of Talos with the script `loop`, after Kubernetes if that is given. Rejects if one of its commands fails. */
export async function runShellLoop(
  { nodes: { directory }, upgrades }: ApplicationCluster,
  talos: string,
  kind: "careful" | "plain",
  kubernetes = "",
): Promise<void> {
  const loop = join(projectRoot(), "test/bench/requests/loop");
  const args = [talos, kind === "careful" ? kind : "", kubernetes];
  const options = { cwd: directory, env: upgrades.environment, timeout: 3_600_000 };
  await execa(runScript, [directory, loop, ...args], options);
}
