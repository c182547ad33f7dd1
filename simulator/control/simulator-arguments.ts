import { parseArgs } from "node:util";
import type { SimulatorOptions } from "../start-simulator";
import type { CreateClusterOptions } from "../cluster/create-cluster";
import { withAccessDefect } from "../cluster/defects/cluster-defects";
import type { AccessDefect, Defect } from "../cluster/defects/defect";
import { defectKinds } from "../cluster/defects/inject-defect";
import type { Fault } from "../cluster/fault";
import { faultCatalogue } from "../cluster/faults";
import { ClusterError } from "../cluster/cluster-error";

/** The parsed arguments of `npm run sandbox`. */
export interface SimulatorArguments {
  /** Without a directory, the caller creates a temporary one. */
  readonly simulator: Omit<SimulatorOptions, "directory"> & {
    readonly directory: string | undefined;
  };
  /** Print one line of JSON instead of text. */
  readonly json: boolean;
  /** Injected once the simulator is running. */
  readonly defects: readonly Defect[];
}

export const usage = `npm run sandbox -- [--nodes 3+2] [--talos 1.12.0] [--kubernetes 1.34.1]
  [--factor 0.04] [--seed 1] [--latency 20] [--directory <dir>] [--json]
  [--defect <kind>[,<field>=<value>…]]…`;

/**
 * Parses the command line.
 *
 * @throws Error that names the invalid argument.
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
  const { accessDefects, clusterDefects } = partitionDefects(values.defect.map(parseDefect));
  const simulator = {
    sim: accessDefects.reduce<CreateClusterOptions>(withAccessDefect, sim),
    ...factor,
    ...latencyMs,
    directory: values.directory,
  };
  return { simulator, json: values.json, defects: clusterDefects };
}

function nodeCounts(text: string): { controlPlanes: number; workers: number } {
  const [, controlPlanes, workers = "0"] = /^([1-9]\d*)(?:\+(\d+))?$/.exec(text) ?? [];
  if (controlPlanes === undefined) {
    throw new Error(`--nodes ${text}: expected <control-plane nodes>+<workers>, such as 3+2.`);
  }
  return { controlPlanes: Number(controlPlanes), workers: Number(workers) };
}

function version(name: string, text: string): string {
  const [, found] = /^v?(\d+\.\d+\.\d+(?:-[\w.]+)?)$/.exec(text) ?? [];
  if (found === undefined)
    throw new Error(`--${name} ${text}: expected a full version, such as 1.12.0.`);
  return found;
}

function positive(name: string, text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new Error(`--${name} ${text}: expected a positive number.`);
  return value;
}

/** Separates access defects, which must be set at the start, from those that can be injected later. */
function partitionDefects(defects: readonly (AccessDefect | Defect)[]): {
  readonly accessDefects: readonly AccessDefect[];
  readonly clusterDefects: readonly Defect[];
} {
  return {
    accessDefects: defects.filter(isAccessDefect),
    clusterDefects: defects.filter((defect) => !isAccessDefect(defect)),
  };
}

const accessKinds: readonly string[] = [
  "certificate-expires-soon",
  "reader-only",
] satisfies readonly AccessDefect["kind"][];

function isAccessDefect(defect: AccessDefect | Defect): defect is AccessDefect {
  return accessKinds.includes(defect.kind);
}

/**
 * Validates the kind of a defect from another process. Its fields are not validated.
 *
 * @throws ClusterError `invalid-argument` that lists the kinds.
 */
export function checkedDefect(value: unknown): Defect {
  const kinds: readonly unknown[] = defectKinds;
  const isKnown =
    typeof value === "object" && value !== null && "kind" in value && kinds.includes(value.kind);
  if (isKnown) return value as Defect;
  throw new ClusterError(
    "invalid-argument",
    `unknown defect kind; valid kinds are ${defectKinds.join(", ")}`,
  );
}

/**
 * Validates the kind of a fault from another process. Its fields are not validated.
 *
 * @throws ClusterError `invalid-argument` that lists the kinds.
 */
export function checkedFault(value: unknown): Fault {
  const kinds: readonly unknown[] = faultCatalogue.map(({ kind }) => kind);
  const isKnown =
    typeof value === "object" && value !== null && "kind" in value && kinds.includes(value.kind);
  if (isKnown) return value as Fault;
  throw new ClusterError(
    "invalid-argument",
    `unknown fault kind; valid kinds are ${kinds.join(", ")}`,
  );
}

/**
 * Parses `<kind>[,<field>=<value>…]`, such as `clock-skew,node=demo-worker-1,skewMs=90000`. Integer values become
 * numbers.
 *
 * @throws Error that names the invalid argument, or ClusterError for an unknown kind.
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
