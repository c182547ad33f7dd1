import { steps } from "../../../provider/run/upgrade/steps";
import { checks } from "../../../provider/verify/checks";
import { hazards } from "../../../provider/model/request";

/** The steps, checks and hazards that scenarios reach. */
export interface Covered {
  readonly steps: readonly string[];
  /** Checks that failed at least once. Every successful run passes them all. */
  readonly checks: readonly string[];
  /** Hazards that a refusal named, or that were allowed in a run that changed the cluster. */
  readonly hazards: readonly string[];
}

const allSteps = [...steps.first, ...steps.eachHop, ...steps.last];

/** What the lines of a scenario cover: steps by their titles, failed checks by their names. */
export function coveredBy(lines: Iterable<string>, allowed: readonly string[]): Covered {
  const text = [...lines];
  const all = text.join("\n");
  return {
    steps: allSteps.filter(({ title }) => text.includes(`${title}.`)).map(({ name }) => name),
    checks: checks.filter(({ name }) => all.includes(`${name}: `)).map(({ name }) => name),
    hazards: hazards.filter(
      (name) =>
        allowed.some((entry) => entry.split(/[:@]/)[0] === name) || all.includes(`"${name}"`),
    ),
  };
}

/** Everything that could be reached. */
export const everything: Covered = {
  steps: allSteps.map(({ name }) => name),
  checks: checks.map(({ name }) => name),
  hazards,
};

/** What no scenario reaches, and why. An entry that is reached after all must be removed. */
export const unreached: Readonly<Record<string, string>> = {
  // Hazards.
  "cluster-changed": "the state of another cluster, which no scenario has",
  // Codes.
  APPLICATION_NOT_READY:
    "a resource that stays unsafe, which test/unit/provider/run/cluster/workloads/workload-safety.test.ts covers",
  POD_CANNOT_RESTART:
    "a deleted image or dependency, which test/simulation/cases/restarts.test.ts covers",
  STEP_WITHOUT_EFFECT: "an internal error: every expected failure of a step has its own code",
  BACKUP_MISSING:
    "an internal error: a backup is a precondition of every step that changes the cluster",
  CLUSTER_EMPTY:
    "the member list comes from a control-plane node, so at least that node is readable",
  NO_SUPPORTED_PATH:
    "the built-in matrix has a release of every minor, and Kubernetes components that far apart do not start",
  FILE_UNUSABLE:
    "a disk that is full just when the profile is written: test/simulation/interrupts fills it before each write",
};

/** Reached by fewer than one scenario in 300, so it may be missing. Each has a spec of its own. */
export const rare: readonly string[] = [
  // Steps.
  "apply-manifests",
  "restore-autoscaler-annotations",
  // Hazards.
  "downgrade-manifests",
  "manual-step",
  "small-boot-partition",
  // Failed checks.
  "cordons-restored",
  "kubelet-versions",
  "kubelets-reported",
  "schematics-kept",
  "talos-versions",
  // Codes.
  "BACKUP_FAILED",
  "CHANGED_NODE_REBOOTED",
  "CLUSTER_KEEPS_CHANGING",
  "CLUSTER_NOT_OBSERVABLE",
  "COMPONENT_NOT_READY",
  "CORDON_NOT_RESTORED",
  "DRAIN_HAS_MANY_BUDGETS",
  "DRAIN_HAS_NO_PLACE",
  "DRAIN_REFUSED",
  "ETCD_WITHOUT_LEADER",
  "GUARDED_POD_LEFT",
  "HAZARD_NOT_ALLOWED",
  "HEALTH_CHECK_CLOSED",
  "LEADER_NOT_HANDED_OFF",
  "LEASE_HELD",
  "CONNECTION_LOST",
  "LEASE_LOST",
  "LEASE_TAKEOVER_UNSAFE",
  "LEASE_UNPROVEN",
  "NODES_LEFT_OUT",
  "NODE_LEFT_BEHIND",
  "NODE_UNREGISTERED",
  "REPLACEMENT_NOT_READY",
  "SCHEMATIC_NOT_POSTED",
  "SOAK_FAILED",
  "STILL_PENDING",
  "STORAGE_NOT_READY",
  "VERSIONS_CHANGED",
  "WORKERS_FAILED",
  // Faults that fire only while a node is being drained.
  "operator-uncordons",
  // Faults that fire only while a particular node is being upgraded.
  "another-schematic",
  "etcd-leader-moves",
];
