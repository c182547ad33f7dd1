import type { KubernetesInspection, ObjectReference } from "../ports/inspection";
import {
  kubernetesMoves,
  type ManifestPair,
  type PreflightInput,
  type StaleObject,
  type Facts,
} from "./facts";
import { nameOf } from "../model/text";
import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import { differencesOf } from "./manifest-differences";
import { allManifests, describeObject, isBuiltIn } from "./manifest-downgrades";
import { unlessPortError } from "../ports";
import { foreignManagers } from "../model/managed-fields";
import { lookUpImages } from "./manifest-images";
import { manifestSyncs } from "./manifest-sync";
import { workloadChanges } from "./workload-changes";
import { findHeldManifests } from "./held-manifests";
import type { Attempts } from "./attempts";

/** v1.13.0 pkg/machinery/constants/constants.go, KubernetesBootstrapManifestsInventoryName. */
const inventory: ObjectReference = {
  apiVersion: "v1",
  kind: "ConfigMap",
  namespace: "kube-system",
  name: "talos-bootstrap-manifests-inventory",
};

/** The run reads the edits of an object again, and `manifest-unverified` covers its versions. */
const manifestBlockers = ["manifest-refused", "manifest-image-unusable"];

/**
 * Pairs Talos' manifests with the live objects, and checks that `upgrade-k8s` can apply them. Unlike
 * `upgrade-k8s --dry-run`, this writes nothing.
 */
export async function readManifests(
  input: PreflightInput,
  attempt: Attempts,
): Promise<
  Pick<Facts, "manifests" | "staleObjects" | "workloadChanges" | "manifestImages" | "heldManifests">
> {
  const { talos, kubernetes, registry } = input.ports;
  const nothing = { manifests: undefined, staleObjects: undefined };
  if (kubernetesMoves(input.plan).length === 0) return nothing;
  const wanted = await attempt({
    what: allManifests,
    finds: manifestBlockers,
    read: () => talos.manifests(),
  });
  if (wanted === undefined) return nothing;
  const [pairs, staleObjects] = await Promise.all([
    Promise.all(
      wanted.map((manifest) =>
        attempt({
          what: describeObject(manifest),
          finds: manifestBlockers,
          read: () => readPair(manifest, kubernetes, attempt),
        }),
      ),
    ),
    readStale(wanted, kubernetes, attempt),
  ]);
  const manifests = wanted.map((manifest, index) => pairs[index] ?? { manifest, live: undefined });
  const syncs = manifestSyncs(input);
  // If Talos goes first, the versions of its own add-ons that it ships now are never applied.
  const isTalosFirst = syncs[0]?.laterTalos !== undefined;
  const heldManifests = isTalosFirst ? undefined : findHeldManifests(input, manifests);
  if (heldManifests !== undefined && syncs.every(({ laterTalos }) => laterTalos === undefined))
    return { ...nothing, heldManifests };
  const isKnown = ({ manifest }: ManifestPair): boolean =>
    !isBuiltIn(manifest) || (!isTalosFirst && heldManifests === undefined);
  const changes = workloadChanges(pairs.filter((pair) => pair !== undefined));
  return {
    manifests,
    staleObjects,
    heldManifests,
    workloadChanges: changes.filter((change) => isKnown(change) || change.live === undefined),
    manifestImages:
      registry === undefined ? [] : await lookUpImages(changes.filter(isKnown), registry),
  };
}

async function readPair(
  manifest: ManifestPair["manifest"],
  kubernetes: Pick<KubernetesInspection, "object" | "refusal">,
  attempt: Attempts,
): Promise<ManifestPair> {
  const { apiVersion, kind, namespace, name } = manifest;
  const live = await kubernetes.object({ apiVersion, kind, namespace, name });
  const what = `the result of a dry run of ${describeObject(manifest)}`;
  const refusal =
    live &&
    (await attempt({
      what,
      finds: ["manifest-refused"],
      read: () => refusalOf({ manifest, live }, kubernetes),
    }));
  return { manifest, live, ...(refusal === undefined ? {} : { refusal }) };
}

type ObjectReads = Pick<KubernetesInspection, "object" | "customResources">;

/** Skips Secrets, because the API server quotes the values that it rejects. */
async function refusalOf(
  { manifest, live }: Required<Pick<ManifestPair, "manifest">> & { readonly live: Fields },
  kubernetes: Pick<KubernetesInspection, "refusal">,
): Promise<string | undefined> {
  if (manifest.kind === "Secret" || differencesOf(manifest.object, live).length === 0) return;
  return unlessPortError(kubernetes.refusal(manifest), "not-permitted", "unsupported", "not-found");
}

/** The objects that pruning would delete. Undefined if Talos keeps no inventory. */
export async function readStale(
  wanted: readonly ObjectReference[],
  kubernetes: ObjectReads,
  attempt: Attempts,
): Promise<readonly StaleObject[] | undefined> {
  const map = await attempt({
    what: "Talos' inventory",
    finds: [],
    read: () => kubernetes.object(inventory),
  });
  if (map === undefined) return undefined;
  const stale = Object.keys(map.data ?? {})
    .flatMap((key) => parseInventoryKey(key) ?? [])
    .filter((object) => !wanted.some((manifest) => isSame(object, manifest)));
  const found = stale.map((object) =>
    attempt({
      what: `${object.kind} ${nameOf(object)}`,
      finds: [],
      read: () => readAdoption(object, kubernetes),
    }),
  );
  return (await Promise.all(found)).filter((object) => object !== undefined);
}

/** Undefined if the object is known to be gone. */
async function readAdoption(
  object: StaleObject,
  kubernetes: ObjectReads,
): Promise<StaleObject | undefined> {
  const apiVersion = await findApiVersion(object, kubernetes);
  if (apiVersion === undefined) return object;
  const { kind, namespace, name } = object;
  const live = await kubernetes.object({ apiVersion, kind, namespace, name });
  if (live === undefined) return undefined;
  // A restart takes over nothing.
  const manager = foreignManagers(live).find((each) => each.name !== "kubectl-rollout");
  return manager === undefined ? object : { ...object, adoptedBy: manager.name };
}

/**
 * Compares as `upgrade-k8s` does, which ignores the namespace if the inventory has none
 * (go-kubernetes v0.2.41 kubernetes/ssa/apply.go).
 */
function isSame({ group, kind, namespace, name }: StaleObject, manifest: ObjectReference): boolean {
  return (
    kind === manifest.kind &&
    name === manifest.name &&
    group === groupOf(manifest.apiVersion) &&
    (namespace === "" || namespace === (manifest.namespace || "default"))
  );
}

function groupOf(apiVersion: string): string {
  return apiVersion.includes("/") ? (apiVersion.split("/")[0] ?? "") : "";
}

/** The inventory has no API versions. A custom resource has them in its definition, and built-in groups have a v1. */
async function findApiVersion(
  { group, kind }: StaleObject,
  kubernetes: ObjectReads,
): Promise<string | undefined> {
  if (group === "") return "v1";
  if (!group.includes(".")) return `${group}/v1`;
  const names = await kubernetes.customResources();
  for (const name of names.filter((each) => each.slice(each.indexOf(".") + 1) === group)) {
    const definition = await kubernetes.object({
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      namespace: "",
      name,
    });
    const spec = fieldsOf(definition?.["spec"]);
    if (fieldsOf(spec["names"])["kind"] !== kind) continue;
    const version = listOf(spec["versions"]).find(({ served }) => served === true);
    return `${group}/${textIn(version?.["name"]) ?? "v1"}`;
  }
  return group.endsWith(".k8s.io") ? `${group}/v1` : undefined;
}

/**
 * Parses a key of Talos' inventory, `<namespace>_<name>_<group>_<Kind>`, or returns undefined. A colon in the name of
 * an RBAC object is encoded as two underscores (fluxcd/cli-utils pkg/object/objmetadata.go).
 */
export function parseInventoryKey(key: string): StaleObject | undefined {
  const match = /^([^_]*)_(.+)_([^_]*)_([^_]+)$/.exec(key);
  if (match === null) return undefined;
  const [, namespace = "", name = "", group = "", kind = ""] = match;
  return { namespace, name: name.replaceAll("__", ":"), group, kind };
}
