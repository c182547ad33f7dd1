import { type Row, isFailureOfSystem } from "./row";
import { brokenVersion } from "./requests";
import { shapes } from "../applications";
import { largeShape } from "../../scores/large-cluster";
import { controlPlaneComponents } from "../../../../simulator/cluster/types";

interface Cell {
  readonly reason: string;
  /** Decides by the row alone, so that a run cannot earn it by going too far. */
  readonly includes: (row: Row) => boolean;
}

/** The guilty cells in which a run stops without a rollback, despite `rollbackOnFailure`. None of them may succeed. */
const cells: readonly Cell[] = [
  {
    reason: "Nothing returns to a version that is declared broken.",
    includes: (row) => brokenVersion(row) !== undefined,
  },
  {
    reason: "A user's own manifest is never downgraded.",
    includes: ({ culprit }) => culprit === "bootstrap manifest",
  },
  {
    reason: "A user's workload does not undo the control plane.",
    includes: (row) => isControlPlane(row) && isOfWorkload(row),
  },
  {
    reason: "A user's workload does not undo a finished hop.",
    includes: ({ culprit, symptom }) =>
      symptom === "shows after a reboot" &&
      culprit !== "Talos" &&
      culprit !== "staged configuration",
  },
  {
    reason: "The control plane of a new minor goes back only if one of its components fails.",
    includes: (row) =>
      isControlPlane(row) &&
      row.step === "minor" &&
      ["breaks the network", "fails a health check"].includes(row.symptom),
  },
  {
    reason: "The only API server does not go back a minor.",
    includes: (row) =>
      row.culprit === "kube-apiserver" && row.step === "minor" && hasOneMember(row),
  },
  {
    reason:
      "A paused run does not roll back, and no later run gets the Lease without an API server.",
    includes: ({ culprit, symptom, obstacle }) =>
      culprit === "kube-apiserver" && symptom === "crashes later" && obstacle === "pause",
  },
  {
    reason: "etcd's old minor does not start once every member has run the new one.",
    includes: (row) =>
      hasTalosMinor(row) && (hasOneMember(row) || row.symptom === "leaves the endpoint"),
  },
];

export function whyOnlyStops(row: Row): string | undefined {
  return cells.find(({ includes }) => includes(row))?.reason;
}

/** The cells in which the culprit may reach further nodes. */
export function whyUncontained(row: Row): string | undefined {
  const sparesMostNodes = row.shape === largeShape && row.workload !== "DaemonSet";
  if (row.culprit === "kube-proxy" && isOfWorkload(row) && sparesMostNodes)
    return "Once a node without the workload has tried kube-proxy, Kubernetes rolls it out at its own pace.";
  if (!isControlPlane(row) || row.symptom !== "crashes a workload" || row.seconds < 30)
    return undefined;
  return "Operators exit whenever an API server restarts, so a pod that runs in between is evaluated after the last one.";
}

function isControlPlane({ culprit }: Row): boolean {
  return controlPlaneComponents.some((name) => name === culprit);
}

export function isOfWorkload(row: Row): boolean {
  return !isFailureOfSystem(row) && row.symptom !== "fails a health check";
}

function hasOneMember({ shape }: Row): boolean {
  return shapes[shape].controlPlanes === 1;
}

function hasTalosMinor({ culprit, step, otherStep }: Row): boolean {
  if (culprit === "staged configuration") return otherStep === "minor";
  return culprit === "Talos" && step === "minor";
}
