import { attachChecker, type InvariantChecker } from "../../../simulator/invariants";
import {
  atMostOneControlPlaneNodeDown,
  neverBelowQuorum,
} from "../../../simulator/invariants/quorum";
import { lastSystemBootable } from "../../../simulator/invariants/versions";
import { pdbsRespected } from "../../../simulator/invariants/workloads";
import type { Stack } from "../cases/existing-stack";
import { atMostOneApiServerDown } from "../../../simulator/invariants/api-servers";

/** Checks the invariants that hold across failed jobs and rollbacks. */
export function watchSafety({ sim }: Stack): InvariantChecker {
  return attachChecker(
    sim,
    [
      neverBelowQuorum,
      atMostOneControlPlaneNodeDown,
      atMostOneApiServerDown,
      lastSystemBootable,
      pdbsRespected,
    ],
    {},
  );
}
