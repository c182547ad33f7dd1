import {
  type DocumentKind,
  documentKinds,
  generatedKinds,
} from "../../../simulator/cluster/machine-configuration/layout";
import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import type { ClusterOptions } from "../../../simulator/cluster/types";
import { choose, happens } from "./choose";
import type { Move } from "./generate-cluster";

// Keeps these random numbers apart from the others. With this value, no regression seed in seeds.test.ts is selected.
const streamOffset = 17_000_003;

const move: Move = {
  from: { talos: "1.14.1", kubernetes: "1.35.1" },
  to: { talos: "1.14.8", kubernetes: "1.36.1" },
  needs: [],
  mayBePlain: false,
};

/** From here on, every second seed is on Talos 1.14 or 1.15 as they were released. Earlier seeds keep their clusters. */
export const firstSeedOfReleases = 1_150_000_000;

interface DocumentsCluster {
  readonly move: Move;
  readonly options: Pick<ClusterOptions, "documents">;
}

/** For some seeds, a cluster that starts on Talos 1.14: created there, upgraded to it, or in the middle of a migration. */
export function drawDocumentsCluster(seed: number): DocumentsCluster | undefined {
  const random = seededRandom(Math.imul(seed + streamOffset, 0x9e3779b1));
  if (seed >= firstSeedOfReleases && happens(random, 50)) return drawReleasedCluster(random);
  if (!happens(random, 10)) return undefined;
  const documents = choose<ClusterOptions["documents"]>(random, [
    [4, { controlplane: documentKinds, worker: documentKinds }],
    [1, {}],
    [5, { controlplane: drawKinds(random), worker: drawKinds(random) }],
  ]);
  return { move, options: { documents } };
}

function drawReleasedCluster(random: Random): DocumentsCluster {
  const [from, to] = choose<readonly [Move["from"], Move["to"]]>(random, [
    [
      2,
      [
        { talos: "1.14.2", kubernetes: "1.36.1" },
        { talos: "1.14.9", kubernetes: "1.37.4" },
      ],
    ],
    [
      4,
      [
        { talos: "1.14.7", kubernetes: "1.36.8" },
        { talos: "1.15.0", kubernetes: "1.37.4" },
      ],
    ],
    [
      4,
      [
        { talos: "1.15.0", kubernetes: "1.36.8" },
        { talos: "1.15.0", kubernetes: "1.37.4" },
      ],
    ],
  ]);
  // Some clusters have been upgraded to their version, and have kept their configurations.
  const kinds = generatedKinds(happens(random, 75) ? from.talos : "1.13.0");
  return {
    move: { ...move, from, to },
    options: { documents: { controlplane: kinds, worker: kinds } },
  };
}

/** Without `machine.kubelet`, some of its settings need a KubeNodeConfig, so the two come together. */
function drawKinds(random: Random): readonly DocumentKind[] {
  return documentKinds
    .filter((kind) => kind !== "KubeNodeConfig" && happens(random, 50))
    .flatMap((kind) => (kind === "KubeletConfig" ? [kind, "KubeNodeConfig" as const] : [kind]));
}
