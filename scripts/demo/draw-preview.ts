import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { projectRoot } from "../project-root";
import { currentHost } from "../environment";
import { drawTerminal, withoutColours, wrapLine } from "./draw-terminal";
import { getRealTools } from "./real-tools";
import { parseScenario } from "./scenario";
import { openSimulator, openStack } from "./run-with-real-tools";

const columns = 110;

/** Keeps the lines with changes and totals, and drops IDs, unchanged inputs and local paths. */
const relevantLine = /^(?:Previewing|Resources:|\s+(?:[~\]]|\+ +(?:plan|\[\d)|\d))/;

/** Draws docs/preview.svg from the real engine's preview of a pending upgrade. */
async function drawPreview(): Promise<void> {
  const scenario = parseScenario(["--from=1.13.4/1.35.1", "--to=1.13.14/1.35.12"]);
  const tools = await getRealTools(scenario, currentHost());
  if (tools.kind !== "found") throw new Error(tools.reason);
  const directory = join(projectRoot(), "scratch", "preview");
  const simulator = await openSimulator(scenario, directory);
  let printed = "";
  const onOutput = (text: string): void => void (printed += text);
  const stack = openStack(scenario, simulator, { tools, directory, onOutput });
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
  const lines = printed.split("\n").flatMap((line) => {
    const text = withoutColours(line);
    if (text.startsWith("note: ") && !text.includes(directory)) return wrapLine(text, columns);
    return relevantLine.test(text) ? [line] : [];
  });
  await writeFile(
    join(projectRoot(), "docs", "preview.svg"),
    drawTerminal(["$ pulumi preview --diff", ...lines], columns),
  );
}

void drawPreview();
