import type { Reachability } from "../ports/pod-proxy";
import type { PodFacts } from "../workloads/pod";
import { templateKey } from "../workloads/workload";
import { PortError } from "../ports";
import { isProbePod } from "../model/probe-pod";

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
