import { reasonOf, UpgradeError } from "../../errors/upgrade-error";
import { isRebootOnly, type UpgradeNode } from "../../model/plan";
import { type NodeEvent, type Ports, timeOfDay } from "../../ports";
import { isStop } from "../stopping";

type Outcome = Pick<NodeEvent, "type" | "reason" | "message">;

/**
 * Runs a node's upgrade between two Kubernetes Events on its Node. They are not awaited, so they can neither fail nor
 * delay it. They hold only versions and error codes: an image or a command's output may be secret.
 */
export async function withNodeEvents(
  { kubernetes, clock, reporter }: Pick<Ports, "kubernetes" | "clock" | "reporter">,
  change: Pick<UpgradeNode, "node" | "from" | "to">,
  upgrade: () => Promise<void>,
): Promise<void> {
  const { node, from, to } = change;
  const send = (outcome: Outcome): void => {
    kubernetes
      .createNodeEvent({ node, at: timeOfDay(clock), ...outcome })
      .catch((error: unknown) => {
        reporter.detail?.(`${node}: cannot create the Event ${outcome.reason}: ${reasonOf(error)}`);
      });
  };
  const move = from === to ? `Image change of Talos ${to}` : `Upgrade from Talos ${from} to ${to}`;
  const what = isRebootOnly(change) ? "Reboot" : move;
  send({ type: "Normal", reason: "TalosUpgradeStarted", message: `${what} started` });
  try {
    await upgrade();
  } catch (error) {
    send(failureOf(error, what));
    throw error;
  }
  send({ type: "Normal", reason: "TalosUpgradeSucceeded", message: `${what} succeeded` });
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
