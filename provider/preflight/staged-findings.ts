import type { Node } from "../model/node";
import { type Finding, type Plan, nextBoot } from "../model/plan";
import type { Advisory, SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { listed } from "../model/text";
import { isAtLeastMinor, isInRange, type Version } from "../model/version";
import { cachedDocuments, documentReaderOf } from "../observe/configuration-reader";
import { activatesStaged } from "../plan/reboot-refusals";
import type { TalosApi } from "../ports";
import { matchAdvisories, withAllowedHazards } from "../releases/advisories";
import { conditionEvaluator, evidenceOf } from "../releases/conditions";
import { etcdSettings } from "../releases/etcd-versions";
import { minorNumber } from "../releases/matrix";
import { reachesKubernetesMinor } from "./facts";
import { refusedOf, settingsOf } from "./rules/refused-settings";
import { allowedHazards } from "../model/allow";

interface Input {
  readonly talos: TalosApi;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly matrix: SupportMatrix;
  readonly request: Pick<Request, "allow">;
}

const remedy = "Stage a corrected configuration with talosctl apply-config --mode=staged.";

/**
 * The known problems that a staged configuration would add to the active one. A setting that blocks the upgrade to a
 * version also breaks a node that runs that version already. Throws PortError.
 */
export async function stagedFindings(input: Input): Promise<readonly Finding[]> {
  const { snapshot, plan } = input;
  const changes = [...(plan.ungated?.changes ?? []), ...plan.changes];
  const nodes = snapshot.nodes.filter(
    ({ name, staged }) => staged && activatesStaged(name, changes),
  );
  const ofAdvisories = await Promise.all(nodes.map((node) => advisoryFindings(node, input)));
  return [...ofAdvisories.flat(), ...nodes.flatMap((node) => removedSettings(node, input))];
}

async function advisoryFindings(node: Node, input: Input): Promise<readonly Finding[]> {
  const { talos, plan, matrix, request } = input;
  const text = await talos.persistentConfiguration(node.address);
  if (text === undefined) return [];
  const extensions = node.extensions.map(({ name }) => name);
  const active = {
    name: node.name,
    role: node.role,
    talosVersion: node.talosVersion,
    extensions,
    documents: await cachedDocuments(talos, node.address),
  };
  const staged = { ...active, documents: documentReaderOf(talos)(text) };
  const findings: Finding[] = [];
  for (const advisory of withAllowedHazards(matrix.advisories, allowedHazards(request))) {
    const { code, when = {}, source } = advisory;
    const result = conditionEvaluator([staged])(when, staged);
    if (typeof result === "string" || conditionEvaluator([active])(when, active) !== "no") continue;
    const [match] = matchAdvisories([advisory], plan.hops, [staged]);
    if (match === undefined && !blocksBootedVersion(advisory, node, input)) continue;
    const fields = evidenceOf(result).map((evidence) => evidence.text);
    const where = fields.length === 0 ? "" : `: ${listed(fields, 10)}`;
    findings.push({
      code,
      severity: (match?.advisory ?? advisory).severity,
      node: node.name,
      message: `${(match?.advisory ?? advisory).message} This applies to the staged configuration${where}.`,
      remedy: `${remedy} See ${source} for details.`,
    });
  }
  return findings;
}

/** Kubernetes is left to `removedSettings`, because its advisories describe APIs that later minors move again. */
function blocksBootedVersion(
  { severity, component, to }: Advisory,
  node: Node,
  { snapshot, plan }: Input,
): boolean {
  const boot = nextBoot(node.name, plan.changes);
  const versions: Record<Advisory["component"], Version | undefined> = {
    talos: boot?.to ?? node.talosVersion,
    etcd: boot?.etcd?.to ?? etcdSettings(node, snapshot).running,
    kubernetes: undefined,
  };
  const version = versions[component];
  return severity === "blocker" && version !== undefined && isInRange(version, to);
}

function removedSettings(node: Node, { plan, matrix }: Input): readonly Finding[] {
  const minors = matrix.kubernetes.filter(
    (entry) =>
      isAtLeastMinor(node.kubeletVersion, minorNumber(entry)) ||
      reachesKubernetesMinor(plan, minorNumber(entry)),
  );
  const findRemoved = (configuration: Node["staged" | "configuration"]): readonly string[] =>
    settingsOf({ role: node.role, configuration }).flatMap((given) =>
      minors.flatMap((minor) => refusedOf(given, minor)),
    );
  const active = findRemoved(node.configuration);
  const added = findRemoved(node.staged).filter((setting) => !active.includes(setting));
  if (added.length === 0) return [];
  const message = `The staged configuration has settings that prevent Kubernetes components from starting: ${listed(added.toSorted())}.`;
  return [{ code: "setting-removed", severity: "blocker", node: node.name, message, remedy }];
}
