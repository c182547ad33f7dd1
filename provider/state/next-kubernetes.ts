import type { BegunHop, BegunUpgrade, ChangedNode, KubernetesChange } from "../model/unresolved";
import { minorDistance, type Version } from "../model/version";
import { withoutVerdict } from "./next-hop";

/** A change that is about to be made. `at` and `dataPath` count only if it is the first of a Kubernetes version. */
interface NextChange extends Pick<KubernetesChange, "at" | "dataPath"> {
  readonly change: BegunUpgrade;
  /** Undefined if it is not that of a node. */
  readonly entry: ChangedNode | undefined;
  readonly repair: { readonly replaces?: Version | undefined } | undefined;
}

/** What the record keeps of Kubernetes once a change has begun. */
export function nextKubernetes(
  last: BegunHop | undefined,
  next: NextChange,
): KubernetesChange | undefined {
  if (next.change.kind === "kubernetes") return withPatch(last?.kubernetes, next);
  return last && inherit(last, next);
}

function inherit(last: BegunHop, { change, repair }: NextChange): KubernetesChange | undefined {
  const earlier = last.kubernetes;
  if (earlier === undefined) return undefined;
  // After a second Talos minor, the nodes may no longer support the previous Kubernetes.
  const followsMinor =
    last.kind !== "kubernetes" &&
    last.to !== change.to &&
    minorDistance(last.from ?? last.to, last.to) !== 0;
  if (followsMinor && repair === undefined) return undefined;
  const takesOver = last.kind === "kubernetes" && earlier.isVerified === true;
  const kubelets = takesOver ? last.nodes.map(withoutObservation) : earlier.kubelets;
  return { ...earlier, ...(kubelets && { kubelets: kubelets.map(withoutVerdict) }) };
}

function withPatch(earlier: KubernetesChange | undefined, next: NextChange): KubernetesChange {
  const { change, entry, repair, at } = next;
  const { from, to } = change;
  // A repair is compared with what worked before the failure.
  const { rollouts = [], dataPath = next.dataPath } = (repair && earlier) ?? {};
  const current =
    earlier?.to === to
      ? withoutKubelets(earlier)
      : { from, to, replaces: repair?.replaces, at, controlPlane: [], rollouts, dataPath };
  // The run has got past the earlier failure.
  const controlPlane = current.controlPlane.map(withoutVerdict);
  if (entry?.patched?.kind !== "control-plane") return { ...current, controlPlane };
  const others = controlPlane.filter(({ node }) => node !== entry.node);
  return { ...current, controlPlane: [...others, entry] };
}

function withoutObservation({
  verified: _verified,
  copy: _copy,
  ...entry
}: ChangedNode): ChangedNode {
  return entry;
}

function withoutKubelets({ kubelets: _kubelets, ...change }: KubernetesChange): KubernetesChange {
  return change;
}
