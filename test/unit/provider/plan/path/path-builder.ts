import type { Hazard } from "../../../../../provider/model/request";
import type { Version } from "../../../../../provider/model/version";
import { fixedMatrix } from "../../../../support/releases";
import {
  buildSearchSpace,
  type Path,
  type PathHop,
  type PathNode,
  type PathRequest,
  stateOf,
} from "../../../../../provider/plan/path/search-space";
import type { RequestContext } from "../../../../../provider/plan/path/request-refusals";

/** Defaults to a requested control-plane node with Talos 1.12.0 and Kubernetes 1.34.1. */
export function buildNode(parts: Partial<PathNode> = {}): PathNode {
  return {
    role: "controlplane",
    talos: "1.12.0",
    kubernetes: ["1.34.1"],
    isRequested: true,
    waitsForImage: false,
    traits: [],
    ...parts,
  };
}

/** Control-plane nodes and workers with the same versions. */
export function buildNodes(
  talos: Version,
  kubernetes: Version,
  { controlPlane = 3, workers = 2, ...parts }: Partial<PathNode> & NodeCounts = {},
): PathNode[] {
  const build = (role: PathNode["role"]) =>
    buildNode({ role, talos, kubernetes: [kubernetes], ...parts });
  return [
    ...Array.from({ length: controlPlane }, () => build("controlplane")),
    ...Array.from({ length: workers }, () => build("worker")),
  ];
}

interface NodeCounts {
  readonly controlPlane?: number;
  readonly workers?: number;
}

/** Parses `1.13.0/1.36.1`. A dash leaves a version unset: `1.13.0/-`. */
export function buildRequest(
  nodes: readonly PathNode[],
  to: string,
  allow: PathRequest["allow"] = [],
): PathRequest {
  const [talos = "-", kubernetes = "-"] = to.split("/");
  return {
    nodes,
    talos: talos === "-" ? undefined : talos,
    kubernetes: kubernetes === "-" ? undefined : kubernetes,
    allow,
  };
}

/** `t1.13.0 k1.36.1`: the component and target of each hop. */
export function shorten(hops: readonly Pick<PathHop, "kind" | "to">[]): string {
  return hops.map(({ kind, to }) => `${kind === "talos" ? "t" : "k"}${to}`).join(" ");
}

/** The hops of a path in short, or the codes of its refusals. */
export function summarize(path: Path): string {
  if (path.kind === "path") return shorten(path.hops);
  return `refused: ${path.refusals.map(({ code }) => code).join(" ")}`;
}

/** A request with its search space and start state. */
export function settingOf(request: PathRequest): RequestContext {
  const space = buildSearchSpace(request, fixedMatrix);
  return { request, matrix: fixedMatrix, space, start: stateOf(request.nodes, space) };
}

/** A request from cells of a table: `1.12.0/1.34.1` or nodes, `1.13.0/-`, and hazards with spaces between. */
export function readRequest(
  runs: string | readonly PathNode[],
  to: string,
  allow = "",
): PathRequest {
  const [talos = "", kubernetes = ""] = typeof runs === "string" ? runs.split("/") : [];
  const nodes = typeof runs === "string" ? buildNodes(talos, kubernetes) : runs;
  return buildRequest(nodes, to, allow === "" ? [] : (allow.split(" ") as Hazard[]));
}
