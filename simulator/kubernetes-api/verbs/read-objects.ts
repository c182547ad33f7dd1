import type { KubernetesObject, ObjectEvent, ObjectStore } from "../../cluster/object-store";
import { ApiError } from "../api-error";
import { apiResources, groupVersionOf } from "../api-resources";
import type { ReadableObjects } from "../readable-objects";
import { filterOf, type ObjectFilter, type ObjectRequest } from "../request";

/** GET of a collection, paginated if there is a limit. Later pages reflect the current state. */
export function listObjects(
  store: ReadableObjects,
  { resource, namespace }: ObjectRequest,
  query: URLSearchParams,
): object {
  const { items, metadata } = pageOf(store.list(resource.kind, namespace), query);
  // Only a request for a table has this parameter. Of its columns, the simulator knows the first.
  if (query.get("includeObject") === "None") {
    const rows = items.map((item) => ({ cells: [item.metadata.name], object: null }));
    return { kind: "Table", apiVersion: "meta.k8s.io/v1", metadata, rows };
  }
  return {
    kind: `${resource.kind}List`,
    apiVersion: groupVersionOf(resource),
    metadata: { resourceVersion: String(store.resourceVersion), ...metadata },
    items: items.map(itemOf),
  };
}

interface ListPage {
  readonly items: readonly KubernetesObject[];
  readonly metadata: { readonly continue?: string; readonly remainingItemCount?: number };
}

/** The rest is counted only without a selector (Kubernetes: apiserver/pkg/storage/etcd3/store.go, GetList). */
function pageOf(all: readonly KubernetesObject[], query: URLSearchParams): ListPage {
  const limit = Number(query.get("limit") ?? "0");
  const after = query.get("continue") ?? "";
  const filter = filterOf(query);
  if (limit === 0 && after === "") return { items: all.filter(filter), metadata: {} };
  const rest = all
    .filter(filter)
    .map((object) => ({ object, key: keyOf(object) }))
    .filter(({ key }) => key > after)
    .sort((left, right) => (left.key < right.key ? -1 : 1))
    .map(({ object }) => object);
  const items = limit === 0 ? rest : rest.slice(0, limit);
  const last = items.at(-1);
  const remainingItemCount = rest.length - items.length;
  if (last === undefined || remainingItemCount === 0) return { items, metadata: {} };
  const isSelected = query.has("labelSelector") || query.has("fieldSelector");
  return {
    items,
    metadata: { continue: keyOf(last), ...(isSelected ? {} : { remainingItemCount }) },
  };
}

function keyOf({ metadata }: KubernetesObject): string {
  return `${metadata.namespace ?? ""}/${metadata.name}`;
}

const known = new WeakMap<KubernetesObject, object>();

/** Cached, because stored objects are immutable and listed often. */
function itemOf(object: KubernetesObject): object {
  const item = known.get(object) ?? withoutKeys(object, "kind", "apiVersion");
  known.set(object, item);
  return item;
}

/** A copy of an object without some of its keys. */
function withoutKeys<Value extends object, Key extends keyof Value & string>(
  value: Value,
  ...keys: readonly Key[]
): Omit<Value, Key> {
  const gone = new Set<string>(keys);
  const kept = Object.entries(value).filter(([key]) => !gone.has(key));
  return Object.fromEntries(kept) as Omit<Value, Key>;
}

/** A line of a watch. */
export interface WatchLine {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly object: KubernetesObject;
}

/**
 * Watches a collection from the query's resource version, or else from the current state. Returns a stop function.
 *
 * @throws ApiError Invalid for a streaming list, after which clients fall back to a plain list (observed with talosctl
 * 1.12.0 and 1.13.0), and Expired for a resource version that is no longer retained.
 */
export function watchObjects(
  { store, history }: { store: ReadableObjects; history: EventHistory },
  request: ObjectRequest & { readonly query: URLSearchParams },
  send: (line: WatchLine) => void,
): () => void {
  const { query, resource, namespace, name } = request;
  if (query.get("sendInitialEvents") === "true") {
    throw new ApiError(
      { code: 422, reason: "Invalid" },
      "sendInitialEvents: Forbidden: sendInitialEvents is forbidden for watch unless the WatchList feature gate is enabled",
    );
  }
  const filter = filterOf(query);
  const isWanted: ObjectFilter = (object) =>
    (namespace === undefined || object.metadata.namespace === namespace) &&
    (name === undefined || object.metadata.name === name) &&
    filter(object);
  const forward = (event: PastEvent): void => {
    if (event.object.kind !== resource.kind) return;
    const line = lineOf(event, isWanted);
    if (line !== undefined) send(line);
  };
  const revision = Number(query.get("resourceVersion") ?? "0");
  if (revision === 0) {
    for (const object of store.list(resource.kind, namespace).filter(isWanted)) {
      send({ type: "ADDED", object });
    }
    return history.follow(forward);
  }
  const missed = history.since(revision);
  if (missed === undefined) {
    throw new ApiError({ code: 410, reason: "Expired" }, `too old resource version: ${revision}`);
  }
  missed.forEach(forward);
  return history.follow(forward);
}

/** An object that starts or stops matching the selector is reported as added or deleted. */
function lineOf(event: PastEvent, isWanted: ObjectFilter): WatchLine | undefined {
  const { type, object, before } = event;
  const was = type === "ADDED" ? false : isWanted(before ?? object);
  const is = type === "DELETED" ? false : isWanted(object);
  if (is) return { type: was ? "MODIFIED" : "ADDED", object };
  return was ? { type: "DELETED", object } : undefined;
}

/** A change of the store, with the object as it was before. */
export interface PastEvent extends ObjectEvent {
  readonly revision: number;
  readonly before: KubernetesObject | undefined;
}

/** The changes since the simulator started, for watches that start in the past. */
export interface EventHistory {
  /** The changes after a revision, or undefined if they are no longer retained. */
  since(revision: number): readonly PastEvent[] | undefined;
  /** Reports every further change. Returns a function that unsubscribes. */
  follow(listener: (event: PastEvent) => void): () => void;
  /** Discards the history. */
  forget(): void;
  close(): void;
}

/** How many changes are retained. etcd retains them by age instead. */
const maxEvents = 20_000;

/** Starts recording the store's changes. */
export function recordEvents(
  store: Pick<ObjectStore, "resourceVersion" | "list" | "watch">,
): EventHistory {
  const events: PastEvent[] = [];
  const latest = new Map(
    apiResources
      .flatMap(({ kind }) => store.list(kind))
      .map((object) => [object.metadata.uid ?? "", object] as const),
  );
  const listeners = new Set<(event: PastEvent) => void>();
  let oldest = store.resourceVersion;
  let newest = oldest;
  // After a restore the revision goes backwards, so the recorded history no longer applies.
  const forget = (): void => {
    events.length = 0;
    oldest = store.resourceVersion;
  };
  const unwatch = store.watch((event) => {
    const { uid = "" } = event.object.metadata;
    if (store.resourceVersion < newest) forget();
    newest = store.resourceVersion;
    const past = {
      ...event,
      revision: Number(event.object.metadata.resourceVersion),
      before: latest.get(uid),
    };
    if (event.type === "DELETED") latest.delete(uid);
    else latest.set(uid, event.object);
    events.push(past);
    if (events.length > maxEvents) oldest = events.shift()?.revision ?? oldest;
    for (const listener of [...listeners]) listener(past);
  });
  return {
    since: (revision) =>
      revision < oldest
        ? undefined
        : events.slice(events.findLastIndex((event) => event.revision <= revision) + 1),
    follow: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    forget,
    close: unwatch,
  };
}
