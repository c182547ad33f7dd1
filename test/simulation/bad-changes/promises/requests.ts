import type { Properties } from "../../../../provider/lifecycle/engine/properties";
import { versions } from "../../cases/existing-stack";
import type { Row } from "./row";

export type Versions = typeof versions;

type Steps = Readonly<Record<Row["otherStep"], string>>;

interface Releases {
  /** Without a step, it is the running version. */
  readonly requested: Steps;
  readonly fixed: Steps;
}

const kubernetesReleases: Releases = {
  requested: { none: versions.kubernetesVersion, patch: "1.35.5", minor: "1.36.3" },
  fixed: { none: "1.35.6", patch: "1.35.6", minor: "1.36.4" },
};

/** The releases after 1.15.0 are invented. A row's factory publishes them. */
const talosReleases: Readonly<Record<Row["talosMinor"], Releases & { latestPatch: string }>> = {
  "1.13": {
    requested: { none: versions.talosVersion, patch: "1.13.4", minor: "1.14.6" },
    fixed: { none: "1.13.6", patch: "1.13.6", minor: "1.14.8" },
    latestPatch: "1.13.14",
  },
  "1.14": {
    requested: { none: "1.14.6", patch: "1.14.7", minor: "1.15.0" },
    fixed: { none: "1.14.8", patch: "1.14.8", minor: "1.15.1" },
    latestPatch: "1.14.9",
  },
  "1.15": {
    requested: { none: "1.15.0", patch: "1.15.1", minor: "1.16.0" },
    fixed: { none: "1.15.2", patch: "1.15.2", minor: "1.16.1" },
    latestPatch: "1.15.0",
  },
};

/** The settings of stacks/template. */
const template = {
  onClosedWindow: "wait",
  lease: { waitSeconds: 900 },
  timeouts: { runSeconds: 14_400 },
};

export function settingsOf(row: Row): Properties {
  return {
    ...(row.settings === "template" && template),
    ...(row.healthChecks && { healthChecks: [{ command: ["smoke-test"] }] }),
    ...(row.culprit === "staged configuration" && { rebootIfStaged: true }),
    allow: [
      "control-plane-downtime",
      "etcd-minor-crossing",
      ...repairEntries(row),
      ...forgottenEntries(row),
    ],
    rollbackOnFailure: row.rollbackOnFailure,
  };
}

/** The version that a declared repair leaves: that of the component whose upgrade delivers the culprit. */
export function brokenVersion(row: Row): string | undefined {
  const isOfTalos = row.culprit.endsWith("Talos") || row.culprit === "staged configuration";
  const setting = isOfTalos ? "talosVersion" : "kubernetesVersion";
  const running = initialVersions(row)[setting];
  return row.repair === "none" || running === requestedVersions(row)[setting] ? undefined : running;
}

function repairEntries(row: Row): readonly string[] {
  const version = brokenVersion(row);
  return version === undefined ? [] : [`repair-from:${version}`];
}

const forgettable: Readonly<Record<Row["forgotten"], readonly string[]>> = {
  none: [],
  "lose-workload": ["default/app", "kube-system/kube-proxy", "kube-system/coredns"],
  overrule: ["pod-network", "boots", "kube-proxy", "coredns", "control-plane-components"],
  "force-drain": ["default/app"],
  "retry-fallback": ["demo-control-plane-1", "demo-worker-1"],
};

/** An entry also covers later reboots on its version, so that of a mere reboot is from an older upgrade. */
function forgottenEntries(row: Row): readonly string[] {
  const isReboot = row.culprit === "staged configuration" && row.otherStep === "none";
  const earlier = isReboot ? ["1.12.6"] : Object.values(initialVersions(row));
  return forgettable[row.forgotten].flatMap((subject) =>
    earlier.map((version) => `${row.forgotten}:${subject}@${version}`),
  );
}

function versionsIn(kind: keyof Releases, { culprit, step, otherStep, talosMinor }: Row): Versions {
  const at = (talos: Row["otherStep"], kubernetes: Row["otherStep"]): Versions => ({
    talosVersion: talosReleases[talosMinor][kind][talos],
    kubernetesVersion: kubernetesReleases[kind][kubernetes],
  });
  // A Kubernetes upgrade would discard what is staged.
  if (culprit === "staged configuration") return at(otherStep, "none");
  return culprit.endsWith("Talos") ? at(step, otherStep) : at(otherStep, step);
}

export function initialVersions(row: Row): Versions {
  const { requested, latestPatch } = talosReleases[row.talosMinor];
  const isMinor = requestedVersions(row).talosVersion === requested.minor;
  return {
    ...versions,
    talosVersion: isMinor && row.hasLatestPatch ? latestPatch : requested.none,
  };
}

export function requestedVersions(row: Row): Versions {
  return versionsIn("requested", row);
}

/** A later patch of each requested version. */
export function fixedVersions(row: Row): Versions {
  return versionsIn("fixed", row);
}
