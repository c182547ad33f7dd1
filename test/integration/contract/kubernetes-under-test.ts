import { request } from "node:https";
import { kubernetesApi } from "../../../provider/adapters/kubernetes/kubernetes-api";
import { kubernetesInspection } from "../../../provider/adapters/kubernetes/kubernetes-inspection";
import { kubernetesJournals } from "../../../provider/adapters/kubernetes/kubernetes-journals";
import { kubernetesLeases } from "../../../provider/adapters/kubernetes/kubernetes-leases";
import { parseKubeconfig } from "../../../provider/adapters/kubernetes/kubeconfig";
import type { KubernetesApi } from "../../../provider/ports";
import type { KubernetesInspection } from "../../../provider/ports/inspection";
import type { Journals, Leases } from "../../../provider/ports/leases";
import { systemClock } from "../../../provider/adapters/system/clock";

const patient = { clock: systemClock, callTimeoutMs: 120_000 };

/** The ways into the cluster of a kubeconfig: the provider's adapters, and plain requests past them. */
export function openAccess(kubeconfig: string) {
  return {
    api: kubernetesApi(kubeconfig, patient),
    inspection: kubernetesInspection(kubeconfig, patient),
    leases: kubernetesLeases(kubeconfig, patient),
    journals: kubernetesJournals(kubeconfig, patient),
    ...rawRequests(kubeconfig),
  };
}

/** An API server that the suite may fill: the sandbox's or a real one. */
export interface KubernetesUnderTest {
  /** The provider's adapter on it. */
  readonly api: KubernetesApi;
  readonly inspection: KubernetesInspection;
  readonly leases: Leases;
  readonly journals: Journals;
  /** Sends a request as an administrator and gives what came back, whatever it is. */
  readonly send: (request: RawRequest) => Promise<RawAnswer>;
  /** Opens a watch; gives its events as they come until it ends or so many have come. */
  readonly watch: (path: string, events: number) => Promise<readonly WatchEvent[]>;
  /** Has it forget the changes up to now. */
  readonly forgetChanges: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

export interface RawRequest {
  readonly method: "DELETE" | "GET" | "PATCH" | "POST" | "PUT";
  readonly path: string;
  readonly body?: object;
  /** Default `application/json`. */
  readonly contentType?: string;
}

export interface RawAnswer {
  readonly code: number;
  readonly body: Json;
}

export type Json = Readonly<Record<string, unknown>>;

export interface WatchEvent {
  readonly type: string;
  readonly object: Json;
}

/** A Node as kubelet registers it, Ready from its first moment. */
export function bareNode(name: string): object {
  return {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, labels: { zone: "a" }, annotations: { "a.test/kept": "yes" } },
    status: {
      addresses: [{ type: "InternalIP", address: "10.5.9.9" }],
      conditions: [{ type: "Ready", status: "True" }],
      nodeInfo: {
        architecture: "amd64",
        bootID: "boot",
        containerRuntimeVersion: "containerd://2.1.0",
        kernelVersion: "6.12.0",
        kubeProxyVersion: "",
        kubeletVersion: "v1.35.0",
        machineID: "machine",
        operatingSystem: "linux",
        osImage: "Talos (v1.12.0)",
        systemUUID: "uuid",
      },
    },
  };
}

/** A bound pod with local data and without a controller. */
export function pod(place: {
  readonly namespace: string;
  readonly name: string;
  readonly node: string;
  readonly app: string;
}): object {
  const { namespace, name, node, app } = place;
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { namespace, name, labels: { app } },
    spec: {
      nodeName: node,
      containers: [{ name: "pause", image: "registry.k8s.io/pause:3.10" }],
      volumes: [{ name: "scratch", emptyDir: {} }],
    },
  };
}

/** A budget over the pods with the label app=web, said by an expression. */
export function budget(what: {
  readonly namespace: string;
  readonly name: string;
  readonly minAvailable: number;
}): object {
  const { namespace, name, minAvailable } = what;
  const matchExpressions = [{ key: "app", operator: "In", values: ["web"] }];
  return {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { namespace, name },
    spec: { minAvailable, selector: { matchExpressions } },
  };
}

export function lease(namespace: string, holderIdentity: string): object {
  return {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { namespace, name: "upgrade" },
    spec: { holderIdentity, leaseDurationSeconds: 60 },
  };
}

/** Requests by node:https with the credentials of a kubeconfig, past the adapter. */
export function rawRequests(kubeconfig: string): Pick<KubernetesUnderTest, "send" | "watch"> {
  const { server, plain } = parseKubeconfig(kubeconfig);
  const options = { ...plain?.tls, agent: false } as const;
  const token = plain?.token === undefined ? {} : { authorization: `Bearer ${plain.token}` };
  return {
    send: ({ method, path, body, contentType = "application/json" }: RawRequest) =>
      new Promise<RawAnswer>((resolve, reject) => {
        const headers = { ...token, "content-type": contentType, accept: "application/json" };
        const sent = request(`${server}${path}`, { ...options, method, headers }, (response) => {
          let text = "";
          response.setEncoding("utf8").on("data", (part: string) => (text += part));
          response.on("end", () => resolve({ code: response.statusCode ?? 0, body: jsonOf(text) }));
        });
        sent.on("error", reject);
        sent.end(body === undefined ? undefined : JSON.stringify(body));
      }),
    watch: (path, events) =>
      new Promise<readonly WatchEvent[]>((resolve, reject) => {
        const seen: WatchEvent[] = [];
        const sent = request(`${server}${path}`, { ...options, headers: token }, (response) => {
          let text = "";
          response.setEncoding("utf8").on("data", (part: string) => {
            const lines = `${text}${part}`.split("\n");
            text = lines.pop() ?? "";
            for (const line of lines) seen.push(JSON.parse(line) as WatchEvent);
            if (seen.length >= events) sent.destroy();
          });
          response.on("close", () => resolve(seen.slice(0, events)));
        });
        sent.on("error", (error) => {
          if (seen.length >= events) resolve(seen.slice(0, events));
          else reject(error);
        });
        sent.end();
      }),
  };
}

function jsonOf(text: string): RawAnswer["body"] {
  try {
    return JSON.parse(text) as RawAnswer["body"];
  } catch {
    return { text };
  }
}
