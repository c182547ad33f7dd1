import type { Properties } from "../../../provider/lifecycle/engine/properties";

/** The request after the user has pasted every `pulumi config set` command of the text, except those that dispute a check. */
export function withConfigCommands(request: Properties, text: string): Properties {
  const commands = text.matchAll(
    /pulumi config set (?:--path )?'?([\w.[\]]+)'? (?:'([^']*)'|([^\s']*\w))/g,
  );
  return withSettings(
    request,
    [...commands]
      .filter(([command]) => !/overrule:|repair-from:/.test(command))
      .map(([, path = "", quoted, bare]) => [path, quoted ?? bare ?? ""]),
  );
}

/** The request with these values at these property paths. */
export function withSettings(
  request: Properties,
  settings: Iterable<readonly [string, string]>,
): Properties {
  return [...settings].reduce(
    (changed, [path, text]) => withValue(changed, path.match(/\w+/g) ?? [], text),
    request,
  );
}

function withValue<Parent extends object>(
  parent: Parent,
  [key = "", ...rest]: readonly string[],
  text: string,
): Parent {
  const child = (parent as Properties)[key] ?? (/^\d+$/.test(rest[0] ?? "") ? [] : {});
  const leaf = (): unknown => (/^(?:\[|\d+$)/.test(text) ? JSON.parse(text) : text);
  const value = rest.length > 0 ? withValue(child, rest, text) : leaf();
  return Object.assign(Array.isArray(parent) ? [] : {}, parent, { [key]: value });
}

/** The chain of commands in the text that edits `overrides`, on one line and without its `pulumi up`. */
export function overrideCommandsIn(text: string): string | undefined {
  const chains = text.replace(/ &&\n */g, " && ").match(/pulumi config .*/g);
  return chains?.find((chain) => chain.includes("overrides["))?.replace(/ && pulumi up.*/, "");
}

/** The same for any rollback of Talos, with or without an override. */
export function rollbackCommandsIn(text: string): string | undefined {
  return overrideCommandsIn(text) ?? /pulumi config set talosVersion \S+/.exec(text)?.[0];
}

/** The request after the user has pasted only the first command that contains this entry of `allow`. */
export function withPrintedEntry(request: Properties, text: string, entry: string): Properties {
  const lists = [...text.matchAll(/pulumi config set allow '([^']*)'/g)];
  const [, list] = lists.find(([command]) => command.includes(entry)) ?? [];
  if (list === undefined) throw new Error(`No command sets ${entry}:\n${text}`);
  return withSettings(request, [["allow", list]]);
}
