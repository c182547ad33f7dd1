// A symbol survives `{ ...stackSettings() }`, and is no argument.
const key = Symbol("settings namespace");

/** Records in the arguments which namespace they were read from, so that advice names the right settings. */
export function withNamespace<Args extends object>(args: Args, namespace: string): Args {
  return { ...args, [key]: namespace };
}

export function namespaceOf(args: object): string | undefined {
  return (args as { readonly [key]?: string })[key];
}
