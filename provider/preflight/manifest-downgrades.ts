import { configMergeCommand, configSetCommand } from "../errors/commands";
import { joinMessages, type Message, msg, uniqueMessages } from "../errors/message";
import { shellQuote } from "../errors/shell-quote";
import type { Finding } from "../model/plan";
import { groupBy, listed, nameOf } from "../model/text";
import type { ObjectReference } from "../ports/inspection";
import { type Facts, kubernetesMoves, nodeMoves } from "./facts";
import { hasVersions, type VersionChange } from "./version-changes";
import { prunes } from "./manifest-sync";
import { machineConfigCommand } from "../model/lossy-talosctl";
import { isKubeProxy } from "../model/changes/kubernetes-change";
import { offerToAllow, allowEntries, allows } from "../model/allow";
import { splitEntry } from "../errors/allow-entries";

/** A version that `upgrade-k8s` would change in one of the bootstrap manifests' objects. */
export interface ManifestChange extends VersionChange {
  readonly object: ObjectReference;
  /** Talos was the last to write the live field. */
  readonly isFromTalos: boolean;
}

/** How a failed read of all bootstrap manifests is listed in `Facts.unread`. */
export const allManifests = "Talos' manifests";

/** `DaemonSet kube-system/cilium`. */
export function describeObject(object: ObjectReference): string {
  return `${object.kind} ${nameOf(object)}`;
}

const hazard = "downgrade-manifests";

/** Its image is set to the target version of Kubernetes before the manifests are applied. */
const kubeProxy = "DaemonSet kube-system/kube-proxy";

/** How to stop Talos from shipping one of its own add-ons. */
interface BuiltIn {
  /** Of its objects. */
  readonly names: readonly string[];
  readonly patch: object;
  /** Where this document of Talos 1.14 exists, it conflicts with the patch (pkg/machinery/config/types/k8s). */
  readonly document: string;
  readonly edit: string;
}

const builtIn: ReadonlyMap<string, BuiltIn> = new Map([
  [
    "Deployment kube-system/coredns",
    {
      names: ["coredns", "system:coredns", "kube-dns"],
      patch: { cluster: { coreDNS: { disabled: true } } },
      document: "KubeCoreDNSConfig",
      edit: "set enabled: false in",
    },
  ],
  [
    "DaemonSet kube-system/kube-flannel",
    {
      names: ["flannel", "kube-flannel", "kube-flannel-cfg"],
      patch: { cluster: { network: { cni: { name: "none" } } } },
      document: "KubeFlannelCNIConfig",
      edit: "remove",
    },
  ],
]);

/** An unmodified built-in add-on follows the Talos version in either direction, so it does not count. */
export function isDowngrade({ object, order, isFromTalos }: ManifestChange): boolean {
  const name = describeObject(object);
  return order === "older" && name !== kubeProxy && !(isFromTalos && builtIn.has(name));
}

/**
 * `upgrade-k8s` ends by applying every bootstrap manifest, whatever Flux, Argo CD or Helm have installed since
 * (siderolabs/talos pkg/cluster/kubernetes/talos_managed.go, PerformManifestsSync).
 */
export function manifestDowngrades(
  facts: Facts,
  changes: readonly ManifestChange[],
): readonly Finding[] {
  const older = changes.filter(isDowngrade);
  const unordered = changes.filter(
    ({ object, order, isFromTalos }) =>
      order === "unknown" && !isFromTalos && describeObject(object) !== kubeProxy,
  );
  return [
    ...(older.length === 0 ? [] : [downgradeFinding(facts, older)]),
    ...(unordered.length === 0 ? [] : [unorderedFinding(facts, unordered)]),
    ...unverified(facts),
  ];
}

function downgradeFinding(facts: Facts, changes: readonly ManifestChange[]): Finding {
  // The failed update may have applied the newer manifest. An older CRD can still drop stored fields.
  const isReverted = ({ object, isFromTalos }: ManifestChange): boolean =>
    facts.damage !== undefined && isFromTalos && object.kind !== "CustomResourceDefinition";
  const isAllowed = allows(facts.request, hazard) || changes.every(isReverted);
  const override = isAllowed ? [] : [offerToAllow(facts.request, [hazard])];
  return {
    code: "manifest-downgrade",
    severity: isAllowed ? "warning" : "blocker",
    message: `talosctl upgrade-k8s applies the bootstrap manifests again, which would downgrade ${describeChanges(changes)}.`,
    remedy: joinMessages(
      [...remedies(facts, changes), ...talosFirst(facts, changes), ...override],
      " ",
    ),
  };
}

function unorderedFinding(facts: Facts, changes: readonly ManifestChange[]): Finding {
  return {
    code: "manifest-version-changed",
    severity: "warning",
    message: `talosctl upgrade-k8s applies the bootstrap manifests again, which may be a downgrade of ${describeChanges(changes)}.`,
    remedy: joinMessages(["Check which version is newer.", ...remedies(facts, changes)], " "),
  };
}

function describeChanges(changes: readonly ManifestChange[]): string {
  return [...groupBy(changes, ({ object }) => describeObject(object))]
    .map(
      ([object, ofObject]) =>
        `${[...new Set(ofObject.map(({ text }) => text))].join(", ")} in ${object}`,
    )
    .join("; ");
}

/** How to keep an object as it is, with the settings that Talos has for it. */
export function keepObjectAdvice(facts: Facts, object: ObjectReference): Message {
  return joinMessages(remedies(facts, [{ object }]), " ");
}

/** The built-in add-on that ships an object of any kind. */
function addOnOf({ namespace, name }: ObjectReference): BuiltIn | undefined {
  if (namespace !== "kube-system" && namespace !== "") return undefined;
  return [...builtIn.values()].find(({ names }) => names.includes(name));
}

/** Whether the object belongs to kube-proxy, CoreDNS or Flannel as Talos ships them. */
export function isBuiltIn(object: ObjectReference): boolean {
  return isKubeProxy(object) || addOnOf(object) !== undefined;
}

function remedies(
  facts: Facts,
  changes: readonly Pick<ManifestChange, "object">[],
): readonly Message[] {
  const nodes = facts.snapshot.nodes.filter(({ role }) => role === "controlplane");
  const versions = nodes.map(({ talosVersion }) => talosVersion);
  const target = `-n ${nodes.map(({ address }) => address).join(",")}`;
  const edit = machineConfigCommand("edit", versions, target);
  const documents = new Set(nodes.flatMap(({ configuration }) => configuration?.documentKinds));
  const sources = [
    ...["KubeInlineManifestConfig", "KubeExternalManifestConfig"].filter((kind) =>
      documents.has(kind),
    ),
    "cluster.inlineManifests, cluster.extraManifests or cluster.network.cni",
  ].join(", ");
  const advice = changes.map(({ object }) => {
    if (describeObject(object) === kubeProxy)
      return msg`Set kube-proxy's image and arguments in the machine configuration, or disable it there and manage it yourself: ${edit}.`;
    const addOn = addOnOf(object);
    if (addOn === undefined) {
      return msg`Update the manifest to the live version, or remove it, in ${sources} of every control-plane node: ${edit}.`;
    }
    const how = documents.has(addOn.document)
      ? msg`. In the editor, ${addOn.edit} the ${addOn.document} document: ${edit}`
      : msg`: ${machineConfigCommand("patch", versions, `${target} -p ${shellQuote(JSON.stringify(addOn.patch))}`)}`;
    return msg`To leave ${object.name} as it is, stop Talos from managing it${how}.`;
  });
  return [...uniqueMessages(advice), pruningAdvice(facts)];
}

/** The objects of a removed manifest are still in Talos' inventory, which makes them candidates for pruning. */
function pruningAdvice(facts: Facts): Message {
  if (!prunes(facts)) {
    return "The objects of a removed manifest keep running, unless you allow prune-manifests or run upgrade-k8s of talosctl 1.13 or later yourself without --manifests-no-prune.";
  }
  const entries = allowEntries(facts.request);
  const pruning = entries.filter((entry) => splitEntry(entry).name === "prune-manifests");
  const command = configMergeCommand("allow", entries, pruning);
  return msg`With prune-manifests the objects of a removed manifest are deleted, so turn that off first: ${command}.`;
}

/** Only the running Talos can be queried for its manifests, and the next release may ship newer add-ons. */
function talosFirst({ plan }: Facts, changes: readonly ManifestChange[]): readonly Message[] {
  const [node] = nodeMoves(plan);
  const [kubernetes] = kubernetesMoves(plan);
  if (node === undefined || kubernetes === undefined) return [];
  if (plan.changes.indexOf(kubernetes) < plan.changes.indexOf(node)) return [];
  if (!changes.some(({ object }) => builtIn.has(describeObject(object)))) return [];
  return [
    msg`Talos ${node.to} is installed first and may ship a newer version. To compare with that one, upgrade Talos alone and Kubernetes afterwards: ${configSetCommand("upgradeType", "os")}.`,
  ];
}

/** Fails closed: what could not be read may hide a downgrade. */
function unverified({ manifests = [], unread, request }: Facts): readonly Finding[] {
  const versioned = manifests
    .filter(({ manifest }) => hasVersions(manifest.object))
    .map(({ manifest }) => describeObject(manifest))
    .filter((name) => name !== kubeProxy);
  const failed = unread.filter(({ what }) => what === allManifests || versioned.includes(what));
  const [first] = failed;
  if (first === undefined || allows(request, hazard)) return [];
  const retry =
    first.kind === "not-permitted"
      ? "Use a talosconfig and kubeconfig with permission to read them."
      : "Run the preview again.";
  return [
    {
      code: "manifest-unverified",
      severity: "blocker",
      message: `Cannot rule out that talosctl upgrade-k8s downgrades an add-on, because ${listed(failed.map(({ what }) => what).toSorted())} could not be read: ${first.reason}.`,
      remedy: msg`${retry} ${offerToAllow(request, [hazard])}`,
    },
  ];
}
