import * as pulumi from "@pulumi/pulumi";
import { ClusterUpgrade, type ClusterUpgradeArgs } from "../components/cluster-upgrade";
import {
  programError,
  runningVersions,
  type RunningVersionsArgs,
  stackSettings,
} from "../provider";
import { assertInstalledIn } from "./installation";
import schema from "./schema.json";

/** The inputs of the plugin's ClusterUpgrade. */
export interface PluginUpgradeArgs extends ClusterUpgradeArgs {
  /**
   * Take the stack's settings in this namespace as arguments, such as `upgrade:talosVersion` for `upgrade`. Arguments
   * that the program sets take precedence. Default: no settings are read.
   */
  settingsNamespace?: string;
}

const upgradeType = "talos-upgrade:index:ClusterUpgrade";
const runningVersionsType = "talos-upgrade:index:RunningVersions";

/** Pulumi resolves a program's aliases and transforms with the schema's type, so the component must have that type. */
class PluginUpgrade extends ClusterUpgrade {
  static override readonly componentType = upgradeType;
}

/** Creates one of the schema's components, as the engine requests it for a program in another language. */
export async function construct(
  name: string,
  type: string,
  inputs: pulumi.Inputs,
  options: pulumi.ComponentResourceOptions,
): Promise<pulumi.provider.ConstructResult> {
  const given = withoutUnset(inputs);
  if (type === upgradeType) return constructUpgrade(name, given, options);
  if (type === runningVersionsType)
    return constructRunningVersions(name, given as RunningVersionsArgs, options);
  throw programError(
    `The plugin talos-upgrade has no resource ${type}. It has ${Object.keys(schema.resources).join(" and ")}.`,
  );
}

function constructUpgrade(
  name: string,
  { settingsNamespace: namespace, ...args }: PluginUpgradeArgs,
  options: pulumi.ComponentResourceOptions,
): pulumi.provider.ConstructResult {
  assertInstalledIn(process.cwd());
  if (namespace !== undefined && typeof namespace !== "string")
    throw programError(
      `ClusterUpgrade "${name}": settingsNamespace must be a plain string, not an output or a secret.`,
    );
  const settings = namespace === undefined ? {} : stackSettings({ namespace });
  // A stack keeps its state when its program is ported from TypeScript.
  const aliases = [{ type: ClusterUpgrade.componentType }];
  const upgrade = new PluginUpgrade(
    name,
    { ...settings, ...args },
    pulumi.mergeOptions(options, { aliases }),
  );
  const state = outputNames(upgradeType).map((output) => [output, upgrade[output]] as const);
  return { urn: upgrade.urn, state: Object.fromEntries(state) };
}

function constructRunningVersions(
  name: string,
  args: RunningVersionsArgs,
  options: pulumi.ComponentResourceOptions,
): pulumi.provider.ConstructResult {
  const running = runningVersions(args);
  const { urn } = new pulumi.ComponentResource(runningVersionsType, name, {}, options);
  const state = outputNames(runningVersionsType).map(
    (output) => [output, running.apply((versions) => versions[output])] as const,
  );
  return { urn, state: Object.fromEntries(state) };
}

type Resources = typeof schema.resources;

function outputNames<Type extends keyof Resources>(type: Type) {
  return Object.keys(schema.resources[type].properties) as (keyof Resources[Type]["properties"])[];
}

/** Some SDKs send null for an argument that is not set. It must not hide the stack's setting. */
function withoutUnset(inputs: pulumi.Inputs): object {
  const entries = Object.entries<unknown>(inputs);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined && value !== null));
}
