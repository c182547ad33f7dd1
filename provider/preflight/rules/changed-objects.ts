import { clusterCommand } from "../../errors/shell-commands";
import { fieldsOf } from "../../model/fields";
import type { Finding } from "../../model/plan";
import { counted, listed, nameOf } from "../../model/text";
import type { Facts, ManifestPair } from "../facts";
import { versionChanges } from "../version-changes";
import {
  describeObject,
  keepObjectAdvice,
  isDowngrade,
  type ManifestChange,
  manifestDowngrades,
} from "../manifest-downgrades";
import { differencesOf, type FieldPath, wasWrittenByTalos } from "../manifest-differences";
import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { resetEntry, offerToAllow } from "../../model/allow";
import { fieldNames } from "../../model/managed-fields";
import { decideEdits, describeEdits, describeUnsafe, type EditedObject } from "../manifest-edits";
import { manifestSyncs } from "../manifest-sync";
import { isMetadata } from "../find-edits";

/**
 * Talos-managed objects that were modified, which `upgrade-k8s` force-applies (go-kubernetes v0.2.41
 * kubernetes/manifests/sync.go, kubernetes/ssa/apply.go). Only fields that Talos sets are compared. Fields that an
 * older Talos wrote last are skipped, because the upgrade is meant to update them.
 */
export function changedObjects(facts: Facts): readonly Finding[] {
  const { manifests = [] } = facts;
  const isServerSide = manifestSyncs(facts).every((sync) => sync.isServerSide);
  const edited = decideEdits(manifests, facts.request, { isServerSide });
  const overwritten = manifests.flatMap((pair) => {
    if (pair.refusal !== undefined) return [refusedFinding(pair, pair.refusal)];
    const object = edited.find(({ manifest }) => manifest === pair.manifest);
    if (object?.kind === "unsafe") return [unsafeFinding(facts, object)];
    const kept = object?.edits.map(({ path }) => `${fieldNames(path).join(".")}.`) ?? [];
    const paths = changedPaths(pair).filter(
      (path) => !kept.some((prefix) => `${path.join(".")}.`.startsWith(prefix)),
    );
    return [
      ...(object === undefined || keepsOnlyMetadata(object) ? [] : [keptFinding(facts, object)]),
      ...(paths.length === 0 ? [] : [findingOf(facts, pair, paths)]),
    ];
  });
  return [
    ...manifestDowngrades(facts, manifests.flatMap(changedVersions)),
    ...overwritten,
    ...keptMetadata(edited),
  ];
}

function keepsOnlyMetadata({ kind, edits }: EditedObject): boolean {
  return kind === "kept" && edits.every(isMetadata);
}

/** One note for all of them, because Helm and Flux label every object that they adopt. */
function keptMetadata(edited: readonly EditedObject[]): readonly Finding[] {
  const names = edited.filter(keepsOnlyMetadata).map(({ manifest }) => describeObject(manifest));
  if (names.length === 0) return [];
  return [
    {
      code: "manifest-edit-kept",
      severity: "note",
      message: `upgrade-k8s resets labels or annotations of ${listed(names)}, and the run restores them.`,
      remedy: "No action is needed.",
    },
  ];
}

function keptFinding({ request }: Facts, { manifest, edits }: EditedObject): Finding {
  return {
    code: "manifest-edit-kept",
    severity: "note",
    message: `upgrade-k8s resets the edits of ${describeObject(manifest)}, and the run restores them: ${describeEdits(edits)}.`,
    remedy: msg`No action is needed. ${offerToAllow(request, [resetEntry(manifest)])}.`,
  };
}

function unsafeFinding(facts: Facts, object: EditedObject & { readonly kind: "unsafe" }): Finding {
  const accept = offerToAllow(facts.request, [resetEntry(object.manifest)]);
  const talosFirst = object.edits.every(({ shipped }) => shipped === undefined)
    ? msg`Added fields are kept once every node runs Talos 1.13, so you can upgrade Talos alone first: ${configSetCommand("upgradeType", "os")}. `
    : "";
  return {
    code: "manifest-overwritten",
    severity: "blocker",
    message: describeUnsafe(object),
    remedy: msg`${talosFirst}${keepObjectAdvice(facts, object.manifest)} ${accept}`,
  };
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

function findingOf(facts: Facts, { manifest }: ManifestPair, paths: readonly FieldPath[]): Finding {
  const object = `${manifest.kind} ${nameOf(manifest)}`;
  const fields = listed(
    paths
      .toSorted((a, b) => rankOf(a) - rankOf(b) || (a.join(".") < b.join(".") ? -1 : 1))
      .map((path) => path.join(".")),
  );
  return {
    code: "manifest-overwritten",
    severity: "warning",
    message: `${object} differs from what Talos sets. upgrade-k8s resets ${counted(paths.length, "field")}: ${fields}.`,
    summary: "upgrade-k8s resets fields that differ from Talos' manifests.",
    objects: [{ kind: manifest.kind, name: nameOf(manifest), reason: `it resets ${fields}` }],
    remedy: keepObjectAdvice(facts, manifest),
  };
}

/** Only the first few fields are shown: versions, then behaviour, then labels and annotations. */
function rankOf(path: FieldPath): number {
  if (path.includes("metadata")) return 2;
  return /^(?:image|version|tag)$/.test(path.at(-1) ?? "") ? 0 : 1;
}

/**
 * After a rejected object the remaining ones are not applied, and since 1.13 none are (go-kubernetes v0.2.36
 * kubernetes/ssa/apply.go; siderolabs/talos#12618), so kube-proxy would not be upgraded.
 */
function refusedFinding(pair: ManifestPair, refusal: string): Finding {
  const { manifest } = pair;
  const { kind, name, namespace } = manifest;
  const namespaceFlag = namespace === "" ? "" : ` -n ${namespace}`;
  // Recreating the object would install the older version.
  const recreate =
    isIdleJob(pair) && !changedVersions(pair).some(isDowngrade)
      ? msg` Or, if the Job may run again, delete it, so that upgrade-k8s recreates it: ${clusterCommand`kubectl delete job ${name}${namespaceFlag}`}.`
      : "";
  return {
    code: "manifest-refused",
    severity: "blocker",
    message: `The API server rejects Talos' manifest for ${kind} ${nameOf(manifest)}, so talosctl upgrade-k8s cannot finish: ${refusal.replace(/\.$/, "")}.`,
    remedy:
      name === "kube-dns"
        ? "Set cluster.coreDNS.disabled: true in the machine configuration of every control-plane node. CoreDNS keeps running as it is, and from then on you upgrade it yourself."
        : msg`Update the machine configuration to match the live object.${recreate}`,
  };
}

/** Deleting any other object loses something: running pods, data, or with a CRD every object of its kind. */
function isIdleJob({ manifest, live = {} }: ManifestPair): boolean {
  return (
    manifest.apiVersion === "batch/v1" &&
    manifest.kind === "Job" &&
    (fieldsOf(live["status"])["active"] ?? 0) === 0
  );
}

/** An image of tuppr's controller (home-operations/tuppr charts/tuppr/README.md). */
const tupprImage = /(?:^|\/)tuppr(?:[:@]|$)/;

/**
 * Detects other tools that upgrade this cluster and would undo or duplicate the upgrade. An active one is a blocker: a
 * SideroLink or Node labels for Omni, Node annotations for Cluster API, a controller pod for tuppr. A tuppr that
 * is suspended or has no controller is a warning. Cluster API's CRDs without owned Nodes are a note, because that is a
 * management cluster.
 */
export function otherManagers(facts: Facts): readonly Finding[] {
  return [...omni(facts), ...tuppr(facts), ...clusterApi(facts)];
}

/** Omni connects to its machines through SideroLink (v1.13.0 pkg/machinery/config/types/siderolink). */
function omni(facts: Facts): Finding[] {
  const linked = facts.snapshot.nodes
    .filter(({ configuration }) => configuration?.documentKinds.includes("SideroLinkConfig"))
    .map(({ name }) => name);
  const count = new Set([...linked, ...nodesWithPrefix(facts, "omni.sidero.dev/")]).size;
  if (count === 0) return [];
  return [
    {
      code: "managed-by-omni",
      severity: "blocker",
      message: `Omni manages the upgrades of ${counted(count, "node")} of this cluster.`,
      remedy: "Upgrade this cluster in Omni, or remove its machines from Omni first.",
    },
  ];
}

function tuppr({ customResources, pods, upgraders }: Facts): Finding[] {
  const hasDefinitions = customResources?.some((name) =>
    name.endsWith("tuppr.home-operations.com"),
  );
  if (hasDefinitions !== true) return [];
  const isRunning = pods?.some(({ images }) => images.some((image) => tupprImage.test(image)));
  if (isRunning === true && upgraders?.isTupprSuspended !== true) {
    return [
      {
        code: "managed-by-tuppr",
        severity: "blocker",
        message: "tuppr runs in this cluster and upgrades it too.",
        remedy: msg`Suspend it until you remove the annotation again: ${clusterCommand`kubectl annotate talosupgrades,kubernetesupgrades --all tuppr.home-operations.com/suspend=true`}. Or scale its controller to 0.`,
      },
    ];
  }
  return [
    {
      code: "managed-by-tuppr",
      severity: "warning",
      message:
        "This cluster has tuppr's CustomResourceDefinitions, but it is suspended or its controller is not running.",
      remedy: "Do not start tuppr during the upgrade, or remove its CustomResourceDefinitions.",
    },
  ];
}

/** cluster-api v1.7.1 api/v1beta1/common_types.go: annotations of a Node that belongs to a Machine. */
function clusterApi(facts: Facts): Finding[] {
  const nodes = nodesWithPrefix(facts, "cluster.x-k8s.io/");
  if (nodes.length > 0) {
    return [
      {
        code: "managed-by-cluster-api",
        severity: "blocker",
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
      message: "Cluster API runs in this cluster but does not own its nodes.",
      remedy: "Expect it to interrupt its work on other clusters during this upgrade.",
    },
  ];
}

/** Names of the Nodes that carry a label or an annotation with this prefix. */
function nodesWithPrefix({ capacities }: Facts, prefix: string): string[] {
  const hasPrefix = (keys: Readonly<Record<string, string>>): boolean =>
    Object.keys(keys).some((key) => key.startsWith(prefix));
  return (capacities ?? [])
    .filter(({ labels, annotations }) => hasPrefix(labels) || hasPrefix(annotations))
    .map(({ node }) => node);
}
