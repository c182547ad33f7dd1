import type { ImagePorts } from "../../provider/adapters/image-factory/image-queries";
import { readDurations } from "../../provider/lifecycle/connect/durations-file";
import { factoryMatrix } from "../../provider/lifecycle/connect/factory-matrix";
import { readReleaseData } from "../../provider/lifecycle/connect/matrix-file";
import {
  choosePatches,
  clusterFactories,
  type PatchDependencies,
} from "../../provider/lifecycle/engine/choose-patches";
import { clusterAdvisories } from "../../provider/lifecycle/engine/cluster-advisories";
import { explainConcurrentRun } from "../../provider/lifecycle/engine/explain-concurrent-run";
import type { Dependencies } from "../../provider/lifecycle/connect/dependencies";
import type { Finding, VersionPair } from "../../provider/model/plan";
import type { SupportMatrix } from "../../provider/model/releases";
import type { Hazard, Request } from "../../provider/model/request";
import { makePlan } from "../../provider/plan/make-plan";
import type { Files } from "../../provider/ports";
import { readState } from "../../provider/state/read-state";
import { findRepair } from "../../provider/state/repair";
import { matchAdvisories, withAllowedHazards } from "../../provider/releases/advisories";
import { syntheticCluster, syntheticRequest } from "../path/synthetic-cluster";
import type { ClusterSize } from "../path/path-summary";
import type { VersionHistory } from "../../provider/model/gate";
import { findFailedVersions } from "../../provider/state/failed-versions";
import { type Subject, type Survey, surveyVersions } from "./survey";
import { planUpgrade } from "../../provider/lifecycle/engine/plan-upgrade";
import { clusterDirectoryOf } from "../../provider/report/cluster-files";

interface ReleaseSources {
  readonly files: Pick<Files, "readText">;
  /** Without them, no image factory is queried. */
  readonly images?: ImagePorts | undefined;
}

/** The cluster that `--from` describes. */
export interface Hypothetical {
  readonly from: VersionPair;
  readonly size: ClusterSize;
  readonly allow: readonly Hazard[];
  readonly upgradeType: Request["upgradeType"];
  readonly supportMatrix: string | undefined;
  readonly factory: string;
}

/** Throws SUPPORT_MATRIX_UNUSABLE. */
export async function surveyHypothetical(
  { from, size, allow, upgradeType, supportMatrix, factory }: Hypothetical,
  sources: ReleaseSources,
): Promise<Survey> {
  const snapshot = syntheticCluster(from, size);
  const releases = await readReleases(supportMatrix, () => [factory], sources);
  const { matrix } = releases;
  const nodes = snapshot.nodes.map(({ name, role, talosVersion }) => ({
    name,
    talosVersion,
    role,
    extensions: undefined,
    documents: undefined,
  }));
  const advisories = withAllowedHazards(matrix.advisories, allow);
  return surveyVersions({
    ...releases,
    snapshot,
    request: {
      ...syntheticRequest(from, allow),
      upgradeType,
      ...(upgradeType === "k8s" && { talosVersion: undefined }),
      ...(upgradeType === "os" && { kubernetesVersion: undefined }),
    },
    isLive: false,
    failed: [],
    durations: {},
    plan: (request) => Promise.resolve(makePlan(snapshot, request, { matrix })),
    advisories: ({ plan }) => Promise.resolve(matchAdvisories(advisories, plan.hops, nodes)),
  });
}

/** Observes the cluster once and changes nothing. The request's versions are ignored. Throws UpgradeError. */
export async function surveyCluster(
  request: Request,
  dependencies: Pick<Dependencies, "openCluster" | "clock"> & PatchDependencies,
  history?: VersionHistory,
): Promise<Survey> {
  const { clock, files } = dependencies;
  const cluster = await dependencies.openCluster(request);
  try {
    const { snapshot, state, lease } = await readState(
      { request, cluster, files },
      () => cluster.observe(),
      undefined,
    );
    const { lastHop, unresolved } = state;
    const leases = { read: () => lease };
    // Nodes with installers from ghcr.io use a factory only from Talos 1.14 on.
    const factories = (matrix: SupportMatrix): readonly string[] =>
      clusterFactories(snapshot, request, matrix.talos.at(-1)?.latest ?? "");
    const [releases, durations] = await Promise.all([
      readReleases(request.supportMatrix, factories, dependencies),
      readDurations(clusterDirectoryOf(request, snapshot.clusterUid), files),
    ]);
    const { matrix } = releases;
    // A factory that did not respond is not waited for again.
    const images = releases.notes.length === 0 ? dependencies.images : undefined;
    // While another run is active, a node that is down is no fault for the user to repair.
    const activeRun = new Set<string>();
    const survey = await surveyVersions({
      ...releases,
      snapshot,
      request,
      durations,
      isLive: true,
      failed: findFailedVersions({ snapshot, state, history }),
      lastHop,
      plan: async (each) => {
        // Neither the profile nor pending hooks make a difference between targets.
        const compared = { ...each, profile: undefined, hooks: { ...each.hooks, afterRun: [] } };
        const live = { snapshot, request: compared, state };
        const chosen = await choosePatches(live, { ...dependencies, images });
        const planned = await planUpgrade({ ...live, matrix: chosen.matrix }, files);
        const seen = { snapshot, planned, findings: [] as readonly Finding[] };
        const explained = await explainConcurrentRun(seen, { leases, clock, request });
        for (const { message } of explained.findings) activeRun.add(message);
        return explained.planned;
      },
      advisories: ({ plan }, scoped) => {
        const repair = findRepair({ hops: plan.hops, last: lastHop, unresolved });
        const upgrade = { plan, request: scoped, unresolved, repair };
        return clusterAdvisories({ ...upgrade, cluster, snapshot, matrix });
      },
    });
    return { ...survey, notes: [...[...activeRun].slice(0, 1), ...survey.notes] };
  } finally {
    cluster.close();
  }
}

async function readReleases(
  supportMatrix: string | undefined,
  factoriesFor: (matrix: SupportMatrix) => readonly string[],
  { files, images }: ReleaseSources,
): Promise<Pick<Subject, "matrix" | "broken" | "hasCheckedFactory" | "notes">> {
  const data = await readReleaseData(supportMatrix, files);
  if (images === undefined)
    return { matrix: data.matrix, broken: [], hasCheckedFactory: false, notes: [] };
  const { matrix, broken, problem, isLive } = await factoryMatrix(
    data,
    factoriesFor(data.matrix),
    images,
  );
  const notes = problem === undefined ? [] : [`Newer patches may exist: ${problem}.`];
  return { matrix, broken, hasCheckedFactory: isLive, notes };
}
