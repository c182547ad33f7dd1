import type { Refusal } from "../../model/plan";
import { compareVersions, type Version } from "../../model/version";
import type { SupportMatrix } from "../../model/releases";
import { kubernetesMinorOf, talosMinorOf } from "../../releases/matrix";
import {
  buildSearchSpace,
  type Path,
  type PathRequest,
  stateOf,
  versionOverrides,
  writtenAllow,
} from "./search-space";
import { hopsOf } from "./hop-reason";
import { adviceFor } from "./nearest-pair";
import { noPathRefusals } from "./no-path-refusals";
import { requestRefusals } from "./request-refusals";
import { overrideRefusals } from "./override-refusals";
import { forOverride, hazardRefusals, refuse, missingHazards } from "../refusal";
import { search } from "./search";

/**
 * Finds the shortest safe path from the running versions to the requested ones, or the reasons why there is none.
 * Forbidden edges are never taken and bad ones are avoided. After that it minimizes reboots, then Kubernetes upgrades,
 * and prefers Kubernetes first. Every step stays within the support matrix; an unsupported cluster never moves further
 * from it. Pure and independent of node order: searching again from any step yields the rest of this path.
 */
export function findPath(request: PathRequest, matrix: SupportMatrix): Path {
  if (isReached(request)) return { kind: "path", hops: [] };
  const unknown = unknownRefusals(request, matrix);
  if (unknown.length > 0) return { kind: "refused", refusals: unknown, hops: [] };
  const space = buildSearchSpace(request, matrix);
  const start = stateOf(request.nodes, space);
  const context = { request, matrix, space, start };
  const refusals = [...requestRefusals(context), ...overrideRefusals(context)];
  if (refusals.length > 0) return { kind: "refused", refusals, hops: [] };
  const stages = search(start, space);
  if (stages === undefined) return noPathRefusals(context);
  const hops = hopsOf(stages, space);
  const missing = hazardRefusals(hops, writtenAllow(request), missingHazards(hops, request.allow));
  return missing.length === 0
    ? { kind: "path", hops }
    : { kind: "refused", refusals: missing, hops };
}

/** Whether the cluster already runs the request, even if the versions are unknown or unsupported. */
function isReached({ nodes, talos, kubernetes }: PathRequest): boolean {
  return nodes.every(
    (node) =>
      (talos === undefined ||
        !node.isRequested ||
        (node.talos === (node.override?.version ?? talos) && !node.waitsForImage)) &&
      (kubernetes === undefined || node.kubernetes.every((version) => version === kubernetes)),
  );
}

/** A refusal for each requested or running version whose minor is not in the support matrix. */
export function unknownRefusals(request: PathRequest, matrix: SupportMatrix): readonly Refusal[] {
  const unknown = (
    component: Component,
    versions: readonly (Version | undefined)[],
    otherwise: string,
  ): Refusal[] => {
    const { code, entryOf } = components[component];
    return [...new Set(versions.filter((version) => version !== undefined))]
      .filter((version) => entryOf(matrix, version) === undefined)
      .toSorted(compareVersions)
      .map((version) => {
        const { text, nearest } = adviceFor(request, matrix, otherwise);
        const values = { version, known: span(matrix[component]), advice: text };
        return refuse({ code, values, nearest });
      });
  };
  const requested = [
    ...unknown("talos", [request.talos], "Set a known talosVersion"),
    ...versionOverrides(request)
      .filter(({ version }) => talosMinorOf(matrix, version) === undefined)
      .map(({ version, index }) => {
        const values = { version, known: span(matrix.talos) };
        return forOverride(refuse({ code: "TALOS_UNKNOWN", values }), index);
      }),
    ...unknown("kubernetes", [request.kubernetes], "Set a known kubernetesVersion"),
  ];
  if (requested.length > 0) return requested;
  const otherwise = "The cluster runs this version, so no upgrade path is known";
  return (["talos", "kubernetes"] as const).flatMap((component) => {
    const running = request.nodes.flatMap((node) => node[component]);
    return unknown(component, running, otherwise);
  });
}

const components = {
  talos: { code: "TALOS_UNKNOWN", entryOf: talosMinorOf },
  kubernetes: { code: "KUBERNETES_UNKNOWN", entryOf: kubernetesMinorOf },
} as const;

type Component = keyof typeof components;

function span(entries: readonly { readonly minor: string }[]): string {
  return `${entries[0]?.minor ?? "none"} to ${entries.at(-1)?.minor ?? "none"}`;
}
