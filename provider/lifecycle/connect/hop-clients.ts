import type { TalosctlRequest } from "../../adapters/talosctl/find-talosctl";
import type { SupportMatrix } from "../../model/releases";
import {
  isAtLeastMinor,
  isOlder,
  lowestVersion,
  minorDistance,
  minorOf,
  type Version,
} from "../../model/version";
import { minorNumber } from "../../releases/matrix";

/** Talos supports hosts up to two minors behind (pkg/machinery/compatibility), and then drops their APIs from talosctl. */
const maxMinorsAhead = 2;

/** An older talosctl for the nodes that run one minor. */
export interface HopClient {
  readonly minor: string;
  readonly request: TalosctlRequest;
  /** The newest client is known to fail on this minor, so it is no fallback. */
  readonly isRequired: boolean;
}

interface Upgrade {
  /** The version of the talosctl that suits the end of the upgrade. */
  readonly client: Version;
  readonly target: Version | undefined;
  readonly running: readonly Version[];
}

/** One client for each minor that the nodes run or pass through, and for which `client` is too new. */
export function chooseHopClients(
  { client, target, running }: Upgrade,
  { talos }: Pick<SupportMatrix, "talos">,
): HopClient[] {
  return talos.flatMap((entry, index) => {
    const { minor, latest } = entry;
    const onMinor = running.filter((version) => minorOf(version) === minor);
    const isPassed =
      running.some((version) => isOlder(version, latest)) &&
      target !== undefined &&
      minorDistance(latest, target) >= 0;
    if (onMinor.length === 0 && !isPassed) return [];
    if (minorDistance(latest, client) <= maxMinorsAhead) return [];
    const before = minorNumber(entry) + maxMinorsAhead + 1;
    const request = {
      target: target && lowestVersion([target, talos[index + 1]?.latest ?? target]),
      running: running.filter((version) => !isAtLeastMinor(version, before)),
      before: `1.${before}`,
    };
    const isRequired = talos.some(
      (each) =>
        each.oldestNodeForPull !== undefined &&
        isAtLeastMinor(client, minorNumber(each)) &&
        isOlder(latest, each.oldestNodeForPull),
    );
    return { minor, request, isRequired };
  });
}
