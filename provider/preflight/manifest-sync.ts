import type { Node } from "../model/node";
import { isAtLeastMinor } from "../model/version";
import { talosAfter } from "../releases/advisories";
import { type Facts, kubernetesMoves, nodeMoves } from "./facts";

type Planned = Pick<Facts, "plan" | "snapshot">;

/**
 * Whether `upgrade-k8s` merges the manifests into their objects, and can prune. Otherwise it replaces each object. The
 * oldest node decides, not the client (v1.13.0 pkg/cluster/kubernetes/talos_managed.go, SupportsSSAManifestSync).
 * talosctl skips the workers with the kubelets. Counting them anyway only saves more edits, and prunes less.
 */
export function appliesServerSide(nodes: readonly Pick<Node, "talosVersion">[]): boolean {
  return nodes.every(({ talosVersion }) => isAtLeastMinor(talosVersion, 13));
}

/** How each Kubernetes hop applies the manifests, given the Talos versions that the nodes run by then. */
export function manifestSyncs({ plan, snapshot }: Planned) {
  return kubernetesMoves(plan).map((move) => {
    const earlier = nodeMoves({
      ...plan,
      changes: plan.changes.slice(0, plan.changes.indexOf(move)),
    });
    const nodes = snapshot.nodes.map((node) => ({
      ...node,
      talosVersion: talosAfter(earlier, node),
    }));
    const upgraded = nodes.find(
      ({ role, talosVersion }, index) =>
        role === "controlplane" && talosVersion !== snapshot.nodes[index]?.talosVersion,
    );
    return {
      move,
      isServerSide: appliesServerSide(nodes),
      /** The Talos that will render the manifests, if it does not run yet. */
      laterTalos: upgraded?.talosVersion,
    };
  });
}

export function prunes(facts: Planned): boolean {
  return manifestSyncs(facts).some(({ move, isServerSide }) => move.prune && isServerSide);
}
