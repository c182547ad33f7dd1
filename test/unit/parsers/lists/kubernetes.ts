import { describeLease } from "../../../../cli/describe-lease";
import { readFailure, toPortError } from "../../../../provider/adapters/kubernetes/api-failure";
import { evict, kubernetesApi } from "../../../../provider/adapters/kubernetes/kubernetes-api";
import { HttpFailure } from "../../../../provider/adapters/kubernetes/http-exchange";
import {
  parseKubeconfig,
  resolveRelativePaths,
} from "../../../../provider/adapters/kubernetes/kubeconfig";
import type { KubernetesClient } from "../../../../provider/adapters/kubernetes/kubernetes-client";
import { kubernetesInspection } from "../../../../provider/adapters/kubernetes/kubernetes-inspection";
import { kubernetesJournals } from "../../../../provider/adapters/kubernetes/kubernetes-journals";
import { kubernetesLeases } from "../../../../provider/adapters/kubernetes/kubernetes-leases";
import { readWithRetries } from "../../../../provider/adapters/kubernetes/lazy-client";
import { heldError, withoutHolder } from "../../../../provider/lease/lease";
import { type Parser, readsJson, readsText, readsYaml } from "../parser";
import * as objects from "./kubernetes-objects";

const clock = { now: () => Date.parse("2026-11-23T10:00:00Z"), sleep: () => Promise.resolve() };
const key = { namespace: "kube-system", name: "pulumi-talos-upgrade" };
const pod = { namespace: "default", name: "web-1", uid: "uid-1" };

const parsed = async (text: string): Promise<unknown> => Promise.resolve(JSON.parse(text));

/** An API server that returns this response. Later pages are empty, so that lists end. */
function respondingWith(text: string, more = '{"items":[]}') {
  let requests = 0;
  const client: KubernetesClient = {
    get: () => parsed((requests += 1) > 3 ? more : text),
    getText: () => Promise.resolve(text),
    write: () => Promise.resolve(text),
    query: () => parsed(text),
    watch: () => Promise.resolve(),
  };
  const open = () => Promise.resolve(client);
  const options = {
    clock,
    client: {
      client: open,
      read: <T>(call: string, send: (from: KubernetesClient) => Promise<T>) =>
        readWithRetries(clock, call, () => send(client)),
    },
  };
  return {
    api: kubernetesApi("", options),
    inspection: kubernetesInspection("", options),
    leases: kubernetesLeases("", options),
    journals: kubernetesJournals("", options),
  };
}

/** An API server that refuses everything with this body. */
function refusing(code: number, body: string): KubernetesClient {
  const refuse = () => Promise.reject(new HttpFailure(code, body, { "retry-after": body }));
  return { get: refuse, getText: refuse, write: refuse, query: refuse, watch: refuse };
}

const list = (...items: object[]) => ({ items, metadata: { continue: "" } });

export const kubernetesParsers = (): readonly Parser[] => [
  ...readsParsers,
  ...inspectionParsers,
  ...leaseParsers,
  ...failureParsers,
];

const readsParsers: readonly Parser[] = [
  readsJson("clusterUid", [objects.namespace], (text) => respondingWith(text).api.clusterUid()),
  readsJson("nodeFacts", [list(objects.node)], (text) => respondingWith(text).api.nodes()),
  readsJson("podFacts", [list(objects.pod)], (text) => respondingWith(text).api.systemPods()),
  readsJson("pdbFacts", [list({ ...objects.pod, ...objects.pdb })], (text) =>
    respondingWith(text).api.pdbs(),
  ),
  readsJson(
    "objectCounts",
    [{ items: [{}], metadata: { resourceVersion: "12", remainingItemCount: 3 } }],
    (text) => respondingWith(text, text).api.objectCounts(),
  ),
  readsJson("workload", [objects.workload], async (text) => [
    await respondingWith(text).api.workload("Deployment", "a", "b"),
    await respondingWith(text).api.workload("DaemonSet", "a", "b"),
  ]),
];

const inspectionParsers: readonly Parser[] = [
  readsJson("placedPodFacts", [list(objects.pod)], (text) =>
    respondingWith(text).inspection.pods(),
  ),
  readsJson("nodeCapacityFacts", [list(objects.node)], (text) =>
    respondingWith(text).inspection.capacities(),
  ),
  readsJson("persistentVolumeFacts", [list(objects.persistentVolume)], (text) =>
    respondingWith(text).inspection.persistentVolumes(),
  ),
  readsJson("nodeLeases", [list(objects.lease)], (text) =>
    respondingWith(text).inspection.nodeLeases(),
  ),
  readsJson("customResources", [list({ metadata: { name: "disks.longhorn.io" } })], (text) =>
    respondingWith(text).inspection.customResources(),
  ),
  readsJson("checkPermission", [{ status: { allowed: true } }], (text) =>
    respondingWith(text).inspection.permits({
      verb: "get",
      group: "",
      resource: "pods",
      namespace: "",
    }),
  ),
  readsJson(
    "objectFinder",
    [{ resources: [{ name: "deployments", kind: "Deployment", namespaced: true }] }],
    (text) =>
      respondingWith(text).inspection.object({
        apiVersion: "apps/v1",
        kind: "Deployment",
        namespace: "a",
        name: "b",
      }),
  ),
  readsText("deprecatedCalls", [objects.metrics], (text) =>
    respondingWith(text).inspection.deprecatedCalls(),
  ),
];

const leaseParsers: readonly Parser[] = [
  readsJson("leaseFacts", [objects.lease], async (text) => {
    const lease = await respondingWith(text).leases.read(key);
    if (lease === undefined) return undefined;
    const { now } = clock;
    const replaced = await respondingWith(text).leases.replace(lease);
    return [
      replaced,
      withoutHolder(lease),
      describeLease(lease, now()),
      heldError(lease, { now: now(), remainingMs: 1 }),
    ];
  }),
  readsJson("journalIn", [objects.configMap], async (text) => {
    const { journals } = respondingWith(text);
    await journals.remove(key);
    return journals.read(key);
  }),
];

const failureParsers: readonly Parser[] = [
  readsJson("readFailure", [objects.status], (text) => {
    const failure = new HttpFailure(500, text, { "retry-after": text });
    return [readFailure(failure), toPortError(failure, "read node")];
  }),
  readsJson("evict", [objects.status], async (text) => [
    await evict(refusing(429, text), pod),
    await evict(refusing(409, text), pod).catch(() => undefined),
  ]),
  readsYaml("readKubeconfig", [objects.kubeconfig], parseKubeconfig),
  readsYaml("resolveRelativePaths", [objects.kubeconfig], (text) =>
    resolveRelativePaths(text, "/srv"),
  ),
];
