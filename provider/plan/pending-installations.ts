import { explain } from "../errors/catalogue";
import { maskImage } from "../errors/redact";
import type { PendingInstallation, Rejection } from "../model/fallback";
import { installerContents, storedName } from "../model/images";
import {
  type Finding,
  type PendingChange,
  type Plan,
  type Refusal,
  type UpgradeNode,
  nextBoot,
} from "../model/plan";
import { refuse } from "./refusal";
import { render } from "../errors/render";
import type { ChangedNode } from "../model/unresolved";
import { isOlder, minorOf, type Version } from "../model/version";

/** Whether the change asks for the image that is installed already, so that a reboot completes it. */
export function finishes(
  { image }: Pick<UpgradeNode, "image">,
  installation: PendingInstallation,
): boolean {
  // Talos logs the name under which it has stored the image.
  return (
    image !== "" &&
    [image, maskImage(image), maskImage(storedName(image))].includes(installation.image)
  );
}

/** The installations that may be booted on the way to a newer version: those of a run, if their version has not failed. */
export function bootableInstallations(
  installations: readonly PendingInstallation[],
  held: readonly Rejection[],
  changed: readonly ChangedNode[] = [],
): readonly PendingInstallation[] {
  const suspects = changed.filter(({ hasFailed, isSuspect }) => hasFailed ?? isSuspect);
  const failed = new Set(
    [...held, ...suspects].map(({ image }) => installerContents(image).version),
  );
  return installations.filter(
    ({ image, isForeign }) => !isForeign && !failed.has(installerContents(image).version),
  );
}

/**
 * The version of the installation, if it lies between the running and the planned one. It has the minor of either, so
 * the path has been checked for it.
 */
export function versionOnTheWay(
  { image }: PendingInstallation,
  { from, to }: Pick<UpgradeNode, "from" | "to">,
): Version | undefined {
  const { version } = installerContents(image);
  if (version === undefined || isOlder(version, from) || !isOlder(version, to)) return undefined;
  return [minorOf(from), minorOf(to)].includes(minorOf(version)) ? version : undefined;
}

/** A plain reboot would boot an image that is not requested, and another installer would delete the running system. */
export function installationRefusals(
  installations: readonly PendingInstallation[],
  changes: readonly PendingChange[],
): readonly Refusal[] {
  const refusals: Refusal[] = [];
  for (const installation of installations) {
    const change = nextBoot(installation.node, changes);
    if (change === undefined || finishes(change, installation)) continue;
    refusals.push(
      refuse({ code: "INSTALLATION_PENDING", values: installationValues(installation) }),
    );
  }
  return refusals;
}

/** Names each pending installation that no refusal names. */
export function installationFindings({
  installations = [],
  changes,
}: Pick<Plan, "installations" | "changes">): readonly Finding[] {
  return installations
    .filter((installation) => installationRefusals([installation], changes).length === 0)
    .map((installation) => installationFinding(installation, changes));
}

function installationFinding(
  installation: PendingInstallation,
  changes: readonly PendingChange[],
): Finding {
  const change = nextBoot(installation.node, changes);
  const plan = change === undefined ? "" : "finishes";
  const { why, next } = explain("INSTALLATION_PENDING", {
    ...installationValues(installation),
    plan,
  });
  return { code: "installation-pending", severity: "warning", message: render(why), remedy: next };
}

/** The values of the error INSTALLATION_PENDING. */
export function installationValues({
  node,
  address,
  image,
  isComplete,
  isForeign,
}: PendingInstallation): Record<"node" | "address" | "image" | "version" | "state" | "by", string> {
  const { version = "" } = installerContents(image);
  const state = isComplete ? "complete" : "unconfirmed";
  return { node, address, image, version, state, by: isForeign ? "other" : "" };
}
