import type { Properties } from "../../../provider/lifecycle/engine/outputs";

/** The request after the user has pasted every `pulumi config set` command of the text. */
export function withConfigCommands(request: Properties, text: string): Properties {
  const commands = text.matchAll(
    /pulumi config set (?:--path )?'?([\w.[\]]+)'? (?:'([^']*)'|([^\s']*\w))/g,
  );
  return [...commands].reduce(
    (changed, [, path = "", quoted, bare]) =>
      withValue(changed, path.match(/\w+/g) ?? [], quoted ?? bare ?? ""),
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
