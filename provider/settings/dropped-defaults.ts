import { chain, configSetCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { fieldsOf, isFields } from "../model/fields";
import { isEncrypted, parseStructure, type StackFiles } from "./stack-files";

/** The groups whose fields are independent of each other. The template sets a field of each. */
const groups = ["lease", "timeouts"];

/**
 * Pulumi does not merge a stack's object with the one in Pulumi.yaml, so setting one field drops the project's others.
 * Returns the warning for such fields, if there are any.
 */
export function describeDroppedDefaults(
  { projectName, own, inherited }: StackFiles,
  namespace = projectName,
): Message | undefined {
  const dropped = groups.flatMap((group) => {
    const key = `${namespace}:${group}`;
    const given = parseStructure(own[key]);
    if (!isFields(given) || isEncrypted(given)) return [];
    return Object.entries(fieldsOf(parseStructure(inherited[key])))
      .filter(([field]) => !(field in given))
      .map(([field, value]) => ({
        path: `${group}.${field}`,
        text: typeof value === "string" ? value : JSON.stringify(value),
      }));
  });
  if (dropped.length === 0) return undefined;
  const paths = dropped.map(({ path }) => path).join(", ");
  const restore = chain(dropped.map(({ path, text }) => configSetCommand(path, text)));
  return msg`These defaults of Pulumi.yaml do not apply, because an object in the stack replaces the project's: ${paths}. Set them in the stack, to any value. To restore them:\n  ${restore}`;
}
