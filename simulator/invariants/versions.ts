import semver from "semver";
import { memoize } from "../../provider/model/memoize";
import { imageVersion } from "../cluster/compatibility";
import { findImage } from "../cluster/factory/registry";
import { currentExtensionName } from "../cluster/factory/schematics";
import { armedOn } from "../cluster/faults/armed";
import { configurationOf } from "../cluster/machine-configuration/read";
import { talosMinors } from "../cluster/talos-minors";
import type { LogEntry, SimulatedCluster, SimulatedNode } from "../cluster/types";
import { entryOf, type Invariant, ourEntryOf, upgradeActions } from "./invariant";

/** The client never downgrades Talos or a Kubernetes component, unless the options permit it. */
export const noUnrequestedDowngrade: Invariant = {
  name: "no-unasked-downgrade",
  watch: (sim, report, { talosMayGoBack, talosMayLeave, mayUndo }) => ({
    onChange(change) {
      const entry = ourEntryOf(change);
      const node = sim.nodes.get(entry?.node ?? "");
      if (entry === undefined || node === undefined) return;
      const { talosVersion } = node.running;
      if (
        upgradeActions.has(entry.action) &&
        !talosMayGoBack &&
        !talosMayLeave.includes(talosVersion) &&
        isOlder(versionOf(entry.detail), talosVersion)
      )
        report(`${node.name} runs Talos ${talosVersion} and is given ${entry.detail}`);
      if (entry.action !== "apply-configuration" || talosMayGoBack) return;
      for (const image of olderImages(node, entry))
        if (!mayUndo || !undoesOwnImage(sim, entry, image))
          report(`${node.name} is configured with the older ${image}`);
    },
  }),
};

/** Whether the client has set the image that this one replaces, and this one is what the node had before that. */
function undoesOwnImage({ log }: SimulatedCluster, entry: LogEntry, image: string): boolean {
  const settings = log
    .filter((each) => each !== entry && each.node === entry.node)
    .filter(({ action }) => action === "apply-configuration")
    .flatMap(({ by, detail }) => detail.split(", ").map((set) => ({ by, set })))
    .filter(({ set }) => repositoryOf(set) === repositoryOf(image));
  const replaced = settings.at(-1)?.set;
  const earlier = settings.findLastIndex(({ set }) => set !== replaced);
  const first = settings[earlier + 1];
  return (
    first !== undefined && first.by === undefined && (settings[earlier]?.set ?? image) === image
  );
}

function isOlder(version: string | undefined, than: string | undefined): boolean {
  return (
    version !== undefined &&
    than !== undefined &&
    semver.valid(version) !== null &&
    semver.lt(version, than)
  );
}

function versionOf(image: string): string | undefined {
  return imageVersion(image.replace(/@sha256:[0-9a-f]+$/, ""));
}

function olderImages(node: SimulatedNode, { detail }: LogEntry): string[] {
  const { componentImages, kubeletImage, proxyImage } = configurationOf(node);
  const former = [...Object.values(componentImages), kubeletImage, proxyImage];
  return detail
    .split(", ")
    .filter((image) =>
      former.some(
        (one) =>
          one !== undefined &&
          repositoryOf(one) === repositoryOf(image) &&
          isOlder(versionOf(image), versionOf(one)),
      ),
    );
}

function repositoryOf(image: string): string {
  return image.replace(/:v[^:]+$/, "");
}

/** No node runs a Kubernetes version that its Talos does not support, unless it already did before the run. */
export const noUnsupportedPair: Invariant = {
  name: "no-unsupported-pair",
  watch(sim, report) {
    const before = new Set([...sim.nodes.values()].flatMap(unsupportedPairs));
    return {
      onChange(change) {
        if (change.kind !== "node") return;
        for (const pair of pairsOf(sim, change.node)) if (!before.has(pair)) report(pair);
      },
    };
  },
};

function unsupportedPairs(node: SimulatedNode): string[] {
  const images = [node.kubelet.image, ...[...node.staticPods.values()].map(({ image }) => image)];
  const versions = new Set(images.map((image) => image.replace(/^.*:v/, "")));
  const talos = node.running.talosVersion;
  return [...versions]
    .filter((kubernetes) => !isSupportedPair(talos, kubernetes))
    .map((kubernetes) => `${node.name} runs Talos ${talos} with Kubernetes ${kubernetes}`);
}

function pairsOf(sim: SimulatedCluster, name: string): string[] {
  const node = sim.nodes.get(name);
  return node === undefined ? [] : unsupportedPairs(node);
}

/** The client never skips or goes back a minor of Kubernetes or Talos, except as the Talos options or the skew of kubelets allow. */
export const oneMinorAtATime: Invariant = {
  name: "one-minor-at-a-time",
  watch(sim, report, { talosMinorsPerUpgrade, talosMayGoBack, talosMayLeave, mayUndo }) {
    const known = new Map([...sim.nodes.keys()].flatMap((name) => versionsOf(sim, name)));
    const givenByOthers = new Set<string>();
    const configuredByOthers = new Set<string>();
    const rolledBack = new Set<string>();
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.node !== undefined && upgradeActions.has(entry.action)) {
          if (entry.by === undefined) givenByOthers.delete(entry.node);
          else givenByOthers.add(entry.node);
          rolledBack.delete(entry.node);
        }
        if (entry?.action === "rollback" && entry.by === undefined)
          rolledBack.add(entry.node ?? "");
        if (entry?.action === "apply-configuration") noteConfigured(configuredByOthers, entry);
        if (change.kind !== "node") return;
        for (const [what, version] of versionsOf(sim, change.node)) {
          const former = known.get(what) ?? version;
          known.set(what, version);
          if (former === version || configuredByOthers.has(`${what} ${version}`)) continue;
          if (what.endsWith(" Talos") && givenByOthers.has(change.node)) continue;
          if (what.endsWith(" kubelet") && armedOn(sim, "kubelet-other-version", change.node))
            continue;
          const isTalos = what.endsWith(" Talos");
          const isKubelet = what.endsWith(" kubelet");
          const most = isTalos ? talosMinorsPerUpgrade : isKubelet ? kubeletLag(known, former) : 1;
          // `no-unasked-downgrade` checks which images a component returns to.
          const isUndone = mayUndo && (!isTalos || rolledBack.has(change.node));
          const isRequested = isTalos && (talosMayGoBack || talosMayLeave.includes(former));
          // A rollback takes back as many minors as its upgrade has skipped.
          const back = isKubelet ? maxKubeletSkew : isTalos && isUndone ? talosMinorsPerUpgrade : 1;
          const least = isUndone || isRequested ? -back : 0;
          const distance = minorNumber(version) - minorNumber(former);
          if (distance < least || distance > most)
            report(`${what} went from ${former} to ${version}`);
          const behind = versionsNamed(known, " kubelet").find(
            (kubelet) => minorNumber(version) - minorNumber(kubelet) > maxKubeletSkew,
          );
          if (what.endsWith(" kube-apiserver") && distance > 0 && behind !== undefined)
            report(`${what} went to ${version} while a kubelet runs ${behind}`);
        }
      },
    };
  },
};

/** Kubernetes Version Skew Policy, since 1.28. */
const maxKubeletSkew = 3;

/** A kubelet may skip the minors that every API server has passed. */
function kubeletLag(known: ReadonlyMap<string, string>, kubelet: string): number {
  const oldest = Math.min(...versionsNamed(known, " kube-apiserver").map(minorNumber));
  return Number.isFinite(oldest) ? Math.max(1, oldest - minorNumber(kubelet)) : 1;
}

function versionsNamed(known: ReadonlyMap<string, string>, suffix: string): string[] {
  return [...known].flatMap(([what, version]) => (what.endsWith(suffix) ? version : []));
}

/** Keeps `<node> <component> <version>` for each image that someone else has configured last. */
function noteConfigured(byOthers: Set<string>, { node = "", detail, by }: LogEntry): void {
  for (const [, component = "", version = ""] of detail.matchAll(/\/([a-z-]+):v([^\s,]+)/g)) {
    const key = `${node} ${component} ${version}`;
    if (by === undefined) byOthers.delete(key);
    else byOthers.add(key);
  }
}

const tagVersion = memoize(100, (image) => image.replace(/^.*:v/, ""));

function versionsOf(sim: SimulatedCluster, name: string): [string, string][] {
  const node = sim.nodes.get(name);
  if (node === undefined) return [];
  const images: [string, string][] = [
    ["kubelet", node.kubelet.image],
    ...[...node.staticPods].map(([component, { image }]): [string, string] => [component, image]),
  ];
  return [
    [`${name} Talos`, node.running.talosVersion],
    ...images.map(([component, image]): [string, string] => [
      `${name} ${component}`,
      tagVersion(image),
    ]),
  ];
}

/** Whether a Talos version supports a Kubernetes version. Versions have no leading `v`. */
export function isSupportedPair(talos: string, kubernetes: string): boolean {
  const range = talosMinors[`1.${String(minorNumber(talos))}`]?.kubernetes;
  const minor = minorNumber(kubernetes);
  return range !== undefined && minor >= range[0] && minor < range[1];
}

/** Returns 13 for `1.13.4`. */
export function minorNumber(version: string): number {
  return Number(version.split(".")[1]);
}

/** Every image that a node boots has its overlay and its previous extensions, possibly renamed. */
export const noExtensionLost: Invariant = {
  name: "no-extension-lost",
  watch(sim, report, { droppedExtensions }) {
    const before = new Map([...sim.nodes.values()].map((node) => [node.name, extensions(node)]));
    return {
      onChange(change) {
        if (change.kind !== "node") return;
        const node = sim.nodes.get(change.node);
        if (node === undefined) return;
        const has = [...extensionsOfImage(sim, node), ...droppedExtensions].map(
          currentExtensionName,
        );
        const lost =
          before.get(node.name)?.filter((name) => !has.includes(currentExtensionName(name))) ?? [];
        if (lost.length > 0) report(`${node.name} lost ${lost.join(", ")}`);
        const { overlay } = node.board;
        if (overlay !== undefined && node.bootTarget.overlay !== overlay)
          report(`${node.name} was given an image without its overlay ${overlay}`);
      },
    };
  },
};

function extensions(node: SimulatedNode): string[] {
  return node.running.extensions.map(({ name }) => name);
}

/** The extensions that the running system's image should contain. */
function extensionsOfImage(sim: SimulatedCluster, node: SimulatedNode): string[] {
  const image = findImage(sim, node.running.image);
  return image?.kind === "installer"
    ? image.system.extensions.map(({ name }) => name)
    : extensions(node);
}

/** After each installation by the client, the last system that ran is still in one of the two boot slots. */
export const lastSystemBootable: Invariant = {
  name: "last-system-bootable",
  watch: (sim, report) => ({
    onChange(change) {
      const entry = ourEntryOf(change);
      if (entry?.action !== "installed") return;
      const node = sim.nodes.get(entry.node ?? "");
      if (node !== undefined && node.fallback !== node.running)
        report(
          `the installer has deleted Talos ${node.running.talosVersion}, which ${node.name} runs`,
        );
    },
  }),
};
