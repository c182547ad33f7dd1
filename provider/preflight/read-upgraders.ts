import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import type { LabelSelector } from "../model/kubernetes-objects";
import type { PreflightPorts, Upgraders, UpgradePlan } from "./facts";
import type { Attempts } from "./attempts";

/** Reads the custom resources through which other tools may upgrade this cluster, if their CRDs exist. */
export async function readUpgraders(
  kubernetes: Pick<PreflightPorts["kubernetes"], "objects">,
  { customResources, attempt }: { customResources: readonly string[]; attempt: Attempts },
): Promise<Upgraders> {
  const read = async (
    apiVersion: string,
    kind: string,
    ...finds: string[]
  ): Promise<readonly Fields[] | undefined> => {
    const name = `${kind.toLowerCase()}s.${apiVersion.split("/")[0] ?? ""}`;
    if (!customResources.includes(name)) return [];
    const selection = { apiVersion, kind, namespace: undefined };
    return attempt({ what: `the ${name}`, finds, read: () => kubernetes.objects(selection) });
  };
  const [plans = [], accounts = [], ...tuppr] = await Promise.all([
    read("upgrade.cattle.io/v1", "Plan", "managed-by-upgrade-plan"),
    read("talos.dev/v1alpha1", "ServiceAccount"),
    read("tuppr.home-operations.com/v1alpha1", "TalosUpgrade"),
    read("tuppr.home-operations.com/v1alpha1", "KubernetesUpgrade"),
  ]);
  return {
    plans: plans.filter(upgradesTalos).map(toUpgradePlan),
    adminAccounts: accounts.filter(isAdmin).map(identify),
    isTupprSuspended:
      tuppr.flat().length > 0 && tuppr.every((objects) => objects?.every(isSuspended)),
  };
}

function identify({ metadata }: Fields): { namespace: string; name: string } {
  const { namespace, name } = fieldsOf(metadata);
  return { namespace: textIn(namespace) ?? "", name: textIn(name) ?? "" };
}

/** A Plan runs any container. It counts if that runs an upgrade with talosctl, or is tnu, the Talos node updater. */
function upgradesTalos({ spec }: Fields): boolean {
  const { image, command, args } = fieldsOf(fieldsOf(spec)["upgrade"]);
  const text = JSON.stringify([image, command, args]);
  return /\/tnu[:@"]/.test(text) || (text.includes("talos") && text.includes("upgrade"));
}

function toUpgradePlan(plan: Fields): UpgradePlan {
  const { nodeSelector } = fieldsOf(plan["spec"]);
  return {
    ...identify(plan),
    selector: nodeSelector instanceof Object ? withoutVersions(fieldsOf(nodeSelector)) : undefined,
    hash: textIn(fieldsOf(plan["status"])["latestHash"]),
  };
}

/** A requirement on a version label says nothing about the nodes after their upgrade. */
function withoutVersions({ matchLabels, matchExpressions }: Fields): LabelSelector {
  const labels = Object.entries(fieldsOf(matchLabels)).map(([key, value]) => ({
    key,
    operator: "In",
    values: [String(value)],
  }));
  const expressions = listOf(matchExpressions).map(({ key, operator, values }) => ({
    key: String(key),
    operator: String(operator),
    values: Array.isArray(values) ? values.map(String) : [],
  }));
  return {
    matchExpressions: [...labels, ...expressions].filter(
      ({ values }) => !values.some((value) => /^v?1\.\d+\.\d+/.test(value)),
    ),
  };
}

/** Upgrades and configuration changes need os:admin. */
function isAdmin({ spec }: Fields): boolean {
  const { roles } = fieldsOf(spec);
  return Array.isArray(roles) && roles.includes("os:admin");
}

/** The annotation that tuppr's README documents for manual upgrades. */
function isSuspended({ metadata }: Fields): boolean {
  const annotations = fieldsOf(fieldsOf(metadata)["annotations"]);
  return textIn(annotations["tuppr.home-operations.com/suspend"]) !== undefined;
}
