import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import { metadataOf, replicaCounts, type Replicas } from "../model/kubernetes-objects";
import { getOrCreate, memoize } from "../model/memoize";
import { groupBy } from "../model/text";
import {
  isPortError,
  type KubernetesApi,
  type PodSelection,
  PortError,
  type WorkloadKind,
} from "../ports";
import { isActive, isServing, type PodFacts } from "./pod";
import {
  controllerOf,
  describeWorkload,
  isKind,
  isReplicated,
  parseWorkloadKey,
  workloadKey,
  workloadName,
  workloadOf,
  type WorkloadRef,
} from "./workload";

export type WorkloadReads = Pick<KubernetesApi, "objects" | "listPods" | "workload">;

/** For one node, objects are read by name. For several, each kind is listed once for the whole cluster. */
export type Scope = "node" | "cluster";

export function scopeFor(nodes: readonly string[]): Scope {
  return new Set(nodes).size > 1 ? "cluster" : "node";
}

/** Returns the keys under which `podsBy` finds a pod. */
export type PodKeys = (pod: PodFacts, cache: WorkloadCache) => Promise<readonly string[]>;

type PodIndex = ReadonlyMap<string, readonly { readonly pod: PodFacts }[]>;

/** Owner references can form a cycle. */
const maxAncestors = 6;

/** Reads workloads and their pods, and sends each request once. Each poll needs a new one. Its methods throw PortError. */
export class WorkloadCache {
  /** The kinds that could not be listed so far. */
  readonly unreadable: { readonly kind: string; readonly error: PortError }[] = [];

  readonly #podLists = memoize(Infinity, (selection) =>
    this.kubernetes.listPods(JSON.parse(selection) as PodSelection),
  );
  readonly #watchedPods = memoize(Infinity, async (namespace) => {
    const pods = await this.kubernetes.listPods({ namespace }, "watch");
    return groupBy(pods.filter(isServing), workloadName);
  });
  readonly #podsByNamespace = new WeakMap<object, ReadonlyMap<string, readonly PodFacts[]>>();
  readonly #objectsByKind = new Map<string, Promise<ReadonlyMap<string, readonly Fields[]>>>();
  readonly #objectsByName = memoize(Infinity, (key) => this.#readObjects(parseWorkloadKey(key)));
  readonly #replicas = memoize(Infinity, (key) => this.#readReplicas(parseWorkloadKey(key)));
  readonly #indexes = new Map<PodKeys, (namespace: string) => Promise<PodIndex>>();
  readonly #indexedNamespaces = new Set<string>();

  constructor(
    private readonly kubernetes: WorkloadReads,
    readonly scope: Scope,
    /** Whether a pod ends by itself, such as one of a Job or a CI runner. It is then no replica of its workload. */
    readonly willFinish: (pod: PodFacts) => boolean,
  ) {}

  /** The pods of the nodes. For several nodes, that lists all pods. */
  async podsOn(nodes: readonly string[]): Promise<readonly PodFacts[]> {
    const names = new Set(nodes);
    const pods = await this.#pods(names.size === 1 ? { node: nodes[0] } : {});
    return pods.filter(({ node }) => names.has(node));
  }

  allPods(): Promise<readonly PodFacts[]> {
    return this.#pods({});
  }

  async podsIn(namespace: string): Promise<readonly PodFacts[]> {
    const all = await this.#clusterWide(() => this.allPods());
    if (all === undefined) return this.#pods({ namespace });
    const group = () => groupBy(all, (pod) => pod.namespace);
    return getOrCreate(this.#podsByNamespace, all, group).get(namespace) ?? [];
  }

  /** The workload's pods, other than those that end by themselves. Lists its namespace. */
  podsOf(workload: WorkloadRef): Promise<readonly PodFacts[]> {
    return this.podsBy(workloadKeys, workload.namespace, describeWorkload(workload));
  }

  /** The pods of a namespace that have the key. Each function `keysOf` is applied to them only once. */
  async podsBy(keysOf: PodKeys, namespace: string, key: string): Promise<readonly PodFacts[]> {
    const indexIn = getOrCreate(this.#indexes, keysOf, () =>
      memoize(Infinity, (each) => this.#indexPods(keysOf, each)),
    );
    return (await indexIn(namespace)).get(key)?.map(({ pod }) => pod) ?? [];
  }

  /** The desired and the ready replicas. Undefined if a built-in workload does not exist. */
  replicas(workload: WorkloadRef): Promise<Replicas | undefined> {
    return this.#replicas(workloadKey(workload));
  }

  /**
   * How many of the `reported` ready replicas exist. A controller that lags still reports pods that were evicted. While the
   * watch agrees, this costs no request.
   */
  async confirmReady(workload: WorkloadRef, reported: number): Promise<number> {
    const watched = (await this.#watchedPods(workload.namespace)).get(describeWorkload(workload));
    if ((watched?.length ?? 0) >= reported) return reported;
    return Math.min(reported, (await this.podsOf(workload)).filter(isServing).length);
  }

  /** Follows a ReplicaSet up to its controller, for one that `workloadOf` cannot name. Other workloads stay as they are. */
  async resolve(workload: WorkloadRef): Promise<WorkloadRef> {
    if (!isKind(workload, "ReplicaSet")) return workload;
    const references = ownerReferences((await this.objectOf(workload)) ?? {});
    const controller = references.find((reference) => reference["controller"] === true);
    return controller === undefined ? workload : toWorkload(controller, workload.namespace);
  }

  /** The raw object. Undefined if it is gone or may not be read. */
  async objectOf(workload: WorkloadRef): Promise<Fields | undefined> {
    // An index needs the owners of all pods in its namespace, so one list is cheaper than a request for each.
    const listsAll = this.scope === "cluster" || this.#indexedNamespaces.has(workload.namespace);
    const key = workloadKey(listsAll ? { ...workload, name: "" } : workload);
    return (await this.#objectsByName(key)).get(workload.name)?.[0];
  }

  /** The workload, its owner and so on, up to the first that is gone or may not be read. */
  async ancestry(workload: WorkloadRef): Promise<readonly WorkloadRef[]> {
    const ancestry: WorkloadRef[] = [];
    let next: WorkloadRef | undefined = workload;
    while (next !== undefined && !isCoreObject(next) && ancestry.length < maxAncestors) {
      const object = await this.objectOf(next);
      if (object === undefined) break;
      ancestry.push(next);
      next = parentOf(object, workload.namespace);
    }
    return ancestry;
  }

  #pods(selection: PodSelection): Promise<readonly PodFacts[]> {
    return this.#podLists(JSON.stringify(selection));
  }

  async #indexPods(keysOf: PodKeys, namespace: string): Promise<PodIndex> {
    this.#indexedNamespaces.add(namespace);
    const entries = (await this.podsIn(namespace)).map(async (pod) =>
      [...new Set(await keysOf(pod, this))].map((key) => ({ key, pod })),
    );
    return groupBy((await Promise.all(entries)).flat(), ({ key }) => key);
  }

  async #readReplicas(workload: WorkloadRef): Promise<Replicas | undefined> {
    if (!isReplicated(workload) && !isKind(workload, "DaemonSet")) {
      // Custom resources have no common status, so their pods are counted.
      const pods = (await this.podsOf(workload)).filter(isActive);
      return { desired: pods.length, ready: pods.filter(isServing).length };
    }
    const { kind, namespace, name } = workload;
    const listed = this.scope === "cluster" ? await this.objectOf(workload) : undefined;
    if (listed !== undefined) return replicaCounts(kind, listed);
    // The kubeconfig may be permitted to get what it may not list.
    return this.kubernetes.workload(kind as WorkloadKind, namespace, name);
  }

  /** Reads the named object, or with an empty name all of its kind in the namespace. The result is by name. */
  async #readObjects(workload: WorkloadRef): Promise<ReadonlyMap<string, readonly Fields[]>> {
    try {
      return groupBy(await this.#listObjects(workload), (object) => metadataOf(object, "name"));
    } catch (error) {
      if (!(error instanceof PortError)) throw error;
      this.unreadable.push({ kind: workload.kind, error });
      // The kubeconfig need not cover every operator's resources: the pods alone say most of it.
      if (error.kind === "not-permitted") return new Map();
      throw error;
    }
  }

  async #listObjects(workload: WorkloadRef): Promise<readonly Fields[]> {
    const { apiVersion = "apps/v1", kind, namespace, name } = workload;
    const listKind = async () => {
      const objects = await this.kubernetes.objects({ apiVersion, kind });
      return groupBy(objects ?? [], (object) => metadataOf(object, "namespace"));
    };
    const byNamespace = await this.#clusterWide(() =>
      getOrCreate(this.#objectsByKind, `${apiVersion} ${kind}`, listKind),
    );
    if (byNamespace !== undefined) return byNamespace.get(namespace) ?? byNamespace.get("") ?? [];
    const selection = { apiVersion, kind, namespace, ...(name !== "" && { name }) };
    return (await this.kubernetes.objects(selection)) ?? [];
  }

  /** Undefined in the scope of a node, or if the list is refused: a single namespace may still be readable. */
  async #clusterWide<Result>(list: () => Promise<Result>): Promise<Result | undefined> {
    if (this.scope === "node") return undefined;
    try {
      return await list();
    } catch (error) {
      if (isPortError(error, "unreachable")) throw error;
      return undefined;
    }
  }
}

/** A kind that cannot be listed, for example because its conversion webhook is down, must not stop an upgrade. */
export function unlessUnreadable(error: unknown): readonly WorkloadRef[] {
  if (error instanceof PortError && error.kind !== "unreachable") return [];
  throw error;
}

const workloadKeys: PodKeys = async (pod, cache) => {
  if (cache.willFinish(pod)) return [];
  const itself = { kind: "Pod", namespace: pod.namespace, name: pod.name };
  return [itself, controllerOf(pod), await cache.resolve(workloadOf(pod))].map(describeWorkload);
};

/** Such an owner is never read, since it may be a Secret. */
function isCoreObject(owner: WorkloadRef): boolean {
  return owner.apiVersion === "v1" || isKind(owner, "Pod");
}

function ownerReferences(object: Fields): readonly Fields[] {
  return listOf(fieldsOf(object["metadata"])["ownerReferences"]);
}

/** Not every operator marks its resource as the controller of what it creates. */
function parentOf(object: Fields, namespace: string): WorkloadRef | undefined {
  const references = ownerReferences(object);
  const reference = references.find(({ controller }) => controller === true) ?? references[0];
  return reference && toWorkload(reference, namespace);
}

function toWorkload({ kind, name, apiVersion }: Fields, namespace: string): WorkloadRef {
  return {
    kind: String(kind),
    namespace,
    name: String(name),
    apiVersion: apiVersion === "apps/v1" ? undefined : textIn(apiVersion),
  };
}
