import { configSetCommand } from "../errors/commands";
import { msg } from "../errors/message";
import type { CurrentStack } from "../errors/render";
import type { UpgradeType } from "../model/request";
import { isOlder, minorOf, parseBuildVersion, parseVersion, type Version } from "../model/version";
import releases from "../releases/releases.json";
import type { ValidationError } from "./validation-error";
import type { Known } from "./unknown-values";
import { defaultUpgradeType } from "./defaults";

/** The oldest supported target versions, which are those of the oldest supported talosctl, 1.9. */
export const oldestTargets = { talosVersion: "1.9.0", kubernetesVersion: "1.27.0" } as const;

type VersionName = keyof typeof oldestTargets;

// Read without validation, which every Pulumi program would pay for when it loads this package.
const stableMinors = {
  talosVersion: releases.talos.filter(({ latest }) => !latest.includes("-")),
  kubernetesVersion: releases.kubernetes.filter(({ latest }) => !latest.includes("-")),
};

/** The newest good patch of a minor such as `1.13`; undefined if the bundled data has none. */
function newestPatch(name: VersionName, minor: string | undefined): Version | undefined {
  return stableMinors[name].find((entry) => entry.minor === minor)?.latest;
}

const newestTalos = stableMinors.talosVersion.at(-1);

/** The newest pair of versions that work together. */
const examples: Readonly<Record<VersionName, string>> = {
  talosVersion: newestTalos?.latest ?? "",
  kubernetesVersion:
    newestPatch("kubernetesVersion", newestTalos?.kubernetes.to) ??
    stableMinors.kubernetesVersion.at(-1)?.latest ??
    "",
};

const productNames = { talosVersion: "Talos", kubernetesVersion: "Kubernetes" } as const;

export function versionErrors(
  known: Known,
  isUnknown: (name: string) => boolean,
  stack: CurrentStack | undefined,
): ValidationError[] {
  return (["talosVersion", "kubernetesVersion"] as const).flatMap((name) => {
    const upgradeType = requestedUpgradeType(known, isUnknown);
    if (upgradeType !== undefined && !isNeeded(name, upgradeType)) return [];
    // The profile may provide it once it is known.
    if (isUnknown(name) || (known[name] === undefined && isUnknown("profile"))) return [];
    if (known[name] === undefined) {
      return upgradeType === undefined ? [] : [missingVersion(name, upgradeType, stack)];
    }
    return validateVersion(name, known[name]) ?? [];
  });
}

/** Undefined if it is unknown or invalid, in which case the required versions cannot be determined. */
function requestedUpgradeType(
  known: Known,
  isUnknown: (name: string) => boolean,
): UpgradeType | undefined {
  if (isUnknown("upgradeType")) return undefined;
  const value = known["upgradeType"] ?? defaultUpgradeType;
  return (["k8s", "os", "both"] as const).find((type) => type === value);
}

/** Whether the upgrade type uses this version. */
export function isNeeded(name: VersionName, upgradeType: UpgradeType): boolean {
  return upgradeType === "both" || (upgradeType === "os") === (name === "talosVersion");
}

/** Returns undefined for a valid version. */
export function validateVersion(name: VersionName, value: unknown): ValidationError | undefined {
  const problem = versionProblem(name, value);
  return problem === undefined ? undefined : { property: name, reason: problem };
}

/** The validation error for a missing version that the upgrade type requires. */
function missingVersion(
  name: VersionName,
  upgradeType: UpgradeType,
  stack: CurrentStack | undefined,
): ValidationError {
  const namespace = stack?.settings?.has(name) ? stack.namespace : undefined;
  if (namespace !== undefined) {
    const reason = `is set as ${namespace}:${name}, which the program does not read: remove the prefix "${namespace}:" from the settings in the stack file, or use stackSettings({ namespace: "${namespace}" })`;
    return { property: name, reason };
  }
  const other = name === "talosVersion" ? "k8s" : "os";
  return {
    property: name,
    reason: msg`is required with upgradeType "${upgradeType}": write ${name}: "${examples[name]}" with ${configSetCommand(name, examples[name])}. Or set upgradeType: "${other}"`,
  };
}

function versionProblem(name: VersionName, value: unknown): string | undefined {
  const example = `"${examples[name]}"`;
  if (typeof value !== "string") {
    // YAML reads 1.10 as the number 1.1.
    const minor = typeof value === "number" ? String(value) : "";
    const patch = newestPatch(name, minor) ?? newestPatch(name, `${minor}0`) ?? examples[name];
    return `must be text with a full version: write it in quotes, such as "${patch}"`;
  }
  const version = parseVersion(value);
  if (version !== undefined) return rangeProblem(name, version);
  const suffixed = /^\s*v?(\d+\.\d+\.\d+(?:-[0-9A-Za-z.-]+)?)\+\S*\s*$/.exec(value)?.[1];
  if (suffixed !== undefined) {
    return `"${value}" has a build suffix, which no published release has: write "${suffixed}"`;
  }
  const minor = /^\s*v?(\d+\.\d+)\s*$/.exec(value)?.[1];
  if (minor !== undefined) {
    const patch = newestPatch(name, minor) ?? examples[name];
    return `"${value}" names a minor release line, not a version: write a full version such as "${patch}"`;
  }
  if (/^\s*(?:latest|stable|newest)\s*$/i.test(value)) {
    return `"${value}" changes its meaning over time: write a full version such as ${example}`;
  }
  return `is not a version: write a full version such as ${example}`;
}

function rangeProblem(name: VersionName, version: Version): string | undefined {
  const oldest = oldestTargets[name];
  const product = productNames[name];
  if (!version.startsWith("1.")) {
    return `"${version}" is not a known version of ${product}: write one such as "${examples[name]}"`;
  }
  if (isOlder(version, oldest)) {
    return `"${version}" is older than ${product} ${oldest}, the oldest supported: write a newer version such as "${examples[name]}"`;
  }
  const release = parseBuildVersion(version)?.release ?? version;
  if (release !== version) {
    return `"${version}" has a build suffix, which no published release has: write "${release}"${name === "talosVersion" ? ", and name a custom build's image in installerImage" : ""}`;
  }
  if (version.includes("-")) {
    const patch = newestPatch(name, minorOf(version)) ?? examples[name];
    return `"${version}" is a pre-release, and upgrades from it are not guaranteed to work: write a released version such as "${patch}"`;
  }
  return undefined;
}
