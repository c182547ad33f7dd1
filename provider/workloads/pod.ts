/** What the product knows of a pod. All times are in milliseconds since 1970. */
export interface PodFacts {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** Empty until it is scheduled. */
  readonly node: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly images: readonly string[];
  /** Names of its PersistentVolumeClaims, including those of ephemeral volumes. Absent if there are none. */
  readonly mountedClaims?: readonly string[];
  /** The servers of its network volumes, other than those of claims. Absent if there are none. */
  readonly volumeHosts?: readonly string[];
  /** The emptyDir and generic ephemeral volumes that its containers mount. Absent if they do not. */
  readonly emptyDirMounts?: readonly Mount[];
  /** The directories of its node to which its containers can write. Absent if there are none. */
  readonly hostPathMounts?: readonly (Mount & { readonly hostPath: string })[];
  readonly createdAt?: number;
  readonly phase: string;
  readonly ready: boolean;
  readonly readyChangedAt?: number;
  /** Init containers come first. Empty until the kubelet has reported them. */
  readonly containers: readonly ContainerStatus[];
  /** Present while the scheduler has no node for it. */
  readonly unscheduled?: { readonly reason: string; readonly message?: string | undefined };
  /** Its kubelet has ended or rejected it for lack of a resource. */
  readonly isEvictedByKubelet?: true;
  /** Present for a DaemonSet's pod that is not scheduled yet: the node that it was created for. */
  readonly intendedNode?: string;
  readonly isMirror: boolean;
  readonly controller: Controller | undefined;
  /** Present if its controller is a ReplicaSet. */
  readonly replicaSetUid?: string;
  readonly hasLocalData: boolean;
  readonly terminating: boolean;
  readonly finalizers: readonly string[];
  /** The scheduler may put it on a cordoned node. */
  readonly toleratesCordon: boolean;
  /** Present if it is not restarted, like pods of Jobs and CI runners. `willFinish` also knows the exceptions. */
  readonly runsToCompletion?: true;
  /** Present during a run if `drain.leave` selects it, or if the drain for a kubelet leaves it. */
  readonly staysOnNode?: true;
  /** Present if `drain.surge` has taken it out of its ReplicaSet. `controller` and `labels` are as before that. */
  readonly isDetached?: true;
  /** Present while it terminates: how long it may take. */
  readonly deletionGraceSeconds?: number;
  /** Present if it is on the pod network, and has an HTTP readiness probe that can be sent from another node. */
  readonly httpProbe?: HttpProbe;
  /** Its IP address, once it has one. */
  readonly address?: string;
  /** Present for a temporary pod of the run that has ended: its termination message. */
  readonly probeOutput?: string;
  /** How long its probes must fail until its status shows that. Absent if it has none. */
  readonly probeFailureMs?: number;
}

export interface Mount {
  /** The volume's name. */
  readonly name: string;
  readonly path: string;
  /** Where the container mounts other volumes inside this one. Absent if it does not. */
  readonly nested?: readonly string[];
}

export interface HttpProbe {
  readonly scheme: "http" | "https";
  readonly port: number;
  /** Starts with a slash, and is safe to append to a URL. */
  readonly path: string;
  readonly timeoutSeconds: number;
}

/** The controlling owner of an object. */
export interface Controller {
  readonly kind: string;
  readonly name: string;
  /** Absent for the workloads of `apps/v1`. */
  readonly apiVersion?: string | undefined;
}

export interface ContainerStatus {
  readonly image: string;
  readonly ready: boolean;
  readonly restartCount: number;
  readonly state: ContainerState;
  /** How long it ran before it last exited. Absent if it has never exited. */
  readonly lastRunMs?: number;
}

export type ContainerState =
  | { readonly kind: "waiting"; readonly reason: string; readonly message?: string | undefined }
  | { readonly kind: "running"; readonly startedAt?: number | undefined }
  | { readonly kind: "terminated"; readonly exitCode: number };

/** A pod that has finished holds no resources and needs no eviction. */
export function hasFinished({ phase }: Pick<PodFacts, "phase">): boolean {
  return phase === "Succeeded" || phase === "Failed";
}

/** Whether the pod runs or is about to. */
export function isActive(pod: PodFacts): boolean {
  return !hasFinished(pod) && !pod.terminating;
}

/** Whether a Service sends traffic to the pod. */
export function isServing({ ready, terminating }: PodFacts): boolean {
  return ready && !terminating;
}

/** Whether a pod must be evicted before its node goes down. Mirror pods, DaemonSet pods and finished pods need not be. */
export function needsEviction(pod: Pick<PodFacts, "isMirror" | "controller" | "phase">): boolean {
  if (pod.isMirror || pod.controller?.kind === "DaemonSet") return false;
  return !hasFinished(pod);
}

export function restartCount({ containers }: PodFacts): number {
  return containers.reduce((sum, container) => sum + container.restartCount, 0);
}

/** When the pod's newest running container started, by the clock of its node. */
export function lastStartedAt({ containers }: Pick<PodFacts, "containers">): number | undefined {
  const starts = containers.flatMap(({ state }) =>
    state.kind === "running" ? (state.startedAt ?? []) : [],
  );
  return starts.length === 0 ? undefined : Math.max(...starts);
}

/** The longest time that one of the pod's containers ran before its last exit. */
export function lastRunMsOf({ containers }: PodFacts): number {
  const crashed = containers.filter((container) => container.restartCount > 0);
  return Math.max(0, ...crashed.map(({ lastRunMs = 0 }) => lastRunMs));
}

/** Whether a path in a container is the directory, or is below it. */
export function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(directory.replace(/\/?$/, "/"));
}
