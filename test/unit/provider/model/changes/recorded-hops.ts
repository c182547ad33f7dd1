import type {
  BegunHop,
  ChangedNode,
  RecordedPatch,
} from "../../../../../provider/model/unresolved";
import { buildHop } from "../../run/job/owners/hops";

const [from, to] = ["1.34.1", "1.34.3"];

function patchOf(kind: RecordedPatch["kind"]): RecordedPatch {
  return { kind, previousTags: { [kind === "kubelet" ? kind : "kube-apiserver"]: `v${from}` } };
}

export function patchEntry(node: string, kind: RecordedPatch["kind"]): ChangedNode {
  return { node, isControlPlane: false, from, image: "", patched: patchOf(kind) };
}

export function bootEntry(node: string): ChangedNode {
  return { node, isControlPlane: false, from: "1.13.0", image: "installer:v1.13.4" };
}

const kubernetes = { from, to, controlPlane: [patchEntry("a", "control-plane")], rollouts: [] };

/** Node `a` has the new control plane, and both nodes have the new kubelet. */
export const kubernetesHop: BegunHop = buildHop({
  kind: "kubernetes",
  to,
  kubernetes,
  nodes: [patchEntry("a", "kubelet"), patchEntry("b", "kubelet")],
});

/** The same, once node `a` has the new Talos too. */
export const talosHop: BegunHop = buildHop({
  kubernetes: { ...kubernetes, kubelets: [patchEntry("b", "kubelet")] },
  nodes: [{ ...bootEntry("a"), kubelet: { from, patched: patchOf("kubelet") } }],
});
