import { isLostInUpgrade } from "../model/fallback";
import { runsImage } from "../model/images";
import type { Node } from "../model/node";
import { isRebootOnly } from "../model/plan";
import { nodeMoves, type PreflightInput } from "./facts";
import type { Attempts } from "./attempts";

/** The nodes that are about to get an installer, and seem to run another boot entry than their default. */
export async function readBootedFromMenu(
  { snapshot, plan, ports }: PreflightInput,
  attempt: Attempts,
): Promise<readonly Node[]> {
  const installs = nodeMoves(plan).filter((change) => !isRebootOnly(change));
  const candidates = snapshot.nodes
    .filter(hasReturnedUnobserved)
    .filter(({ name }) => installs.some(({ node }) => node === name))
    .filter(({ name }) => !plan.installations?.some(({ node }) => node === name));
  const results = await Promise.all(
    candidates.map(({ name, address }) =>
      attempt({
        what: "the boot log",
        finds: ["boot-entry-not-default"],
        node: name,
        read: () => ports.talos.bootedWithUpgradeTag(address),
      }),
    ),
  );
  return candidates.filter((_, index) => results[index] === true);
}

/** Whether the node runs its old system after a failed boot, and no run knows how it got there. */
function hasReturnedUnobserved(node: Node): boolean {
  const { fallback, attempt, talosVersion } = node;
  if (fallback === undefined || runsImage(node, fallback.image)) return false;
  const previous = fallback.from ?? attempt?.from;
  return talosVersion === previous && (fallback.kind === "old-slot" || isLostInUpgrade(fallback));
}
