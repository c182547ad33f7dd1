import { fromParts, joinMessages, type Message, msg, toParts } from "./message";
import type { Part } from "./message-parts";
import { shellQuote } from "./shell-quote";

type Values = readonly (Message | number)[];

/** The tag for a command that needs no cluster, or that combines other commands. Its values must be quoted already. */
export function shellCommand(texts: TemplateStringsArray, ...values: Values): Message {
  return fromParts([{ kind: "shell", parts: toParts(msg(texts, ...values)) }]);
}

/**
 * The tag for a command of talosctl or kubectl. An output adds the flags that select the stack's cluster. Its values
 * must be quoted already.
 */
export function clusterCommand(texts: TemplateStringsArray, ...values: Values): Message {
  const [first = "", ...rest] = toParts(msg(texts, ...values));
  const start = typeof first === "string" ? withClusterFlags(first, leadingTool) : [first];
  return fromParts([{ kind: "shell", parts: [...start, ...rest] }]);
}

/** A tool with the words before its first flag or quote. The cluster's flags follow, so a cut-off line still has them. */
const toolAndWords = String.raw`((?:talosctl|kubectl|virtctl)(?: (?!-)[^\s;&|()'"]+(?=[ ;)]|$))*)`;
const leadingTool = new RegExp(`^${toolAndWords}`);
const anyTool = new RegExp(String.raw`(?<=^|[;&|(] ?|\b(?:do|until) )${toolAndWords}`);

function withClusterFlags(text: string, pattern: RegExp): Part[] {
  return text.split(pattern).flatMap((piece, index): Part[] => {
    const file = piece.startsWith("talosctl") ? "talosconfig" : "kubeconfig";
    return index % 2 === 0 ? [piece] : [piece, { kind: "cluster-flags", file }];
  });
}

/**
 * Reads advice from release or add-on data, where commands of talosctl and kubectl are written in backticks. Each
 * `{name}` is replaced afterwards, so that text from the cluster cannot become a command.
 */
export function adviceFromData(
  text: string,
  values: Readonly<Record<string, string>> = {},
): Message {
  const fillIn = (piece: string, quote: (value: string) => string): string =>
    piece.replace(/\{(\w+)\}/g, (all, name: string) =>
      Object.hasOwn(values, name) ? quote(values[name] ?? "") : all,
    );
  const pieces = text.split(/(`[^`]*`)/).map((piece, index): Message => {
    const command = piece.slice(1, -1);
    if (index % 2 === 0 || !anyTool.test(command)) return fillIn(piece, String);
    const parts = withClusterFlags(command, anyTool).map((part) =>
      typeof part === "string" ? fillIn(part, shellQuote) : part,
    );
    return fromParts([{ kind: "shell", parts }]);
  });
  return joinMessages(pieces, "");
}
