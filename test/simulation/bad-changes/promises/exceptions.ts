import semver from "semver";
import { controlPlanesOf } from "../../../../simulator/cluster/nodes";
import { controlPlaneComponents } from "../../../../simulator/cluster/types";
import { versions } from "../../cases/existing-stack";
import { tagOf } from "./images";
import type { OpenRow } from "./open-row";
import type { Verdict } from "./verdicts";

interface Exception {
  readonly promise: Verdict["promise"];
  readonly reason: string;
  /** Decides by the row and the simulated cluster, never by what the provider has reported. */
  readonly applies: (open: OpenRow) => boolean;
}

/** Where a promise cannot be kept. A fault of the provider does not belong here. */
const exceptions: readonly Exception[] = [
  {
    promise: "way out",
    reason: "Kubernetes supports no downgrade once every API server has run the new minor.",
    applies: (open) => {
      const { culprit, next } = open.row;
      if (!hasNewKubernetesMinor(open) || next === "fixed release") return false;
      // Talos must go back nevertheless, and kubelets and add-ons have a remedy of their own.
      if (next === "reverted commit") return culprit !== "Talos" || !open.isShowing();
      return controlPlaneComponents.some((name) => name === culprit);
    },
  },
  {
    promise: "way out",
    reason: "etcd's old minor does not start once every member has run the new one.",
    applies: ({ row, stack }) =>
      row.next !== "fixed release" &&
      (row.culprit === "Talos" || row.next === "reverted commit") &&
      controlPlanesOf(stack.sim).every(({ running }) =>
        isNewMinor(running.talosVersion, versions.talosVersion),
      ),
  },
  {
    promise: "no false hold",
    reason:
      "An outage that ends within two minutes of a revert cannot be distinguished from a cure.",
    applies: ({ jobs }) =>
      jobs.some(({ endedAfterRevertMs = Infinity }) => endedAfterRevertMs <= 120_000),
  },
  {
    promise: "no false hold",
    reason:
      "An outage of only the rebooted nodes looks like the release's fault, unless it outlasts a rollback.",
    applies: ({ row, jobs }) =>
      row.symptom === "shows after a reboot" &&
      (!row.rollbackOnFailure || jobs[0]?.endedAfterRevertMs === Infinity),
  },
];

export function findException(open: OpenRow, promise: Verdict["promise"]): string | undefined {
  return exceptions.find((each) => each.promise === promise && each.applies(open))?.reason;
}

function isNewMinor(version: string, before: string): boolean {
  return semver.minor(version) > semver.minor(before);
}

function hasNewKubernetesMinor({ stack }: OpenRow): boolean {
  return controlPlanesOf(stack.sim).every(({ staticPods }) =>
    isNewMinor(tagOf(staticPods.get("kube-apiserver")?.image), versions.kubernetesVersion),
  );
}
