import { singleLine } from "../../model/text";
import type {
  V1Container,
  V1ContainerState,
  V1ContainerStatus,
  V1ObjectMeta,
  V1Pod,
} from "@kubernetes/client-node";
import { claimsOf } from "../../model/kubernetes-objects";
import { cordonTaint, tolerates } from "../../ports/scheduling";
import { beforeDetachment } from "./detached-pods";
import {
  type ContainerState,
  type ContainerStatus,
  type Controller,
  type HttpProbe,
  type Mount,
  type PodFacts,
  isWithin,
} from "../../workloads/pod";
import { volumeHost } from "../../model/volume-hosts";
import { isProbePod, probeContainer, probePodFacts } from "../../model/probe-pod";

const mirrorAnnotation = "kubernetes.io/config.mirror";

/** The only place that decodes a pod. */
export function podFacts(pod: V1Pod): PodFacts {
  const attached = beforeDetachment(pod);
  if (attached !== undefined) return { ...podFacts(attached), isDetached: true };
  const facts = decodePod(pod);
  if (!isProbePod(facts)) return facts;
  const own = pod.status?.containerStatuses?.find(({ name }) => name === probeContainer);
  const ended = own?.state?.terminated;
  return { ...facts, ...probePodFacts, ...(ended && { probeOutput: ended.message ?? "" }) };
}

/** The run's own pods are no workload: no drain, baseline or check may count them. */
export function withoutProbePods<Pod extends PodFacts>(pods: readonly Pod[]): Pod[] {
  return pods.filter((pod) => !isProbePod(pod));
}

function decodePod(pod: V1Pod): PodFacts {
  const { metadata, spec, status } = pod;
  const name = metadata?.name ?? "";
  const volumes = spec?.volumes ?? [];
  const claims = claimsOf(name, volumes);
  const containers = [
    ...(status?.initContainerStatuses ?? []),
    ...(status?.containerStatuses ?? []),
  ];
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return {
    namespace: metadata?.namespace ?? "",
    name,
    uid: metadata?.uid ?? "",
    node: spec?.nodeName ?? "",
    labels: metadata?.labels ?? {},
    images: (spec?.containers ?? []).map(({ image }) => image ?? ""),
    phase: status?.phase ?? "",
    ...(status?.reason === "Evicted" && { isEvictedByKubelet: true }),
    ready: ready?.status === "True",
    containers: containers.map(containerStatus),
    isMirror: metadata?.annotations?.[mirrorAnnotation] !== undefined,
    controller: readController(pod),
    hasLocalData: volumes.some(({ emptyDir }) => emptyDir !== undefined),
    terminating: metadata?.deletionTimestamp !== undefined,
    finalizers: metadata?.finalizers ?? [],
    toleratesCordon: tolerates(spec?.tolerations ?? [], cordonTaint),
    ...withoutUndefined({
      mountedClaims: unlessEmpty(claims),
      volumeHosts: unlessEmpty(volumes.flatMap((volume) => volumeHost(volume) ?? [])),
      emptyDirMounts: unlessEmpty(emptyDirMounts(pod)),
      hostPathMounts: unlessEmpty(hostPathMounts(pod)),
      address: status?.podIP,
      replicaSetUid: replicaSetUid(pod),
      createdAt: timeOf(metadata?.creationTimestamp),
      readyChangedAt: timeOf(ready?.lastTransitionTime),
      unscheduled: schedulingFailure(pod),
      intendedNode: intendedNode(pod),
      runsToCompletion: runsToCompletion(pod) || undefined,
      deletionGraceSeconds: metadata?.deletionGracePeriodSeconds,
      probeFailureMs: probeFailureMs(spec?.containers ?? []),
      httpProbe: spec?.hostNetwork
        ? undefined
        : (spec?.containers ?? []).map(httpProbe).find(Boolean),
    }),
  };
}

function unlessEmpty<Item>(list: readonly Item[]): readonly Item[] | undefined {
  return list.length === 0 ? undefined : list;
}

function emptyDirMounts(pod: V1Pod): readonly Mount[] {
  const volumes = (pod.spec?.volumes ?? []).filter(
    ({ emptyDir, ephemeral }) => emptyDir ?? ephemeral,
  );
  return volumes.flatMap(({ name }) => writableMounts(pod, name));
}

function hostPathMounts(pod: V1Pod): NonNullable<PodFacts["hostPathMounts"]> {
  return (pod.spec?.volumes ?? []).flatMap(({ name, hostPath }) => {
    if (hostPath === undefined || /Socket|Device/.test(hostPath.type ?? "")) return [];
    return writableMounts(pod, name).map((mount) => ({ ...mount, hostPath: hostPath.path }));
  });
}

function writableMounts({ spec }: V1Pod, name: string): readonly Mount[] {
  const sidecars = spec?.initContainers?.filter(({ restartPolicy }) => restartPolicy === "Always");
  return [...(spec?.containers ?? []), ...(sidecars ?? [])].flatMap(({ volumeMounts = [] }) =>
    volumeMounts
      .filter((mount) => mount.name === name && mount.readOnly !== true)
      .map(({ mountPath: path }) => {
        const nested = volumeMounts
          .map(({ mountPath }) => mountPath)
          .filter((other) => other !== path && isWithin(other, path));
        return { name, path, ...(nested.length > 0 && { nested }) };
      }),
  );
}

function replicaSetUid({ metadata }: V1Pod): string | undefined {
  const owners = metadata?.ownerReferences ?? [];
  return owners.find(({ kind, controller }) => controller === true && kind === "ReplicaSet")?.uid;
}

function withoutUndefined<Facts extends object>(facts: Facts): Partial<Facts> {
  const entries = Object.entries(facts).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Partial<Facts>;
}

function containerStatus(status: V1ContainerStatus): ContainerStatus {
  const { image, ready, restartCount, state, lastState } = status as Partial<V1ContainerStatus>;
  const lastRun = state?.terminated ?? lastState?.terminated;
  const [started, finished] = [timeOf(lastRun?.startedAt), timeOf(lastRun?.finishedAt)];
  return {
    image: image ?? "",
    ready: ready === true,
    restartCount: restartCount ?? 0,
    state: containerState(state),
    ...(started !== undefined && finished !== undefined && { lastRunMs: finished - started }),
  };
}

/** Without a state, a container is waiting (Kubernetes: staging/src/k8s.io/api/core/v1/types.go, ContainerState). */
function containerState({ waiting, running, terminated }: V1ContainerState = {}): ContainerState {
  if (running !== undefined) return { kind: "running", startedAt: timeOf(running.startedAt) };
  if (terminated !== undefined) return { kind: "terminated", exitCode: terminated.exitCode };
  return {
    kind: "waiting",
    reason: waiting?.reason ?? "",
    message: waiting?.message && singleLine(waiting.message),
  };
}

/** The request carries our credentials, so the pod's author must not be able to lead it out of the pod's proxy. */
function isPlainPath(path: string): boolean {
  return /^[\w./-]{0,200}(?:\?[\w=&-]{0,200})?$/.test(path) && !/\.\.|\/\//.test(path);
}

/** The defaults are those of the API (Kubernetes: Probe v1). */
function probeFailureMs(containers: readonly V1Container[]): number | undefined {
  const seconds = containers
    .flatMap(({ readinessProbe, livenessProbe }) => readinessProbe ?? livenessProbe ?? [])
    .map(
      ({ periodSeconds = 10, timeoutSeconds = 1, failureThreshold = 3 }) =>
        Math.max(periodSeconds, timeoutSeconds) * failureThreshold,
    );
  return seconds.length === 0 ? undefined : Math.max(...seconds) * 1_000;
}

/** A liveness probe would not do: a pod that has only that one is ready before it listens. */
function httpProbe({ readinessProbe: probe, ports }: V1Container): HttpProbe | undefined {
  if (!probe?.httpGet) return undefined;
  const { host, scheme, port: reference, path = "/" } = probe.httpGet;
  const port = ports?.find(({ name }) => name === reference)?.containerPort ?? reference;
  if (host || typeof port !== "number" || !isPlainPath(path)) return undefined;
  return {
    scheme: scheme === "HTTPS" ? "https" : "http",
    port,
    path: path.startsWith("/") ? path : `/${path}`,
    timeoutSeconds: probe.timeoutSeconds ?? 1,
  };
}

function schedulingFailure({ status }: V1Pod): PodFacts["unscheduled"] {
  const scheduled = status?.conditions?.find(({ type }) => type === "PodScheduled");
  if (scheduled?.status !== "False") return undefined;
  return {
    reason: scheduled.reason ?? "Unschedulable",
    message: scheduled.message && singleLine(scheduled.message),
  };
}

/** The DaemonSet controller names the node in the pod's affinity (Kubernetes: pkg/controller/daemon/util). */
function intendedNode({ spec }: V1Pod): string | undefined {
  if (spec?.nodeName !== undefined) return undefined;
  const required = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const fields = required?.nodeSelectorTerms.flatMap(({ matchFields }) => matchFields ?? []);
  return fields?.find(({ key }) => key === "metadata.name")?.values?.[0];
}

/** `kubectl run` and `kubectl debug` give long-lived pods the same restart policies. */
function runsToCompletion(pod: V1Pod): boolean {
  const owner = readController(pod)?.kind;
  if (owner === "Job") return true;
  if (!["Never", "OnFailure"].includes(pod.spec?.restartPolicy ?? "")) return false;
  if (owner !== undefined) return true;
  const isInteractive = (pod.spec?.containers ?? []).some(({ tty }) => tty === true);
  return !isInteractive && pod.metadata?.labels?.["run"] !== pod.metadata?.name;
}

export function readController({ metadata }: { metadata?: V1ObjectMeta }): Controller | undefined {
  const reference = metadata?.ownerReferences?.find((owner) => owner.controller === true);
  if (reference === undefined) return undefined;
  const { kind, name, apiVersion } = reference;
  return apiVersion && apiVersion !== "apps/v1" ? { kind, name, apiVersion } : { kind, name };
}

/** The client's types say `Date`, but responses are plain JSON. */
export function timeOf(time: Date | string | undefined): number | undefined {
  const ms = new Date(time ?? Number.NaN).getTime();
  return Number.isNaN(ms) ? undefined : ms;
}
