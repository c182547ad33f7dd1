import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { projectRoot } from "../../../scripts/project-root";
import type { RealCluster } from "../../e2e/real/real-cluster";
import type { Route } from "./client-process";
import { nodeNetwork } from "./install-services";

export const runScript = join(projectRoot(), "test/e2e/real/nodes/run");

/** Resolves once all services respond, apart from the omitted ones. The result stops the client, and returns its counts. */
export async function startClient(
  nodes: RealCluster,
  omitted: readonly string[] = [],
): Promise<() => Promise<readonly Route[]>> {
  const program = join(__dirname, "client-process.js");
  const args = [nodes.directory, process.execPath, program, nodes.directory, nodeNetwork(nodes)];
  const child = spawn(runScript, [...args, ...omitted], { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const readLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error("The client has exited.");
    return line.value;
  };
  await readLine();
  return async () => {
    child.stdin.end();
    return JSON.parse(await readLine()) as readonly Route[];
  };
}
