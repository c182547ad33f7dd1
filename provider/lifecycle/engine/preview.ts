import { createHash } from "node:crypto";
import { chain, configSetCommand, pulumiUp } from "../../errors/commands";
import { joinMessages, type Message, msg } from "../../errors/message";
import type { Gate, TargetVersions } from "../../model/gate";
import { describeTarget } from "../../model/target-versions";
import type { Finding, Planned } from "../../model/plan";
import type { SupportMatrix } from "../../model/releases";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { type Candidate, talosVersionIn } from "../../observe/find-candidates";
import type { Clock, KubernetesNodeFacts } from "../../ports";
import type { TalosInspection, VolumeFacts } from "../../ports/inspection";
import { checkProfileSchematic } from "../connect/profile-file";
import { generatorFindings } from "./profile-generators";
import { readState, type UpgradeState } from "../../state/read-state";
import { finishable, withoutGatedHops } from "../../gate/held-plan";
import type { Unresolved } from "../../model/unresolved";
import type { Dependencies, OpenCluster } from "../dependencies";
import { checkCredentials } from "./check-credentials";
import { previewPatches } from "./choose-patches";
import { explainConcurrentRun } from "./explain-concurrent-run";
import { gateFindings, isClosed, readGate } from "./read-gate";
import { desiredSystem } from "../../model/desired-system";
import { holdFindings } from "../../plan/held-nodes";
import { outageFindings } from "../../plan/outage";
import { overrideFindings } from "../../plan/overrides";
import { planUpgrade } from "./plan-upgrade";
import { findRepair, versionsToRetry } from "../../state/repair";
import { describeFailure, regressionLines } from "../../state/describe-run";
import { rollbackAdvice } from "../../run/rollback-advice";
import { stagingFindings } from "../../plan/reboots";
import { installationFindings } from "../../plan/pending-installations";
import { containmentFindings } from "../../plan/recovery";
import { irreversibleFindings } from "../../plan/irreversible";
import { keptKubernetesFindings } from "../../plan/way-back";
import { withCorrectedManifests } from "../../observe/corrected-manifests";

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
    return await explainConcurrentRun(
      { ...preview, findings },
      { leases: cluster.leases, clock, request },
    );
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
  const choice = await previewPatches({ snapshot, request, state }, dependencies);
  const { matrix, questions } = choice;
  const planned = await planUpgrade({ snapshot, request, state, matrix }, files);
  const { plan } = planned;
  const { hop, failure } = unresolved;
  const repair = findRepair({ hops: plan.hops, last: hop, unresolved });
  const rollback = rollbackAdvice({ request, snapshot, plan, hop }, { code: failure ?? "" });
  const ofRequest = [
    ...overrideFindings(snapshot, request, matrix),
    ...holdFindings(snapshot, request),
    ...stagingFindings(snapshot, request),
    ...installationFindings(plan),
    ...containmentFindings(snapshot),
    ...irreversibleFindings(plan, request),
    ...keptKubernetesFindings(plan),
    ...outageFindings(planned, snapshot),
    ...failureFindings(unresolved, plan, rollback),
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
  const input = { ...pending, cluster: prefetching, matrix, ahead, questions, repair };
  const preflight = await dependencies.preflight(input);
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

/** `rollback` is the advice that the error printed. */
function failureFindings(
  unresolved: Unresolved,
  { hops }: Planned["plan"],
  rollback: Message | undefined,
): readonly Finding[] {
  const { failure, failedChecks, hop } = unresolved;
  const regressions = regressionLines(hop);
  if (failure === undefined && regressions.length === 0) return [];
  const facts = { hops, last: hop, unresolved };
  const repair = findRepair(facts);
  const retried = versionsToRetry(facts, failedChecks?.length ?? 0);
  const advice: Message[] = ["Retries fail for as long as the cause persists."];
  if (retried !== undefined) advice.push(retryAdvice(retried));
  else if (hop?.kind !== "reboot")
    advice.push("If the new version is the cause, request another one or roll back.");
  const isHeldBack = repair === undefined || retried !== undefined;
  const remedy = isHeldBack
    ? joinMessages(advice, " ")
    : `This ${repair.kind} does not wait for the pods that the failed upgrade broke. They must recover by its end.`;
  const ending =
    failure === undefined ? "has not finished" : describeFailure(failure, failedChecks);
  const message = [`The previous run ${ending}.`, ...regressions].join(" ");
  const finding: Finding = { code: "last-run-failed", severity: "warning", message, remedy };
  if (!isHeldBack || rollback === undefined) return [finding];
  return [{ ...finding, remedy: msg`${remedy} ${rollback}`, remedyWithoutRollback: remedy }];
}

function retryAdvice(versions: TargetVersions): Message {
  const settings = Object.entries(versions).flatMap(([component, version]) =>
    version ? [configSetCommand(`${component}Version`, version)] : [],
  );
  return msg`A newer version gets past only what a run of the unfinished upgrade has failed on. If ${describeTarget(versions)} is the cause, roll back, or record that with one more run: ${chain([...settings, pulumiUp])}. Once that has failed, request the newer version again.`;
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
      volumes: (address: string) => requests.get(address) ?? talos.volumes(address),
    },
  };
}
