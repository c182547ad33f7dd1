import type { Properties } from "../../../provider/lifecycle/engine/outputs";

/** The request after the user has pasted every `pulumi config set` command of the text. */
export function withConfigCommands(request: Properties, text: string): Properties {
  const commands = text.matchAll(
    /pulumi config set (?:--path )?([\w.]+) (?:'([^']*)'|([^\s']*\w))/g,
  );
  return [...commands].reduce(
    (changed, [, path = "", quoted, bare]) =>
      withValue(changed, path.split("."), quoted ?? bare ?? ""),
    request,
  );
}

function withValue(
  object: Properties,
  [key = "", ...rest]: readonly string[],
  text: string,
): Properties {
  if (rest.length > 0)
    return { ...object, [key]: withValue((object[key] ?? {}) as Properties, rest, text) };
  return { ...object, [key]: /^(?:\[|\d+$)/.test(text) ? (JSON.parse(text) as unknown) : text };
}
