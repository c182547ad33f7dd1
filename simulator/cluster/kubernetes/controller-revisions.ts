import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { ownedBy } from "./owners";
import { templateHash, templateOf } from "./pods";
import { referenceTo } from "./read-objects";

const kind = "ControllerRevision";

/**
 * Records a DaemonSet's template as its newest revision. A template that returns keeps its object, and gets a new
 * number (Kubernetes: pkg/controller/daemon/update.go, constructHistory).
 */
export function recordRevision(sim: SimulatedCluster, set: KubernetesObject): void {
  const { store } = internalsOf(sim);
  const { namespace = "default", uid = "" } = set.metadata;
  const hash = templateHash(set);
  const name = `${set.metadata.name}-${hash}`;
  const history = ownedBy(store.peekAll(kind, namespace), set);
  const newest = Math.max(0, ...history.map(({ revision }) => Number(revision)));
  const existing = store.peek(kind, namespace, name);
  if (existing !== undefined) {
    if (existing.revision !== newest) store.write({ ...existing, revision: newest + 1 });
    return;
  }
  const template = templateOf(set);
  store.create({
    apiVersion: "apps/v1",
    kind,
    metadata: {
      name,
      namespace,
      // Derived, so that the history takes no numbers from the seed's sequence.
      uid: uid.slice(0, -hash.length) + hash,
      labels: { ...template.metadata?.labels, "controller-revision-hash": hash },
      ownerReferences: [referenceTo(set)],
    },
    data: { spec: { template: { ...template, $patch: "replace" } } },
    revision: newest + 1,
  });
}
