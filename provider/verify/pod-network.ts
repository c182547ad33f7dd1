import type { Reachability } from "../ports/pod-proxy";
import type { PodFacts } from "../workloads/pod";
import { templateKey } from "../workloads/workload";
import { PortError } from "../ports";
import { isProbePod, probeLabel, probeNamespace } from "../model/probe-pod";
import { type AllowFields, allows } from "../model/allow";
import { type Finding } from "../model/plan";

/** The way from an API server to a pod on another node. */
export interface NetworkPath {
  /** The API server's node. Empty for the cluster's endpoint, behind which any control-plane node may respond. */
  readonly server: string;
  readonly pod: PodFacts;
}

export interface Probe extends NetworkPath {
  /** `no-answer`: the API server itself did not respond. */
  readonly result: Reachability | "no-answer";
}

/** Seen from a changed node: to its pods, or from its API server to the pods of others. */
export type Direction = "inbound" | "outbound";

/** One pod that responds shows that a direction works, because a single pod can fail for reasons of its own. */
export function summarizeProbes(probes: readonly Probe[]): "works" | "fails" | "unknown" {
  if (probes.some(({ result }) => result === "reached")) return "works";
  return probes.some(({ result }) => result === "unreachable") ? "fails" : "unknown";
}

/** Throws PortError if these probes show nothing only because no API server has responded to them. */
export function requireAnswer(probes: readonly Probe[]): void {
  const [first] = probes;
  if (first === undefined || probes.some(({ result }) => result !== "no-answer")) return;
  const server = first.server === "" ? "the API server" : `the API server of ${first.server}`;
  throw new PortError({ kind: "unreachable", message: `${server} does not respond` });
}

export interface NetworkEvidence {
  readonly direction: Direction;
  /** The node's paths that worked before its change, and keep failing. */
  readonly failed: readonly Probe[];
  /** The same paths with another node in place of the changed one. */
  readonly controls: readonly Probe[];
  /** The NetworkPolicies that select each failing pod, compared with the start of the hop. */
  readonly policies: readonly ("changed" | "unchanged" | "unreadable")[];
  /** Present if the node's network has worked with the change: the nodes that do not have the change. */
  readonly unchanged?: readonly string[] | undefined;
}

export type NetworkVerdict =
  | { readonly kind: "guilty"; readonly witness: Probe | undefined }
  | { readonly kind: "innocent" | "unknown" };

/** The node is guilty only if neither a network policy nor the other end of its paths can be the cause. */
export function evaluateNetwork(evidence: NetworkEvidence): NetworkVerdict {
  const { direction, failed, controls, policies, unchanged } = evidence;
  const templates = new Set(failed.map(({ pod }) => templateKey(pod)));
  const alike = controls.filter(({ pod }) => templates.has(templateKey(pod)));
  if (policies.every((state) => state === "changed") && summarizeProbes(alike) !== "works")
    return { kind: "innocent" };
  const peers = new Set(failed.map(({ pod }) => pod.node));
  if (direction === "outbound" && failed.some(({ server }) => server === "")) {
    // Any control-plane node may have served these requests. It was this one if they reach only its own pod.
    const isOwnServer = controls.some(
      ({ server, result }) => server === "" && result === "reached",
    );
    const isGuilty = isOwnServer && peers.size > 1 && unchanged === undefined;
    return isGuilty ? { kind: "guilty", witness: undefined } : { kind: "unknown" };
  }
  // One pod that the endpoint reaches may be on its own node, whose network is then the broken one.
  const viaEndpoint = controls.filter(({ server, pod }) => server === "" && isProbePod(pod));
  if (viaEndpoint.some(({ result }) => result === "unreachable")) return { kind: "unknown" };
  // A node that works with the change is no evidence that a later failure comes from the change.
  const isWitness = ({ server, pod, result }: Probe): boolean =>
    result === "reached" &&
    (unchanged?.includes(direction === "inbound" ? pod.node : server) ?? true);
  if (alike.some(isWitness)) return { kind: "guilty", witness: alike.find(isWitness) };
  if (summarizeProbes(alike) === "fails" || !policies.includes("unchanged"))
    return { kind: "unknown" };
  if (controls.some(isWitness)) return { kind: "guilty", witness: controls.find(isWitness) };
  if (unchanged !== undefined) return { kind: "unknown" };
  // The only control-plane node has no control. It is what the failing paths to different nodes have in common.
  if (direction === "outbound" && peers.size > 1) return { kind: "guilty", witness: undefined };
  return { kind: "unknown" };
}

/** Why a run cannot check the pod network. `obstacle` is what keeps its own pod from starting or responding. */
export type CoverageGap =
  | { readonly kind: "proxy-forbidden" }
  | { readonly kind: "some-nodes" | "all-nodes"; readonly obstacle: string };

/** A run that can check no node would succeed with the network cut. */
export function uncheckedNetworkFinding(
  gap: CoverageGap,
  { request, isWayOut }: { readonly request: AllowFields; readonly isWayOut: boolean },
): readonly Finding[] {
  if (allows(request, "overrule", "pod-network")) return [];
  const code = "pod-network-unchecked";
  const permit = `Let the kubeconfig's user create and delete pods with the label ${probeLabel} in ${probeNamespace}, and let the API servers reach them.`;
  if (gap.kind === "some-nodes") {
    const message = `The run cannot check the pod network of a node that has no pod with an HTTP readiness probe. It would start a pod there, but ${gap.obstacle}.`;
    return [{ code, severity: "warning", message, remedy: permit }];
  }
  const [cause, remedy] =
    gap.kind === "proxy-forbidden"
      ? ["the kubeconfig's user may not get pods/proxy", "Grant that permission."]
      : [
          `no pod responds to its HTTP readiness probe. It would start a pod, but ${gap.obstacle}`,
          permit,
        ];
  return [
    {
      code,
      severity: isWayOut ? "warning" : "blocker",
      message: `The run cannot check the pod network of any node, because ${cause}.`,
      remedy,
      overruledAs: "pod-network",
    },
  ];
}
