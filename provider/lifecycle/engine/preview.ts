import { createHash } from "node:crypto";
import type { Finding, Planned } from "../../model/plan";
import type { SupportMatrix } from "../../model/releases";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { type Candidate, talosVersionIn } from "../../observe/find-candidates";
import { makePlan, type PlanContext } from "../../plan/make-plan";
import type { Clock, Files, KubernetesNodeFacts } from "../../ports";
import type { TalosInspection, VolumeFacts } from "../../ports/inspection";
import { readDurations } from "../connect/durations-file";
import { readMatrix } from "../connect/matrix-file";
import { judgeProfileSchematic, readProfileVersions } from "../connect/profile-file";
import { observeAfterRuns } from "../../lease/earlier-runs";
import { type FallbackSources, standingFallbacks } from "../../lease/fallbacks";
import type { MarkedNode } from "../../lease/lease-record";
import type { Dependencies, OpenCluster } from "../dependencies";
import { previewPatches } from "./choose-patches";
import { explainConcurrentRun } from "./explain-concurrent-run";

/** The live cluster, what is pending on it, and what a rehearsal of that found. */
export interface Preview {
  readonly snapshot: ClusterSnapshot;
  readonly planned: Planned;
  /** The release data that it was planned with, including the chosen patches. */
  readonly matrix?: SupportMatrix;
  /** Nodes in the records of runs. */
  readonly recorded: readonly MarkedNode[];
  readonly findings: readonly Finding[];
}

/**
 * Reads cluster and files, plans, and rehearses the plan; changes nothing. Effects of another run that is under
 * way are told as such. Throws UpgradeError.
 */
export async function previewUpgrade(
  request: Request,
  dependencies: Dependencies,
): Promise<Preview> {
  const cluster = await dependencies.openCluster(request);
  try {
    const { clock } = dependencies;
    const preview = await previewOn(cluster, request, dependencies);
    return await explainConcurrentRun(preview, { leases: cluster.leases, clock, request });
  } finally {
    cluster.close();
  }
}

async function previewOn(
  cluster: OpenCluster,
  request: Request,
  dependencies: Dependencies,
): Promise<Preview> {
  let ahead: ReturnType<NonNullable<Dependencies["prepareTalosctl"]>> | undefined;
  const { files } = dependencies;
  const volumes = volumesAhead(cluster.inspection.talos);
  const onCandidates = (candidates: readonly Candidate[]): void => {
    if (candidates.some((each) => isBehind(each, request)))
      ahead = dependencies.prepareTalosctl?.(request);
    const rebooted = candidates.filter((each) => isToBeRebooted(each, request));
    volumes.begin(rebooted.map(({ address }) => address));
  };
  const { leases, journals } = cluster;
  const { snapshot, earlier } = await observeAfterRuns(request, { leases, journals, files }, () =>
    cluster.observe(onCandidates),
  );
  const recorded = earlier.nodes;
  const choice = await previewPatches(
    { snapshot, request, records: earlier.records },
    dependencies,
  );
  const { matrix, questions } = choice;
  const planned = await planFor(snapshot, request, {
    ...{ files, recorded, matrix },
    areHooksLeft: earlier.records.some(({ areHooksOpen }) => areHooksOpen),
  });
  const { plan } = planned;
  const ignored = await judgeProfileSchematic(request, snapshot.nodes, files);
  // A plan that moves nothing on the cluster needs no rehearsal.
  if (plan.hops.length === 0) return { snapshot, planned, matrix, recorded, findings: ignored };
  const inspection = { ...cluster.inspection, talos: volumes.talos };
  const rehearsed = { ...cluster, inspection };
  const rehearsal = { cluster: rehearsed, snapshot, plan, request, matrix, ahead, questions };
  const findings = [...(await dependencies.rehearse(rehearsal)), ...choice.findings, ...ignored];
  return { snapshot, planned, matrix, recorded, findings };
}

/** As its Node tells it: an expectation, and no verdict. */
function isBehind(candidate: Candidate, request: Request): boolean {
  const { kubernetesVersion } = request;
  const { kubernetes: node } = candidate;
  if (node === undefined) return false;
  return (
    runsOtherTalos(node, request) ||
    (kubernetesVersion !== undefined && node.kubeletVersion !== kubernetesVersion)
  );
}

/** An expectation too: of every other node the rehearsal asks what it needs. */
function isToBeRebooted({ kubernetes: node, problem }: Candidate, request: Request): boolean {
  return node !== undefined && problem === undefined && runsOtherTalos(node, request);
}

function runsOtherTalos({ osImage }: KubernetesNodeFacts, { talosVersion }: Request): boolean {
  return talosVersion !== undefined && talosVersionIn(osImage) !== talosVersion;
}

/** What earlier runs have left in state and records. */
type Left = FallbackSources & Pick<PlanContext, "areHooksLeft" | "matrix">;

/**
 * What is pending between cluster, files, earlier runs and request. Throws PROFILE_UNUSABLE,
 * SUPPORT_MATRIX_UNUSABLE.
 */
export async function planFor(
  snapshot: ClusterSnapshot,
  request: Request,
  { files, areHooksLeft = false, matrix, ...sources }: Pick<Dependencies, "files"> & Left,
): Promise<Planned> {
  const fallbacks = standingFallbacks(snapshot, sources);
  const context = {
    ...(await planContext(request, snapshot, files, matrix)),
    fallbacks,
    areHooksLeft,
  };
  return makePlan(snapshot, request, context);
}

/** Keeps previews, so that `check` and the `diff` that follows it see the same cluster. */
export interface PreviewCache {
  /** One that is not older than half a minute, else a new one. A failure is kept as well. */
  get(request: Request, take: () => Promise<Preview>): Promise<Preview>;
  /** To be called before anything is changed. */
  forget(): void;
}

const longestMs = 30_000;

/** Its keys are hashes, so it keeps no secret. */
export function previewCache(clock: Pick<Clock, "now">): PreviewCache {
  const previews = new Map<
    string,
    { readonly takenAt: number; readonly preview: Promise<Preview> }
  >();
  return {
    get: (request, take) => {
      const key = keyOf(request);
      const kept = previews.get(key);
      if (kept !== undefined && clock.now() - kept.takenAt <= longestMs) return kept.preview;
      const preview = take();
      preview.catch(() => undefined);
      previews.set(key, { takenAt: clock.now(), preview });
      return preview;
    },
    forget: () => {
      previews.clear();
    },
  };
}

function keyOf(request: Request): string {
  return createHash("sha256").update(JSON.stringify(request)).digest("hex");
}

/** The one question of a rehearsal to every node, asked while the cluster is still being observed. */
export interface VolumesAhead {
  /** Asks these addresses. Only the rehearsal sees what fails. */
  readonly begin: (addresses: readonly string[]) => void;
  /** The same inspection, which asks none of them again. */
  readonly talos: TalosInspection;
}

/** What was begun and is not taken costs its calls and nothing else. */
export function volumesAhead(talos: TalosInspection): VolumesAhead {
  const begun = new Map<string, Promise<readonly VolumeFacts[]>>();
  return {
    begin: (addresses) => {
      for (const address of addresses) {
        const asked = talos.volumes(address);
        // A failure counts when a rehearsal takes the answer.
        asked.catch(() => undefined);
        begun.set(address, asked);
      }
    },
    talos: { ...talos, volumes: (address) => begun.get(address) ?? talos.volumes(address) },
  };
}

/**
 * What a plan takes from files: the profile, the user's entries of the support matrix, and what the last run
 * measured. Throws PROFILE_UNUSABLE and SUPPORT_MATRIX_UNUSABLE.
 */
export async function planContext(
  request: Request,
  { clusterUid }: Pick<ClusterSnapshot, "clusterUid">,
  files: Pick<Files, "list" | "readText">,
  chosen?: SupportMatrix,
): Promise<PlanContext> {
  const { profile, supportMatrix, backupDirectory } = request;
  return {
    ...(profile === undefined ? {} : { profile: await readProfileVersions(profile, files) }),
    matrix: chosen ?? (await readMatrix(supportMatrix, files)),
    durations: await readDurations({ directory: backupDirectory, clusterUid }, files),
  };
}
