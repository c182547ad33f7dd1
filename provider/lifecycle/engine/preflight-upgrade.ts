import { previewApplications } from "../../add-ons/preview-applications";
import { explain } from "../../errors/catalogue";
import { withAddresses } from "../../errors/commands";
import { render } from "../../errors/render";
import { UpgradeError } from "../../errors/upgrade-error";
import { hasVersionSkew } from "../../health-checks/alerts";
import {
  previewChecks,
  previewExecutables,
  previewRollbackChecks,
} from "../../health-checks/preview-checks";
import { type ImagePorts, imageQueries } from "../../adapters/image-factory/image-queries";
import { checkReleases } from "../../adapters/image-factory/check-releases";
import { type Finding, type Hop, rebootedNames } from "../../model/plan";
import type { Version } from "../../model/version";
import { cachedConfiguration } from "../../observe/configuration-reader";
import { planDuration } from "../../plan/lines/estimate";
import { isGoodPatch } from "../../plan/path/patches";
import { type Clock, type Talosctl, timeOfDay, unlessPortError } from "../../ports";
import type { OwnPod } from "../../ports/inspection";
import type { External } from "../../ports/external";
import { type ValidateConfiguration, type FailedRead } from "../../preflight/facts";
import { validateConfiguration } from "../../preflight/read-rejected";
import { runPreflight, sortFindings } from "../../preflight/preflight";
import { advisoryFinding } from "../../releases/advisories";
import { previewStorage } from "../../storage/storage-risks";
import { readWaveStorage } from "../../storage/wave-storage";
import { workerLimit } from "../../model/waves";
import type { Dependencies, PreflightRequest } from "../connect/dependencies";
import { clusterAdvisories } from "./cluster-advisories";
import { readStayingPods } from "../../run/cluster/drain/stranded-pods";
import { listPulls } from "../../run/upgrade/steps/images";
import { stagedFindings } from "../../preflight/staged-findings";
import { startupFindings } from "../../preflight/startup-findings";
import { kubeletDrainNames } from "../../model/changes/node-patches";
import { findDamage } from "../../state/damage";
import { networkCoverage } from "../../preflight/network-coverage";
import { applyOverrules, overruledFindings } from "../../plan/overruled";
import { repairFindings } from "../../plan/declared-repair";
import { withOffer } from "../../model/allow";
import { watchReads, recordFailedReads } from "../../preflight/attempts";
import { failedReads, verdictOn } from "../../preflight/rules/failed-reads";
import { areAllOnWayOut } from "../../preflight/way-out";

export interface PreflightDependencies {
  readonly clock: Pick<Clock, "now" | "sleep">;
  readonly images: ImagePorts;
  readonly withTalosctl: Dependencies["withTalosctl"];
  readonly external: External;
  /** The pod that this process runs in, if any. Default: none. */
  readonly readOwnPod?: () => Promise<OwnPod | undefined>;
}

/**
 * Runs the preflight checks of a plan: against the cluster, the talosctl that would run it, and the registries and
 * factories of its images. Changes nothing.
 */
export async function preflightUpgrade(
  input: PreflightRequest,
  dependencies: PreflightDependencies,
): Promise<readonly Finding[]> {
  const { cluster, request } = input;
  const { external } = dependencies;
  const isGood = (version: Version): boolean => isGoodPatch(input.matrix, version);
  const { inspection } = cluster;
  const now = timeOfDay(dependencies.clock);
  // The largest list of a preview is requested once.
  let listing: ReturnType<typeof inspection.kubernetes.pods> | undefined;
  const pods = () =>
    (listing ??= inspection.kubernetes.pods().catch((error: unknown) => {
      listing = undefined;
      throw error;
    }));
  const shared = { ...inspection, kubernetes: { ...inspection.kubernetes, pods } };
  const drained = kubeletDrainNames(input.plan.changes, input);
  const drainsNodes = ({ changes }: Hop): boolean =>
    rebootedNames(changes).length + kubeletDrainNames(changes, input).length > 0;
  const isWayOut = areAllOnWayOut(input, input.plan.hops.filter(drainsNodes));
  const recorder = { unread: new Array<FailedRead>(), clock: dependencies.clock };
  const ofStorage = {
    kubernetes: watchReads(
      cluster.kubernetes,
      { what: "the storage objects", finds: ["volume-with-last-copy"] },
      recorder,
    ),
  };
  // In a repair, that check only warns.
  const ofStartup = watchReads(
    { ...cluster.kubernetes, pods },
    { what: "what the pods need to start", finds: input.repair ? [] : ["pod-cannot-restart"] },
    recorder,
  );
  const readStaying = async () =>
    (await readStayingPods(cluster.kubernetes, request, drained)).flatMap(({ stranded, tied }) => [
      ...stranded,
      ...tied,
    ]);
  const [
    onCluster,
    applications,
    releases,
    ownChecks,
    programs,
    storage,
    advisories,
    staged,
    startup,
    network,
  ] = await Promise.all([
    checkWithTalosctl({ ...input, cluster: { ...cluster, inspection: shared } }, dependencies),
    previewApplications({ ...input, kubernetes: cluster.kubernetes, pods, drained, isWayOut }),
    checkReleases({ ...input, isGood }, dependencies.images),
    previewChecks(
      request.healthChecks,
      { kubernetes: cluster.kubernetes, external, hasSkew: hasVersionSkew(input.snapshot) },
      input.repair,
    ),
    previewExecutables(request, external),
    previewStorage({
      ...input,
      cluster: ofStorage,
      now,
      drained,
      readStaying,
      isWayOut,
    }),
    clusterAdvisories(input),
    recordFailedReads(recorder)({
      what: "the staged configurations",
      finds: ["etcd-flag-denied"],
      read: () => stagedFindings({ ...input, talos: cluster.talos }),
    }),
    unlessPortError(
      startupFindings({ ...input, kubernetes: ofStartup, pods: ofStartup.pods, now }),
    ),
    unlessPortError(
      networkCoverage({
        ...input,
        kubernetes: cluster.kubernetes,
        pods,
        isWayOut: areAllOnWayOut(input),
      }),
    ),
  ]);
  const findings = [
    ...onCluster,
    ...applications,
    ...previewRollbackChecks(request),
    // The newer patch is usually the one that a rollback removes.
    ...releases.filter(
      ({ code }) => code !== "talos-patch-newer" || input.repair?.kind !== "rollback",
    ),
    ...ownChecks,
    ...programs,
    ...storage,
    ...(staged ?? []),
    ...(startup ?? []),
    ...(network ?? []),
    ...failedReads({ ...input, unread: recorder.unread }),
    ...advisories.map(advisoryFinding),
    ...overruledFindings(input),
    ...repairFindings(input.plan.hops),
  ].map((each) => ({
    ...each,
    remedy: withAddresses(withOffer(each.remedy, request), input.snapshot.nodes),
  }));
  return sortFindings(applyOverrules(findings, input));
}

/** Looks for talosctl while the cluster is being read. Only configuration validation waits for it. */
async function checkWithTalosctl(
  input: PreflightRequest,
  dependencies: PreflightDependencies,
): Promise<readonly Finding[]> {
  const { promise: client, resolve: provide } = Promise.withResolvers<Talosctl | undefined>();
  const checking = checkCluster(input, dependencies, validatorFor(client));
  const providing = dependencies.withTalosctl(input, async (talosctl) => {
    provide(talosctl);
    await checking;
  });
  // Unblocks the rules that wait for talosctl.
  providing.catch(() => provide(undefined));
  const [findings, talosctl] = await Promise.all([checking, client]);
  try {
    await providing;
    return findings;
  } catch (error) {
    if (talosctl !== undefined) throw error;
    return [unusableTalosctl(error, input), ...findings];
  }
}

async function checkCluster(
  { cluster, snapshot, plan, request, matrix, repair, unresolved }: PreflightRequest,
  { clock, images, readOwnPod }: PreflightDependencies,
  validate: ValidateConfiguration,
): Promise<readonly Finding[]> {
  const ownPod = readOwnPod === undefined ? undefined : await readOwnPod();
  const { inspection, talos, kubernetes } = cluster;
  const hasWaves = workerLimit(request.workersParallel, snapshot.nodes) > 1;
  return runPreflight({
    waveStorage: hasWaves ? await unlessPortError(readWaveStorage(kubernetes, request)) : undefined,
    snapshot,
    plan,
    request,
    matrix,
    damage: repair && findDamage(repair, { hops: plan.hops, nodes: snapshot.nodes }),
    ports: {
      talos: {
        ...inspection.talos,
        machineConfiguration: (node) => cachedConfiguration(talos, node),
        diagnostics: (node) => talos.diagnostics(node),
        persistentConfiguration: (node) => talos.persistentConfiguration(node),
      },
      kubernetes: {
        ...kubernetes,
        ...inspection.kubernetes,
        // The namespaces that have a PDB may be readable although the whole cluster is not.
        pdbs: () =>
          inspection.kubernetes.pods().then(
            (pods) => inspection.kubernetes.pdbsOver(pods),
            () => kubernetes.pdbs(),
          ),
      },
      registry: images.registry,
      clock,
    },
    goAsTalosctl: cluster.endpointForTalosctl,
    lacksFallback: cluster.lacksFallback?.(),
    estimatedMs: planDuration(plan, { snapshot, request, lastHop: unresolved?.hopAtStart }),
    unresolved,
    repair,
    ownPod,
    validate,
  });
}

function validatorFor(client: Promise<Talosctl | undefined>): ValidateConfiguration {
  return async (configuration, mode) => {
    const talosctl = await client;
    return talosctl && validateConfiguration(talosctl, configuration, mode);
  };
}

/** Counts as a failed read: the update may get its talosctl, and would then run with configurations that nobody has validated. */
export function unusableTalosctl(error: unknown, input: Parameters<typeof verdictOn>[1]): Finding {
  if (!(error instanceof UpgradeError)) throw error;
  const { code, values } = error;
  const { title, why, next } = explain(code, values);
  const { severity } = verdictOn({ kind: "other", finds: ["configuration-rejected"] }, input);
  return {
    code: "talosctl-unusable",
    severity: severity === "blocker" ? severity : "warning",
    message: `${title} ${render(why)}`,
    remedy: next,
  };
}

/** The images of the plan whose registry this machine cannot query. */
export async function findUncheckedImages(
  { plan, snapshot }: Pick<PreflightRequest, "plan" | "snapshot">,
  { images }: Pick<Dependencies, "images">,
): Promise<readonly string[]> {
  if (images === undefined) return [];
  const queries = imageQueries(images);
  const unchecked = listPulls(plan, snapshot).map(async ({ image }) =>
    (await queries.exists(image)).kind === "unknown" ? [image] : [],
  );
  return (await Promise.all(unchecked)).flat();
}
