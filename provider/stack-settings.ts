import * as pulumi from "@pulumi/pulumi";
import type { TalosClusterVersionArgs } from "./resource";
import { readSetting } from "./settings/read-setting";
import { isSecretSetting } from "./settings/secret-arguments";
import { withSettingsCall } from "./settings/settings-call";

/** Which settings of a stack are arguments. */
export interface StackSettingsOptions {
  /** Namespace of the settings, as passed to `new pulumi.Config(namespace)`. Default: the project name. */
  namespace?: string;
  /** Settings of your own program: names in that namespace, or keys such as `app:hooks`. They are neither passed on nor reported as unread. */
  own?: readonly string[];
}

/**
 * Returns the stack's settings as arguments for TalosClusterVersion or ClusterUpgrade. Secrets stay secret. Misspelled
 * names are reported with the other validation errors.
 */
export function stackSettings({
  namespace = pulumi.getProject(),
  own = [],
}: StackSettingsOptions = {}): TalosClusterVersionArgs {
  const ownKeys = own.map((name) => (name.includes(":") ? name : `${namespace}:${name}`));
  const settings = Object.entries(pulumi.runtime.allConfig()).flatMap(([key, text]) => {
    const name = key.slice(namespace.length + 1);
    if (key !== `${namespace}:${name}` || ownKeys.includes(key)) return [];
    const value = readSetting(name, text);
    return [[name, isSecretSetting(key) ? pulumi.secret(value) : value] as const];
  });
  return withSettingsCall(Object.fromEntries(settings), { namespace, own: ownKeys });
}
