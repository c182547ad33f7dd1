import { fromParts, type Message, toParts } from "./message";
import type { Part } from "./message-parts";

/** One step of advice. The commands of a chain count as one, because they are pasted together. */
export interface Step {
  readonly text: Message;
  readonly command: Message | undefined;
}

const commandKinds: readonly string[] = ["config", "cli", "pulumi", "shell"];

/** The steps of a message, in order. The last one has the text after all commands, and no command. */
export function stepsOf(message: Message): readonly Step[] {
  const steps: Step[] = [];
  let text: Part[] = [];
  let command: Part[] = [];
  const endStep = (): void => {
    steps.push({ text: fromParts(text), command: fromParts(command) });
    [text, command] = [[], []];
  };
  for (const part of toParts(message)) {
    const continuesChain = command.length > 0 && (isLink(part) || isLink(command.at(-1)));
    if (command.length > 0 && !continuesChain) endStep();
    if (continuesChain || isCommand(part)) command.push(part);
    else text.push(part);
  }
  if (command.length > 0) endStep();
  return [...steps, { text: fromParts(text), command: undefined }];
}

function isCommand(part: Part): boolean {
  return typeof part !== "string" && commandKinds.includes(part.kind);
}

/** Whether the part is the `&&` of a chain. */
export function isLink(part: Part | undefined): boolean {
  return typeof part === "object" && part.kind === "and";
}
