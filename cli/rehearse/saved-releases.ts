import { z } from "zod";
import {
  badReleaseEffects,
  nodeTraits,
  type SupportMatrix,
  type TalosMinor,
} from "../../provider/model/releases";
import { hazards } from "../../provider/model/request";
import { parseVersion, type Version } from "../../provider/model/version";
import { withPatches } from "../../provider/plan/path/patches";
import { etcdVersionOfTag } from "../../provider/releases/etcd-versions";
import { builtInMatrix, extendMatrix } from "../../provider/releases/matrix";
import type { AddedReleases } from "../../simulator/cluster/types";
import { parseSavedChange, type SavedChange } from "./saved-plan";

const minor = z.string().regex(/^1\.\d{1,3}$/);
const latest = z.string().refine((text) => parseVersion(text) === text);
const range = z.object({ from: z.int(), to: z.int() });

/** The part of the release data that decides a path. It has no free text, so an anonymized copy can keep it. */
export const savedReleasesSchema = z.object({
  talos: z.array(
    z.object({
      minor,
      latest,
      hosts: range,
      kubernetes: range,
      etcd: z.string().regex(/^\d{1,3}\.\d{1,3}$/),
      etcdVersions: z.record(z.string(), latest).optional(),
      upgradeApi: z.enum(["legacy", "lifecycle"]),
      installers: z.array(z.enum(["ghcr", "factory"])),
    }),
  ),
  kubernetes: z.array(z.object({ minor, latest, kubeletSkew: z.int() })),
  badReleases: z.array(
    z.object({
      from: z.string(),
      to: z.string(),
      kubernetes: z.string().optional(),
      etcd: z.string().optional(),
      cluster: z.enum(["any", "etcd-members", ...nodeTraits]),
      effect: z.enum(badReleaseEffects),
      hazard: z.enum(hazards).optional(),
    }),
  ),
});

export type SavedReleases = z.infer<typeof savedReleasesSchema>;

/** What a saved cluster keeps of the matrix that its plan was made with. */
export function saveReleases(matrix: SupportMatrix): SavedReleases {
  const badReleases = matrix.badReleases.filter(({ effect }) => effect !== "note");
  return savedReleasesSchema.parse({
    ...matrix,
    talos: matrix.talos.map(withoutTags),
    badReleases,
  });
}

/** The saved format has etcd's versions, which is all that a path depends on. */
function withoutTags({ etcdVersions, ...entry }: TalosMinor): TalosMinor {
  if (etcdVersions === undefined) return entry;
  const versions = Object.entries(etcdVersions).map(
    ([range, tag]) => [range, etcdVersionOfTag(tag)] as const,
  );
  return { ...entry, etcdVersions: Object.fromEntries(versions) };
}

interface SavedCluster {
  /** Absent in clusters that earlier releases saved. */
  readonly releases?: SavedReleases | undefined;
  /** Lines such as `worker-1: 1.12.4 → 1.13.14` and `Kubernetes: 1.34.1 → 1.35.12`. */
  readonly plan: readonly string[];
  readonly nodes: readonly { readonly talosVersion: string; readonly kubernetesVersion: string }[];
}

/** The matrix that reproduces a saved cluster's plan, and the releases that the simulator needs to run it. */
export function restoreReleases({ releases, plan, nodes }: SavedCluster): {
  readonly matrix: SupportMatrix;
  readonly releases: AddedReleases;
} {
  const changes = plan.map(parseSavedChange);
  const targets = {
    talos: changes.filter(({ node }) => node !== undefined).flatMap(targetOf),
    kubernetes: changes.filter(({ node }) => node === undefined).flatMap(targetOf),
  };
  const matrix = releases === undefined ? withPatches(builtInMatrix, targets) : matrixOf(releases);
  const talos = [...targets.talos, ...nodes.flatMap((node) => releaseOf(node.talosVersion))];
  const kubernetes = [
    ...targets.kubernetes,
    ...nodes.flatMap((node) => releaseOf(node.kubernetesVersion)),
  ];
  return {
    matrix,
    releases: {
      talos: [...new Set(talos)],
      kubernetes: [...new Set(kubernetes)],
      talosMinors: matrix.talos,
    },
  };
}

function targetOf({ to }: SavedChange): readonly Version[] {
  return releaseOf(to);
}

/** The simulator lists every earlier patch too, so the numbers are bounded. */
function releaseOf(text: string): readonly Version[] {
  const version = /^1\.\d{1,3}\.\d{1,3}(?:-|$)/.test(text) ? parseVersion(text) : undefined;
  return version === undefined ? [] : [version];
}

function matrixOf({ talos, kubernetes, badReleases }: SavedReleases): SupportMatrix {
  const source = "the saved cluster";
  const texts = { source, problem: "the release has a known problem", remedy: "another patch" };
  return extendMatrix(
    { ...builtInMatrix, badReleases: [] },
    {
      talos: talos.map((entry) => ({ ...entry, source })),
      kubernetes: kubernetes.map((entry) => ({ ...entry, source })),
      badReleases: badReleases.map((entry, index) => ({
        ...entry,
        ...texts,
        code: `saved-${index}`,
      })),
    },
  );
}
