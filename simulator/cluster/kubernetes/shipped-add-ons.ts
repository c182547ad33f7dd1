import semver from "semver";
import type { SimulatedCluster } from "../types";

/** The image tags of the add-ons that follow the Talos version. */
export interface AddOnTags {
  readonly coredns: string;
  readonly flannel: string;
}

const oldest: AddOnTags = { coredns: "v1.11.3", flannel: "v0.25.6" };

/**
 * By the first release that has them (DefaultCoreDNSVersion and FlannelVersion in pkg/machinery/constants at each tag).
 * Flannel v0.28.5 of Talos 1.13.4 is left out, so that scenarios which start there can ship it as the new release.
 */
const releases: readonly (AddOnTags & { readonly since: string })[] = [
  { since: "1.8.1", coredns: "v1.11.3", flannel: "v0.25.7" },
  { since: "1.9.0", coredns: "v1.12.0", flannel: "v0.26.1" },
  { since: "1.9.4", coredns: "v1.12.0", flannel: "v0.26.4" },
  { since: "1.9.5", coredns: "v1.12.0", flannel: "v0.26.5" },
  { since: "1.10.0", coredns: "v1.12.1", flannel: "v0.26.7" },
  { since: "1.11.0", coredns: "v1.12.2", flannel: "v0.27.2" },
  { since: "1.11.1", coredns: "v1.12.3", flannel: "v0.27.2" },
  { since: "1.11.3", coredns: "v1.12.4", flannel: "v0.27.4" },
  { since: "1.12.0", coredns: "v1.13.2", flannel: "v0.27.4" },
  { since: "1.12.8", coredns: "v1.14.3", flannel: "v0.27.4" },
  { since: "1.12.9", coredns: "v1.14.2", flannel: "v0.27.4" },
  { since: "1.13.0", coredns: "v1.14.2", flannel: "v0.28.4" },
  { since: "1.13.7", coredns: "v1.14.4", flannel: "0.28.7" },
  { since: "1.13.8", coredns: "v1.14.6", flannel: "0.28.8" },
  { since: "1.14.0-rc.1", coredns: "v1.14.6", flannel: "0.28.9" },
];

type TagOverrides = (talosVersion: string) => Partial<AddOnTags>;

const overrides = new WeakMap<SimulatedCluster, TagOverrides>();

/** Changes what Talos' manifests hold from now on. The live objects follow with the next `upgrade-k8s`. */
export function shipAddOns(sim: SimulatedCluster, tagsOf: TagOverrides): void {
  overrides.set(sim, tagsOf);
}

export function addOnTags(sim: SimulatedCluster, talosVersion: string): AddOnTags {
  const released = releases.findLast(({ since }) => semver.gte(talosVersion, since)) ?? oldest;
  return { ...released, ...overrides.get(sim)?.(talosVersion) };
}
