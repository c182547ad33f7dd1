import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { seededRandom } from "../../../../simulator/cluster/seeded-random";
import { type Shape, shapes } from "../applications";
import { conditions } from "../../connection/conditions";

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

/**
 * A seed draws one of these only on request, from a sequence of its own, so that it keeps its meaning in all other
 * dimensions. The first value turns the dimension off, and is never drawn.
 */
const optionalDimensions = {
  /** What the running versions have broken, for which `allow` has `repair-from`. */
  repair: ["none", "nothing", "schedulers", "an application", "new pods"],
  /** What the upgrades to the running versions have left in `allow`. */
  forgotten: ["none", "lose-workload", "overrule", "force-drain", "retry-fallback"],
  /** The state of the runner and of its connection. */
  condition: conditions,
} as const;

export type OptionalDimension = keyof typeof optionalDimensions;

const allDimensions = { ...dimensions, ...optionalDimensions };

type Dimensions = typeof allDimensions;

/** One scenario of the table of promises. */
export type Row = { readonly [Name in keyof Dimensions]: Dimensions[Name][number] };

function rowOf(choose: (values: readonly unknown[], name: string) => unknown): Row {
  const entries = Object.entries(allDimensions).map(([name, all]) => [name, choose(all, name)]);
  return Object.fromEntries(entries) as Row;
}

export function drawRow(seed: number, optional: readonly OptionalDimension[] = []): Row {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  return rowOf((values, name) => {
    if (name in dimensions) return values[random.integer(values.length)];
    if (!optional.some((each) => each === name)) return values[0];
    const own = createHash("sha256").update(`${name} ${seed}`).digest().readUInt32BE();
    return values[1 + (own % (values.length - 1))];
  });
}

export function parseOptionalDimensions(names: readonly string[]): readonly OptionalDimension[] {
  const known = Object.keys(optionalDimensions);
  for (const name of names) assert.ok(known.includes(name), `Use one of: ${known.join(", ")}.`);
  return names as readonly OptionalDimension[];
}

/** Such as `repair: schedulers`, for each optional dimension that is on. */
export function describeOptionalDimensions(row: Row): readonly string[] {
  const names = Object.keys(optionalDimensions) as OptionalDimension[];
  return names
    .filter((name) => row[name] !== optionalDimensions[name][0])
    .map((name) => `${name}: ${row[name]}`);
}

/** Refuses unknown names and values, with which a row from the command line would pass for the wrong reason. */
export function writeRow(given: Partial<Row>): Row {
  const known = new Map<string, readonly unknown[]>(Object.entries(allDimensions));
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
