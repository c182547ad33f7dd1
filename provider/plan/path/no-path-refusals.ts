import { type Message, msg } from "../../errors/message";
import { stageEtcdChange } from "../../model/etcd";
import type { Refusal, VersionPair } from "../../model/plan";
import type { Hazard } from "../../model/request";
import { allowLine, hazardRefusals, missingHazards, refuse } from "../refusal";
import {
  accepts,
  type SearchSpace,
  buildSearchSpace,
  type Path,
  type PathRequest,
  stateOf,
  acceptsConfiguration,
  violationOf,
  writtenAllow,
} from "./search-space";
import { hopsOf } from "./hop-reason";
import { adviceFor } from "./nearest-pair";
import { search, type Stage } from "./search";
import { describeNodesAhead, rangeOf, type RequestContext } from "./request-refusals";
import { isInRange } from "../../model/version";
import { blockingOverrides } from "./override-refusals";
import { describeNodes, keepTalosAdvice, unlessFailed } from "./downgrade-advice";

/** Explains why a valid request has no path, and includes the path that allowing a hazard would enable. */
export function noPathRefusals(context: RequestContext): Extract<Path, { kind: "refused" }> {
  const bad = badRelease(context);
  const opened = bad === undefined ? withHazards(context) : undefined;
  if (opened !== undefined) return opened;
  const refusal =
    bad ??
    blockingOverrides(context) ??
    excludedNodes(context) ??
    stranded(context, []) ??
    downgrade(context) ??
    noPath(context);
  return { kind: "refused", refusals: [refusal], hops: [] };
}

/** The path that additional hazards would enable, trying the fewest first. */
function withHazards(context: RequestContext): Extract<Path, { kind: "refused" }> | undefined {
  const { request } = context;
  const sets: readonly (readonly Hazard[])[] = [
    ["skip-talos-minor"],
    ["downgrade"],
    ["skip-talos-minor", "downgrade"],
  ];
  for (const set of sets) {
    const path = searchPath({ ...request, allow: [...request.allow, ...set] }, context);
    if (path === undefined) continue;
    const hops = hopsOf(path.stages, path.space);
    const missing = missingHazards(hops, request.allow);
    const back = stranded(context, missing);
    const refusals = hazardRefusals(hops, writtenAllow(request), missing).filter(
      ({ hazard }) => back === undefined || hazard !== back.hazard,
    );
    return {
      kind: "refused",
      refusals: [...(back === undefined ? [] : [back]), ...refusals],
      hops,
    };
  }
  return undefined;
}

function searchPath(
  request: PathRequest,
  { matrix, space }: Pick<RequestContext, "matrix" | "space">,
): { readonly stages: readonly Stage[]; readonly space: SearchSpace } | undefined {
  const other = buildSearchSpace(request, matrix, space.edges);
  const stages = search(stateOf(request.nodes, other), other);
  return stages === undefined ? undefined : { stages, space: other };
}

/** The refusal for a forbidden edge, if that edge is the only obstacle. */
function badRelease({ request, matrix }: RequestContext): Refusal | undefined {
  const forbidden = matrix.badReleases.filter(({ effect }) => effect === "forbid");
  const harmless = matrix.badReleases.filter(({ effect }) => effect !== "forbid");
  const { talos } = request;
  const edge = forbidden.find(({ to }) => talos !== undefined && isInRange(talos, to));
  if (edge === undefined || talos === undefined) return undefined;
  const space = buildSearchSpace(request, matrix, harmless);
  if (search(stateOf(request.nodes, space), space) === undefined) return undefined;
  const { text, nearest } = adviceFor(request, matrix, "Set a different talosVersion");
  return refuse({
    code: "TALOS_RELEASE_BAD",
    values: { to: talos, means: edge.problem, remedy: edge.remedy, advice: text },
    nearest,
  });
}

function excludedNodes(context: RequestContext): Refusal | undefined {
  const { request, matrix, start } = context;
  const others = start.groups.filter(({ isRequested }) => !isRequested);
  const all = { ...request, nodes: request.nodes.map((node) => ({ ...node, isRequested: true })) };
  if (others.length === 0 || searchPath(all, context) === undefined) return undefined;
  const { text, nearest } = adviceFor(request, matrix, "Set versions that they support");
  const excluded = request.nodes.filter(({ isRequested }) => !isRequested);
  const talos = [...new Set(others.map((group) => group.talos.version))].join(", ");
  return refuse({
    code: "NODES_LEFT_OUT",
    values: {
      nodes: describeNodes(excluded, request),
      talos,
      to: describeRequest(request),
      advice: text,
    },
    nearest,
  });
}

/** Undefined for a cluster inside the matrix. */
function stranded(context: RequestContext, missing: readonly Hazard[]): Refusal | undefined {
  const { request, matrix, start } = context;
  if (violationOf(start) === 0) return undefined;
  const refusing = start.talos.flatMap((talos) =>
    start.kubernetes
      .filter((version) => !accepts(talos, version))
      .map((version) => ({ talos, version })),
  );
  const [worst] = refusing;
  if (worst === undefined) return undefined;
  const rejectsConfiguration = !start.groups.every(acceptsConfiguration);
  const because = rejectsConfiguration
    ? "from 1.11 on Talos accepts no configuration while one of its Kubernetes images is outside its range, so Kubernetes cannot go first"
    : "no version of Talos or Kubernetes brings them closer";
  const { text, nearest } = adviceFor(request, matrix, manualAdvice(rejectsConfiguration));
  const advice =
    missing.length === 0
      ? text
      : msg`To allow a path back to supported versions, set: ${allowLine(writtenAllow(request), missing)}`;
  return refuse({
    code: "CLUSTER_STRANDED",
    values: {
      talos: worst.talos.version,
      kubernetes: worst.version.version,
      ...rangeOf(worst.talos.entry),
      because,
      advice,
    },
    hazard: missing[0],
    nearest,
  });
}

/** Talos validates a configuration as a whole, so it accepts one patch of all images but not one by one. */
function manualAdvice(rejectsConfiguration: boolean): string {
  return rejectsConfiguration
    ? "On each node set the images of kubelet, kube-apiserver, kube-controller-manager and kube-scheduler to versions in that range, all in one patch with talosctl patch machineconfig (see siderolabs/talos#12398), but not with talosctl 1.12.0 to 1.12.4"
    : "Move them to supported versions manually";
}

function downgrade(context: RequestContext): Refusal | undefined {
  const { request, matrix } = context;
  const ahead = describeNodesAhead(request);
  if (ahead === undefined) return undefined;
  const advice =
    "Talos goes down one minor at a time, and on the control plane never across an etcd minor that every member has reached";
  return refuse({
    code: "TALOS_DOWNGRADE",
    values: {
      ...ahead,
      advice,
      keep: keepTalosAdvice(request, matrix),
      ...unlessFailed(request, ahead.running, advice),
    },
    nearest: adviceFor(request, matrix, "").nearest,
  });
}

/** Whether the request would have a path if every member ran the etcd of its Talos release. */
function isBlockedByEtcdImage(context: RequestContext): boolean {
  const nodes = context.request.nodes.map((node) => ({ ...node, etcd: {} }));
  return searchPath({ ...context.request, nodes }, context) !== undefined;
}

function noPath(context: RequestContext): Refusal {
  const { request, matrix, start } = context;
  const from = [
    `Talos ${start.talos.map(({ version }) => version).join(" and ")}`,
    `Kubernetes ${start.kubernetes.map(({ version }) => version).join(" and ")}`,
  ];
  const lowest = start.kubernetes[0];
  const highest = start.kubernetes.at(-1);
  const exceedsSkew =
    lowest !== undefined &&
    highest !== undefined &&
    highest.minor - lowest.minor > highest.entry.kubeletSkew;
  const refuseBecause = (because: string, advice: Message, nearest?: VersionPair): Refusal => {
    const values = { from: from.join(" with "), to: describeRequest(request), because, advice };
    return refuse({ code: "NO_SUPPORTED_PATH", values, nearest });
  };
  if (isBlockedByEtcdImage(context)) {
    const running = new Set(start.groups.flatMap(({ etcd }) => etcd?.version ?? []));
    return refuseBecause(
      `the members run etcd ${[...running].join(" and ")}, and a control-plane node would boot with an older minor, or skip one`,
      `Set etcd's image in the machine configurations to the running minor or to the next one. ${stageEtcdChange}`,
    );
  }
  const { text, nearest } = adviceFor(request, matrix, "Set closer versions");
  const because = exceedsSkew
    ? "the nodes' Kubernetes versions differ by more than the kubelet version skew policy allows"
    : "a minor between them has no usable release";
  return refuseBecause(because, text, nearest);
}

function describeRequest({ talos, kubernetes }: PathRequest): string {
  return [
    ...(talos === undefined ? [] : [`Talos ${talos}`]),
    ...(kubernetes === undefined ? [] : [`Kubernetes ${kubernetes}`]),
  ].join(" with ");
}
