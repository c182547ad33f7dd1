import {
  highestVersion,
  isAtLeastMinor,
  minorOf,
  parseVersion,
} from "../../provider/model/version";
import type { ClusterCopy } from "./cluster-copy";
import { requestedVersions } from "./copy/copy-request";

/** Links to the release notes of every minor version that the upgrade reaches. */
export function releaseNotes(copy: ClusterCopy): readonly string[] {
  const { nodes, arguments: wanted } = copy;
  const lowest = (versions: readonly string[]): number =>
    Math.min(...versions.map((each) => Number(minorOf(each).split(".")[1])));
  const passed = (from: number, to: unknown): readonly number[] =>
    typeof to !== "string" || parseVersion(to) === undefined
      ? []
      : Array.from({ length: 20 }, (_, index) => from + 1 + index).filter((minor) =>
          isAtLeastMinor(to, minor),
        );
  const talos = passed(
    lowest(nodes.map((node) => node.talosVersion)),
    highestVersion(requestedVersions(copy)),
  );
  const kubernetes = passed(
    lowest(nodes.map((node) => node.kubernetesVersion)),
    wanted["kubernetesVersion"],
  );
  return [
    ...talos.map((minor) => talosNotes(`1.${minor}.0`)),
    ...kubernetes.map((minor) => kubernetesNotes(`1.${minor}`)),
  ];
}

export function talosNotes(version: string): string {
  return `https://github.com/siderolabs/talos/releases/tag/v${version}`;
}

/** One file covers a minor, such as `1.35`, and all its patches. */
export function kubernetesNotes(minor: string): string {
  return `https://github.com/kubernetes/kubernetes/blob/master/CHANGELOG/CHANGELOG-${minor}.md#urgent-upgrade-notes`;
}
