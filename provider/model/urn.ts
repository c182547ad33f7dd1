/** The parts of `urn:pulumi:<stack>::<project>::<types>::<name>`. Those that it lacks are undefined. */
export function parseUrn(
  urn = "",
): Partial<Record<"stack" | "project" | "types" | "name", string>> {
  const [, project, types, name] = urn.split("::");
  return { stack: /^urn:pulumi:([^:]+)::/.exec(urn)?.[1], project, types, name };
}
