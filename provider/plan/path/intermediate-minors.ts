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
  const moves = request.nodes
    .map((node) => ({ ...node, target: node.override?.version ?? talos }))
    .filter((node) => node.isRequested && minorOf(node.talos) !== minorOf(node.target));
  if (moves.length === 0) return [];
  const passed = new Set(
    findPath(request, matrix).hops.flatMap(({ to, moving = [] }) =>
      moving.some(({ target }) => target !== to) ? minorOf(to) : [],
    ),
  );
  const isBetween = ({ latest }: TalosMinor): boolean =>
    moves.some(
      (node) => minorDistance(node.talos, latest) > 0 && minorDistance(latest, node.target) > 0,
    );
  return matrix.talos.filter(
    (entry) =>
      passed.has(entry.minor) || (intermediateVersion(entry) === undefined && isBetween(entry)),
  );
}
