import { forTerminal } from "../../../../cli/command-line/output";
import { openTerminal, type Paint } from "../../../../cli/command-line/terminal";

/** No colours, as in a pipe. */
export const plainPaint: Paint = paintOf(false);

/** The colours as they reach a terminal. */
export const colouredPaint: Paint = {
  strong: written("strong"),
  faint: written("faint"),
  good: written("good"),
  warn: written("warn"),
  bad: written("bad"),
};

function written(style: keyof Paint): (text: string) => string {
  return (text) => forTerminal(paintOf(true)[style](text));
}

function paintOf(isTTY: boolean): Paint {
  return openTerminal({
    directory: "",
    variables: {},
    stdout: { isTTY },
    stderr: {},
  }).stdout;
}
