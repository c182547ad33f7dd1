import type { V1Pod } from "@kubernetes/client-node";
import { HttpFailure } from "../../provider/adapters/kubernetes/http-exchange";
import { kubernetesApi } from "../../provider/adapters/kubernetes/kubernetes-api";
import type { KubernetesClient } from "../../provider/adapters/kubernetes/kubernetes-client";
import { readWithRetries } from "../../provider/adapters/kubernetes/lazy-client";
import { groupBy } from "../../provider/model/text";
import {
  probeRecovery,
  recordBaseline,
  requireRecovery,
} from "../../provider/run/cluster/workloads/workload-baseline";
import type { RunState } from "../../provider/run/job/run-state";
import { type ClusterObject, largeWorkloads, range } from "../support/large-cluster";
import { simulate } from "./simulate";
import { podFacts } from "../../provider/adapters/kubernetes/pod-facts";

export interface WorkloadSize {
  readonly nodes: number;
  /** Of ten pods each. */
  readonly deployments: number;
  readonly namespaces: number;
}

/** HTTP requests other than discovery, and the objects in their responses. */
export interface Reads {
  readonly requests: number;
  readonly objects: number;
}

export interface WorkloadReads {
  /** Recording the baselines of all nodes, as at the start of a soak. */
  readonly baselines: Reads;
  /** One poll for all nodes, as at the end of a soak. */
  readonly poll: Reads;
  /** The same while every Deployment lacks a replica. */
  readonly degradedPoll: Reads;
  /** The error code of that wait. */
  readonly outcome: string;
  /** Recording the baseline of one node, and one poll for it. */
  readonly oneNode: Reads;
}

/** Counts what the real adapter reads from a static cluster. `isForbidden` receives the path of each request. */
export async function countWorkloadReads(
  size: WorkloadSize,
  isForbidden: (path: string) => boolean = () => false,
): Promise<WorkloadReads> {
  const nodes = range(size.nodes).map((index) => `worker-${index}`);
  const objects = [
    ...nodes.map((name) => ({ apiVersion: "v1", kind: "Node", metadata: { name } })),
    ...largeWorkloads({ ...size, nodes }),
  ];
  const { start, settle } = simulate();
  const begun = await start().begin();
  const { clock } = begun.ports;
  let api = staticApi(objects);
  let reads = { requests: 0, objects: 0 };
  const get = (path: string): Promise<unknown> => {
    const url = new URL(path, "https://kubernetes");
    const response = api(url);
    if ("resources" in response) return Promise.resolve(response);
    reads.requests += 1;
    if (isForbidden(url.pathname)) return Promise.reject(new HttpFailure(403, "", {}));
    reads.objects += Array.isArray(response["items"]) ? response["items"].length : 1;
    return Promise.resolve(response);
  };
  const client = { get } as KubernetesClient;
  const kubernetes = kubernetesApi("", {
    clock,
    client: {
      client: () => Promise.resolve(client),
      read: (call, send) => readWithRetries(clock, call, () => send(client)),
    },
  });
  // The static cluster has no watch, whose reads cost no request.
  const listPods: typeof kubernetes.listPods = async (selection, source) => {
    if (source !== "watch") return kubernetes.listPods(selection);
    const pods = objects.filter(({ kind }) => kind === "Pod") as V1Pod[];
    return pods
      .map(podFacts)
      .filter(({ namespace }) => namespace === selection.namespace)
      .map((pod) => ({
        ...pod,
        labels: { "pod-template-hash": pod.controller?.name.slice(-10) ?? "" },
      }));
  };
  const run: RunState = {
    ...begun,
    ports: { ...begun.ports, kubernetes: { ...kubernetes, listPods } },
  };
  const count = async (work: () => Promise<unknown>): Promise<Reads> => {
    reads = { requests: 0, objects: 0 };
    await settle(work());
    return reads;
  };
  const [first = ""] = nodes;
  const oneNode = await count(async () => {
    await recordBaseline(run, [first], { withReplicas: true });
    await probeRecovery(run, first);
  });
  const baselines = await count(() => recordBaseline(run, nodes, { withReplicas: true }));
  // A pass that is long enough ago leaves one poll to be made.
  const recoveredAt = clock.now() - 60_000;
  const poll = await count(() => requireRecovery(run, nodes, "SOAK_FAILED", { recoveredAt }));
  api = staticApi(objects.map(withoutReplica));
  const { request } = run;
  const timeouts = { ...request.timeouts, recoveryMs: 0 };
  const impatient = {
    ...run,
    request: { ...request, timeouts, drain: { ...request.drain, waitMs: 0 } },
  };
  let outcome = "passed";
  const degradedPoll = await count(() =>
    requireRecovery(impatient, nodes, "SOAK_FAILED").catch((error: { code: string }) => {
      outcome = error.code;
    }),
  );
  return { baselines, poll, degradedPoll, outcome, oneNode };
}

function withoutReplica(object: ClusterObject): ClusterObject {
  return object.kind === "Deployment" ? { ...object, status: { readyReplicas: 9 } } : object;
}

/** Serves discovery, single objects, and lists with pagination and a field selector. */
function staticApi(objects: readonly ClusterObject[]): (url: URL) => Record<string, unknown> {
  const byResource = groupBy(objects, ({ kind }) => `${kind.toLowerCase()}s`);
  const resources = [...byResource].map(([name, [{ kind }]]) => ({
    name,
    kind,
    namespaced: kind !== "Node",
  }));
  return ({ pathname, searchParams: query }) => {
    const [, namespace, resource, name] = objectPath.exec(pathname) ?? [];
    if (resource === undefined) return { resources };
    const [field, value] = query.get("fieldSelector")?.split("=") ?? ["metadata.name", name];
    const selected = (byResource.get(resource) ?? []).filter(
      ({ metadata, spec }) =>
        (namespace === undefined || namespace === metadata.namespace) &&
        (value === undefined ||
          value === (field === "metadata.name" ? metadata.name : spec?.["nodeName"])),
    );
    if (name !== undefined) return selected[0] ?? {};
    const from = Number(query.get("continue"));
    const to = from + Number(query.get("limit"));
    return {
      items: selected.slice(from, to),
      metadata: { continue: to < selected.length ? String(to) : "" },
    };
  };
}

const objectPath = /\/v1(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/([^/]+))?$/;
