import semver from "semver";
import { knownAddOns } from "../../add-ons/catalogue";
import type { AddOnReleases } from "../../model/add-on";
import { parseImageReference } from "../../model/images";
import type { Finding, UpgradeKubernetes } from "../../model/plan";
import { compareVersions, minorOf } from "../../model/version";
import { type Facts, kubernetesMoves } from "../facts";
import { hasFinished } from "../../workloads/pod";

interface Release {
  readonly minor: string;
  /** Of Kubernetes minors. */
  readonly range: string;
}

/** One warning for each add-on whose running release does not support a Kubernetes minor that the plan enters. */
export function outdatedAddOns({ plan, pods = [], request }: Facts): readonly Finding[] {
  const hops = kubernetesMoves(plan).filter(({ from, to }) => minorOf(from) !== minorOf(to));
  if (hops.length === 0) return [];
  const images = new Set(pods.flatMap((pod) => (hasFinished(pod) ? [] : pod.images)));
  return knownAddOns(request).flatMap(({ name, releases }) => {
    const [running, ...newer] = releases ? releasesFromRunning(releases, [...images]) : [];
    const hop = running && hops.find(({ to }) => semver.gtr(`${minorOf(to)}.0`, running.range));
    if (running === undefined || hop === undefined) return [];
    return {
      code: "add-on-outdated",
      severity: "warning",
      message: `${name} ${running.minor} supports Kubernetes ${running.range.replace("-", "to")}, but the plan has the hop ${hop.from} → ${hop.to}.`,
      summary: `The plan enters Kubernetes ${minorOf(hop.to)}, which the running release of an add-on does not support.`,
      remedy: upgradeAdvice(name, newer, { first: hops[0] ?? hop, hop }),
      shortRemedy: "Upgrade the add-ons first: plan --details names the releases.",
      objects: [{ name: `${name} ${running.minor}` }],
    };
  });
}

/** The known releases in ascending order, from the oldest one that runs. Empty if none is known to run. */
function releasesFromRunning(
  { image, kubernetes }: AddOnReleases,
  images: readonly string[],
): readonly Release[] {
  const running = images.flatMap((reference) => {
    const { repository = "", tag = "" } = parseImageReference(reference) ?? {};
    return `/${repository}`.endsWith(`/${image}`) ? (/^v?(\d+\.\d+)\./.exec(tag)?.[1] ?? []) : [];
  });
  const releases = Object.entries(kubernetes)
    .map(([minor, range]) => ({ minor, range }))
    .toSorted((left, right) => compareVersions(`${left.minor}.0`, `${right.minor}.0`));
  const index = releases.findIndex(({ minor }) => running.includes(minor));
  return index === -1 ? [] : releases.slice(index);
}

function upgradeAdvice(
  name: string,
  newer: readonly Release[],
  { first, hop }: Readonly<Record<"first" | "hop", UpgradeKubernetes>>,
): string {
  const supports = ({ range }: Release, version: string): boolean =>
    semver.satisfies(`${minorOf(version)}.0`, range);
  const needed = newer.find((release) => supports(release, hop.to));
  if (needed === undefined)
    return `No release that this package knows supports Kubernetes ${minorOf(hop.to)}. Look for a newer one in the documentation of ${name}, or set kubernetesVersion to ${hop.from} for now.`;
  const install = `${name} ${needed.minor}, which supports ${needed.range.replace("-", "to")}`;
  return first === hop || supports(needed, first.from)
    ? `First upgrade to the newest patch of ${install}.`
    : `Upgrade Kubernetes only to ${hop.from} for now, and then to the newest patch of ${install}.`;
}
