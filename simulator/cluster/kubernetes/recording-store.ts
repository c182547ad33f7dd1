import { timestampOf } from "../clocks";
import { hasQuorum } from "../etcd/membership";
import { requireApiServer, requireNoConflict } from "../faults/kubernetes-faults";
import type { KubernetesObject, MemoryObjectStore, ObjectStore } from "../object-store";
import { recordMutation } from "../record";
import type { SimulatedCluster } from "../types";
import { ClusterError } from "../cluster-error";
import { requireAdmission } from "./admission";
import { terminatePod } from "./pods";
import { isCordoned } from "./read-objects";
import { type AdmissionRequest, applyMutations } from "./pod-policies";

/** The clients' view of Kubernetes: it requires etcd quorum, and logs every change. */
export function recordingStore(sim: SimulatedCluster, store: MemoryObjectStore): ObjectStore {
  const guarded = <T>(call: () => T): T => {
    requireQuorum(sim);
    return call();
  };
  return {
    get resourceVersion() {
      return store.resourceVersion;
    },
    get: (kind, namespace, name) => guarded(() => store.get(kind, namespace, name)),
    list: (kind, namespace) => guarded(() => store.list(kind, namespace)),
    watch: (listener) => store.watch(listener),
    create: (given) =>
      guarded(() => {
        const object = admit(sim, { operation: "CREATE", object: given });
        const created = store.create(object);
        recordWrite(sim, "create", created);
        return created;
      }),
    update: (object) => guarded(() => updateAndRecord(sim, store, object)),
    delete: (kind, namespace, name) =>
      guarded(() => {
        const existing = store.get(kind, namespace, name);
        if (existing === undefined) return undefined;
        requireAdmission(sim, { operation: "DELETE", object: existing });
        recordWrite(sim, "delete", existing);
        return deleteGracefully(sim, store, existing);
      }),
  };
}

/** Returns the object as it would be stored. @throws ClusterError if admission fails or denies the request. */
export function admit(sim: SimulatedCluster, request: AdmissionRequest): KubernetesObject {
  const object = applyMutations(sim, request);
  requireAdmission(sim, { ...request, object });
  return object;
}

function recordWrite(
  sim: SimulatedCluster,
  verb: string,
  { kind, metadata }: KubernetesObject,
): void {
  const name = metadata.namespace === undefined ? "" : `${metadata.namespace}/`;
  recordMutation(sim, {
    node: kind === "Node" ? metadata.name : undefined,
    action: `kubernetes-${verb}`,
    detail: `${kind} ${name}${metadata.name}`,
  });
}

function updateAndRecord(
  sim: SimulatedCluster,
  store: MemoryObjectStore,
  object: KubernetesObject,
): KubernetesObject {
  const { kind, metadata } = object;
  const before = store.get(kind, metadata.namespace, metadata.name);
  const admitted = admit(sim, { operation: "UPDATE", object });
  if (kind === "Node") requireNoConflict(sim, metadata.name);
  const after = store.update(admitted);
  if (after.metadata.resourceVersion === before?.metadata.resourceVersion) return after;
  const action = kind === "Node" && before !== undefined ? cordonChange(before, after) : undefined;
  if (action === undefined) recordWrite(sim, "update", after);
  if (action !== undefined)
    recordMutation(sim, { node: metadata.name, action, detail: `by ${callerOf(after)}` });
  return after;
}

function cordonChange(before: KubernetesObject, after: KubernetesObject): string | undefined {
  const was = isCordoned(before);
  const is = isCordoned(after);
  if (was === is) return undefined;
  return is ? "cordon" : "uncordon";
}

/** Describes who cordoned the Node, based on its annotations. */
function callerOf(node: KubernetesObject): string {
  const keys = Object.keys(node.metadata.annotations ?? {}).filter((key) => /cordon/.test(key));
  return keys.length === 0 ? "a caller" : `a caller, annotations ${keys.sort().join(", ")}`;
}

function deleteGracefully(
  sim: SimulatedCluster,
  store: MemoryObjectStore,
  object: KubernetesObject,
): KubernetesObject | undefined {
  const { kind, metadata } = object;
  if (kind === "Pod") {
    terminatePod(sim, object);
    return store.get(kind, metadata.namespace, metadata.name);
  }
  if ((metadata.finalizers ?? []).length === 0)
    return store.delete(kind, metadata.namespace, metadata.name);
  metadata.deletionTimestamp ??= timestampOf(sim);
  return store.update(object);
}

/** @throws ClusterError `unavailable` while the API server is unreachable or etcd has no quorum. */
export function requireQuorum(sim: SimulatedCluster): void {
  requireApiServer(sim);
  if (!hasQuorum(sim.etcd)) throw new ClusterError("unavailable", "etcdserver: no leader");
}
