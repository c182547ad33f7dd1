import assert from "node:assert/strict";
import { seededRandom } from "../../../../simulator/cluster/seeded-random";
import { smallShapes } from "../applications";
import { conditions } from "../../connection/conditions";
import { largeShape } from "../../scores/large-cluster";
import { drawApart, lagSeconds } from "../../scores/options";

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
  shape: ["3+0", ...smallShapes.filter((shape) => shape !== "3+0")],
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

/** When and where a guilty release fails. Each is drawn from a sequence of its own, like the symptoms below. */
const faultDimensions = {
  /** The time for which a node works with the culprit. */
  delayMinutes: [0, 0, 0, 1, 2, 4, 8, 15],
  extent: [
    "all nodes",
    "all nodes",
    "all nodes",
    "a third",
    "workers",
    "control plane",
    "one node",
  ],
  /** Selects the third, or the node. */
  offset: [0, 1, 2, 3, 4, 5],
} as const;

const lostPaths = ["loses DNS", "loses Services", "loses traffic between pods"] as const;

/** Each replaces the drawn symptom of a guilty release as often as any other occurs. */
const furtherSymptoms = ["keeps rebooting", ...lostPaths] as const;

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
  lag: lagSeconds,
  /** Where a guilty Talos or kubelet begins to fail, in the order in which the nodes that run applications get it. */
  faultyFrom: ["first node", "second host", "half of the hosts", "last host"],
  /** What the cluster was created with, which decides the documents of its configurations. */
  talosMinor: ["1.13", "1.14", "1.15"],
} as const;

type OptionalDimension = keyof typeof optionalDimensions;

/** Only Talos has these, and only in the score of `even-guilt`. */
const nodeSymptoms = [
  "loses the name servers",
  "fills the disk",
  "leaves the endpoint",
  "closes the API server's port",
] as const;

const allDimensions = {
  ...dimensions,
  ...faultDimensions,
  ...optionalDimensions,
  shape: [...dimensions.shape, "3+1", largeShape],
  symptom: [...dimensions.symptom, ...furtherSymptoms, ...nodeSymptoms],
} as const;

type Dimensions = typeof allDimensions;

/** One scenario of the table of promises. */
export type Row = { readonly [Name in keyof Dimensions]: Dimensions[Name][number] };

type Draw = <Value>(name: string, values: readonly Value[]) => Value;

/** What each name of `--with` replaces in a drawn row, in this order. */
const variants = {
  repair: (_, draw) => ({ repair: draw("repair", optionalDimensions.repair.slice(1)) }),
  forgotten: (_, draw) => ({ forgotten: draw("forgotten", optionalDimensions.forgotten.slice(1)) }),
  condition: (_, draw) => ({ condition: draw("condition", conditions.slice(1)) }),
  lag: (_, draw) => ({ lag: draw("lag", lagSeconds.slice(1)) }),
  "even-guilt": (row, draw) => {
    const otherStep = drawOtherStep(row, draw);
    const symptoms = [...dimensions.symptom, ...nodeSymptoms];
    if (draw("guilt", ["Talos", "Kubernetes"]) === "Talos")
      return { culprit: "Talos", symptom: draw("symptom", symptoms), otherStep };
    const isOfKubernetes = !isCoincidence(row) && !isBooted(row);
    return { culprit: isOfKubernetes ? row.culprit : "kubelet", otherStep };
  },
  "later-node": (row, draw) => ({
    culprit: draw("later culprit", ["Talos", "kubelet"] as const),
    symptom: draw("later symptom", dimensions.symptom),
    otherStep: drawOtherStep(row, draw),
    faultyFrom: draw("faultyFrom", optionalDimensions.faultyFrom.slice(1)),
    shape: row.shape === "1+0" ? "3+3" : row.shape,
  }),
  "newer-talos": (row, draw) => {
    const talosMinor = draw("talosMinor", optionalDimensions.talosMinor.slice(1));
    const step = row.culprit.endsWith("Talos") ? "step" : "otherStep";
    // No minor follows the newest.
    const lacksMinor = talosMinor === "1.15" && row[step] === "minor";
    return { talosMinor, ...(lacksMinor && { [step]: "patch" }) };
  },
  large: () => ({ shape: largeShape }),
  /** Draws neither `faultDimensions` nor `furtherSymptoms`, nor 3+1 nodes. */
  prompt: () => ({}),
} satisfies Record<string, (row: Row, draw: Draw) => Partial<Row>>;

export type RowOption = keyof typeof variants;

export const rowOptions = Object.keys(variants) as readonly RowOption[];

/** With both versions in one commit, a run has to find out which is guilty. */
function drawOtherStep({ otherStep }: Row, draw: Draw): Row["otherStep"] {
  return otherStep === "none" ? draw("otherStep", ["patch", "minor"] as const) : otherStep;
}

function defaultRow(): Row {
  const entries = Object.entries(allDimensions).map(([name, [first]]) => [name, first]);
  return Object.fromEntries(entries) as Row;
}

export function drawRow(seed: number, options: readonly RowOption[] = []): Row {
  const prompt = drawPromptRow(seed, options);
  if (options.includes("prompt")) return prompt;
  const draw: Draw = (name, values) => drawApart(seed, name, values);
  const isSmall = prompt.shape !== largeShape && prompt.faultyFrom === "first node";
  const shapes = [...smallShapes.map(() => prompt.shape), "3+1"] as const;
  const shape = isSmall ? draw("3+1", shapes) : prompt.shape;
  // The preview refuses to drain the only worker if a PDB covers its pods.
  const isRefused = shape === "3+1" && prompt.workload === "three replicas with a PDB";
  const row: Row = { ...prompt, shape, workload: isRefused ? "three replicas" : prompt.workload };
  // A coincidence has its own onset. The untidy clusters have those that hit one node.
  if (isCoincidence(row)) return row;
  const kept = dimensions.symptom.map(() => row.symptom);
  const symptom = draw("further symptom", [...kept, ...furtherSymptoms]);
  // The simulator ties these to a version.
  if (symptom === "loses the name servers" || symptom === "leaves the endpoint") return row;
  return {
    ...row,
    symptom,
    delayMinutes: draw("delayMinutes", faultDimensions.delayMinutes),
    extent: row.faultyFrom === "first node" ? draw("extent", faultDimensions.extent) : row.extent,
    offset: draw("offset", faultDimensions.offset),
  };
}

function drawPromptRow(seed: number, options: readonly RowOption[] = []): Row {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  const drawn = Object.entries(dimensions).map(([name, values]) => [
    name,
    values[random.integer(values.length)],
  ]);
  let row: Row = { ...defaultRow(), ...(Object.fromEntries(drawn) as Partial<Row>) };
  const draw: Draw = (name, values) => drawApart(seed, name, values);
  for (const name of rowOptions.filter((each) => options.includes(each)))
    row = { ...row, ...variants[name](row, draw) };
  return row;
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
  return { ...defaultRow(), ...given };
}

export function isCoincidence({ culprit }: Row): boolean {
  return culprit.startsWith("coincidence");
}

/** Whether the culprit arrives with a reboot. */
export function isBooted({ culprit }: Row): boolean {
  return culprit === "Talos" || culprit === "staged configuration";
}

/** Whether a node, its network, a component or an add-on fails, as opposed to a user's workload or check. */
export function isFailureOfSystem({ symptom }: Row): boolean {
  const ofProcess = ["never starts", "crashes later"];
  return [...ofProcess, "breaks the network", ...furtherSymptoms, ...nodeSymptoms].includes(
    symptom,
  );
}

/** Whether every pod and node stays ready, so that only a request of the run can find the fault. */
export function needsProbe({ symptom }: Row): boolean {
  return ["breaks the network", ...lostPaths].includes(symptom);
}

/** Whether the fault shows as soon as any node has the culprit. */
export function isPrompt({ delayMinutes, extent }: Row): boolean {
  return delayMinutes === 0 && extent === "all nodes";
}
