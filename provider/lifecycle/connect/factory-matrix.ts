import { type ImagePorts, imageQueries } from "../../adapters/image-factory/image-queries";
import type { SupportMatrix } from "../../model/releases";
import type { Version } from "../../model/version";
import { isGoodPatch, patchesOf, withPatches } from "../../plan/path/patches";
import type { ReleaseData } from "./matrix-file";

/** The release data, updated with what image factories list. */
export interface FactoryMatrix {
  readonly matrix: SupportMatrix;
  /** False if there was no factory to query, or one did not respond. `matrix` is then the release data alone. */
  readonly isLive: boolean;
  /** Why a factory did not respond: a clause that names its host. */
  readonly problem: string | undefined;
  /** Talos versions that a factory marks as broken. */
  readonly broken: readonly Version[];
}

/**
 * Sets each Talos minor's `latest` to the newest good patch that all these factories list. A minor that the user's
 * file names, or of which they list no good patch, keeps its own.
 */
export async function factoryMatrix(
  { matrix, pinnedMinors }: ReleaseData,
  factories: readonly string[],
  ports: ImagePorts,
): Promise<FactoryMatrix> {
  const questions = imageQueries(ports);
  const outcomes = await Promise.all(factories.map((host) => questions.versions(host)));
  const problem = outcomes.find((each) => each.kind === "unknown")?.reason;
  const lists = outcomes.flatMap((each) => (each.kind === "answer" ? each.value : []));
  const broken = [...new Set(lists.flatMap((each) => each.broken))];
  if (problem !== undefined || lists.length === 0)
    return { matrix, isLive: false, problem, broken };
  const talos = matrix.talos
    .filter(({ minor }) => !pinnedMinors.includes(minor))
    .flatMap(({ minor }) => {
      const patches = patchesOf(minor, lists[0]?.listed ?? []);
      const isUsable = (version: Version): boolean =>
        lists.every(({ listed }) => listed.includes(version)) && isGoodPatch(matrix, version);
      return patches.find(isUsable) ?? [];
    });
  return { matrix: withPatches(matrix, { talos }), isLive: true, problem, broken };
}
