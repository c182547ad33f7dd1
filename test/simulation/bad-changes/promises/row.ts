import assert from "node:assert/strict";
import { seededRandom } from "../../../../simulator/cluster/seeded-random";
import { type Shape, shapes } from "../applications";

/** A seed draws each dimension independently. The first value is the default of a written row, and a repeated one is likelier. */
const dimensions = {
  culprit: [
    "Talos",
    "staged configuration",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "kube-proxy",
    "CoreDNS",
    "CNI",
    "bootstrap manifest",
    "coincidence with Talos",
    "coincidence with Kubernetes",
  ],
  symptom: [
    "never starts",
    "crashes later",
    "crashes a workload",
    "fails a workload's probe",
    "breaks the network",
    "fails a health check",
    "shows after a reboot",
  ],
  /** How long something runs before it crashes. */
  seconds: [3, 30, 60],
  /** The upgrade that delivers the culprit. */
  step: ["patch", "minor"],
  /** The upgrade of the other version, in the same commit. */
  otherStep: ["none", "none", "patch", "minor"],
  shape: ["3+0", ...(Object.keys(shapes) as Shape[]).filter((shape) => shape !== "3+0")],
  workload: ["three replicas", "three replicas with a PDB", "one replica", "DaemonSet"],
  settings: ["bare", "template"],
  rollbackOnFailure: [true, false],
  healthChecks: [false, true],
  next: ["hourly job", "reverted commit", "fixed release", "printed remedy"],
  /** A coincidence begins this long after the first image has changed. */
  onsetSeconds: [1, 60, 150, 300],
  outageMinutes: [8, 3, 15, 45],
  /** A Talos minor needs the latest patch first, which is a hop of its own. */
  hasLatestPatch: [true, true, true, false],
  /** False as with Cilium. A culprit is never disabled. */
  hasKubeProxy: [true, true, false],
  /** It applies to the first job only. */
  obstacle: [
    "none",
    "none",
    "none",
    "none",
    "none",
    "none",
    "closing window",
    "closing window",
    "runSeconds",
    "pause",
    "failing talosctl",
    "failing upgrade-k8s",
  ],
  /** The obstacle appears this long after the job has started. */
  obstacleMinutes: [2, 1, 3, 4, 5, 6, 8, 12],
} as const;

type Dimensions = typeof dimensions;

/** One scenario of the table of promises. */
export type Row = { readonly [Name in keyof Dimensions]: Dimensions[Name][number] };

function rowOf(choose: (values: readonly unknown[]) => unknown): Row {
  const entries = Object.entries(dimensions).map(([name, values]) => [name, choose(values)]);
  return Object.fromEntries(entries) as Row;
}

export function drawRow(seed: number): Row {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  return rowOf((values) => values[random.integer(values.length)]);
}

/** Refuses unknown names and values, with which a row from the command line would pass for the wrong reason. */
export function writeRow(given: Partial<Row>): Row {
  const known = new Map<string, readonly unknown[]>(Object.entries(dimensions));
  for (const [name, value] of Object.entries(given)) {
    const values =
      known.get(name) ?? assert.fail(`Use these keys: ${[...known.keys()].join(", ")}.`);
    assert.ok(values.includes(value), `${name} is one of ${JSON.stringify([...new Set(values)])}.`);
  }
  return { ...rowOf(([first]) => first), ...given };
}

export function isCoincidence({ culprit }: Row): boolean {
  return culprit.startsWith("coincidence");
}

/** Whether a node, its network, a component or an add-on fails, as opposed to a user's workload or check. */
export function isFailureOfSystem({ symptom }: Row): boolean {
  return ["never starts", "crashes later", "breaks the network"].includes(symptom);
}
