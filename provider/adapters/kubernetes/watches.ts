import type { V1Node, V1Pod, V1PodDisruptionBudget } from "@kubernetes/client-node";
import { getOrCreate } from "../../model/memoize";
import type { Clock, KubernetesNodeFacts, KubernetesWatch } from "../../ports";
import { nodeFacts } from "./facts";
import { podFacts } from "./pod-facts";
import { Informer } from "./informer";
import type { LazyClient } from "./lazy-client";
import type { PodFacts } from "../../workloads/pod";

/** The resources whose lists grow with the cluster, and that a run reads for every node. */
export interface Watches extends KubernetesWatch {
  readonly nodes: Informer<V1Node, KubernetesNodeFacts>;
  readonly pods: Informer<V1Pod, PodFacts>;
  readonly pdbs: Informer<V1PodDisruptionBudget, V1PodDisruptionBudget>;
}

export function createWatches(source: LazyClient & { readonly clock: Clock }): Watches {
  const changes = new Map<string, Promise<void>>();
  const resolvers = new Map<string, () => void>();
  const notify = (node: string): void => {
    resolvers.get(node)?.();
    changes.delete(node);
  };
  const nodes = new Informer(source, {
    path: "/api/v1/nodes",
    convert: nodeFacts,
    onChange: ({ name }) => notify(name),
  });
  const pods = new Informer(source, {
    path: "/api/v1/pods",
    convert: podFacts,
    onChange: ({ node }) => notify(node),
  });
  const pdbs = new Informer(source, {
    path: "/apis/policy/v1/poddisruptionbudgets",
    convert: ({ metadata = {}, spec, status }: V1PodDisruptionBudget): V1PodDisruptionBudget => {
      const { namespace, name, ownerReferences } = metadata;
      return { metadata: { namespace, name, ownerReferences }, spec, status };
    },
  });
  return {
    ...{ nodes, pods, pdbs },
    nextChange: (node) =>
      nodes.isFollowing && pods.isFollowing
        ? getOrCreate(changes, node, () => new Promise((resolve) => resolvers.set(node, resolve)))
        : undefined,
    stop: () => {
      for (const informer of [nodes, pods, pdbs]) informer.stop();
    },
  };
}
