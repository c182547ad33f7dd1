import type { SupportMatrix, TalosMinor } from "../../model/releases";
import { minorDistance, minorOf } from "../../model/version";
import { intermediateVersion } from "../../releases/matrix";
import { findPath } from "./find-path";
import type { PathRequest } from "./search-space";

/**
 * The Talos minors of the intermediate hops. Also includes minors in between that have no stable release in the support
 * matrix, because one may have been published since.
 */
export function intermediateMinors(
  request: PathRequest,
  matrix: SupportMatrix,
): readonly TalosMinor[] {
  const { talos } = request;
  if (talos === undefined) return [];
  const running = [
    ...new Set(request.nodes.flatMap((node) => (node.isRequested ? node.talos : []))),
  ];
  if (running.every((version) => minorOf(version) === minorOf(talos))) return [];
  const hops = findPath(request, matrix).hops.filter(({ kind }) => kind === "talos");
  const passed = new Set(hops.flatMap(({ to }) => (to === talos ? [] : minorOf(to))));
  const isBetween = ({ latest }: TalosMinor): boolean =>
    minorDistance(latest, talos) > 0 && running.some((from) => minorDistance(from, latest) > 0);
  return matrix.talos.filter(
    (entry) =>
      passed.has(entry.minor) || (intermediateVersion(entry) === undefined && isBetween(entry)),
  );
}
