import assert from "node:assert/strict";
import {
  listObjects,
  type PastEvent,
  recordEvents,
  type WatchLine,
  watchObjects,
} from "../../../../../simulator/kubernetes-api/verbs/read-objects";
import { testCluster } from "../../talos-api/fixtures/test-call";
import { named } from "../fixtures/requests";

interface List {
  readonly kind: string;
  readonly metadata: {
    readonly resourceVersion: string;
    readonly continue?: string;
    readonly remainingItemCount?: number;
  };
  readonly items: readonly { readonly metadata: { readonly name: string } }[];
}

describe("listObjects", () => {
  const list = (namespace: string | undefined, query: Record<string, string>) => {
    const { sim } = testCluster();
    const request = { ...named("Pod", "", namespace), name: undefined };
    const found = listObjects(sim.kubernetes, request, new URLSearchParams(query)) as List;
    return { found, sim };
  };

  it("lists a namespace by label selector, without the kind on each item", () => {
    const { found, sim } = list("kube-system", { labelSelector: "k8s-app=kube-proxy" });
    assert.equal(found.kind, "PodList");
    assert.equal(found.items.length, sim.nodes.size);
    assert.ok(found.items.every((item) => !("kind" in item) && !("apiVersion" in item)));
    assert.equal(found.metadata.resourceVersion, String(sim.kubernetes.resourceVersion));
  });

  it("paginates, and reports the remaining count only without a selector", () => {
    const whole = list(undefined, {}).found.items.map(({ metadata }) => metadata.name);
    const names: string[] = [];
    let query: Record<string, string> = { limit: "4" };
    for (;;) {
      const { items, metadata } = list(undefined, query).found;
      names.push(...items.map((item) => item.metadata.name));
      assert.equal(metadata.remainingItemCount ?? 0, whole.length - names.length);
      if (metadata.continue === undefined) break;
      assert.equal(items.length, 4);
      query = { limit: "4", continue: metadata.continue };
    }
    assert.deepEqual(names.toSorted(), whole.toSorted());
    const selected = list(undefined, { limit: "1", labelSelector: "k8s-app=kube-proxy" }).found;
    assert.equal(selected.metadata.remainingItemCount, undefined);
    assert.notEqual(selected.metadata.continue, undefined);
  });

  it("lists all namespaces", () => {
    const everywhere = list(undefined, {}).found.items.length;
    assert.ok(everywhere > list("kube-system", {}).found.items.length);
  });
});

describe("watchObjects", () => {
  const config = (name: string, labels: Record<string, string>) => ({
    ...{ apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "default", labels } },
  });

  function watching(query: Record<string, string>) {
    const store = testCluster().sim.kubernetes;
    const history = recordEvents(store);
    const lines: WatchLine[] = [];
    const request = { ...named("ConfigMap", "", "default"), name: undefined };
    const start = (further: Record<string, string> = {}) =>
      watchObjects(
        { store, history },
        { ...request, query: new URLSearchParams({ ...query, ...further }) },
        (line) => lines.push(line),
      );
    const events = () => lines.map(({ type, object }) => [type, object.metadata.name]);
    return { store, start, events };
  }

  it("starts with the existing objects", () => {
    const { store, start, events } = watching({});
    store.create(config("a", {}));
    const stop = start();
    store.create(config("b", {}));
    stop();
    store.create(config("c", {}));
    assert.deepEqual(events(), [
      ["ADDED", "a"],
      ["ADDED", "b"],
    ]);
  });

  it("resumes from a revision", () => {
    const { store, start, events } = watching({});
    const { metadata } = store.create(config("a", {}));
    store.create(config("b", {}));
    start({ resourceVersion: metadata.resourceVersion ?? "" })();
    assert.deepEqual(events(), [["ADDED", "b"]]);
  });

  it("reports an object that stops matching the selector as deleted", () => {
    const { store, start, events } = watching({ labelSelector: "x=1" });
    const stop = start();
    store.create(config("a", {}));
    store.update(config("a", { x: "1" }));
    store.update(config("a", { x: "1", y: "1" }));
    store.update(config("a", {}));
    stop();
    assert.deepEqual(events(), [
      ["ADDED", "a"],
      ["MODIFIED", "a"],
      ["DELETED", "a"],
    ]);
  });

  it("reports a deletion", () => {
    const { store, start, events } = watching({});
    store.create(config("a", {}));
    const stop = start();
    store.delete("ConfigMap", "default", "a");
    stop();
    assert.deepEqual(events(), [
      ["ADDED", "a"],
      ["DELETED", "a"],
    ]);
  });

  it("rejects a streaming list and an expired revision", () => {
    const { start } = watching({});
    assert.throws(() => start({ sendInitialEvents: "true" }), /sendInitialEvents/);
    assert.throws(() => start({ resourceVersion: "1" }), /too old resource version/);
  });
});

describe("recordEvents", () => {
  const config = (name: string, value: string) => ({
    ...{ apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "default" } },
    data: { value },
  });

  it("returns the changes after a revision, with the previous objects", () => {
    const store = testCluster().sim.kubernetes;
    const history = recordEvents(store);
    const { metadata } = store.create(config("a", "1"));
    store.update(config("a", "2"));
    const [event, ...others] = history.since(Number(metadata.resourceVersion)) ?? [];
    assert.equal(event?.type, "MODIFIED");
    assert.deepEqual(event.before?.data, { value: "1" });
    assert.deepEqual(others, []);
    history.close();
  });

  it("discards its history when the database is restored", () => {
    const { sim } = testCluster();
    const store = sim.kubernetes;
    const history = recordEvents(store);
    const { metadata } = store.create(config("a", "1"));
    const later = store.resourceVersion;
    sim.etcd.revision -= 100;
    const seen: PastEvent[] = [];
    history.follow((event) => seen.push(event));
    store.update({ ...config("a", "2"), metadata });
    assert.equal(history.since(later - 100), undefined);
    assert.deepEqual(history.since(store.resourceVersion), []);
    assert.deepEqual(
      seen.map(({ before }) => before?.data),
      [{ value: "1" }],
    );
    history.close();
  });

  it("has the previous state of objects that predate it", () => {
    const store = testCluster().sim.kubernetes;
    store.create(config("a", "1"));
    const history = recordEvents(store);
    const seen: PastEvent[] = [];
    const stop = history.follow((event) => seen.push(event));
    store.update(config("a", "2"));
    stop();
    store.update(config("a", "3"));
    assert.deepEqual(
      seen.map(({ before }) => before?.data),
      [{ value: "1" }],
    );
    history.close();
  });

  it("discards its history on forget", () => {
    const store = testCluster().sim.kubernetes;
    const history = recordEvents(store);
    const { metadata } = store.create(config("a", "1"));
    history.forget();
    assert.equal(history.since(Number(metadata.resourceVersion) - 1), undefined);
    assert.deepEqual(history.since(store.resourceVersion), []);
    history.close();
  });

  it("has no history from before it started", () => {
    const store = testCluster().sim.kubernetes;
    const history = recordEvents(store);
    assert.equal(history.since(store.resourceVersion - 1), undefined);
    assert.deepEqual(history.since(store.resourceVersion), []);
    history.close();
  });
});
