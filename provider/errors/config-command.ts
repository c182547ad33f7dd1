/**
 * The `pulumi config set` command that sets an argument, quoted for a POSIX shell. `path` is the name of an argument
 * or a property path such as `drain.timeoutSeconds`. A list is written as JSON and replaces the existing value.
 */
export function configSetCommand(
  path: string,
  value: string | number | boolean | readonly string[],
): string {
  const text = typeof value === "object" ? JSON.stringify(value) : String(value);
  return [
    "pulumi config set",
    ...(/[.[]/.test(path) ? ["--path"] : []),
    shellQuote(path),
    // Otherwise Pulumi parses the value as a flag.
    ...(text.startsWith("-") ? ["--"] : []),
    shellQuote(text),
  ].join(" ");
}

/** The command that adds hazards to `allow` and keeps those that are already allowed. */
export function allowCommand(allowed: readonly string[], ...added: readonly string[]): string {
  return configSetCommand("allow", [...new Set([...allowed, ...added])]);
}

/** Appends the `allow` command to advice of the form `add "x" to allow`. Other advice is unchanged. */
export function withAllowCommand(advice: string, allowed: readonly string[]): string {
  const hazard = /add "([\w.:-]+)" to allow/.exec(advice)?.[1];
  if (hazard === undefined || advice.includes("pulumi config set allow")) return advice;
  return `${advice} To allow it: ${allowCommand(allowed, hazard)}`;
}

/** The name of an override in messages, which is also its path in the stack's configuration. */
export function overrideName(index: number): string {
  return `overrides[${index}]`;
}

/** Redirects the commands that set a version or an image to the override from which the value comes. */
export function inOverride(advice: string, index: number): string {
  return advice.replace(
    /pulumi config (set|rm) (talosVersion|schematicId|schematic|installerImage)\b/g,
    (_all, verb: string, name: string) =>
      `pulumi config ${verb} --path ${shellQuote(`${overrideName(index)}.${name}`)}`,
  );
}

/** Quotes the text as one POSIX shell word, if necessary. */
export function shellQuote(text: string): string {
  return /^[\w./:@%+,-][\w./:@%+=,-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
