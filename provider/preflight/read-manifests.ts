import type { KubernetesInspection, ObjectReference } from "../ports/inspection";
import {
  type Attempts,
  kubernetesMoves,
  type ManifestPair,
  type PreflightInput,
  type StaleObject,
  type Facts,
} from "./facts";
import { nameOf } from "../model/text";
import type { Fields } from "../model/fields";
import { differencesOf } from "./rules/changed-objects";
import { allManifests, describeObject } from "./manifest-downgrades";
import { unlessPortError } from "../ports";

/** v1.13.0 pkg/machinery/constants/constants.go, KubernetesBootstrapManifestsInventoryName. */
const inventory: ObjectReference = {
  apiVersion: "v1",
  kind: "ConfigMap",
  namespace: "kube-system",
  name: "talos-bootstrap-manifests-inventory",
};

/**
 * Pairs Talos' manifests with the live objects, and checks that `upgrade-k8s` can apply them. Unlike
 * `upgrade-k8s --dry-run`, this writes nothing.
 */
export async function readManifests(
  input: PreflightInput,
  attempt: Attempts,
): Promise<Pick<Facts, "manifests" | "staleObjects">> {
  const { talos, kubernetes } = input.ports;
  const nothing = { manifests: undefined, staleObjects: undefined };
  if (kubernetesMoves(input.plan).length === 0) return nothing;
  const wanted = await attempt({ what: allManifests, read: () => talos.manifests() });
  if (wanted === undefined) return nothing;
  const [manifests, staleObjects] = await Promise.all([
    Promise.all(
      wanted.map(async (manifest): Promise<ManifestPair> => {
        const { apiVersion, kind, namespace, name } = manifest;
        const what = describeObject(manifest);
        const read = () => kubernetes.object({ apiVersion, kind, namespace, name });
        const live = await attempt({ what, read });
        const refusal = live && (await refusalOf({ manifest, live }, kubernetes));
        return { manifest, live, ...(refusal === undefined ? {} : { refusal }) };
      }),
    ),
    readStale(wanted, input, attempt),
  ]);
  return { manifests, staleObjects };
}

/** Skips Secrets, because the API server quotes the values that it rejects. */
async function refusalOf(
  { manifest, live }: Required<Pick<ManifestPair, "manifest">> & { readonly live: Fields },
  kubernetes: Pick<KubernetesInspection, "refusal">,
): Promise<string | undefined> {
  if (manifest.kind === "Secret" || differencesOf(manifest.object, live).length === 0) return;
  return unlessPortError(kubernetes.refusal(manifest));
}

async function readStale(
  wanted: readonly ObjectReference[],
  { ports }: PreflightInput,
  attempt: Attempts,
): Promise<readonly StaleObject[] | undefined> {
  const { kubernetes } = ports;
  const map = await attempt({
    what: "Talos' inventory",
    read: () => kubernetes.object(inventory),
  });
  if (map === undefined) return undefined;
  const stale = Object.keys(map.data ?? {})
    .flatMap((key) => parseInventoryKey(key) ?? [])
    .filter((object) => !wanted.some((manifest) => isSame(object, manifest)));
  const exists = await Promise.all(
    stale.map(async (object) => {
      const reference = referenceOf(object);
      if (reference === undefined) return true;
      const what = `${object.kind} ${nameOf(object)}`;
      return (await attempt({ what, read: () => kubernetes.object(reference) })) !== undefined;
    }),
  );
  return stale.filter((_, index) => exists[index]);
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

/** The inventory has no API versions. Built-in groups have a v1; the version of other groups is unknown. */
function referenceOf({ group, kind, namespace, name }: StaleObject): ObjectReference | undefined {
  const isBuiltIn = !group.includes(".") || group.endsWith(".k8s.io");
  if (!isBuiltIn) return undefined;
  return { apiVersion: group === "" ? "v1" : `${group}/v1`, kind, namespace, name };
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
