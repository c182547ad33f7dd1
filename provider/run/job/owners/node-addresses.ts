import { getOrCreate } from "../../../model/memoize";
import type { Node } from "../../../model/node";

type Located = Pick<Node, "name" | "address">;

/** Where each node responds now. Derived from the cluster: the next observation has the same addresses. */
export class NodeAddresses {
  readonly #moves = new Map<string, { readonly left: Set<string>; address: string }>();

  /** Call when the node has responded with its own name at this address. */
  noteFound({ name, address: known }: Located, address: string): void {
    const move = getOrCreate(this.#moves, name, () => ({ left: new Set<string>(), address }));
    move.left.add(known).add(move.address);
    move.address = address;
  }

  /** An observation is newer than any move that was found before it began. */
  noteObserved(nodes: readonly Located[]): void {
    for (const node of nodes) if (this.#moves.has(node.name)) this.noteFound(node, node.address);
  }

  /** The node's address, however old this copy of the node is. */
  of({ name, address }: Located): string {
    const move = this.#moves.get(name);
    return move?.left.has(address) ? move.address : address;
  }
}
