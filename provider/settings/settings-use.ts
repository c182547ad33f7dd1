import { fieldsOf, isFields } from "../model/fields";

/** What a program does with the stack's settings. It is stored as the hidden input `__settingsUse`, for the commands. */
export interface SettingsUse {
  /** The namespaces that it passes on whole, with `stackSettings` or `settingsNamespace`. */
  readonly namespaces: readonly string[];
  /** The keys that it has listed in `own`. */
  readonly own: readonly string[];
  /** The keys that are named like an argument, although the resource did not receive that argument. */
  readonly unused: readonly string[];
}

/** Undefined if the update was made by a release up to 0.10.0. */
export function readSettingsUse(stored: unknown): SettingsUse | undefined {
  if (!isFields(stored)) return undefined;
  const { namespaces, own, unused } = fieldsOf(stored);
  return { namespaces: textsIn(namespaces), own: textsIn(own), unused: textsIn(unused) };
}

export function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === "string") : [];
}
