import { parseArgs } from "node:util";
import type { SimulatorOptions } from "../start-simulator";
import type { CreateClusterOptions } from "../cluster/create-cluster";
import { withAccessDefect } from "../cluster/defects/cluster-defects";
import type { AccessDefect, Defect } from "../cluster/defects/defect";
import { defectKinds } from "../cluster/defects/plant-defect";
import type { Fault } from "../cluster/fault";
import { faultCatalogue } from "../cluster/faults";
import { ClusterError } from "../cluster/cluster-error";

/** What `npm run sandbox` was asked for. */
export interface SimulatorArguments {
  /** Without a directory, the caller makes a scratch folder. */
  readonly simulator: Omit<SimulatorOptions, "directory"> & {
    readonly directory: string | undefined;
  };
  /** One line of JSON for programs instead of text for people. */
  readonly json: boolean;
  /** To be planted once the sandbox runs. */
  readonly defects: readonly Defect[];
}

/** How the command is used. */
export const usage = `npm run sandbox -- [--nodes 3+2] [--talos 1.12.0] [--kubernetes 1.34.1]
  [--factor 0.04] [--seed 1] [--latency 20] [--directory <dir>] [--json]
  [--defect <kind>[,<field>=<value>…]]…`;

/**
 * Parses the command line.
 *
 * @throws Error that names the wrong argument.
 */
export function parseSimulatorArguments(argv: readonly string[]): SimulatorArguments {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      nodes: { type: "string", default: "3+2" },
      talos: { type: "string" },
      kubernetes: { type: "string" },
      factor: { type: "string" },
      seed: { type: "string" },
      latency: { type: "string" },
      directory: { type: "string" },
      json: { type: "boolean", default: false },
      defect: { type: "string", multiple: true, default: [] },
    },
  });
  const sim = {
    ...nodeCounts(values.nodes),
    ...(values.talos === undefined ? {} : { talosVersion: version("talos", values.talos) }),
    ...(values.kubernetes === undefined
      ? {}
      : { kubernetesVersion: version("kubernetes", values.kubernetes) }),
    ...(values.seed === undefined ? {} : { seed: positive("seed", values.seed) }),
  };
  const factor = values.factor === undefined ? {} : { factor: positive("factor", values.factor) };
  const latencyMs =
    values.latency === undefined ? {} : { latencyMs: positive("latency", values.latency) };
  const { ofAccess, ofCluster } = sortDefects(values.defect.map(parseDefect));
  const simulator = {
    sim: ofAccess.reduce<CreateClusterOptions>(withAccessDefect, sim),
    ...factor,
    ...latencyMs,
    directory: values.directory,
  };
  return { simulator, json: values.json, defects: ofCluster };
}

function nodeCounts(text: string): { controlPlanes: number; workers: number } {
  const [, controlPlanes, workers = "0"] = /^([1-9]\d*)(?:\+(\d+))?$/.exec(text) ?? [];
  if (controlPlanes === undefined) {
    throw new Error(`--nodes ${text}: give control planes and workers, such as 3+2.`);
  }
  return { controlPlanes: Number(controlPlanes), workers: Number(workers) };
}

function version(name: string, text: string): string {
  const [, found] = /^v?(\d+\.\d+\.\d+(?:-[\w.]+)?)$/.exec(text) ?? [];
  if (found === undefined)
    throw new Error(`--${name} ${text}: give a whole version, such as 1.12.0.`);
  return found;
}

function positive(name: string, text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new Error(`--${name} ${text}: give a number above 0.`);
  return value;
}

/** Those that the talosconfig has from the start, and those that can be planted later. */
function sortDefects(defects: readonly (AccessDefect | Defect)[]): {
  readonly ofAccess: readonly AccessDefect[];
  readonly ofCluster: readonly Defect[];
} {
  return {
    ofAccess: defects.filter(isOfAccess),
    ofCluster: defects.filter((defect) => !isOfAccess(defect)),
  };
}

const accessKinds: readonly string[] = [
  "certificate-expires-soon",
  "reader-only",
] satisfies readonly AccessDefect["kind"][];

function isOfAccess(defect: AccessDefect | Defect): defect is AccessDefect {
  return accessKinds.includes(defect.kind);
}

/**
 * Takes what another program sent as a defect. Only its kind is judged, the fields are trusted.
 *
 * @throws WorldError `invalid-argument` that lists the kinds.
 */
export function checkedDefect(value: unknown): Defect {
  const kinds: readonly unknown[] = defectKinds;
  const isKnown =
    typeof value === "object" && value !== null && "kind" in value && kinds.includes(value.kind);
  if (isKnown) return value as Defect;
  throw new ClusterError(
    "invalid-argument",
    `a defect has one of the kinds ${defectKinds.join(", ")}`,
  );
}

/**
 * Takes what another program sent as a fault. Only its kind is judged, the fields are trusted.
 *
 * @throws WorldError `invalid-argument` that lists the kinds.
 */
export function checkedFault(value: unknown): Fault {
  const kinds: readonly unknown[] = faultCatalogue.map(({ kind }) => kind);
  const isKnown =
    typeof value === "object" && value !== null && "kind" in value && kinds.includes(value.kind);
  if (isKnown) return value as Fault;
  throw new ClusterError("invalid-argument", `a fault has one of the kinds ${kinds.join(", ")}`);
}

/**
 * Parses `<kind>[,<field>=<value>…]`, such as `clock-skew,node=demo-worker-1,skewMs=90000`. Whole numbers become
 * numbers.
 *
 * @throws Error that names the wrong argument, or WorldError for a kind that does not exist.
 */
export function parseDefect(text: string): AccessDefect | Defect {
  const [kind = "", ...pairs] = text.split(",");
  const fields = pairs.map((pair): [string, string | number] => {
    const [, name = "", value = ""] = /^(\w+)=(.+)$/.exec(pair) ?? [];
    if (name === "") throw new Error(`--defect ${text}: "${pair}" is not <field>=<value>.`);
    return [name, /^-?\d+$/.test(value) ? Number(value) : value];
  });
  const defect = { ...Object.fromEntries(fields), kind };
  return accessKinds.includes(kind) ? (defect as AccessDefect) : checkedDefect(defect);
}
