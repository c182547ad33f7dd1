import type { V1Pod } from "@kubernetes/client-node";
import { fieldsOf, parseJson, textIn } from "../../model/fields";
import type { PodProxy, PodResponse, Reachability } from "../../ports/pod-proxy";
import { isServing, type PodFacts } from "../../workloads/pod";
import { readFailure, isTransient } from "./api-failure";
import { HttpFailure } from "./http-exchange";
import type { KubernetesClient } from "./kubernetes-client";
import type { KubernetesApiOptions, LazyClient } from "./lazy-client";
import { podFacts } from "./pod-facts";
import { type Clock, PortError } from "../../ports";
import { nameOf } from "../../model/text";
import { isProbePod } from "../../model/probe-pod";

/** Added to the probe's own timeout, for the way to the API server. */
const marginMs = 2_000;
const maxTimeoutMs = 10_000;
const serverTimeoutMs = 5_000;
/** Enough for a Status object. The response is the pod's, and can have any size. */
const maxBytes = 4_096;

export function podProxy(
  endpoint: LazyClient["client"],
  { nodeClient, clock }: Pick<KubernetesApiOptions, "nodeClient" | "clock">,
): PodProxy {
  return {
    probePod: async (pod, address) => {
      const client = await (address === undefined ? endpoint() : nodeClient?.(address));
      return client === undefined ? "unknown" : probe(client, pod, clock);
    },
    probeApiServer: async (address) => {
      const client = await nodeClient?.(address);
      if (client !== undefined) await requireResponse(client, address);
      return client !== undefined;
    },
    queryPod: async (pod, port, path) =>
      request(await endpoint(), pod, { scheme: "http", port, path, timeoutMs: marginMs }, clock),
  };
}

async function probe(client: KubernetesClient, pod: PodFacts, clock: Clock): Promise<Reachability> {
  if (pod.httpProbe === undefined) return "unknown";
  const timeoutMs = Math.min(maxTimeoutMs, pod.httpProbe.timeoutSeconds * 1_000 + marginMs);
  const response = await request(client, pod, { ...pod.httpProbe, timeoutMs }, clock);
  if (isProbePod(pod) && response?.body.includes("connection refused")) return "reached";
  const result = classify(response);
  if (result !== "unreachable") return result;
  // The caller's copy of the pod may be stale.
  const live = await readPod(client, pod);
  return live?.uid === pod.uid && isServing(live) ? "unreachable" : "unknown";
}

/** A refusal is a response too. */
async function requireResponse(client: KubernetesClient, address: string): Promise<void> {
  try {
    await client.getText("/version", { timeoutMs: serverTimeoutMs, maxBytes });
  } catch (error) {
    if (error instanceof HttpFailure) return;
    const message = `the API server at ${address}: ${readFailure(error).message}`;
    throw new PortError({ kind: "unreachable", message }, { cause: error });
  }
}

function classify(response: PodResponse | undefined): Reachability {
  // If packets are dropped, the API server keeps dialling for longer than the request waits.
  if (response === undefined) return "unreachable";
  // A load balancer in front of the API server also responds without a Status.
  if (!isStatus(response)) return response.status < 500 ? "reached" : "unknown";
  if (response.status === 403) return "forbidden";
  return hasDialled(response) ? "unreachable" : "unknown";
}

interface Target {
  readonly scheme: string;
  readonly port: number | string;
  readonly path: string;
  readonly timeoutMs: number;
}

/**
 * Undefined if the pod is silent. A timeout may also be the API server's, so it counts only if the API server responds to a
 * control request, and the pod stays silent when it is given that much more time.
 */
async function request(
  client: KubernetesClient,
  pod: PodFacts,
  target: Target,
  clock: Clock,
): Promise<PodResponse | undefined> {
  const first = await send(client, pod, target);
  if (first !== undefined) return first;
  const controlSentAt = clock.now();
  await readPod(client, pod);
  const timeoutMs = target.timeoutMs + 2 * (clock.now() - controlSentAt);
  return send(client, pod, { ...target, timeoutMs });
}

async function send(
  client: KubernetesClient,
  pod: PodFacts,
  { scheme, port, path, timeoutMs }: Target,
): Promise<PodResponse | undefined> {
  const target = `${podsPath(pod)}/${scheme}:${encodeURIComponent(pod.name)}:${port}/proxy${path}`;
  try {
    return { status: 200, body: await client.getText(target, { timeoutMs, maxBytes }) };
  } catch (error) {
    if (error instanceof Error && error.name === "TimeoutError") return undefined;
    const response = error instanceof HttpFailure && { status: error.code, body: error.body };
    if (response && !isOverloaded(response)) return response;
    throw noAnswer(pod, error);
  }
}

/** Undefined if it is gone, or may not be read. */
async function readPod(client: KubernetesClient, pod: PodFacts): Promise<PodFacts | undefined> {
  try {
    const text = await client.getText(`${podsPath(pod)}/${encodeURIComponent(pod.name)}`);
    return podFacts(JSON.parse(text) as V1Pod);
  } catch (error) {
    if (error instanceof HttpFailure && !isTransient(error)) return undefined;
    throw noAnswer(pod, error);
  }
}

function podsPath({ namespace }: PodFacts): string {
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
}

/** Whether the API server, or a load balancer in front of it, has not passed the request on. A pod's own 503 has no Status. */
function isOverloaded(response: PodResponse): boolean {
  if ([429, 502, 504].includes(response.status)) return !hasDialled(response);
  return response.status >= 500 && isStatus(response) && !hasDialled(response);
}

function isStatus({ body }: PodResponse): boolean {
  return fieldsOf(parseJson(body))["kind"] === "Status";
}

/** Kubernetes: staging/src/k8s.io/apimachinery/pkg/util/proxy/transport.go, RoundTrip. */
function hasDialled({ body }: PodResponse): boolean {
  const message = textIn(fieldsOf(parseJson(body))["message"]);
  return message?.startsWith("error trying to reach service") === true;
}

function noAnswer(pod: PodFacts, error: unknown): PortError {
  const message = `probe pod ${nameOf(pod)}: ${readFailure(error).message}`;
  return new PortError({ kind: "unreachable", message }, { cause: error });
}
