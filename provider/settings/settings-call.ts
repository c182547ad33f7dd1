// A symbol survives `{ ...stackSettings() }`, and is no argument.
const key = Symbol("stackSettings");

/** The call of `stackSettings` that has produced some arguments. */
interface SettingsCall {
  readonly namespace: string;
  /** As `<namespace>:<name>`. */
  readonly own: readonly string[];
}

export function withSettingsCall<Args extends object>(args: Args, call: SettingsCall): Args {
  return { ...args, [key]: call };
}

export function settingsCallOf(args: object): SettingsCall | undefined {
  return (args as { readonly [key]?: SettingsCall })[key];
}
