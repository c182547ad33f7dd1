import semver from "semver";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { isSupportedPair } from "../../../simulator/invariants/versions";
import { bundledPatch } from "../../support/releases";
import { happens, oneOf } from "./choose";

// Keeps these random numbers apart from those of the rest of a scenario.
const streamOffset = 9_000_011;

/** An override as the scenarios write it: for one node, by its name or its hostname label. */
interface DrawnOverride {
  readonly nodes?: readonly string[];
  readonly nodeSelector?: string;
  readonly talosVersion?: string;
  readonly schematic?: object;
  readonly rebootMode?: string;
}

/** Only the schematic of an override has it. */
export const addedExtension = "amd-ucode";

const hostname = "kubernetes.io/hostname=";

/**
 * Adds up to three overrides to a request, in `percent` of the seeds: a pinned node, a canary on a later patch, a node
 * with one more extension, or a reboot mode. They never conflict, and never make a possible upgrade impossible.
 */
export function withOverrides(
  request: Properties,
  sim: SimulatedCluster,
  { seed, percent }: { readonly seed: number; readonly percent: number },
): Properties {
  const random = seededRandom(Math.imul(seed + streamOffset, 0x9e3779b1) >>> 0);
  const to = request["talosVersion"];
  if (typeof to !== "string" || !happens(random, percent)) return request;
  const all = [...sim.nodes.values()];
  const nodes = new Set(Array.from({ length: 3 }, () => oneOf(random, all)));
  const overrides = [...nodes].map(({ name, role, running }): DrawnOverride => {
    const from = running.talosVersion;
    const kubernetes = String(request["kubernetesVersion"] ?? sim.options.kubernetesVersion);
    const canStay =
      isSupportedPair(from, kubernetes) &&
      (role === "worker" || semver.minor(from) === semver.minor(to));
    const officialExtensions = [...running.extensions.map((each) => each.name), addedExtension]
      .map((each) => `siderolabs/${each}`)
      .toSorted();
    const isPlain =
      running.schematicId === sim.options.schematic?.id && running.extensions.length > 0;
    const setting = oneOf<DrawnOverride>(random, [
      { rebootMode: "powercycle" },
      // The first patches of 1.13 are known to be bad.
      { talosVersion: laterPatch(to) },
      ...(canStay ? [{ talosVersion: from }] : []),
      ...(isPlain
        ? [{ schematic: { customization: { systemExtensions: { officialExtensions } } } }]
        : []),
    ]);
    return {
      ...(happens(random, 50) ? { nodes: [name] } : { nodeSelector: hostname + name }),
      ...setting,
    };
  });
  return { ...request, overrides };
}

/** Four patches later, unless the minor has no such release yet. */
function laterPatch(version: string): string {
  const minor = `1.${semver.minor(version)}`;
  const later = `${minor}.${semver.patch(version) + 4}`;
  const newest = bundledPatch("talos", minor);
  return semver.gt(later, newest) ? newest : later;
}

/** The override that `withOverrides` drew for a node. Independent of the code under test. */
export function overrideFor(request: Properties, node: string): DrawnOverride {
  const overrides = (request["overrides"] ?? []) as readonly DrawnOverride[];
  const isFor = ({ nodes, nodeSelector }: DrawnOverride): boolean =>
    nodes?.includes(node) ?? nodeSelector === hostname + node;
  return overrides.find(isFor) ?? {};
}
