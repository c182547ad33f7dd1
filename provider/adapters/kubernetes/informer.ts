import { type Clock, unlessPortError } from "../../ports";
import { readFailure } from "./api-failure";
import { listAll, type WatchEvent } from "./kubernetes-client";
import type { LazyClient } from "./lazy-client";

/**
 * The server ends each watch request after this time, which shows that the connection is alive. A long request could
 * also keep a kube-apiserver from exiting.
 */
const watchSeconds = 10;
/** How long a read waits for the watch to deliver a version that is known to exist. */
const catchUpMs = 1_000;
const catchUpIntervalMs = 50;
/** Bounds of the delay before the next list of the whole cluster, if watches keep failing. */
const minBackoffMs = 15_000;
const maxBackoffMs = 15 * 60_000;
/** Forbidden and Method Not Allowed. */
const refusals: readonly unknown[] = [403, 405];

interface Versioned {
  readonly metadata?: Partial<Record<"name" | "namespace" | "resourceVersion", string>>;
}

interface WatchedResource<Item, Facts> {
  /** The collection in all namespaces. */
  readonly path: string;
  /** Only its result is kept. */
  readonly convert: (item: Item) => Facts;
  readonly onChange?: (facts: Facts) => void;
}

/** A copy of one resource, as long as its watch is unbroken. */
interface Copy<Facts> {
  /** By `namespace/name`. */
  readonly items: Map<string, Facts>;
  /** The resource version up to which every change has been applied. */
  version: number;
  readonly watch: AbortController;
}

/**
 * Follows one resource with list and watch, from the first read until `stop`. Unlike the informers of client-go and
 * `@kubernetes/client-node`, it discards its copy as soon as the watch fails, falls silent or falls behind.
 */
export class Informer<Item extends Versioned, Facts> {
  #copy: Copy<Facts> | undefined;
  #listing: Promise<void> | undefined;
  /** The newest resource version that another request has returned. */
  #seen = 0;
  #backoffMs = 0;
  #retryAt = -Infinity;

  constructor(
    private readonly source: LazyClient & { readonly clock: Clock },
    private readonly resource: WatchedResource<Item, Facts>,
  ) {}

  get isFollowing(): boolean {
    return this.#copy !== undefined;
  }

  /** The objects in the order of a list. Undefined if they are unknown, and the caller must list them itself. */
  async list(namespaces?: readonly string[]): Promise<Facts[] | undefined> {
    await this.#catchUp();
    if (this.#copy === undefined && this.source.clock.now() >= this.#retryAt)
      await (this.#listing ??= this.#start().finally(() => (this.#listing = undefined)));
    if (this.#copy === undefined) return undefined;
    const wanted = namespaces && new Set(namespaces);
    return [...this.#copy.items]
      .filter(([key]) => wanted?.has(key.slice(0, key.indexOf("/"))) ?? true)
      .sort(([left], [right]) => (left < right ? -1 : 1))
      .map(([, facts]) => facts);
  }

  /** Call with every object that another request returns, so that `list` is never older than that object. */
  witness(item: Versioned): void {
    if (versionOf(item) > this.#seen) this.#seen = versionOf(item);
  }

  stop(): void {
    this.#retryAt = Infinity;
    if (this.#copy !== undefined) this.#discard(this.#copy);
  }

  async #catchUp(): Promise<void> {
    const [copy, seen] = [this.#copy, this.#seen];
    for (let ms = 0; copy && copy === this.#copy && copy.version < seen; ms += catchUpIntervalMs) {
      if (ms >= catchUpMs) this.#discard(copy);
      else await this.source.clock.sleep(catchUpIntervalMs);
    }
  }

  async #start(): Promise<void> {
    const { path, convert } = this.resource;
    // After a restore of etcd, versions may be lower than before.
    this.#seen = 0;
    let version = 0;
    const listing = this.source.read(`list ${path}`, (client) =>
      listAll(client, path, {
        convert: (item: Item) => [keyOf(item), convert(item)] as const,
        onFirstPage: (page) => (version = versionOf(page)),
      }),
    );
    const entries = await unlessPortError(listing);
    if (entries === undefined || this.#retryAt === Infinity) this.#backOff();
    else {
      this.#copy = { items: new Map(entries), version, watch: new AbortController() };
      void this.#follow(this.#copy);
    }
  }

  async #follow(copy: Copy<Facts>): Promise<void> {
    const { clock, client } = this.source;
    const { signal } = copy.watch;
    const onEvent = (event: WatchEvent): void => {
      this.#apply(copy, event);
    };
    try {
      while (!signal.aborted) {
        const started = clock.now();
        const path = `${this.resource.path}?watch=true&allowWatchBookmarks=true&resourceVersion=${copy.version}`;
        await (await client()).watch({ path, seconds: watchSeconds, onEvent, signal });
        // A server that shuts down ends its watches early.
        if (clock.now() - started < (watchSeconds * 1_000) / 2) break;
        this.#backoffMs = 0;
      }
    } catch (error) {
      if (refusals.includes(readFailure(error).code)) this.stop();
    }
    this.#discard(copy);
  }

  #apply(copy: Copy<Facts>, { type, object }: WatchEvent): void {
    // Usually 410 Gone: the server no longer has the changes since the requested version.
    if (type === "ERROR") throw new Error("the watch has expired");
    if (type !== "BOOKMARK") {
      const facts = this.resource.convert(object as Item);
      if (type === "DELETED") copy.items.delete(keyOf(object));
      else copy.items.set(keyOf(object), facts);
      this.resource.onChange?.(facts);
    }
    copy.version = versionOf(object);
  }

  #discard(copy: Copy<Facts>): void {
    copy.watch.abort();
    if (copy !== this.#copy) return;
    this.#copy = undefined;
    this.#backOff();
  }

  #backOff(): void {
    this.#retryAt = Math.max(this.#retryAt, this.source.clock.now() + this.#backoffMs);
    this.#backoffMs = Math.min(maxBackoffMs, Math.max(minBackoffMs, 2 * this.#backoffMs));
  }
}

function keyOf({ metadata }: Versioned): string {
  return `${metadata?.namespace ?? ""}/${metadata?.name ?? ""}`;
}

/** Versions of one resource are comparable integers (Kubernetes: KEP-5504). */
function versionOf({ metadata }: Versioned): number {
  return Number(metadata?.resourceVersion) || 0;
}
