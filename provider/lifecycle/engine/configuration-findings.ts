import { fieldsOf, textIn } from "../../model/fields";
import { type Finding, lastKubernetes, type Planned } from "../../model/plan";
import { isOlder, parseVersion, type Version } from "../../model/version";

/** The stack that provisioned the cluster, and the versions in its outputs. */
export interface ClusterStack {
  readonly name: string;
  readonly talos: Version | undefined;
  readonly kubernetes: Version | undefined;
}

/** What the stack's program shows of who generates the machine configurations. */
interface ProgramFacts {
  /** A `ConfigurationOwner`. */
  readonly owner?: string | undefined;
  readonly clusterStack?: ClusterStack | undefined;
}

const code = "stored-configurations";
const page = "see docs/machine-configuration.md in the package.";

/** Reads what ClusterUpgrade has passed on. Undefined without `clusterStack`. */
export function readClusterStack(value: unknown): ClusterStack | undefined {
  const { stack, talosVersion, kubernetesVersion } = fieldsOf(value);
  const [talos, kubernetes] = [talosVersion, kubernetesVersion].map((each) =>
    parseVersion(textIn(each) ?? ""),
  );
  return typeof stack === "string" ? { name: stack, talos, kubernetes } : undefined;
}

/** Machine configurations name the Kubernetes images, and Talos accepts older ones (siderolabs/talos#11754). */
export function configurationFindings(
  planned: Planned,
  { owner, clusterStack }: ProgramFacts = {},
): readonly Finding[] {
  if (planned.kind === "refused" || owner === "follows") return [];
  const { hops } = planned.plan;
  const talos = hops.findLast(({ kind }) => kind === "talos")?.to;
  const version = lastKubernetes(hops.flatMap(({ changes }) => changes));
  if (clusterStack !== undefined) return clusterStackFindings(clusterStack, talos, version);
  if (version === undefined) return [];
  // A Pulumi program that provisions a cluster usually passes one version to all of its resources.
  if (owner === "same-program") {
    const message = `If this program generates machine configurations for Kubernetes ${version}, ConfigurationApply upgrades every node at once, before the backup. With an older version, its next apply reverts this upgrade.`;
    const remedy = `Generate them with runningVersions(): ${page}`;
    return [{ code, severity: "warning", message, remedy }];
  }
  const message = `Applying older machine configurations from Git or Terraform reverts Kubernetes ${version}.`;
  return [{ code, severity: "note", message, remedy: `Update them after the upgrade: ${page}` }];
}

/** Never advises to raise that stack's versions: Pulumi replaces every machine whose boot image or user data changes. */
function clusterStackFindings(
  declared: ClusterStack,
  talos: Version | undefined,
  kubernetes: Version | undefined,
): readonly Finding[] {
  const older = (product: string, own?: Version, target?: Version): readonly string[] =>
    own !== undefined && target !== undefined && isOlder(own, target) ? [`${product} ${own}`] : [];
  const ofKubernetes = older("Kubernetes", declared.kubernetes, kubernetes);
  const versions = [...older("Talos", declared.talos, talos), ...ofKubernetes].join(" and ");
  const remedy = `Do not raise its versions: if they select the boot image or the user data, Pulumi replaces every machine. Generate its machine configurations with runningVersions(): ${page}`;
  if (versions !== "") {
    const effect =
      ofKubernetes.length > 0
        ? "Its next update can revert the upgrade of Kubernetes."
        : "That changes no running node, but a machine that it adds starts with the older Talos.";
    const message = `The stack ${declared.name} declares ${versions}. ${effect}`;
    return [{ code, severity: "warning", message, remedy }];
  }
  if (kubernetes === undefined || declared.kubernetes !== undefined) return [];
  const message = `If the stack ${declared.name} applies machine configurations with an older version, its next update reverts Kubernetes ${kubernetes}.`;
  return [{ code, severity: "note", message, remedy }];
}
