import semver from "semver";
import { controlPlanesOf } from "../../../../simulator/cluster/nodes";
import { controlPlaneComponents } from "../../../../simulator/cluster/types";
import { versions } from "../../cases/existing-stack";
import { type Image, readImages, tagOf } from "./images";
import type { Job, OpenRow } from "./open-row";
import { falseSuccess, type Verdict } from "./verdicts";
import { brokenVersion, requestedVersions } from "./requests";
import { isBooted, isCoincidence, isPrompt, type Row } from "./row";
import { shapes } from "../applications";

interface Exception {
  readonly promise: Verdict["promise"];
  readonly reason: string;
  /** Decides by the row and the simulated cluster, never by what the provider has reported. */
  readonly applies: (open: OpenRow) => boolean;
}

/** Where a promise cannot be kept, or is deliberately limited. A fault of the provider does not belong here. */
const exceptions: readonly Exception[] = [
  {
    promise: "true success",
    reason: "A job with nothing to install only warns of a node that has failed since the upgrade.",
    applies: ({ row, jobs }) =>
      (row.faultyFrom !== "first node" || !isPrompt(row)) && failsAfterUpgrade(jobs),
  },
  {
    promise: "way out",
    reason: "Kubernetes supports no downgrade once every API server has run the new minor.",
    applies: (open) => {
      const { culprit, next } = open.row;
      if (!hasNewKubernetesMinor(open) || next === "fixed release") return false;
      // Talos must go back nevertheless, and the other components have a remedy of their own.
      if (next === "reverted commit") return culprit !== "Talos" || !open.isShowing();
      return culprit === "kube-apiserver";
    },
  },
  {
    promise: "way out",
    reason: "etcd's old minor does not start once every member has run the new one.",
    applies: ({ row, stack }) =>
      row.talosMinor === "1.13" &&
      row.next !== "fixed release" &&
      (row.culprit === "Talos" || row.next === "reverted commit") &&
      controlPlanesOf(stack.sim).every(({ running }) =>
        isNewMinor(running.talosVersion, versions.talosVersion),
      ),
  },
  {
    promise: "way out",
    reason: "No run can take the Lease while no API server works.",
    applies: ({ row, isShowing }) =>
      row.culprit === "kube-apiserver" &&
      ["never starts", "crashes later"].includes(row.symptom) &&
      row.next !== "printed remedy" &&
      !(row.rollbackOnFailure && row.step === "patch" && row.obstacle !== "pause") &&
      (shapes[row.shape].controlPlanes === 1 || outrunsItsCrash(row)) &&
      isShowing(),
  },
  {
    promise: "way out",
    reason: "A corrected bootstrap manifest is applied only in a Kubernetes hop, and none is left.",
    applies: (open) =>
      open.row.culprit === "bootstrap manifest" &&
      open.row.next !== "printed remedy" &&
      lacksKubernetesHop(open),
  },
  {
    promise: "way out",
    reason:
      "Talos is blamed for another part's fault that first shows when it boots. Its fix must follow a way back.",
    applies: (open) => open.row.next === "fixed release" && firstShowsWithTalos(open),
  },
  {
    promise: "true culprit",
    reason: "A fault that needs a reboot first shows with the new Talos, and only on its nodes.",
    applies: ({ row }) => row.symptom === "shows after a reboot" && !isBooted(row),
  },
  {
    promise: "no false hold",
    reason:
      "An outage that ends within two minutes of a revert cannot be distinguished from a cure.",
    applies: ({ jobs }) => jobs.some(({ endToRevertMs = Infinity }) => endToRevertMs <= 120_000),
  },
  {
    promise: "no false hold",
    reason:
      "A pod that fails on every rebooted node and works elsewhere is not moved back to test the rollback.",
    applies: ({ row }) => row.symptom === "shows after a reboot" && row.workload !== "DaemonSet",
  },
];

export function findException(open: OpenRow, promise: Verdict["promise"]): string | undefined {
  const isWayBack = promise === "way out" && open.row.next !== "fixed release";
  if (isWayBack && brokenVersion(open.row) !== undefined)
    return "The way back from a repair leads to the version that is declared broken.";
  // Where there is no remedy, the error must say so.
  const isAdmitted = open.jobs.some(({ text }) => text.includes("There is no way back"));
  if (promise === "way out" && open.row.next === "printed remedy" && !isAdmitted) return undefined;
  return exceptions.find((each) => each.promise === promise && each.applies(open))?.reason;
}

/** The next node gets a patch 10 s after the first has become ready, so only a later crash lets it reach all API servers. */
function outrunsItsCrash({ symptom, seconds, step }: Row): boolean {
  return symptom === "crashes later" && seconds >= 30 && step === "patch";
}

function firstShowsWithTalos({ row }: OpenRow): boolean {
  if (row.culprit === "Talos" || isCoincidence(row) || row.otherStep === "none") return false;
  if (row.culprit === "staged configuration")
    return row.rollbackOnFailure && row.next === "fixed release";
  return row.symptom === "shows after a reboot";
}

/** Whether a job has finished the upgrade before the fault showed, and only later ones that install nothing succeed despite it. */
function failsAfterUpgrade(jobs: readonly Job[]): boolean {
  const finished = jobs.findIndex((job) => job.code === "done" && job.installed.length > 0);
  const claims = jobs.filter((job, index) => index <= finished || job.installed.length > 0);
  return finished >= 0 && falseSuccess(claims) === undefined;
}

function isNewMinor(version: string, before: string): boolean {
  return semver.minor(version) > semver.minor(before);
}

function hasNewKubernetesMinor({ stack }: OpenRow): boolean {
  return controlPlanesOf(stack.sim).every(({ staticPods }) =>
    isNewMinor(tagOf(staticPods.get("kube-apiserver")?.image), versions.kubernetesVersion),
  );
}

/** Whether the upgrade, which an obstacle can spread over jobs, has left every component on the version that the next commit requests. */
function lacksKubernetesHop({ row, stack, jobs }: OpenRow): boolean {
  const { kubernetesVersion } = row.next === "reverted commit" ? versions : requestedVersions(row);
  const isComponent = ({ name }: Image): boolean =>
    [...controlPlaneComponents, "kube-proxy", "kubelet"].includes(name);
  if (jobs.at(-1)?.installed.some(isComponent)) return false;
  const components = [...readImages(stack.sim).values()].filter(isComponent);
  return components.every(({ version }) => version === kubernetesVersion);
}
