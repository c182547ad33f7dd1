import { textIn } from "../../model/fields";
import type { LeaseContent, LeaseFacts, LeaseKey, Leases } from "../../ports/leases";
import { unlessAbsent, convertResponse } from "./api-failure";
import { type KubernetesApiOptions, lazyClient, writeOnce } from "./lazy-client";

/** The Lease API for one kubeconfig. Connects on the first call. */
export function kubernetesLeases(kubeconfig: string, options: KubernetesApiOptions): Leases {
  const { client, read } = options.client ?? lazyClient(kubeconfig, options);
  const write = async (
    method: "POST" | "PUT",
    lease: LeaseKey & LeaseContent,
  ): Promise<LeaseFacts> => {
    const [verb, path] = method === "POST" ? ["create", listPath(lease)] : ["renew", pathOf(lease)];
    const call = `${verb} ${nameOf(lease)}`;
    const text = await writeOnce(client, call, { method, path, body: leaseObject(lease) });
    return convertResponse(call, () => factsIn(JSON.parse(text), lease));
  };
  return {
    read: (key) =>
      unlessAbsent(
        read(`read ${nameOf(key)}`, async ({ get }) => factsIn(await get(pathOf(key)), key)),
      ),
    create: (lease) => write("POST", lease),
    replace: (lease) => write("PUT", lease),
  };
}

/** Uses the requested name, regardless of the name in the response. */
function factsIn(body: unknown, { namespace, name }: LeaseKey): LeaseFacts {
  return { ...leaseFacts(body as LeaseObject), namespace, name };
}

function listPath({ namespace }: LeaseKey): string {
  return `/apis/coordination.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/leases`;
}

function pathOf(key: LeaseKey): string {
  return `${listPath(key)}/${encodeURIComponent(key.name)}`;
}

function nameOf({ namespace, name }: LeaseKey): string {
  return `lease ${namespace}/${name}`;
}

/** A Lease as JSON. Any field may be missing or have the wrong type, because the response is not validated. */
export interface LeaseObject {
  readonly metadata?: Readonly<Record<string, unknown>>;
  readonly spec?: Readonly<Record<string, unknown>>;
}

/** Metadata that has its own field in LeaseFacts, or that the API server keeps when an update omits it. */
const knownMetadata: readonly string[] = [
  "namespace",
  "name",
  "uid",
  "resourceVersion",
  "annotations",
  "creationTimestamp",
  "managedFields",
];

export function leaseFacts({ metadata = {}, spec = {} }: LeaseObject): LeaseFacts {
  const other = Object.entries(metadata).filter(([key]) => !knownMetadata.includes(key));
  return {
    namespace: textIn(metadata["namespace"]) ?? "",
    name: textIn(metadata["name"]) ?? "",
    uid: textIn(metadata["uid"]) ?? "",
    resourceVersion: textIn(metadata["resourceVersion"]) ?? "",
    holder: textIn(spec["holderIdentity"]) ?? "",
    durationMs: durationOf(spec["leaseDurationSeconds"]),
    acquiredAt: timeOf(spec["acquireTime"]),
    renewedAt: timeOf(spec["renewTime"]),
    transitions: countOf(spec["leaseTransitions"]),
    annotations: textsOf(metadata["annotations"]),
    ...(other.length > 0 && { otherMetadata: Object.fromEntries(other) }),
  };
}

/** The request body. Includes UID and resource version, if known, so that a concurrent change causes a conflict. */
export function leaseObject(lease: LeaseKey & LeaseContent & Partial<LeaseFacts>): object {
  const { namespace, name, uid, resourceVersion, annotations } = lease;
  const version = uid === undefined ? {} : { uid, resourceVersion };
  return {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { ...lease.otherMetadata, namespace, name, annotations, ...version },
    spec: {
      ...(lease.holder === "" ? {} : { holderIdentity: lease.holder }),
      ...(lease.durationMs === undefined ? {} : { leaseDurationSeconds: lease.durationMs / 1000 }),
      ...(lease.acquiredAt === undefined ? {} : { acquireTime: microTime(lease.acquiredAt) }),
      ...(lease.renewedAt === undefined ? {} : { renewTime: microTime(lease.renewedAt) }),
      leaseTransitions: lease.transitions,
    },
  };
}

/** Both times are MicroTimes, with exactly six digits (Kubernetes: apimachinery/pkg/apis/meta/v1/micro_time.go). */
function microTime(at: number): string {
  return new Date(at).toISOString().replace("Z", "000Z");
}

function timeOf(value: unknown): number | undefined {
  const at = Date.parse(textIn(value) ?? "");
  return Number.isNaN(at) ? undefined : at;
}

function durationOf(seconds: unknown): number | undefined {
  return typeof seconds === "number" && seconds > 0 ? seconds * 1000 : undefined;
}

function countOf(value: unknown): number {
  return typeof value === "number" && Number.isSafeInteger(value) && value > 0 ? value : 0;
}

function textsOf(value: unknown): Record<string, string> {
  const entries = typeof value === "object" && value !== null ? Object.entries(value) : [];
  return Object.fromEntries(
    entries.filter((entry): entry is [string, string] => typeof entry[1] === "string"),
  );
}
