import { type Fields, fieldsOf, isFields } from "../../model/fields";
import type { Finding } from "../../model/plan";
import { counted, listed, nameOf } from "../../model/text";
import { parseImageReference } from "../../model/images";
import type { Facts, ManifestPair } from "../facts";
import { versionChanges } from "../version-changes";
import { isDowngrade, type ManifestChange, manifestDowngrades } from "../manifest-downgrades";

/**
 * Objects of Talos that were changed: `upgrade-k8s` overwrites them by force (go-kubernetes v0.2.41
 * kubernetes/manifests/sync.go, kubernetes/ssa/apply.go). Only fields that Talos sets are compared, without
 * those that an older Talos wrote last: the upgrade is to renew them.
 */
export function changedObjects(facts: Facts): readonly Finding[] {
  const { manifests = [] } = facts;
  const overwritten = manifests.flatMap((pair) => {
    if (pair.refusal !== undefined) return [refusedFinding(pair, pair.refusal)];
    const paths = changedPaths(pair);
    return paths.length === 0 ? [] : [findingOf(pair, paths)];
  });
  return [...manifestDowngrades(facts, manifests.flatMap(changedVersions)), ...overwritten];
}

function changedVersions({ manifest, live }: ManifestPair): readonly ManifestChange[] {
  if (live === undefined) return [];
  return versionChanges(manifest.object, live).map((change) => ({
    ...change,
    object: manifest,
    isFromTalos: wasWrittenByTalos(live, change.path),
  }));
}

function changedPaths({ manifest, live }: ManifestPair): readonly FieldPath[] {
  if (live === undefined) return [];
  return differencesOf(manifest.object, live).filter((path) => !wasWrittenByTalos(live, path));
}

function findingOf({ manifest }: ManifestPair, paths: readonly FieldPath[]): Finding {
  const object = `${manifest.kind} ${nameOf(manifest)}`;
  const fields = listed(
    paths
      .toSorted((a, b) => rankOf(a) - rankOf(b) || (a.join(".") < b.join(".") ? -1 : 1))
      .map((path) => path.join(".")),
  );
  return {
    code: "manifest-overwritten",
    severity: "warning",
    node: undefined,
    message: `${object} differs from what Talos sets. upgrade-k8s resets ${counted(paths.length, "field")}: ${fields}.`,
    remedy: "Move the change into the machine configuration, or repeat it after the upgrade.",
  };
}

/** Only the first few fields are shown: versions, then behaviour, then labels and annotations. */
function rankOf(path: FieldPath): number {
  if (path.includes("metadata")) return 2;
  return /^(?:image|version|tag)$/.test(path.at(-1) ?? "") ? 0 : 1;
}

/**
 * What comes behind such an object is not written either, and from 1.13 on nothing at all is (go-kubernetes
 * v0.2.36 kubernetes/ssa/apply.go; siderolabs/talos#12618): kube-proxy would stay old.
 */
function refusedFinding(pair: ManifestPair, refusal: string): Finding {
  const { manifest } = pair;
  const { kind, name, namespace } = manifest;
  const place = namespace === "" ? "" : ` -n ${namespace}`;
  // Recreating the object would install the older version.
  const recreate = changedVersions(pair).some(isDowngrade)
    ? ""
    : ` Or, if nothing is lost with the object, type: kubectl delete ${kind.toLowerCase()} ${name}${place}, and upgrade-k8s creates it again.`;
  return {
    code: "manifest-refused",
    severity: "blocker",
    node: undefined,
    message: `Kubernetes will not let upgrade-k8s write ${kind} ${nameOf(manifest)} as Talos has it, so the upgrade could not finish: ${refusal.replace(/\.$/, "")}.`,
    remedy:
      name === "kube-dns"
        ? "Set cluster.coreDNS.disabled: true in the machine configuration of every control-plane node. CoreDNS keeps running as it is, and from then on you upgrade it yourself."
        : `Update the machine configuration to match the live object.${recreate}`,
  };
}

/**
 * Field managers that are Talos: server-side apply names itself `talos` (v1.13.0 pkg/machinery/constants/constants.go,
 * KubernetesFieldManagerName); before, client-go named the program, machined or talosctl (client-go rest/config.go,
 * DefaultKubernetesUserAgent).
 */
const talosManagers = ["talos", "talosctl", "machined", "init"];

/**
 * Whether Talos itself wrote a field last (Kubernetes, Server-Side Apply: metadata.managedFields). False
 * where the object does not tell who wrote it; a field that is not there has no owner and counts as one that
 * a newer Talos brings.
 */
export function wasWrittenByTalos(live: Fields, path: FieldPath): boolean {
  const entries = entriesOf(live);
  if (entries.length === 0) return false;
  const owners = entries.filter(({ fieldsV1 }) => owns(fieldsV1, path));
  return owners.every(({ manager }) => isTalos(manager));
}

function isTalos(manager: unknown): boolean {
  return typeof manager === "string" && talosManagers.includes(manager);
}

function entriesOf(live: Fields): Fields[] {
  const managed = fieldsOf(live.metadata).managedFields;
  return Array.isArray(managed) ? managed.filter(isFields) : [];
}

/** A set of fields that ends before the path does owns all below. */
function owns(fields: unknown, path: FieldPath): boolean {
  const [name, ...rest] = path;
  if (!isFields(fields)) return false;
  if (name === undefined) return true;
  const below = Object.keys(fields).filter((key) => key !== ".");
  const key = below.find((each) => each === `f:${name}` || isEntryNamed(each, name));
  if (key === undefined) return false;
  const inner = fieldsOf(fields[key]);
  return Object.keys(inner).length === 0 || owns(inner, rest);
}

/** `k:{"name":"coredns"}`. */
function isEntryNamed(key: string, name: string): boolean {
  return key.startsWith("k:") && key.includes(`"name":${JSON.stringify(name)}`);
}

/** An image of tuppr's controller (home-operations/tuppr charts/tuppr/README.md). */
const tupprImage = /(?:^|\/)tuppr(?:[:@]|$)/;

/**
 * Another tool that upgrades this cluster would undo or double our work. A blocker where it is sure to act:
 * Omni has its link in the machine configuration or its labels on Nodes, Cluster API its annotations on
 * Nodes, tuppr a pod of its controller. Only tuppr's definitions, without a controller, are a warning, and
 * only Cluster API's, without a Node of ours, a note: such a cluster manages others.
 */
export function otherManagers(facts: Facts): readonly Finding[] {
  return [...omni(facts), ...tuppr(facts), ...clusterApi(facts)];
}

/** v1.13.0 pkg/machinery/config/types/siderolink: Omni reaches its machines by SideroLink. */
function omni(facts: Facts): Finding[] {
  const linked = facts.snapshot.nodes
    .filter(({ configuration }) => configuration?.documentKinds.includes("SideroLinkConfig"))
    .map(({ name }) => name);
  const count = new Set([...linked, ...nodesMarked(facts, "omni.sidero.dev/")]).size;
  if (count === 0) return [];
  return [
    {
      code: "managed-by-omni",
      severity: "blocker",
      node: undefined,
      message: `Omni upgrades ${counted(count, "node")} of this cluster itself.`,
      remedy: "Upgrade this cluster in Omni, or take its machines out of Omni first.",
    },
  ];
}

function tuppr({ customResources, pods }: Facts): Finding[] {
  const hasDefinitions = customResources?.some((name) =>
    name.endsWith("tuppr.home-operations.com"),
  );
  if (hasDefinitions !== true) return [];
  const isRunning = pods?.some(({ images }) => images.some((image) => tupprImage.test(image)));
  if (isRunning === true) {
    return [
      {
        code: "managed-by-tuppr",
        severity: "blocker",
        node: undefined,
        message: "tuppr runs in this cluster and upgrades it too.",
        remedy:
          "Scale its controller to 0, or remove it with its TalosUpgrade and KubernetesUpgrade.",
      },
    ];
  }
  return [
    {
      code: "managed-by-tuppr",
      severity: "warning",
      node: undefined,
      message: "This cluster has tuppr's resource definitions, but no running controller of it.",
      remedy: "Do not start tuppr during the upgrade, or remove its definitions.",
    },
  ];
}

/** cluster-api v1.7.1 api/v1beta1/common_types.go: annotations of a Node that belongs to a Machine. */
function clusterApi(facts: Facts): Finding[] {
  const nodes = nodesMarked(facts, "cluster.x-k8s.io/");
  if (nodes.length > 0) {
    return [
      {
        code: "managed-by-cluster-api",
        severity: "blocker",
        node: undefined,
        message: `Cluster API owns ${counted(nodes.length, "node")} of this cluster and would replace them after a change.`,
        remedy:
          "Change the versions in its TalosControlPlane and MachineDeployment objects instead.",
      },
    ];
  }
  if (facts.customResources?.includes("clusters.cluster.x-k8s.io") !== true) return [];
  return [
    {
      code: "manages-other-clusters",
      severity: "note",
      node: undefined,
      message: "Cluster API runs in this cluster but does not own its nodes.",
      remedy: "Expect it to pause its work on other clusters during this upgrade.",
    },
  ];
}

/** Names of the Nodes that carry a label or an annotation with this prefix. */
function nodesMarked({ capacities }: Facts, prefix: string): string[] {
  const isMarked = (keys: Readonly<Record<string, string>>): boolean =>
    Object.keys(keys).some((key) => key.startsWith(prefix));
  return (capacities ?? [])
    .filter(({ labels, annotations }) => isMarked(labels) || isMarked(annotations))
    .map(({ node }) => node);
}

/** Names of fields from the outside in; an entry of a list is told by its name where it has one. */
type FieldPath = readonly string[];

/** What the API server keeps by itself, or what would be secret. */
const skippedFields = ["apiVersion", "kind", "status"];
const comparedMetadata = ["labels", "annotations"];

/**
 * The fields that a manifest sets and that are otherwise in the live object. What only the live object has is
 * not looked at, nor are empty values, which the API server drops, nor the data of a Secret, nor the version
 * of kube-proxy, which is a version like any other.
 */
export function differencesOf(manifest: Fields, live: Fields): readonly FieldPath[] {
  const isSecret = manifest.kind === "Secret";
  return Object.keys(manifest)
    .filter((key) => !skippedFields.includes(key))
    .filter((key) => !(isSecret && /^(?:data|stringData)$/.test(key)))
    .flatMap((key) => {
      if (key !== "metadata") return differences(manifest[key], live[key], [key]);
      const metadata = fieldsOf(manifest.metadata);
      const liveMetadata = fieldsOf(live.metadata);
      return comparedMetadata.flatMap((name) =>
        differences(metadata[name], liveMetadata[name], [key, name]),
      );
    });
}

function differences(wanted: unknown, live: unknown, path: FieldPath): readonly FieldPath[] {
  if (isEmpty(wanted)) return isEmpty(live) || !isScalar(wanted) ? [] : [path];
  if (Array.isArray(wanted)) return listDifferences(wanted, Array.isArray(live) ? live : [], path);
  if (isFields(wanted)) {
    const liveFields = fieldsOf(live);
    return Object.keys(wanted).flatMap((key) =>
      differences(wanted[key], liveFields[key], [...path, key]),
    );
  }
  return isSame(wanted, live, path) ? [] : [path];
}

function listDifferences(
  wanted: readonly unknown[],
  live: readonly unknown[],
  path: FieldPath,
): readonly FieldPath[] {
  const names = wanted.map(nameIn);
  if (names.every((name) => name !== undefined)) {
    return wanted.flatMap((entry, index) => {
      const name = names[index] ?? "";
      return differences(
        entry,
        live.find((other) => nameIn(other) === name),
        [...path, name],
      );
    });
  }
  if (wanted.length !== live.length) return [path];
  const differs = wanted.some(
    (entry, index) => differences(entry, live[index], [...path, String(index)]).length > 0,
  );
  return differs ? [path] : [];
}

function isSame(wanted: unknown, live: unknown, path: FieldPath): boolean {
  if (wanted === live) return true;
  if (!isScalar(wanted) || !isScalar(live)) return false;
  if (String(wanted) === String(live)) return true;
  if (path.includes("requests") || path.includes("limits")) return isSameQuantity(wanted, live);
  return path.at(-1) === "image" && isSameKubeProxy(String(wanted), String(live));
}

function isSameKubeProxy(wanted: string, live: string): boolean {
  const [left, right] = [parseImageReference(wanted), parseImageReference(live)];
  return (
    left?.repository.endsWith("kube-proxy") === true &&
    left.registry === right?.registry &&
    left.repository === right?.repository
  );
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === "" || value === 0 || value === false) {
    return true;
  }
  return Array.isArray(value) ? value.length === 0 : isFields(value) && isEmptyFields(value);
}

function isEmptyFields(value: Fields): boolean {
  return Object.keys(value).length === 0;
}

function isScalar(value: unknown): value is string | number | boolean {
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean";
}

function nameIn(value: unknown): string | undefined {
  const name = fieldsOf(value).name;
  return typeof name === "string" ? name : undefined;
}

/** Kubernetes, "Quantity": suffixes of amounts. */
const factors: Readonly<Record<string, number>> = {
  "": 1,
  m: 1e-3,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
};

/** Whether two quantities are the same amount: `1000m` and `1`. The API server rewrites them in its own way. */
export function isSameQuantity(
  left: string | number | boolean,
  right: string | number | boolean,
): boolean {
  const amount = amountOf(String(left));
  return amount !== undefined && amount === amountOf(String(right));
}

/** In thousandths, so that parts of one compare exactly. */
function amountOf(text: string): number | undefined {
  const [, number, suffix = ""] = /^(\d+(?:\.\d+)?)([A-Za-z]*)$/.exec(text) ?? [];
  const factor = factors[suffix];
  return number === undefined || factor === undefined
    ? undefined
    : Math.round(Number(number) * factor * 1_000);
}
