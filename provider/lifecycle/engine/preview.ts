import { createHash } from "node:crypto";
import { isUpgradeInProgress } from "../../model/concurrent-run";
import { isContained } from "../../model/containment";
import type { Gate } from "../../model/gate";
import { type Finding, type Planned, rebootedNames } from "../../model/plan";
import type { SupportMatrix } from "../../model/releases";
import type { Request, ScopedRequest } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { type Candidate, talosVersionIn } from "../../observe/find-candidates";
import { withoutFailedRecommendations } from "../../plan/failed-versions";
import { type Clock, type KubernetesNodeFacts, unlessPortError } from "../../ports";
import type { TalosInspection, VolumeFacts } from "../../ports/inspection";
import { readLeftovers } from "../../run/recovery/advice/leftovers";
import { findFailedVersions } from "../../state/failed-versions";
import { checkProfileSchematic } from "../connect/profile-file";
import { readLastFailure } from "./last-failure";
import { generatorFindings } from "./profile-generators";
import { readState, type UpgradeState } from "../../state/read-state";
import { finishable, withoutGatedHops } from "../../gate/held-plan";
import type { Dependencies, OpenCluster } from "../connect/dependencies";
import { checkCredentials } from "./check-credentials";
import { previewPatches } from "./choose-patches";
import { explainConcurrentRun } from "./explain-concurrent-run";
import { gateFindings, isClosed, readGate } from "./read-gate";
import { desiredSystem } from "../../model/desired-system";
import { holdFindings } from "../../plan/held-nodes";
import { outageFindings } from "../../plan/outage";
import { overrideFindings } from "../../plan/overrides";
import { planUpgrade } from "./plan-upgrade";
import { keyFindings } from "./backup-keys";
import { findRepair } from "../../state/repair";
import { stagingFindings } from "../../plan/reboots";
import { installationFindings } from "../../plan/pending-installations";
import { irreversibleFindings } from "../../plan/irreversible";
import { keptKubernetesFindings } from "../../plan/way-back";
import { withCorrectedManifests } from "../../observe/corrected-manifests";
import { withAllowScope } from "../../plan/allow-scope";
import { outdatedProfileFindings } from "../../plan/outdated-profile";

/** The live cluster, its pending changes, and the findings of the preflight checks. */
export interface Preview {
  readonly snapshot: ClusterSnapshot;
  readonly planned: Planned;
  /** The release data that it was planned with, including the chosen patches. */
  readonly matrix: SupportMatrix;
  /** Without Pulumi's state, which `check` does not receive. */
  readonly state: UpgradeState;
  /** Changes with every run that acquires the Lease. Undefined while it is held or cannot be read. */
  readonly leaseTransitions?: number | undefined;
  /** Absent without `after`, unless upgrades are paused. */
  readonly gate?: Gate;
  readonly findings: readonly Finding[];
  /** The codes of the blockers that concern only hops behind a closed gate. */
  readonly postponed?: readonly string[];
}

/**
 * Reads the cluster and files, plans, and runs the preflight checks. Changes nothing. Problems caused by a concurrent
 * run are reported as such. Throws UpgradeError.
 */
export async function previewUpgrade(
  request: Request,
  dependencies: Dependencies,
): Promise<Preview> {
  const cluster = await dependencies.openCluster(request);
  try {
    const { clock } = dependencies;
    const preview = await previewOn(cluster, request, dependencies);
    const { snapshot } = preview;
    const ofCredentials = await checkCredentials({ request, cluster, snapshot }, dependencies);
    // The preflight checks also know whether the talosconfig outlasts the upgrade.
    const known = new Set(preview.findings.map(({ code }) => code));
    const findings = [...preview.findings, ...ofCredentials.filter(({ code }) => !known.has(code))];
    const explained = await explainConcurrentRun(
      { ...preview, findings },
      { leases: cluster.leases, clock, request },
    );
    return await withLeftovers(explained, cluster);
  } finally {
    cluster.close();
  }
}

/** A run cleans up by itself, unless it is refused or a node is still unhealthy. */
async function withLeftovers(preview: Preview, { kubernetes }: OpenCluster): Promise<Preview> {
  const { planned, findings, snapshot } = preview;
  const isRefused = planned.kind === "refused" || blockerCodes(findings).length > 0;
  if (isUpgradeInProgress(findings) || (!isRefused && !snapshot.nodes.some(isContained)))
    return preview;
  const reinstalled = isRefused
    ? []
    : planned.plan.hops.flatMap(({ changes }) => rebootedNames(changes));
  const leftovers = await unlessPortError(readLeftovers(kubernetes, snapshot.nodes, reinstalled));
  return { ...preview, findings: [...findings, ...(leftovers ?? [])] };
}

async function previewOn(
  cluster: OpenCluster,
  request: Request,
  dependencies: Dependencies,
): Promise<Preview> {
  let ahead: ReturnType<NonNullable<Dependencies["prepareTalosctl"]>> | undefined;
  const { files } = dependencies;
  const volumes = volumePrefetch(cluster.inspection.talos);
  const onCandidates = (candidates: readonly Candidate[]): void => {
    if (candidates.some((each) => isBehind(each, request)))
      ahead = dependencies.prepareTalosctl?.(request);
    const rebooted = candidates.filter((each) => isToBeRebooted(each, request));
    volumes.begin(rebooted.map(({ address }) => address));
  };
  const observe = (): Promise<ClusterSnapshot> => cluster.observe(onCandidates);
  const { snapshot, state, lease } = await readState(
    { request, cluster, files },
    observe,
    undefined,
  );
  const unresolved = await withCorrectedManifests(state.unresolved, cluster.inspection.talos);
  const scoped = scopedRequest(request, { snapshot, state });
  const choice = await previewPatches({ snapshot, request: scoped, state }, dependencies);
  const { matrix, questions } = choice;
  const planned = await planUpgrade({ snapshot, request: scoped, state, matrix }, files);
  const { plan } = planned;
  const { hopAtStart: hop } = unresolved;
  const repair = findRepair({ hops: plan.hops, last: hop, unresolved });
  const lastFailure = await readLastFailure(
    { request: scoped, snapshot, planned, unresolved },
    cluster.kubernetes,
  );
  // The cluster's key is enough to finish or to revert an upgrade.
  const isNewUpgrade = plan.hops.length > 0 && !unresolved.hasBegun && repair === undefined;
  const ofRequest = [
    ...overrideFindings(snapshot, request, matrix),
    ...holdFindings(snapshot, request),
    ...stagingFindings(snapshot, request),
    ...installationFindings(plan),
    ...irreversibleFindings(plan, scoped, repair),
    ...keptKubernetesFindings(plan),
    ...outdatedProfileFindings({ plan, snapshot, request }),
    ...outageFindings(planned, snapshot),
    ...(lastFailure ? [lastFailure] : []),
    ...(isNewUpgrade ? await keyFindings({ request, snapshot, cluster }, dependencies) : []),
    ...(await checkProfileSchematic(request, snapshot.nodes, files)),
    ...(await generatorFindings({ request, nodes: snapshot.nodes, plan }, files)),
  ];
  const pending = { request, snapshot, plan, unresolved };
  const gate = await readGate(pending, dependencies);
  const leaseTransitions = await lease.then(
    (found) => (found?.holder ? undefined : (found?.transitions ?? -1)),
    () => undefined,
  );
  const seen = { snapshot, planned, matrix, state, leaseTransitions, ...(gate && { gate }) };
  const ofGate = gateFindings(gate, pending);
  // A plan that does not change the cluster needs no preflight checks.
  if (plan.hops.length === 0) return { ...seen, findings: [...ofGate, ...ofRequest] };
  const inspection = { ...cluster.inspection, talos: volumes.talos };
  const prefetching = { ...cluster, inspection };
  const input = {
    ...pending,
    request: scoped,
    cluster: prefetching,
    matrix,
    ahead,
    questions,
    repair,
  };
  const failed = findFailedVersions({ snapshot, state, history: undefined });
  const preflight = withoutFailedRecommendations(await dependencies.preflight(input), failed);
  const findings = [...ofGate, ...preflight, ...choice.findings, ...ofRequest];
  if (!isClosed(gate) || blockerCodes(findings).length === 0) return { ...seen, findings };
  const allowed = withoutGatedHops(plan, { snapshot, begun: finishable(unresolved.begun, gate) });
  const current =
    allowed.hops.length === 0
      ? []
      : blockerCodes([
          ...(await dependencies.preflight({ ...input, plan: allowed })),
          ...ofRequest,
        ]);
  const postponed = blockerCodes(findings).filter((code) => !current.includes(code));
  return { ...seen, findings, postponed };
}

/** The request with the entries of `allow` that apply to the previewed upgrade. */
export function scopedRequest(
  request: Request,
  { snapshot, state }: Pick<Preview, "snapshot" | "state">,
): ScopedRequest {
  return withAllowScope(request, snapshot, state.unresolved.hopAtStart);
}

function blockerCodes(findings: readonly Finding[]): readonly string[] {
  return findings.flatMap(({ code, severity }) => (severity === "blocker" ? code : []));
}

/** A guess from the Node object, used only for prefetching. */
function isBehind(candidate: Candidate, request: Request): boolean {
  const { kubernetesVersion } = request;
  const { kubernetes: node } = candidate;
  if (node === undefined) return false;
  return (
    runsOtherTalos(node, request) ||
    (kubernetesVersion !== undefined && node.kubeletVersion !== kubernetesVersion)
  );
}

/** Also a guess. Preflight checks query any other node on demand. */
function isToBeRebooted({ kubernetes: node, problem }: Candidate, request: Request): boolean {
  return node !== undefined && problem === undefined && runsOtherTalos(node, request);
}

function runsOtherTalos(node: KubernetesNodeFacts, request: Request): boolean {
  const { talosVersion } = desiredSystem({ ...node, address: node.addresses[0] ?? "" }, request);
  return talosVersion !== undefined && talosVersionIn(node.osImage) !== talosVersion;
}

/** Caches previews, so that `check` and the following `diff` see the same cluster. */
export interface PreviewCache {
  /** Returns a preview that is at most 30 seconds old, or takes a new one. Failures are cached too. */
  get(request: Request, take: () => Promise<Preview>): Promise<Preview>;
  /** Must be called before any change. */
  clear(): void;
}

const maxAgeMs = 30_000;

/** Keys are hashed, so that they contain no secret. */
export function previewCache(clock: Pick<Clock, "now">): PreviewCache {
  const previews = new Map<
    string,
    { readonly takenAt: number; readonly preview: Promise<Preview> }
  >();
  return {
    get: (request, take) => {
      const key = createHash("sha256").update(JSON.stringify(request)).digest("hex");
      const cached = previews.get(key);
      if (cached !== undefined && clock.now() - cached.takenAt <= maxAgeMs) return cached.preview;
      const preview = take();
      preview.catch(() => undefined);
      previews.set(key, { takenAt: clock.now(), preview });
      return preview;
    },
    clear: () => {
      previews.clear();
    },
  };
}

/**
 * Prefetches the one request that preflight checks send to every node, while the cluster is being observed. `talos`
 * uses the responses to the requests that `begin` starts. An unused response costs only its request.
 */
export function volumePrefetch(talos: TalosInspection) {
  const requests = new Map<string, Promise<readonly VolumeFacts[]>>();
  return {
    begin: (addresses: readonly string[]): void => {
      for (const address of addresses) {
        const response = talos.volumes(address);
        // A failure surfaces when a preflight check uses the response.
        response.catch(() => undefined);
        requests.set(address, response);
      }
    },
    talos: {
      ...talos,
      volumes: (address: string) => {
        const response = requests.get(address);
        // A retry sends a new request.
        requests.delete(address);
        return response ?? talos.volumes(address);
      },
    },
  };
}
