import { internalsOf } from "../internals";
import { nodeNameOf } from "../kubernetes/read-objects";
import type { SimulatedCluster } from "../types";
import { installObjects, serviceObject, withSpec } from "./install-objects";
import { isRunning } from "./stateful-operators";
import { proxySyncOf } from "../kubernetes/kube-proxy";

export interface LoadBalancerOptions {
  readonly namespace: string;
  /** Of the Service, and the label `app` of its pods. */
  readonly name: string;
  readonly policy: "Cluster" | "Local";
  /** Like Calico, it ignores the label unless its value is `true`. */
  readonly needsTrue?: boolean;
}

const label = "node.kubernetes.io/exclude-from-external-load-balancers";

/** How many seconds the load balancer lags behind the label, and behind the health of a node. */
const labelLag = 3;
const healthLag = 6;

interface Sample {
  readonly included: readonly string[];
  readonly serving: readonly string[];
  /** Those of them that pass the health check. */
  readonly healthy: readonly string[];
}

/**
 * Creates a Service behind an external load balancer, which follows the label and its own health checks, and ignores
 * cordons (Kubernetes: staging/src/k8s.io/cloud-provider/controllers/service/controller.go). Pods stop serving when they
 * are evicted. Returns a function that counts the seconds in which requests have failed.
 */
export function installLoadBalancer(
  sim: SimulatedCluster,
  options: LoadBalancerOptions,
): () => number {
  const service = serviceObject(options, { app: options.name }, 443);
  installObjects(sim, [
    withSpec(service, { type: "LoadBalancer", externalTrafficPolicy: options.policy }),
  ]);
  const first = takeSample(sim, options);
  let samples: readonly Sample[] = [];
  let failedSeconds = 0;
  const tick = (): void => {
    const current = takeSample(sim, options);
    samples = [current, ...samples.slice(0, healthLag)];
    const { included } = samples[labelLag] ?? first;
    // A node that is added again must first pass the health checks.
    const checked = samples[healthLag] ?? first;
    const targets = included.filter(
      (node) => checked.included.includes(node) && checked.healthy.includes(node),
    );
    if (targets.length === 0 || targets.some((node) => !current.serving.includes(node)))
      failedSeconds += 1;
    sim.clock.after(1_000, tick);
  };
  tick();
  return () => failedSeconds;
}

function takeSample(
  sim: SimulatedCluster,
  { namespace, name, policy, needsTrue }: LoadBalancerOptions,
): Sample {
  const { store } = internalsOf(sim);
  const hosts = store
    .peekAll("Pod", namespace)
    .filter((pod) => pod.metadata.labels?.app === name && isRunning(sim, pod))
    .map(nodeNameOf);
  const serving = [...sim.nodes.values()].filter((node) =>
    policy === "Local" ? hosts.includes(node.name) : node.isUp && hosts.length > 0,
  );
  const included = store
    .peekAll("Node")
    .filter(({ metadata: { labels = {} } }) =>
      needsTrue ? labels[label] !== "true" : !(label in labels),
    );
  // On real nodes, kube-proxy opens a Service's health-check port only after a sync.
  const unsynced = store
    .peekAll("Pod", "kube-system")
    .filter((pod) => policy === "Local" && (proxySyncOf(sim, pod)?.failedAt.length ?? 0) > 0)
    .map(nodeNameOf);
  return {
    healthy: serving.map((node) => node.name).filter((node) => !unsynced.includes(node)),
    included: included.map(({ metadata }) => metadata.name),
    serving: serving.map((node) => node.name),
  };
}
