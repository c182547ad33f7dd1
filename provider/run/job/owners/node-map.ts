/** Values by node name that anyone can read, and only a subclass can write. */
export abstract class NodeMap<Value> implements Iterable<[string, Value]> {
  protected readonly byNode = new Map<string, Value>();

  get size(): number {
    return this.byNode.size;
  }

  get(node: string): Value | undefined {
    return this.byNode.get(node);
  }

  has(node: string): boolean {
    return this.byNode.has(node);
  }

  keys(): IterableIterator<string> {
    return this.byNode.keys();
  }

  values(): IterableIterator<Value> {
    return this.byNode.values();
  }

  [Symbol.iterator](): IterableIterator<[string, Value]> {
    return this.byNode.entries();
  }
}
