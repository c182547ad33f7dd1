import { catalogue } from "../../errors/catalogue";
import { withAllowCommand } from "../../errors/config-command";
import type { ErrorEntry } from "../../errors/error-entry";
import { UpgradeError } from "../../errors/upgrade-error";
import { previewChecks, previewPrograms } from "../../health-checks/preview-checks";
import type { ImagePorts } from "../../adapters/image-factory/http";
import { checkReleases } from "../../adapters/image-factory/check-releases";
import type { Finding } from "../../model/plan";
import type { Version } from "../../model/version";
import { seenConfiguration } from "../../observe/configuration-reader";
import { planDuration } from "../../plan/lines/estimate";
import { isGoodPatch } from "../../plan/path/patches";
import { type Clock, PortError, type Talosctl, timeOfDay } from "../../ports";
import type { OwnPod } from "../../ports/inspection";
import type { External } from "../../ports/external";
import type { ValidateConfiguration } from "../../preflight/facts";
import { rehearse, sortFindings } from "../../preflight/preflight";
import { advisoryFinding } from "../../releases/advisories";
import { previewStorage } from "../../storage/storage-risks";
import type { Dependencies, Rehearsal } from "../dependencies";
import { clusterAdvisories } from "./cluster-advisories";

/** What a rehearsal needs beside the cluster. */
export interface PreflightDependencies {
  readonly clock: Pick<Clock, "now">;
  readonly images: ImagePorts;
  readonly withTalosctl: Dependencies["withTalosctl"];
  readonly outside: External;
  /** The pod in which this process runs, if it runs in one; by default it does not. */
  readonly readOwnPod?: () => Promise<OwnPod | undefined>;
}

const validationMs = 30_000;

/**
 * Rehearses a plan: on the cluster, with the talosctl that would run it, and at the registries and factories of
 * its images. Changes nothing. A missing talosctl is a warning of its own, since `up` would fail before its first
 * change.
 */
export async function preflightUpgrade(
  rehearsal: Rehearsal,
  means: PreflightDependencies,
): Promise<readonly Finding[]> {
  const { request, cluster } = rehearsal;
  const { outside } = means;
  const isGood = (version: Version): boolean => isGoodPatch(rehearsal.matrix, version);
  const [onCluster, releases, ownChecks, programs, storage, advisories] = await Promise.all([
    rehearseWithTalosctl(rehearsal, means),
    checkReleases({ ...rehearsal, isGood }, means.images),
    previewChecks(request.healthChecks, { kubernetes: cluster.kubernetes, outside }),
    previewPrograms(request, outside),
    previewStorage({ ...rehearsal, now: timeOfDay(means.clock) }),
    clusterAdvisories(rehearsal),
  ]);
  const findings = sortFindings([
    ...onCluster,
    ...releases,
    ...ownChecks,
    ...programs,
    ...storage,
    ...advisories.map(advisoryFinding),
  ]);
  return findings.map((each) => ({
    ...each,
    remedy: withAllowCommand(each.remedy, request.allow),
  }));
}

/** The talosctl is looked for while the cluster is read: only the validation waits for it. */
async function rehearseWithTalosctl(
  rehearsal: Rehearsal,
  means: PreflightDependencies,
): Promise<readonly Finding[]> {
  let lend: (client: Client) => void = () => undefined;
  const client = new Promise<Client>((resolve) => (lend = resolve));
  const rehearsed = rehearseOnCluster(rehearsal, means, validateBy(client));
  const lending = means.withTalosctl(rehearsal, async (talosctl) => {
    lend({ kind: "lent", talosctl });
    await rehearsed;
  });
  // Without a talosctl the rules that wait for it must end, too.
  lending.catch((error: unknown) => {
    lend({ kind: "missing", error });
  });
  const [findings, lent] = await Promise.all([rehearsed, client]);
  if (lent.kind === "missing") return [clientWarning(lent.error), ...findings];
  await lending;
  return findings;
}

type Client =
  | { readonly kind: "lent"; readonly talosctl: Talosctl }
  | { readonly kind: "missing"; readonly error: unknown };

async function rehearseOnCluster(
  { cluster, snapshot, plan, request, matrix }: Rehearsal,
  { clock, readOwnPod }: PreflightDependencies,
  validate: ValidateConfiguration,
): Promise<readonly Finding[]> {
  const ownPod = readOwnPod === undefined ? undefined : await readOwnPod();
  const { inspection, talos, kubernetes } = cluster;
  return rehearse({
    snapshot,
    plan,
    request,
    matrix,
    ports: {
      talos: {
        ...inspection.talos,
        machineConfiguration: (node) => seenConfiguration(talos, node),
      },
      kubernetes: {
        ...inspection.kubernetes,
        budgets: () => kubernetes.budgets(),
        objects: (selection) => kubernetes.objects(selection),
      },
      clock,
    },
    goAsTalosctl: cluster.endpointForTalosctl,
    estimatedMs: planDuration(plan, { snapshot, request }),
    ownPod,
    validate,
  });
}

function validateBy(client: Promise<Client>): ValidateConfiguration {
  return async (configuration, mode) => {
    const lent = await client;
    if (lent.kind === "missing") return undefined;
    const options = { deadlineMs: validationMs };
    const { exitCode, stderr } = await lent.talosctl.validateConfiguration(
      configuration,
      { mode },
      options,
    );
    if (exitCode === 0) return undefined;
    // A talosctl that was killed, ran out of time or panicked (2) has judged nothing.
    if (exitCode === 1) return stderr;
    throw new PortError({ kind: "other", message: "talosctl validate gave no result" });
  };
}

function clientWarning(error: unknown): Finding {
  if (!(error instanceof UpgradeError)) throw error;
  const { code, values } = error;
  const { title, why, next }: ErrorEntry = catalogue[code];
  return {
    code: "talosctl-unusable",
    severity: "warning",
    node: undefined,
    message: `${title} ${why(values)}`,
    remedy: next(values),
  };
}
