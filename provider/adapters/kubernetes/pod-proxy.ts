import type { V1Pod } from "@kubernetes/client-node";
import { fieldsOf, parseJson } from "../../model/fields";
import type { PodProxy, Reachability } from "../../ports/pod-proxy";
import { isServing, type PodFacts } from "../../workloads/pod";
import { readFailure } from "./api-failure";
import { HttpFailure } from "./http-exchange";
import type { KubernetesClient } from "./kubernetes-client";
import type { KubernetesApiOptions, LazyClient } from "./lazy-client";
import { podFacts } from "./pod-facts";

/** Added to the probe's own timeout, for the way to the API server. */
const marginMs = 2_000;
const maxTimeoutMs = 10_000;
/** Enough for a Status object. The response is the pod's, and can have any size. */
const maxBytes = 4_096;

export function podProxy(
  endpoint: LazyClient["client"],
  nodeClient: KubernetesApiOptions["nodeClient"],
): PodProxy {
  return {
    probePod: async (pod, address) => {
      const client = await (address === undefined ? endpoint() : nodeClient?.(address));
      return client === undefined ? "unknown" : probe(client, pod);
    },
    queryPod: async ({ namespace, name }, port, path) => {
      const pods = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
      const target = `${pods}/http:${encodeURIComponent(name)}:${port}/proxy${path}`;
      try {
        const client = await endpoint();
        return {
          status: 200,
          body: await client.getText(target, { timeoutMs: marginMs, maxBytes }),
        };
      } catch (error) {
        return error instanceof HttpFailure ? { status: error.code, body: error.body } : undefined;
      }
    },
  };
}

async function probe(client: KubernetesClient, pod: PodFacts): Promise<Reachability> {
  if (pod.httpProbe === undefined) return "unknown";
  const { scheme, port, path, timeoutSeconds } = pod.httpProbe;
  const pods = `/api/v1/namespaces/${encodeURIComponent(pod.namespace)}/pods`;
  const name = encodeURIComponent(pod.name);
  const timeoutMs = Math.min(maxTimeoutMs, timeoutSeconds * 1_000 + marginMs);
  const result = await client
    .getText(`${pods}/${scheme}:${name}:${port}/proxy${path}`, { timeoutMs, maxBytes })
    .then(() => "reached" as const, classifyFailure);
  if (result !== "unreachable") return result;
  try {
    // A timeout may also be the API server's, and the caller's copy of the pod may be stale.
    const text = await client.getText(`${pods}/${name}`, { timeoutMs: marginMs });
    const live = podFacts(JSON.parse(text) as V1Pod);
    return live.uid === pod.uid && isServing(live) ? "unreachable" : "unknown";
  } catch {
    return "unknown";
  }
}

function classifyFailure(error: unknown): Reachability {
  // If packets are dropped, the API server keeps dialling for longer than the request waits.
  if (error instanceof Error && error.name === "TimeoutError") return "unreachable";
  if (!(error instanceof HttpFailure)) return "unknown";
  const isOfApiServer = fieldsOf(parseJson(error.body))["kind"] === "Status";
  // Throttling, and a load balancer in front of the API server, also respond without a Status.
  if (!isOfApiServer) return error.code < 429 ? "reached" : "unknown";
  if (error.code === 403) return "forbidden";
  // Kubernetes: staging/src/k8s.io/apimachinery/pkg/util/proxy/transport.go, RoundTrip.
  const hasDialled = readFailure(error).message.startsWith("error trying to reach service");
  return hasDialled ? "unreachable" : "unknown";
}
