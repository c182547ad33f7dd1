import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { projectRoot } from "../project-root";
import { currentHost } from "../environment";
import { drawTerminal, withoutColours } from "./draw-terminal";
import { getRealTools } from "./real-tools";
import { parseScenario } from "./scenario";
import { openSimulator, openStack } from "./run-with-real-tools";

const columns = 100;

/** Keeps the lines with changes and totals. Ids, unchanged inputs and local paths stay out. */
const told = /^(?:Previewing|Resources:|\s+(?:[~\]]|\+ +(?:plan|\[\d)|\d))/;

/** Draws docs/preview.svg from the real engine's preview of a pending upgrade. */
async function drawPreview(): Promise<void> {
  const scenario = parseScenario([]);
  const tools = await getRealTools(scenario, currentHost());
  if (tools.kind !== "found") throw new Error(tools.reason);
  const folder = join(projectRoot(), "scratch", "preview");
  const simulator = await openSimulator(scenario, folder);
  let printed = "";
  const onOutput = (text: string): void => void (printed += text);
  const stack = openStack(scenario, simulator, { tools, folder, onOutput });
  try {
    await stack.create(simulator.talosconfig);
    await stack.set({ ...scenario.from });
    await stack.show("up", "--yes", "--skip-preview");
    await stack.set({ ...scenario.to });
    printed = "";
    await stack.show("preview", "--diff", "--color", "always");
  } finally {
    simulator.stop();
  }
  const lines = printed.split("\n").filter((line) => told.test(withoutColours(line)));
  await writeFile(
    join(projectRoot(), "docs", "preview.svg"),
    drawTerminal(["$ pulumi preview --diff", ...lines], columns),
  );
}

void drawPreview();
