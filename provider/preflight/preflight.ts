import { withAddresses } from "../errors/commands";
import type { Finding, Severity } from "../model/plan";
import { type Facts, kubernetesMoves, nodeMoves, type PreflightInput } from "./facts";
import { readFacts } from "./read-facts";
import {
  expiringCertificates,
  missingPermissions,
  ownNode,
  strandedAccess,
  talosctlConnectivity,
  weakRole,
} from "./rules/access";
import { outdatedAddOns } from "./rules/add-on-versions";
import { otherBootEntries } from "./rules/boot-entries";
import { attachedVolumePdbs, drainBlockingPdbs, overlappingPdbs } from "./rules/pdbs";
import { changedObjects, otherManagers } from "./rules/changed-objects";
import { defaultImages } from "./rules/default-images";
import { disabledStaticPods, unmanagedKubeProxy } from "./rules/disabled-components";
import { tooNewKubeProxy } from "./rules/kube-proxy";
import { etcdHealth, pinnedEtcd, unknownEtcdImages } from "./rules/etcd";
import { bootPartition, otherPlatform, overriddenImages, unsignedImage } from "./rules/images";
import {
  activeDiagnostics,
  bootingNodes,
  clockSkew,
  closedWindows,
  manualCordons,
  nodesAhead,
  skippedWorkers,
  stagedConfigurations,
} from "./rules/nodes";
import { rejectedConfigurations, removedApis, staleObjects } from "./rules/objects";
import { adminAccounts, upgradePlans } from "./rules/other-upgraders";
import {
  applicationEffects,
  evictedDespiteLeave,
  lastReplicas,
  localVolumes,
  longGracePeriods,
  insufficientCapacity,
  refusedPods,
  runningWork,
  unmovableApplications,
  migrationsWithoutTarget,
  surgedWorkloads,
} from "./rules/pods";
import { refusedSettings } from "./rules/refused-settings";
import {
  obsoleteFeatureGates,
  uncoveredReleases,
  unreviewedReleases,
} from "./rules/release-coverage";
import { failClosedWebhooks } from "./rules/webhooks";
import { announcementsWithoutBackend } from "./rules/load-balancers";
import { localData, orphanedConsent } from "./rules/local-data";
import { drainDuration } from "./rules/drain-duration";
import { severalJobs, shortWindow } from "./rules/run-limit";
import { nodesUnderPressure } from "./rules/pressure";
import { irreversibleMinor } from "./rules/kubernetes-minors";
import {
  changedWorkloads,
  changedSettings,
  possibleReverts,
  kubeProxyRevert,
  reducedDefinitions,
  skippedManifests,
  unknownManifests,
  unusableImages,
} from "./rules/manifest-changes";
import { failedReads } from "./rules/failed-reads";
import { incompleteEntries } from "./rules/incomplete-entries";

/**
 * Runs the preflight checks, which are read-only. A failed read becomes a finding. Findings are deterministic in
 * content and order, and contain no secrets.
 */
export async function runPreflight(input: PreflightInput): Promise<readonly Finding[]> {
  const { plan } = input;
  if (kubernetesMoves(plan).length === 0 && nodeMoves(plan).length === 0) return [];
  return findingsOf(await readFacts(input));
}

/** All preflight rules. */
export const rules: readonly Rule[] = [
  incompleteEntries,
  closedWindows,
  shortWindow,
  severalJobs,
  weakRole,
  missingPermissions,
  talosctlConnectivity,
  expiringCertificates,
  otherManagers,
  upgradePlans,
  adminAccounts,
  ownNode,
  strandedAccess,
  etcdHealth,
  pinnedEtcd,
  unknownEtcdImages,
  clockSkew,
  nodesAhead,
  bootingNodes,
  activeDiagnostics,
  disabledStaticPods,
  tooNewKubeProxy,
  unmanagedKubeProxy,
  manualCordons,
  skippedWorkers,
  stagedConfigurations,
  irreversibleMinor,
  drainBlockingPdbs,
  attachedVolumePdbs,
  overlappingPdbs,
  failClosedWebhooks,
  refusedPods,
  localData,
  orphanedConsent,
  localVolumes,
  applicationEffects,
  longGracePeriods,
  insufficientCapacity,
  lastReplicas,
  surgedWorkloads,
  drainDuration,
  evictedDespiteLeave,
  runningWork,
  unmovableApplications,
  migrationsWithoutTarget,
  announcementsWithoutBackend,
  bootPartition,
  otherBootEntries,
  otherPlatform,
  unsignedImage,
  rejectedConfigurations,
  removedApis,
  outdatedAddOns,
  refusedSettings,
  obsoleteFeatureGates,
  uncoveredReleases,
  unreviewedReleases,
  overriddenImages,
  defaultImages,
  changedObjects,
  possibleReverts,
  kubeProxyRevert,
  skippedManifests,
  changedWorkloads,
  changedSettings,
  reducedDefinitions,
  unknownManifests,
  unusableImages,
  nodesUnderPressure,
  staleObjects,
  failedReads,
];

/** Evaluates all rules and sorts the findings. */
export function findingsOf(facts: Facts): readonly Finding[] {
  const findings = rules.flatMap((rule) => rule(facts));
  const { nodes } = facts.snapshot;
  return sortFindings(
    findings.map((each) => ({ ...each, remedy: withAddresses(each.remedy, nodes) })),
  );
}

/** Sorts blockers, then warnings, then notes. Within each, cluster-wide findings come first, then nodes by name. */
export function sortFindings(findings: readonly Finding[]): readonly Finding[] {
  return findings.toSorted(compareFindings);
}

const ranks: Readonly<Record<Severity, string>> = { blocker: "0", warning: "1", note: "2" };

function compareFindings(left: Finding, right: Finding): number {
  const [a, b] = [keyOf(left), keyOf(right)];
  return a < b ? -1 : a > b ? 1 : 0;
}

function keyOf({ severity, node, code, message }: Finding): string {
  return [ranks[severity], node ?? "", code, message].join("\u0000");
}

/** One preflight check. Must be pure. */
type Rule = (facts: Facts) => readonly Finding[];
