import type { StoredCluster } from "../../provider/gate/stack-state";
import { argumentTraits } from "../../provider/inputs/argument-traits";
import { type Fields, fieldsOf, isFields } from "../../provider/model/fields";
import { parseStructure } from "../../provider/settings/stack-files";
import { isCiphertext } from "./read-clusters";
import { accessSettings, type StackSetting } from "./stack-file";

/** A stack as it is now, which may differ from its last update. */
export interface CurrentSettings {
  readonly namespace: string;
  /** Those that the program may pass on as arguments. */
  readonly settings: ReadonlyMap<string, StackSetting>;
}

interface ProgramArguments {
  /** The arguments that the program sets, so that their values must come from the state. */
  readonly names: readonly string[];
  /** Either the program sets these, or their settings have been removed. */
  readonly uncertain: readonly string[];
}

/** The inputs of the last update that reached the resource. */
export function latestInputs(cluster: StoredCluster): Fields {
  const { inputs, outputs, pendingInputs, hasErrors, history } = cluster;
  if (pendingInputs !== undefined) return pendingInputs;
  // After a failure, Pulumi keeps the old inputs, and only the outputs repeat the new ones.
  const hasFailed = hasErrors || history?.lastRun?.result === "failed";
  const { requested } = outputs;
  if (!hasFailed || requested === undefined) return inputs;
  // These arguments share their names with outputs.
  const shadowed = ["talosVersion", "kubernetesVersion", "nodes"].map((name): [string, unknown] => [
    name,
    isCiphertext(requested) ? requested : fieldsOf(requested)[name],
  ]);
  return { ...outputs, ...Object.fromEntries(shadowed) };
}

/** Decides which of the stored inputs take precedence over the settings. They may still be encrypted. */
export function findProgramArguments(inputs: Fields, current: CurrentSettings): ProgramArguments {
  const stored = Object.keys(argumentTraits)
    .filter((name) => (inputs[name] ?? undefined) !== undefined)
    .filter((name) => !(isFromClusterStack(name, inputs) && hasAccess(current)));
  const origins = inputs["__origins"];
  if (isFields(origins))
    return {
      names: stored.filter((name) => isSetByProgram(name, origins, current)),
      uncertain: [],
    };
  const names = stored.filter((name) => isNeededFromLegacyState(name, inputs[name], current));
  const uncertain = stored
    .filter((name) => !names.includes(name) && !current.settings.has(name))
    // The encrypted output `requested` does not show which arguments it has.
    .filter((name) => inputs[name] !== inputs["requested"]);
  return { names, uncertain };
}

/** Whether ClusterUpgrade took the credential from the outputs of `clusterStack`. */
export function isFromClusterStack(name: string, inputs: Fields): boolean {
  const source = fieldsOf(inputs["__credentialSources"])[name];
  return fieldsOf(source)["kind"] === "stack";
}

function isSetByProgram(name: string, origins: Fields, { namespace }: CurrentSettings): boolean {
  // `check` replaces profileSchematic with the ID, and adds the versions of a profile, which is read again.
  const origin = name === "schematicId" && !(name in origins) ? "profileSchematic" : name;
  const keys = origins[origin];
  return Array.isArray(keys) && !keys.includes(`${namespace}:${origin}`);
}

/** Releases before 0.6.0 stored no origins. Their state supplies what selects the cluster and protects its backups. */
function isNeededFromLegacyState(name: string, value: unknown, current: CurrentSettings): boolean {
  const { settings } = current;
  const setting = settings.get(name);
  if (name === "backup" && setting?.kind === "plain") {
    const mayBeEncrypted = hasEncryption(value) || isCiphertext(value);
    return mayBeEncrypted && !hasEncryption(parseStructure(setting.value));
  }
  if (setting !== undefined) return false;
  if (isVersion(name)) return !settings.has("profile");
  if (/^(?:talosconfig|kubeconfig)/.test(name)) return !hasAccess(current);
  return ["context", "backup", "lease", "upgradeType"].includes(name);
}

function hasAccess({ settings }: CurrentSettings): boolean {
  return accessSettings.some((name) => settings.has(name));
}

function hasEncryption(backup: unknown): boolean {
  return "encryption" in fieldsOf(backup);
}

function isVersion(name: string): boolean {
  return name === "talosVersion" || name === "kubernetesVersion";
}
