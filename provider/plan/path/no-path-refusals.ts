import type { Refusal } from "../../model/plan";
import type { Hazard } from "../../model/request";
import { allowLine, hazardRefusals, missingHazards } from "../refusal";
import {
  accepts,
  type SearchSpace,
  buildSearchSpace,
  type Path,
  type PathRequest,
  stateOf,
  takesConfiguration,
  violationOf,
} from "./search-space";
import { hopsOf } from "./hop-reason";
import { adviceFor, refuseWith } from "./nearest-pair";
import { search, type Stage } from "./search";
import { nodesAbove, rangeOf, type RequestSetting } from "./request-refusals";
import { counted } from "../../model/text";
import { isInRange } from "../../model/version";

/** Why no way leads to a request that is right in itself, with the way that a hazard would open. */
export function noWayRefusals(setting: RequestSetting): Extract<Path, { kind: "refused" }> {
  const bad = badRelease(setting);
  const opened = bad === undefined ? withHazards(setting) : undefined;
  if (opened !== undefined) return opened;
  const refusal =
    bad ?? leftOut(setting) ?? stranded(setting, []) ?? downgrade(setting) ?? noPath(setting);
  return { kind: "refused", refusals: [refusal], hops: [] };
}

/** The way that more hazards would open, fewest first. */
function withHazards(setting: RequestSetting): Extract<Path, { kind: "refused" }> | undefined {
  const { request } = setting;
  const sets: readonly (readonly Hazard[])[] = [
    ["skip-talos-minor"],
    ["downgrade"],
    ["skip-talos-minor", "downgrade"],
  ];
  for (const set of sets) {
    const way = wayOf({ ...request, allow: [...request.allow, ...set] }, setting);
    if (way === undefined) continue;
    const hops = hopsOf(way.stages, way.space);
    const missing = missingHazards(hops, request.allow);
    const back = stranded(setting, missing);
    const refusals = hazardRefusals(hops, request.allow).filter(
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

function wayOf(
  request: PathRequest,
  { matrix, space }: Pick<RequestSetting, "matrix" | "space">,
): { readonly stages: readonly Stage[]; readonly space: SearchSpace } | undefined {
  const other = buildSearchSpace(request, matrix, space.edges);
  const stages = search(stateOf(request.nodes, other), other);
  return stages === undefined ? undefined : { stages, space: other };
}

/** An edge that is never gone, where it alone is in the way. */
function badRelease({ request, matrix }: RequestSetting): Refusal | undefined {
  const forbidden = matrix.badReleases.filter(({ effect }) => effect === "forbid");
  const harmless = matrix.badReleases.filter(({ effect }) => effect !== "forbid");
  const { talos } = request;
  const edge = forbidden.find(({ to }) => talos !== undefined && isInRange(talos, to));
  if (edge === undefined || talos === undefined) return undefined;
  const space = buildSearchSpace(request, matrix, harmless);
  if (search(stateOf(request.nodes, space), space) === undefined) return undefined;
  const { text, nearest } = adviceFor(request, matrix, "Write another talosVersion");
  return refuseWith(
    {
      code: "TALOS_RELEASE_BAD",
      values: { to: talos, means: edge.problem, remedy: edge.remedy, advice: text },
    },
    nearest,
  );
}

function leftOut(setting: RequestSetting): Refusal | undefined {
  const { request, matrix, start } = setting;
  const others = start.groups.filter(({ isRequested }) => !isRequested);
  const all = { ...request, nodes: request.nodes.map((node) => ({ ...node, isRequested: true })) };
  if (others.length === 0 || wayOf(all, setting) === undefined) return undefined;
  const { text, nearest } = adviceFor(request, matrix, "Write versions that they accept");
  const count = others.reduce((sum, group) => sum + group.count, 0);
  const talos = [...new Set(others.map((group) => group.talos.version))].join(", ");
  return refuseWith(
    {
      code: "NODES_LEFT_OUT",
      values: { nodes: counted(count, "node"), talos, to: describeRequest(request), advice: text },
    },
    nearest,
  );
}

/** Undefined for a cluster inside the matrix. */
function stranded(setting: RequestSetting, missing: readonly Hazard[]): Refusal | undefined {
  const { request, matrix, start } = setting;
  if (violationOf(start) === 0) return undefined;
  const refusing = start.talos.flatMap((talos) =>
    start.kubernetes
      .filter((version) => !accepts(talos, version))
      .map((version) => ({ talos, version })),
  );
  const [worst] = refusing;
  if (worst === undefined) return undefined;
  const isDeaf = !start.groups.every(takesConfiguration);
  const because = isDeaf
    ? "from 1.11 on Talos accepts no configuration while one of its Kubernetes images is outside its range, so Kubernetes cannot go first"
    : "no version of Talos or Kubernetes brings them closer";
  const { text, nearest } = adviceFor(request, matrix, byHand(isDeaf));
  const advice =
    missing.length === 0
      ? text
      : `To allow a way back, write: ${allowLine(request.allow, missing)}`;
  return refuseWith(
    {
      code: "CLUSTER_STRANDED",
      values: {
        talos: worst.talos.version,
        kubernetes: worst.version.version,
        ...rangeOf(worst.talos.entry),
        because,
        advice,
      },
      ...(missing[0] === undefined ? {} : { hazard: missing[0] }),
    },
    nearest,
  );
}

/** Talos validates a configuration as a whole, so it accepts one patch of all images but not one by one. */
function byHand(isDeaf: boolean): string {
  return isDeaf
    ? "On each node set the images of kubelet, kube-apiserver, kube-controller-manager and kube-scheduler to versions in that range, all in one patch with talosctl patch machineconfig (see siderolabs/talos#12398)"
    : "Move them to supported versions by hand";
}

function downgrade(setting: RequestSetting): Refusal | undefined {
  const { request, matrix } = setting;
  const { count, newest } = nodesAbove(setting);
  if (newest === undefined || request.talos === undefined) return undefined;
  const advice = "Talos goes down one minor at a time, and never across an etcd minor";
  return refuseWith(
    {
      code: "TALOS_DOWNGRADE",
      values: { to: request.talos, running: newest.version, nodes: counted(count, "node"), advice },
    },
    adviceFor(request, matrix, "").nearest,
  );
}

function noPath({ request, matrix, start }: RequestSetting): Refusal {
  const { text, nearest } = adviceFor(request, matrix, "Write closer versions");
  const from = [
    `Talos ${start.talos.map(({ version }) => version).join(" and ")}`,
    `Kubernetes ${start.kubernetes.map(({ version }) => version).join(" and ")}`,
  ];
  const lowest = start.kubernetes[0];
  const highest = start.kubernetes.at(-1);
  const isTorn =
    lowest !== undefined &&
    highest !== undefined &&
    highest.minor - lowest.minor > highest.entry.kubeletSkew;
  const because = isTorn
    ? "the Kubernetes versions of the nodes are farther apart than a kubelet may be from its API server"
    : "a minor between them has no usable release";
  return refuseWith(
    {
      code: "NO_SUPPORTED_PATH",
      values: { from: from.join(" with "), to: describeRequest(request), because, advice: text },
    },
    nearest,
  );
}

function describeRequest({ talos, kubernetes }: PathRequest): string {
  return [
    ...(talos === undefined ? [] : [`Talos ${talos}`]),
    ...(kubernetes === undefined ? [] : [`Kubernetes ${kubernetes}`]),
  ].join(" with ");
}
