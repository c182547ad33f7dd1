import { joinMessages, type Message, msg } from "../errors/message";
import type { Finding } from "../model/plan";

/** The node, the message and the remedy. */
export function findingText({ node, message, remedy }: Finding): Message {
  const sentences = [node === undefined ? "" : `[${node}]`, message, remedy];
  return joinMessages(
    sentences.filter((sentence) => sentence !== ""),
    " ",
  );
}

/** One self-contained paragraph that ends with the code, where the template's `ci/up.mjs` looks for it. */
export function describeFinding(finding: Finding): Message {
  return msg`${findingText(finding)} (${finding.code})`;
}
