import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { projectRoot } from "../project-root";
import { currentSurroundings } from "../environment";
import { drawTerminal, withoutColours } from "./draw-terminal";
import { getRealTools } from "./real-tools";
import { parseStory } from "./scenario";
import { openSandbox, openStack } from "./run-with-real-tools";

const columns = 100;

/** Keeps the lines with changes and totals. Ids, unchanged inputs and local paths stay out. */
const told = /^(?:Previewing|Resources:|\s+(?:[~\]]|\+ +(?:plan|\[\d)|\d))/;

/** Draws docs/preview.svg from the real engine's preview of a pending upgrade. */
async function drawPreview(): Promise<void> {
  const story = parseStory([]);
  const tools = await getRealTools(story, currentSurroundings());
  if (tools.kind !== "found") throw new Error(tools.reason);
  const folder = join(projectRoot(), "scratch", "preview");
  const sandbox = await openSandbox(story, folder);
  let printed = "";
  const onOutput = (text: string): void => void (printed += text);
  const stack = openStack(story, sandbox, { tools, folder, onOutput });
  try {
    await stack.create(sandbox.talosconfig);
    await stack.set({ ...story.from });
    await stack.show("up", "--yes", "--skip-preview");
    await stack.set({ ...story.to });
    printed = "";
    await stack.show("preview", "--diff", "--color", "always");
  } finally {
    sandbox.stop();
  }
  const lines = printed.split("\n").filter((line) => told.test(withoutColours(line)));
  await writeFile(
    join(projectRoot(), "docs", "preview.svg"),
    drawTerminal(["$ pulumi preview --diff", ...lines], columns),
  );
}

void drawPreview();
