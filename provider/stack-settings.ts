import * as pulumi from "@pulumi/pulumi";
import type { TalosClusterVersionArgs } from "./resource";
import { readSetting } from "./settings/program-sources";
import { isSecretSetting } from "./settings/secret-arguments";
import { withNamespace } from "./settings/settings-namespace";

/** Which settings of a stack are arguments. */
export interface StackSettingsOptions {
  /** Namespace of the settings, as passed to `new pulumi.Config(namespace)`. Default: the project name. */
  namespace?: string;
  /** Settings in that namespace that belong to your own program. They are not passed on as arguments. */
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
  const settings = Object.entries(pulumi.runtime.allConfig()).flatMap(([key, text]) => {
    const name = key.slice(namespace.length + 1);
    if (key !== `${namespace}:${name}` || own.includes(name)) return [];
    const value = readSetting(name, text);
    return [[name, isSecretSetting(key) ? pulumi.secret(value) : value] as const];
  });
  const args = Object.fromEntries(settings);
  return namespace === pulumi.getProject() ? args : withNamespace(args, namespace);
}
