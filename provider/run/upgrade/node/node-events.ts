import { reasonOf, UpgradeError } from "../../../errors/upgrade-error";
import { isRebootOnly, type UpgradeNode } from "../../../model/plan";
import { type NodeEvent, type Ports, timeOfDay } from "../../../ports";
import { isStop } from "../../job/stopping";
import { isPatch } from "../../../model/changes/parts";
import { describePrevious } from "../../../model/changes/part-traits";

type Outcome = Pick<NodeEvent, "type" | "reason" | "message">;

interface NodeEvents {
  readonly succeeded: () => void;
  readonly failed: (error: unknown) => void;
}

/**
 * Creates the first of an upgrade's two Kubernetes Events on its Node. They are not awaited, so they can neither fail
 * nor delay it. They hold only versions and error codes: an image or a command's output may be secret.
 */
export function startNodeEvents(
  { kubernetes, clock, reporter }: Pick<Ports, "kubernetes" | "clock" | "reporter">,
  change: Pick<UpgradeNode, "node" | "from" | "to">,
): NodeEvents {
  const { node } = change;
  const send = (outcome: Outcome): void => {
    kubernetes
      .createNodeEvent({ node, at: timeOfDay(clock), ...outcome })
      .catch((error: unknown) => {
        reporter.detail?.(`${node}: cannot create the Event ${outcome.reason}: ${reasonOf(error)}`);
      });
  };
  const what = describeTurn(change);
  send({ type: "Normal", reason: "TalosUpgradeStarted", message: `${what} started` });
  return {
    succeeded: () =>
      send({ type: "Normal", reason: "TalosUpgradeSucceeded", message: `${what} succeeded` }),
    failed: (error) => send(failureOf(error, what)),
  };
}

function describeTurn(change: Pick<UpgradeNode, "from" | "to">): string {
  const { from, to } = change;
  if (isRebootOnly(change)) return "Reboot";
  if (isPatch(change)) return `Upgrade from ${describePrevious([change.part])} to ${to}`;
  return from === to ? `Image change of Talos ${to}` : `Upgrade from Talos ${from} to ${to}`;
}

function failureOf(error: unknown, what: string): Outcome {
  const code = error instanceof UpgradeError ? ` (${error.code})` : "";
  if (isStop(error))
    return { type: "Normal", reason: "TalosUpgradeStopped", message: `${what} stopped${code}` };
  if (error instanceof UpgradeError && error.code === "NODE_FELL_BACK") {
    const message = `${what} failed: the node booted its previous image${code}`;
    return { type: "Warning", reason: "TalosUpgradeFellBack", message };
  }
  return { type: "Warning", reason: "TalosUpgradeFailed", message: `${what} failed${code}` };
}
