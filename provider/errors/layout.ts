import type { Message } from "./message-parts";
import { stepsOf } from "./steps";

/**
 * Writes each step's text, and its command on an indented line below. A command ends its sentence, and the line break
 * replaces the full stop or semicolon. `write` renders the pieces in their order.
 */
export function layOut(message: Message, write: (piece: Message) => string): string {
  const lines = stepsOf(message).flatMap(({ text, command }, index) => {
    const written = write(text);
    const prose = index === 0 ? written : written.replace(/^[.;]? *\n?/, "");
    if (command === undefined) return prose !== "" || written.endsWith("\n") ? [prose] : [];
    const lead = prose.trimEnd().replace(/[^.:]$/, "$&:");
    return [...(lead === "" ? [] : [lead]), `  ${breakChain(write(command))}`];
  });
  return lines.join("\n");
}

/** The `&&` stays, because half of a chain can do harm: a rollback without its hold would continue the upgrade. */
function breakChain(command: string): string {
  return command.replace(/\\.|'[^']*'|"[^"]*"|\([^)]*\)| && /g, (token) =>
    token === " && " ? " &&\n  " : token,
  );
}
