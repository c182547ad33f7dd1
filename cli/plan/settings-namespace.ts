import type { StoredCluster } from "../../provider/gate/stack-state";
import { argumentTraits } from "../../provider/inputs/argument-traits";
import { type Fields, fieldsOf } from "../../provider/model/fields";
import { groupBy } from "../../provider/model/text";
import { readSettingsUse, textsIn } from "../../provider/settings/settings-use";
import type { StackFiles } from "../../provider/settings/stack-files";
import { latestInputs } from "./program-arguments";
import { accessSettings } from "./stack-file";

/** The namespace that the manual gives to every program except the template. */
const conventional = "upgrade";

/**
 * The namespace from which a stack's program takes its arguments: that of the last update, or else the one that its
 * settings suggest. If it is undefined, the namespace with the versions applies.
 */
export function findNamespace(
  { own, inherited }: Pick<StackFiles, "own" | "inherited">,
  clusters: readonly StoredCluster[] = [],
): string | undefined {
  const [cluster] = clusters.length === 1 ? clusters : [];
  const stored = cluster && storedNamespace(latestInputs(cluster));
  if (stored !== undefined) return stored;
  const keys = Object.keys({ ...inherited, ...own });
  const having = (names: readonly string[]): readonly string[] => [
    ...new Set(keys.filter((key) => names.includes(nameOf(key))).map(namespaceOf)),
  ];
  if (having([...Object.keys(argumentTraits), ...accessSettings]).includes(conventional))
    return conventional;
  const withAccess = having(accessSettings);
  const hasVersions = having(["talosVersion", "kubernetesVersion"]).length > 0;
  return !hasVersions && withAccess.length === 1 ? withAccess[0] : undefined;
}

/** Without `stackSettings`, it is the namespace from which most arguments came. */
function storedNamespace(inputs: Fields): string | undefined {
  const [named] = readSettingsUse(inputs["__settingsUse"])?.namespaces ?? [];
  if (named !== undefined) return named;
  const keys = Object.values(fieldsOf(inputs["__origins"])).flatMap(textsIn);
  const [first, second] = [...groupBy(keys, namespaceOf)].sort(
    ([, left], [, right]) => right.length - left.length,
  );
  return first?.[1].length === second?.[1].length ? undefined : first?.[0];
}

function namespaceOf(key: string): string {
  return key.replace(/:.*/, "");
}

function nameOf(key: string): string {
  return key.replace(/^.*:/, "");
}
